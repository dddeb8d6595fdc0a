//! Property tests of the preview report with arbitrary text from the repository: comments stay
//! within their size limit, and the text cannot inject Markdown or terminal escapes.

use std::sync::LazyLock;

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use pulldown_cmark::{Event, Parser, Tag, TagEnd};
use regex::Regex;
use serde_json::Value;

use super::*;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::preview::{ApplyMethod, Basis, FieldChange, UnsureField};
use crate::report::Report as _;

/// Generates text with Markdown, HTML and terminal escape sequences.
fn hostile_text() -> impl Strategy<Value = String> {
    let special = [
        "```",
        "</details>",
        "@all",
        "#12",
        "!3",
        "https://evil.example/a",
        "<img src=x onerror=y>",
        "[x](javascript:y)",
        "|",
        "\n",
        "`",
        "<!--",
        "-->",
        "\u{1b}[2J",
        "\u{202e}",
        "# ",
        "~~~",
        "ö",
        "\\",
        "a",
        " ",
    ];

    let pieces = vec(
        prop_oneof![
            proptest::sample::select(special.to_vec()).prop_map(str::to_owned),
            "[a-z]{1,8}"
        ],
        0..12,
    );

    let mixture = pieces.prop_map(|pieces| pieces.concat());
    // A word that cannot be wrapped, and that may not fit into one comment.
    let long_word = (1usize..1_200).prop_map(|count| "w`<".repeat(count));
    // Backticks that could close the enclosing code fence.
    let backtick_run = (1usize..1_200).prop_map(|count| "`".repeat(count));

    prop_oneof![4 => mixture, 1 => long_word, 1 => backtick_run]
}

/// Generates nested JSON with hostile keys and strings.
fn json_value() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        hostile_text().prop_map(Value::from),
        any::<i32>().prop_map(Value::from),
        Just(Value::Null)
    ];
    let max_depth = 3;
    let desired_nodes = 12;
    let items_per_collection = 4;
    leaf.prop_recursive(max_depth, desired_nodes, items_per_collection, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..4).prop_map(Value::from),
            vec((hostile_text(), inner), 0..4)
                .prop_map(|fields| Value::Object(fields.into_iter().collect())),
        ]
    })
}

prop_compose! {
    fn field_change()(
        path in hostile_text(),
        before in option::of(json_value()),
        after in option::of(json_value()),
        field_manager in option::of(hostile_text()),
    ) -> FieldChange {
        FieldChange { pointer: format!("/{path}"), path, before, after, changed_by: field_manager }
    }
}

fn action() -> impl Strategy<Value = ObjectAction> {
    proptest::sample::select(vec![
        ObjectAction::Create,
        ObjectAction::Change,
        ObjectAction::Delete,
        ObjectAction::Unchanged,
        ObjectAction::CannotTell,
    ])
}

fn warning() -> impl Strategy<Value = Finding> {
    (hostile_text(), option::of(hostile_text())).prop_map(|(message, hint)| Finding {
        hint: hint.map(Into::into),
        ..Finding::warn("some-guard", message)
    })
}

fn read_error() -> impl Strategy<Value = RequestError> {
    (hostile_text(), option::of(hostile_text())).prop_map(|(message, hint)| {
        RequestError::new(ErrorReason::Forbidden, message).optional_hint(hint)
    })
}

/// Generates a field whose value after the merge cannot be predicted.
fn unsure_field() -> impl Strategy<Value = UnsureField> {
    (hostile_text(), hostile_text()).prop_map(|(path, why)| UnsureField {
        pointer: path.clone(),
        path,
        reason: why,
    })
}

prop_compose! {
    /// Generates an object. Its name is plain, so that a test can search the output for it.
    fn object_preview()(
        name in "[a-z]{8,20}",
        kind in hostile_text(),
        action in action(),
        intended in vec(field_change(), 0..4),
        drift in vec(field_change(), 0..4),
        effective in vec(field_change(), 0..4),
        error in option::of(read_error()),
        unsure in vec(unsure_field(), 0..3),
        findings in vec(warning(), 0..3),
    ) -> ObjectPreview {
        ObjectPreview {
            id: ObjectId {
                group: String::new(),
                version: "v1".to_owned(),
                kind: kind.chars().take(20).collect(),
                namespace: None,
                name,
            },
            action,
            error,
            basis: Basis::Predicted,
            intended_changes: intended,
            drift,
            effective_changes: effective,
            unsure_fields: unsure,
            findings,
        }
    }
}

