//! Writes a kustomization in a random style, to test that leeward can edit any hand-written file.
//!
//! Indentation, comments, quotes, line endings, the byte order mark and the final line break all
//! vary.

use std::fmt::Write as _;

use crate::support::random::Random;

/// A top-level field of a kustomization.
pub(crate) struct Field {
    name: &'static str,
    /// The YAML lines of each list item. A scalar has one item with one line.
    items: Vec<Vec<String>>,
    is_list: bool,
}

impl Field {
    pub(crate) fn list(name: &'static str, items: Vec<Vec<String>>) -> Self {
        Self {
            name,
            items,
            is_list: true,
        }
    }

    pub(crate) fn scalar(name: &'static str, value: &str) -> Self {
        Self {
            name,
            items: vec![vec![value.to_owned()]],
            is_list: false,
        }
    }
}

pub(crate) fn lines(text: &str) -> Vec<String> {
    text.lines().map(str::to_owned).collect()
}

/// Returns a kustomization with `fields` in random order and style.
pub(crate) fn render_kustomization(random: &mut Random, mut fields: Vec<Field>) -> Vec<u8> {
    random.shuffle(&mut fields);
    let mut text = String::new();
    text.push_str(random.pick(&["", "---\n", "# Ours.\n", "\n"]));
    if !random.one_in(4) {
        text.push_str("apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n");
    }

    for field in &fields {
        text.push_str(random.pick(&[
            "",
            "",
            "\n",
            "# what follows was agreed on\n",
            "\n  # oddly indented\n",
        ]));
        write_field(random, field, &mut text);
    }

    text.push_str(random.pick(&["", "", "# the end\n", "\n\n"]));
    add_editor_quirks(random, text)
}

fn write_field(random: &mut Random, field: &Field, text: &mut String) {
    let has_only_scalars = field
        .items
        .iter()
        .all(|item| item.len() == 1 && !item[0].contains(": "));
    if !field.is_list {
        writeln!(
            text,
            "{}: {}{}",
            field.name,
            quote_randomly(random, &field.items[0][0]),
            trailing_comment(random)
        )
        .unwrap();
    } else if has_only_scalars && field.name == "resources" && random.one_in(6) {
        // A flow list: `resources: [a, b]`.
        let items: Vec<&str> = field.items.iter().map(|item| item[0].as_str()).collect();
        writeln!(text, "{}: [{}]", field.name, items.join(", ")).unwrap();
    } else {
        // A block list, with one dash for each item.
        let indent = random.pick(&["", "", "  ", "    ", "      "]);
        let dash = random.pick(&["- ", "- ", "-   "]);
        writeln!(text, "{}:{}", field.name, trailing_comment(random)).unwrap();
        for item in &field.items {
            if random.one_in(4) {
                writeln!(text, "{indent}# because").unwrap();
            }

            let first = if has_only_scalars {
                quote_randomly(random, &item[0]) + trailing_comment(random)
            } else {
                item[0].clone()
            };
            writeln!(text, "{indent}{dash}{first}").unwrap();

            for line in &item[1..] {
                writeln!(text, "{indent}{}{line}", " ".repeat(dash.len())).unwrap();
            }
        }
    }
}

fn quote_randomly(random: &mut Random, text: &str) -> String {
    match random.below(4) {
        0 => format!("\"{text}\""),
        1 => format!("'{text}'"),
        _ => text.to_owned(),
    }
}

/// Returns a comment for the end of a line, or an empty string.
fn trailing_comment(random: &mut Random) -> &'static str {
    random.pick(&["", "", "", " # see the wiki", "   # a: b"])
}

/// Randomly removes the final line break, switches to CRLF, and adds a byte order mark.
fn add_editor_quirks(random: &mut Random, mut text: String) -> Vec<u8> {
    if random.one_in(4) {
        text.truncate(text.trim_end_matches('\n').len());
    }
    if random.one_in(4) {
        text = text.replace('\n', "\r\n");
    }
    if random.one_in(6) {
        text.insert(0, '\u{feff}');
    }
    text.into_bytes()
}
