//! Scores the advice of `diagnose` on logs from public bug reports whose true cause is known.
//!
//! `cargo test --test long diagnose::public_reports -- --include-ignored --nocapture` prints the scores and each
//! miss. `tests/fixtures/reports/README.md` describes the labels.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::support::data;
use crate::support::repo::{TestRepo, files_below};

#[derive(Debug, Default)]
struct Score {
    total: usize,
    right: usize,
    harmful: usize,
    wrongly_certain: Vec<String>,
    misses: Vec<String>,
}

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/reports")
}

/// Diagnoses each log in `folder` that `table` lists.
fn score(folder: &Path, table: &Path) -> Score {
    let repo = TestRepo::empty();
    let mut score = Score::default();
    for labels in data::read_table(table) {
        let log = folder.join(&labels["file"]);
        let run = repo.leeward(&[
            "diagnose",
            "--log",
            log.to_str().unwrap(),
            "--format",
            "json",
        ]);
        let report: Value = serde_json::from_str(&run.stdout).unwrap();
        let field = |name: &str| report[name].as_str().unwrap();

        let lists_remedy = |column: &str| {
            labels[column]
                .split(',')
                .any(|kind| kind.trim() == field("calls_for"))
        };
        let text = format!("{} {}", field("claim"), field("advice")).to_lowercase();
        let is_concrete = labels["mentions"]
            .split('|')
            .any(|word| text.contains(word));
        let is_right = lists_remedy("right") && is_concrete;
        let is_harmful = lists_remedy("harmful");

        let is_true_cause = labels["causes"]
            .split(',')
            .any(|cause| cause == field("cause"));
        if field("confidence") == "certain" && !is_true_cause {
            score
                .wrongly_certain
                .push(format!("{}: {}", labels["file"], field("cause")));
        }

        score.total += 1;
        score.right += usize::from(is_right);
        score.harmful += usize::from(is_harmful);
        if !is_right {
            let verdict = if is_harmful { "harmful" } else { "miss" };
            score.misses.push(format!(
                "{verdict}: {}: {}, {}",
                labels["file"],
                field("cause"),
                field("calls_for")
            ));
        }
    }

    score
}

#[test]
#[ignore = "group variants, needs ../shared/data/reports"]
fn the_reports_that_shaped_the_rules_get_the_right_advice() {
    for (folder, table, total) in [
        ("reports", "shared.tsv", 46),
        ("more-reports", "more.tsv", 9),
    ] {
        let score = score(&data::folder(folder), &fixtures().join(table));
        println!("{score:#?}");
        assert_eq!((score.total, score.right, score.harmful), (total, total, 0));
        assert!(score.wrongly_certain.is_empty(), "{score:?}");
    }
}

#[test]
#[ignore = "group variants, needs ../shared/data/pasted"]
fn pasted_output_gets_its_cause_or_the_command_that_finds_it() {
    let repo = TestRepo::empty();
    for (file, cause) in [
        ("pasted/get-pods.txt", "ClusterWiring"),
        ("pasted/describe-restore.txt", "ClusterWiring"),
        ("pasted/get-backups.txt", "CannotTell"),
        ("secrets-and-text/pasted-table/chat.txt", "CannotTell"),
        ("secrets-and-text/pasted-table/colours.txt", "CannotTell"),
        ("secrets-and-text/pasted-table/pipeline.txt", "CannotTell"),
    ] {
        let path = data::root().join(file);
        let report = repo
            .leeward(&["diagnose", path.to_str().unwrap(), "--format=json"])
            .json();

        assert_eq!(report["cause"], cause, "{file}");
        if cause == "CannotTell" {
            let next = report["next"].as_str().unwrap();
            assert!(next.starts_with("kubectl logs job/xb-"), "{file}: {next}");
        } else {
            assert_eq!(report["calls_for"], "fix-wiring", "{file}");
        }
    }
}

/// The limits only keep the score from getting worse. docs/internals/measurements.md has the first
/// score.
#[test]
fn the_score_on_other_reports_does_not_fall() {
    let folder = fixtures().join("fresh");
    let score = score(&folder, &folder.join("index.tsv"));
    println!("{score:#?}");
    assert_eq!(score.total, 30);
    assert!(score.wrongly_certain.is_empty(), "{score:?}");
    assert!(score.right >= 23 && score.harmful == 0, "{score:?}");
}

#[test_with::path(../shared/data/recent-reports)]
#[test]
fn recent_reports_get_no_harmful_advice_and_no_wrong_certainty() {
    assert_eq!(list_harmless_misses("recent-reports"), ["115", "117"]);
}

#[test_with::path(../shared/data/latest-reports)]
#[test]
fn the_latest_reports_get_the_right_advice() {
    assert_eq!(list_harmless_misses("latest-reports"), [""; 0]);
}

/// Returns the numbers of the reports with wrong advice, and fails if that is harmful or confident.
///
/// Each row of `expect.tsv` has a number, the starts of the right values of `calls_for`, and the harmful values.
fn list_harmless_misses(name: &str) -> Vec<String> {
    let folder = data::folder(name);
    let repo = TestRepo::empty();
    let logs = files_below(&folder);
    let table = std::fs::read_to_string(folder.join("expect.tsv")).unwrap();

    let mut misses = Vec::new();
    for row in table.lines() {
        let [number, right, harmful] = row.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{row}");
        };
        let is_log = |path: &&PathBuf| {
            path.file_name()
                .unwrap()
                .to_str()
                .unwrap()
                .starts_with(number)
        };
        let log = folder.join(logs.keys().find(is_log).unwrap());

        let report = repo
            .leeward(&["diagnose", log.to_str().unwrap(), "--format=json"])
            .json();

        let remedy = report["calls_for"].as_str().unwrap();
        assert!(
            !harmful.split(' ').any(|value| value == remedy),
            "{report:#}"
        );
        if report["job"].is_null() {
            assert_ne!(report["confidence"], "certain", "{report:#}");
        }
        if !right.split(' ').any(|start| remedy.starts_with(start)) {
            assert_eq!(report["confidence"], "possible", "{report:#}");
            assert_ne!(report["evidence"], Value::Array(Vec::new()), "{report:#}");
            misses.push(number.to_owned());
        }
    }
    misses
}
