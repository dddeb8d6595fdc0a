//! The page and the metrics of `check`.

use leeward_core::report::ReadinessReport;
use serde_json::Value;

use crate::support::exit_code::{FOUND, USAGE};
use crate::support::repo::TestRepo;

const RECORDING: &str = include_str!("../../../overlays/live/readiness.json");

fn recorded_report() -> ReadinessReport {
    serde_json::from_str(RECORDING).unwrap()
}

/// Appends `suffix` to every string that can come from a repository or a cluster.
fn append_to_names(value: &mut Value, suffix: &str) {
    const FIELDS: &str = "base cluster name context fact hint target storage binlog_storage id";
    match value {
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| append_to_names(item, suffix)),
        Value::Object(fields) => {
            for (name, field) in fields {
                match field {
                    Value::String(text) if FIELDS.split(' ').any(|field| field == name) => {
                        text.push_str(suffix);
                    }
                    _ => append_to_names(field, suffix),
                }
            }
        }
        _ => {}
    }
}

#[test]
fn names_add_no_markup_to_the_page() {
    let mut report: Value = serde_json::from_str(RECORDING).unwrap();
    append_to_names(&mut report, "\"'><script>\u{202e}\u{c}");

    let page = serde_json::from_value::<ReadinessReport>(report)
        .unwrap()
        .html()
        .unwrap();

    let markup = |page: &str| {
        page.matches(['<', '>', '"', '\'', '\u{202e}', '\u{c}'])
            .collect::<String>()
    };
    assert!(page.contains("&lt;script&gt;"));
    assert_eq!(markup(&page), markup(&recorded_report().html().unwrap()));
}

#[test]
fn the_page_has_a_timeline_and_loads_nothing() {
    let page = recorded_report().html().unwrap();

    for reference in ["<script", "<link", "src=", "url(", "@import"] {
        assert!(!page.contains(reference), "{reference}");
    }
    insta::assert_snapshot!(page.split_once("</head>").unwrap().1);
}

#[test]
fn metrics_have_each_result() {
    insta::assert_snapshot!(recorded_report().metrics());
}

#[test]
fn every_format_has_the_problem_and_the_same_exit_code() {
    let repo = TestRepo::gitops();
    repo.write("leeward.yaml", "version: 1\n");
    repo.commit("Remove the targets");

    for format in ["text", "markdown", "json", "html", "prometheus"] {
        let run = repo.leeward(&["check", "--format", format]);

        assert_eq!(run.code, FOUND, "{run:?}");
        assert!(run.stdout.contains("target-missing"), "{run:?}");
    }
}

#[test]
fn other_commands_refuse_these_formats() {
    let repo = TestRepo::gitops();
    for args in [
        &["status", "--format", "html"],
        &["propose", "--format", "prometheus"],
    ] {
        assert_eq!(repo.leeward(args).code, USAGE);
    }
}
