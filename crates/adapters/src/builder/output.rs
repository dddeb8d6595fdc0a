//! Parses the YAML stream that a build prints.

use anyhow::Context as _;
use leeward_core::model::object::Object;
use leeward_core::model::yaml;

use super::built::{BuildOutput, BuiltObject};

/// Every document is a mapping, so an unindented `---` is never part of one.
const DOCUMENT_SEPARATOR: &str = "\n---\n";

pub(super) fn parse(text: String) -> anyhow::Result<BuildOutput> {
    let mut objects = Vec::new();
    for document in split_documents(&text) {
        for value in
            yaml::parse_documents(&document).context("failed to read what the build printed")?
        {
            objects.push(BuiltObject {
                object: Object::new(value),
                text: document.clone(),
            });
        }
    }

    Ok(BuildOutput { objects, text })
}

/// Returns each document with its final line break, and without the separator line.
pub(super) fn split_documents(text: &str) -> Vec<String> {
    let strip_separator = |document: &str| match document.strip_suffix(DOCUMENT_SEPARATOR) {
        Some(content) => format!("{content}\n"),
        None => document.to_owned(),
    };
    text.split_inclusive(DOCUMENT_SEPARATOR)
        .map(strip_separator)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_object_keeps_its_text() {
        let text = "kind: A\nmetadata:\n  name: a\n---\nkind: B\nx: |\n  ---\n  y\n";
        let built = parse(text.into()).unwrap();
        assert_eq!(
            built
                .objects
                .iter()
                .map(|built| built.object.id.kind.as_str())
                .collect::<Vec<_>>(),
            ["A", "B"]
        );
        assert_eq!(built.objects[0].text, "kind: A\nmetadata:\n  name: a\n");
        assert_eq!(
            built
                .objects
                .iter()
                .map(|built| built.text.as_str())
                .collect::<Vec<_>>()
                .join("---\n"),
            text
        );
        assert!(parse(String::new()).unwrap().objects.is_empty());
    }
}
