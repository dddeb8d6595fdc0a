//! Property tests of the preview report with arbitrary text from the repository: comments stay within their size
//! limit, and the text cannot inject Markdown or terminal escapes.

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use serde_json::Value;

use super::*;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::preview::{ApplyMethod, Basis, FieldChange, UnsureField};

/// Generates text with Markdown, HTML and terminal escape sequences.
fn hostile() -> impl Strategy<Value = String> {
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

    prop_oneof![4 => pieces.prop_map(|pieces| pieces.concat()), 1 => (1usize..1_200).prop_map(|n| "w`<".repeat(n)), 1 => (1usize..1_200).prop_map(|n| "`".repeat(n))]
}

fn value() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        hostile().prop_map(Value::from),
        any::<i32>().prop_map(Value::from),
        Just(Value::Null)
    ];
    leaf.prop_recursive(3, 12, 4, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..4).prop_map(Value::from),
            vec((hostile(), inner), 0..4)
                .prop_map(|fields| Value::Object(fields.into_iter().collect())),
        ]
    })
}

fn change() -> impl Strategy<Value = FieldChange> {
    (
        hostile(),
        option::of(value()),
        option::of(value()),
        option::of(hostile()),
    )
        .prop_map(|(path, before, after, by)| FieldChange {
            pointer: format!("/{path}"),
            path,
            before,
            after,
            by,
        })
}

fn object() -> impl Strategy<Value = ObjectPreview> {
    let action = proptest::sample::select(vec![
        ObjectAction::Create,
        ObjectAction::Change,
        ObjectAction::Delete,
        ObjectAction::Unchanged,
        ObjectAction::CannotTell,
    ]);
    let finding = (hostile(), option::of(hostile())).prop_map(|(message, hint)| Finding {
        hint: hint.map(Into::into),
        ..Finding::warn("some-guard", message)
    });
    let changes = || vec(change(), 0..4);
    let messages = (
        option::of((hostile(), option::of(hostile()))),
        vec((hostile(), hostile()), 0..3),
        vec(finding, 0..3),
    );

    (
        "[a-z]{8,20}",
        hostile(),
        action,
        (changes(), changes(), changes()),
        messages,
    )
        .prop_map(
            |(name, kind, action, (intended, drift, effective), (trouble, unsure, findings))| {
                ObjectPreview {
                    id: ObjectId {
                        group: String::new(),
                        version: "v1".to_owned(),
                        kind: kind.chars().take(20).collect(),
                        namespace: None,
                        name,
                    },
                    action,
                    trouble: trouble.map(|(message, hint)| RequestError {
                        reason: ErrorReason::Forbidden,
                        message,
                        hint: hint.map(Into::into),
                    }),
                    basis: Basis::Predicted,
                    intended,
                    drift,
                    effective,
                    unsure: unsure
                        .into_iter()
                        .map(|(path, why)| UnsureField {
                            pointer: path.clone(),
                            path,
                            why,
                        })
                        .collect(),
                    findings,
                }
            },
        )
}

fn report() -> impl Strategy<Value = PreviewReport> {
    let root = (
        vec(object(), 0..4),
        hostile(),
        option::of(hostile()),
        0..1000u32,
    )
        .prop_map(|(objects, why, owner, n)| RootPreview {
            path: RepoPath::parse(&format!("root-{n}")).unwrap(),
            method: ApplyMethod::Flux,
            findings: vec![Finding::note("some-note", why.clone())],
            why,
            owner,
            trouble: None,
            objects,
        });

    (vec(root, 0..4), hostile(), hostile(), option::of(hostile())).prop_map(
        |(roots, name, live, next)| PreviewReport {
            base: RevisionLine {
                name: name.clone(),
                commit: "0".repeat(40),
            },
            head: RevisionLine {
                name: name.clone(),
                commit: "1".repeat(40),
            },
            findings: vec![Finding::warn("whole-run", live.clone()).hint(name)],
            live,
            requests: None,
            builder: "leeward".to_owned(),
            roots,
            next: next.map(Into::into),
            is_partial: false,
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn every_comment_is_valid_by_itself(report in report(), limit in 2_000usize..20_000) {
        let parts = report.comments("preview", limit);
        for (number, part) in parts.iter().enumerate() {
            prop_assert!(part.len() <= limit, "part {} has {} of {limit}", number + 1, part.len());
            let head = format!("<!-- leeward:preview part={} of={} -->\n## ", number + 1, parts.len());
            prop_assert!(part.starts_with(&head));
            // Text from the repository appears only inside code fences.
            let mut fence = None::<String>;
            for line in part.lines().skip(1) {
                match &fence {
                    Some(end) if line == end => fence = None,
                    Some(_) => {}
                    None if line.ends_with("```text") => fence = Some(line.replace("text", "")),
                    None => prop_assert!(
                        ["", "<details><summary>Details</summary>", "</details>", "Cut to fit."].contains(&line)
                            || line.starts_with("## ") && line.chars().all(|c| c.is_ascii_alphanumeric() || "# ,:".contains(c)),
                        "{}", line
                    ),
                }
            }
            prop_assert_eq!(fence, None, "{}", part);
        }
        for object in report.roots.iter().flat_map(notable_objects) {
            prop_assert!(parts.concat().contains(&object.id.name), "{}", object.id);
        }
    }

    #[test]
    fn output_has_no_control_characters(report in report()) {
        let texts = [report.text(true) + &report.text(false), report.json(), report.comments("preview", usize::MAX).concat()];
        for text in &texts {
            let is_unsafe = |c: char| c != '\n' && (c.is_control() || c == '\u{202e}');
            prop_assert!(!text.chars().any(is_unsafe), "{text:?}");
        }
        prop_assert!(serde_json::from_str::<Value>(&texts[1]).is_ok());
    }
}
