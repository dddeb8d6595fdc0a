//! Replaces the parts of a transcript that differ between runs.

use regex::{Captures, Regex};

/// Patterns of measured or random values, with their replacements.
const PATTERNS: &[(&str, &str)] = &[
    // leeward adds its running time to `LEEWARD_NOW`, which is always a whole minute.
    (r"(\d[T ]\d\d:\d\d):\d\d(\.\d+)?", "$1:00"),
    (r"(since \d+ min) \d+ s", "$1 0 s"),
    (r"answers in \d+ ms", "answers in <duration>"),
    // The checksum of the program changes with each build.
    (
        r#"(programs/leeward/|SHA256: ")[0-9a-f]{64}"#,
        "$1<checksum>",
    ),
];

/// Hashes of texts that contain the port of a server.
const ADDRESS_HASHES: &[(&str, &str)] = &[
    (r#"(change"?: "?)[0-9a-f]{16,}"#, "$1<hash>"),
    (r"(/shop/db/)[0-9a-f]{8}\b", "$1<hash>"),
    (r"(text=|plan=)[0-9a-f]{12}", "$1<hash>"),
];

#[derive(Default)]
pub(super) struct Masks {
    /// Each value with its placeholder.
    literals: Vec<(String, String)>,
    commits: Vec<String>,
    has_addresses: bool,
}

impl Masks {
    /// Shows `value` as `<NAME>`.
    pub(super) fn add(&mut self, value: &str, name: &str) {
        self.literals.push((value.to_owned(), format!("<{name}>")));
    }

    /// Like [`Self::add`], and also hides the hashes that depend on the address.
    pub(super) fn add_address(&mut self, address: &str, name: &str) {
        self.add(address, name);
        self.has_addresses = true;
    }

    /// Registers a commit, whose id depends on the ports in its files. Returns whether it is new.
    pub(super) fn add_commit(&mut self, id: &str) -> bool {
        let is_new = !self.commits.iter().any(|known| known == id);
        if is_new {
            self.commits.push(id.to_owned());
        }
        is_new
    }

    pub(super) fn apply(&self, text: &str) -> String {
        let mut text = self.number_commits(text);
        for (value, placeholder) in &self.literals {
            text = text.replace(value, placeholder);
        }

        let hashes = ADDRESS_HASHES.iter().filter(|_| self.has_addresses);
        for (pattern, replacement) in PATTERNS.iter().chain(hashes) {
            let pattern = Regex::new(&format!("(?-u){pattern}")).unwrap();
            text = pattern.replace_all(&text, *replacement).into_owned();
        }
        text
    }

    /// Replaces the id of the Nth commit with `<commit N>`, or with `<short N>` if it is abbreviated.
    fn number_commits(&self, text: &str) -> String {
        let replace = |found: &Captures| {
            let id = &found[0];
            match self.commits.iter().position(|full| full.starts_with(id)) {
                Some(index) if self.commits[index] == id => format!("<commit {index}>"),
                Some(index) => format!("<short {index}>"),
                None => id.to_owned(),
            }
        };
        let ids = Regex::new("[0-9a-f]{7,}").unwrap();
        ids.replace_all(text, replace).into_owned()
    }
}
