//! Decodes a file and splits it into YAML documents, as kustomize does before parsing.
//!
//! Input that kustomize's parser (go-yaml) and ours (saphyr) would read differently is rejected,
//! never repaired.

use super::encoding;
use super::error::{Result, invalid, unsupported};

/// Returns the text of a file: without a byte-order mark, CRLF turned into LF.
pub(super) fn decode_text(bytes: &[u8]) -> Result<String> {
    let text = encoding::text(bytes)
        .map_err(invalid)?
        .replace("\r\n", "\n");
    if encoding::is_utf16(bytes) && text.contains("\n---") {
        // kustomize misses the separator in UTF-16 and drops every document but the first.
        return Err(unsupported("several documents in UTF-16"));
    }

    check_characters(&text)?;
    if text.starts_with('%') || text.contains("\n%") {
        return Err(unsupported("a YAML directive"));
    }
    if text.contains('\t') && text.lines().any(has_tab_after_dash) {
        return Err(unsupported("a tab after `-`"));
    }

    Ok(text)
}

/// Whether a tab follows the leading dashes of a line. go-yaml rejects this, but saphyr accepts it.
fn has_tab_after_dash(line: &str) -> bool {
    let rest = line.trim_start_matches(' ');
    rest.starts_with('-') && rest.trim_start_matches(['-', ' ']).starts_with('\t')
}

/// Refuses the characters that YAML 1.1 readers reject, or that YAML 1.1 and 1.2 read differently.
fn check_characters(text: &str) -> Result<()> {
    // Fast path for printable ASCII.
    if text
        .bytes()
        .all(|byte| matches!(byte, b'\t' | b'\n' | b' '..=b'~'))
    {
        return Ok(());
    }

    for character in text.chars() {
        match character {
            '\t' | '\n' | ' '..='~' => {}
            '\r' => return Err(unsupported("a carriage return inside a line")),
            '\u{85}' | '\u{2028}' | '\u{2029}' => return Err(unsupported("a Unicode line break")),
            '\u{FEFF}' => return Err(unsupported("a byte-order mark inside the text")),
            '\0'..='\u{9F}' | '\u{FFFE}' | '\u{FFFF}' => {
                return Err(invalid("control characters are not allowed"));
            }
            _ => {}
        }
    }

    Ok(())
}

/// Splits at lines that start with `---`. Only a comment may follow the separator on its line.
pub(super) fn split(text: &str) -> Result<Vec<&str>> {
    const SEPARATOR: &str = "\n---";

    let mut documents = Vec::new();
    let mut start = 0;
    while let Some(offset) = text[start..].find(SEPARATOR) {
        let separator_start = start + offset;
        let separator_end = separator_start + SEPARATOR.len();
        // kustomize does not split at a separator on a last line that has no line break.
        let Some(line_end) = text[separator_end..]
            .find('\n')
            .map(|end| end + separator_end)
        else {
            break;
        };

        let rest = text[separator_end..line_end].trim();
        if !rest.is_empty() && !rest.starts_with('#') {
            return Err(invalid(format!("invalid document separator `---{rest}`")));
        }

        // The line break before the separator belongs to the document, because it may end a block
        // scalar.
        documents.push(&text[start..=separator_start]);
        start = line_end + 1;
    }

    documents.push(&text[start..]);
    Ok(documents)
}

#[cfg(test)]
mod tests {
    use super::split;

    #[test]
    fn splits_documents_as_kustomize_does() {
        assert_eq!(split("a: 1\n---\nb: 2\n").unwrap(), ["a: 1\n", "b: 2\n"]);
        assert_eq!(
            split("---\na: 1\n--- # x\n---\nb: 2").unwrap(),
            ["---\na: 1\n", "---\nb: 2"]
        );
        assert!(split("a: 1\n--- b\nc: 2\n").is_err());
        assert_eq!(split("a: 1\n---").unwrap(), ["a: 1\n---"]);
    }
}
