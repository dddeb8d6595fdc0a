//! Finds the comments that can change the result of a strategic merge.
//!
//! kustomize reads a comment that consists of a JSON object as the schema of its field. That
//! replaces the built-in schema, which says how the lists in the field are merged. The markers of
//! Flux's image automation have this form too, but they follow a scalar, which has no lists.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Map, Value};

/// The only key of a marker for Flux's image automation.
const IMAGE_POLICY_KEY: &str = "$imagepolicy";

/// Matches a line up to its comment, if it ends with a quoted scalar or a plain one of one word.
static SCALAR_LINE: LazyLock<Regex> = LazyLock::new(|| {
    let quoted = r#""[^"]*"|'[^']*'"#;
    // Braces must be in pairs, as in `${tag}`, because a single one may end a flow mapping.
    let plain = r"[a-zA-Z0-9_$/.](?:[!-~&&[^,\[\]{}]]|\{[!-z]*\})*";
    let key = format!("(?:{quoted}|{plain}): +");
    let pattern = format!(r"^ *(?:- +)*(?:{key})?(?:&[!-~]+ +)?(?<value>{quoted}|{plain})[ \t]+$");
    Regex::new(&pattern).expect("the pattern is constant")
});

/// Whether `text` has a comment that kustomize may read as the schema of a mapping or a list.
pub(super) fn has_schema_comment(text: &str) -> bool {
    text.match_indices('#').any(|(index, _)| {
        let comment = text[index..].split('\n').next().unwrap_or_default();
        let Some(fields) = parse_object(comment) else {
            return false;
        };

        let before = text[..index].rsplit('\n').next().unwrap_or_default();
        let is_marker = fields.len() == 1 && fields.contains_key(IMAGE_POLICY_KEY);
        let is_commented_out = before.trim_start().starts_with('#');
        !(is_marker && (is_commented_out || ends_with_scalar(before)))
    })
}

fn parse_object(comment: &str) -> Option<Map<String, Value>> {
    let content = comment.trim_start_matches('#').trim();
    if !content.starts_with('{') {
        return None;
    }
    serde_json::from_str(content).ok()
}

/// Whether a comment after `line` certainly belongs to a scalar value. Null does not count, because
/// a patch can replace it with a list.
fn ends_with_scalar(line: &str) -> bool {
    SCALAR_LINE.captures(line).is_some_and(|captures| {
        let value = &captures["value"];
        !value.ends_with(':') && !value.eq_ignore_ascii_case("null")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_marker(line: &str) -> String {
        format!("a: 1\n{line} # {{\"$imagepolicy\": \"flux-system:app\"}}\r\nb: 2\n")
    }

    #[test]
    fn an_image_policy_after_a_scalar_is_not_a_schema() {
        for line in [
            "image: example.com:5000/app:1@sha256:0a",
            "  - image: ${registry}/app:${tag:=1}",
            "  - app:1",
            "tag: &tag 1.2",
            "\"tag\": \"1 2\" ",
            "tag: '1'",
            "  # image: app:1",
        ] {
            assert!(!has_schema_comment(&with_marker(line)), "{line}");
        }
    }

    #[test]
    fn an_image_policy_anywhere_else_may_be_a_schema() {
        for line in [
            "",
            "containers:",
            "\"containers\":",
            "containers: &list",
            "containers: *list",
            "containers: null",
            "containers: ~",
            "containers: [a]",
            "  -",
            "  image: app}",
        ] {
            assert!(has_schema_comment(&with_marker(line)), "{line}");
        }
    }

    #[test]
    fn any_other_object_may_be_a_schema() {
        assert!(has_schema_comment("a: 1 # {\"$openapi\": \"a\"}"));
        assert!(!has_schema_comment("a: 1 # {not JSON}"));
    }
}