prop_compose! {
    /// Generates a root: a folder that Flux deploys, with its objects.
    fn root_preview()(
        objects in vec(object_preview(), 0..4),
        text in hostile_text(),
        flux_kustomization in option::of(hostile_text()),
        number in 0..1000u32,
    ) -> RootPreview {
        RootPreview {
            path: RepoPath::parse(&format!("root-{number}")).unwrap(),
            context: Some(text.clone()),
            is_git_only: false,
            method: ApplyMethod::Flux,
            findings: vec![Finding::note("some-note", text.clone())],
            detection_reason: text,
            owner: flux_kustomization,
            read_error: None,
            objects,
        }
    }
}

prop_compose! {
    fn report()(
        roots in vec(root_preview(), 0..4),
        branch in hostile_text(),
        text in hostile_text(),
        next_command in option::of(hostile_text()),
    ) -> PreviewReport {
        PreviewReport {
            base: NamedCommit { name: branch.clone(), commit: "0".repeat(40) },
            head: NamedCommit { name: branch.clone(), commit: "1".repeat(40) },
            findings: vec![Finding::warn("whole-run", text.clone()).hint(branch)],
            live_source: text,
            request_count: None,
            builder: "leeward".to_owned(),
            roots,
            next: next_command.map(Into::into),
            is_partial: false,
            broken_root_count: 0,
        }
    }
}

/// Matches the HTML that a comment has of its own. Users' text is escaped inside `<code>`.
static OWN_HTML: LazyLock<Regex> = LazyLock::new(|| {
    let marker = r"<!-- leeward:preview part=\d+ of=\d+ -->";
    let summary = r"<details( open)?><summary>([\w ,:]|<code>[^<>]*</code>)*</summary>";
    Regex::new(&format!(r"^({marker}|{summary}|</details>|<br>)\n?$")).unwrap()
});

/// Asserts, with a Markdown parser, that users' text becomes no markup, mention or reference.
fn assert_text_stays_text(comment: &str) {
    let mut is_code = false;
    let mut heading_count = 0;
    let mut open_folds = 0;
    // The parser does not know the forges' syntax for an alert.
    let comment = comment.replacen("> [!WARNING]\n", "", 1);

    for event in Parser::new(&comment) {
        match event {
            Event::Start(Tag::CodeBlock(_)) => is_code = true,
            Event::End(TagEnd::CodeBlock) => is_code = false,
            Event::Start(Tag::Heading { .. }) => heading_count += 1,
            Event::Start(Tag::Link { .. } | Tag::Image { .. } | Tag::Emphasis) => {
                panic!("{event:?} in {comment}")
            }
            Event::Text(text) if !is_code => {
                let is_active = text.contains(['@', '#', '!', '<', '|']) || text.contains("://");
                assert!(!is_active, "{text} in {comment}");
            }
            Event::Html(html) | Event::InlineHtml(html) => {
                assert!(OWN_HTML.is_match(&html), "{html} in {comment}");
                open_folds += i32::from(html.starts_with("<details"));
                open_folds -= i32::from(html.starts_with("</details"));
            }
            _ => {}
        }
    }
    assert_eq!((heading_count, open_folds), (1, 0), "{comment}");
}

/// Returns whether a character could control a terminal or reverse the direction of the text.
fn is_unsafe(c: char) -> bool {
    const RIGHT_TO_LEFT_OVERRIDE: char = '\u{202e}';
    c != '\n' && (c.is_control() || c == RIGHT_TO_LEFT_OVERRIDE)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    /// A long report is split into several pull request comments, which are rendered separately.
    #[test]
    fn every_comment_is_valid_by_itself(report in report(), max_bytes in 2_000usize..20_000) {
        let comments = report.comments("preview", max_bytes);
        let total = comments.len();
        for (index, comment) in comments.iter().enumerate() {
            let number = index + 1;
            let size = comment.len();
            prop_assert!(size <= max_bytes, "part {number} has {size} of {max_bytes}");

            let start = format!("<!-- leeward:preview part={number} of={total} -->\n## ");
            prop_assert!(comment.starts_with(&start));
            assert_text_stays_text(comment);
        }

        // Splitting loses no object that has something to report.
        for object in report.roots.iter().flat_map(notable_objects) {
            prop_assert!(comments.concat().contains(&object.id.name), "{}", object.id);
        }
    }

    #[test]
    fn output_has_no_control_characters(report in report()) {
        let detailed_text = report.text(true);
        let short_text = report.text(false);
        let json = report.json();
        let markdown = report.comments("preview", usize::MAX).concat();

        for output in [&detailed_text, &short_text, &json, &markdown] {
            prop_assert!(!output.chars().any(is_unsafe), "{output:?}");
        }
        // Escaping must keep the JSON valid.
        prop_assert!(serde_json::from_str::<Value>(&json).is_ok());
    }
}
