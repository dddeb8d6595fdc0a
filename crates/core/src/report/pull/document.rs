//! A Markdown document with a size limit. It leaves out whole blocks, so it stays well formed.

/// The room for the sentence that counts the omitted items of a section.
const NOTICE_BYTES: usize = 60;
const SECTION_END: &str = "\n\n</details>";

pub(in crate::report) struct Document {
    text: String,
    max_bytes: usize,
}

impl Document {
    pub(in crate::report) fn new(max_bytes: usize) -> Self {
        Self {
            text: String::new(),
            max_bytes,
        }
    }

    /// Appends a block, unless it is empty or does not fit.
    pub(in crate::report) fn push(&mut self, block: &str) {
        let block = block.trim_end();
        if !block.is_empty() && block.len() <= self.remaining_bytes() {
            self.text.extend([block, "\n\n"]);
        }
    }

    /// Appends a collapsed section with one item on each line, as many as fit into half of the
    /// remaining room. `header` precedes the items. `summary` is HTML.
    pub(in crate::report) fn fold(&mut self, summary: &str, header: &str, items: &[String]) {
        if items.is_empty() {
            return;
        }

        let mut section = format!("<details><summary>{summary}</summary>\n{header}");
        let capacity =
            (self.remaining_bytes() / 2).saturating_sub(NOTICE_BYTES + SECTION_END.len());

        let mut omitted = items.len();
        for item in items {
            if section.len() + item.len() >= capacity {
                break;
            }
            section.extend(["\n", item]);
            omitted -= 1;
        }

        let notice = if omitted > 0 {
            format!("\n\n{omitted} more did not fit.")
        } else {
            String::new()
        };
        self.push(&format!("{}{notice}{SECTION_END}", section.trim_end()));
    }

    pub(in crate::report) fn finish(mut self) -> String {
        self.text.pop();
        self.text
    }

    pub(in crate::report) fn remaining_bytes(&self) -> usize {
        self.max_bytes
            .saturating_sub(self.text.len() + "\n\n".len())
    }
}
