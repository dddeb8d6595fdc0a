//! The text fits every room, in a fixed order, and is whole wherever it is cut short.

use proptest::prelude::*;

use super::*;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Stage};
use crate::report::{BaseLine, ClusterReport, FileLine, Proof};

/// Returns a cluster whose diff, names and findings hold what could open or close a part of Markdown.
fn cluster(number: usize, diff: &str) -> ClusterReport {
    ClusterReport {
        cluster: format!("pxc-{number}/cluster"),
        stage_number: (1, 2),
        from: vec!["a".to_owned()],
        changes: Vec::new(),
        unchanged_schedules: Vec::new(),
        is_refused: false,
        findings: vec![Finding::warn("retention-frozen", "backups | of ``` a\n```").hint("--flag |")],
        activation: Some("a line".to_owned()),
        diff: diff.to_owned(),
    }
}

/// Returns a report on so many clusters.
fn report(clusters: usize, diff: &str, reason: &str) -> PlanReport {
    PlanReport {
        clock: Vec::new(),
        incident: "minio-a-1122".to_owned(),
        action: Action::Failover,
        stage: Stage::Protect,
        storage: "minio-a".to_owned(),
        target: "minio-b".to_owned(),
        reason: reason.to_owned(),
        base: BaseLine { name: "main".to_owned(), commit: "0123456789".to_owned() },
        builder: "the built-in builder".to_owned(),
        clusters: (0..clusters).map(|number| cluster(number, diff)).collect(),
        findings: vec![Finding::note("pitr-gap", "a gap")],
        files: (0..clusters).map(|n| FileLine { path: format!("c/{n}"), what: "new".to_owned() }).collect(),
        proof: Proof::Holds { conditions: 6, unbuilt: 0 },
        proposal: None,
        next: None,
        direct: Vec::new(),
        refusal: None,
    }
}

fn ways() -> Ways {
    Ways { resume: Some("leeward propose --stage resume".to_owned()), whole: "leeward plan --all".to_owned() }
}

/// Asserts that every fence of a text is whole and that the ways on are there.
fn assert_whole(text: &str) {
    assert!(text.lines().filter(|line| line.starts_with("```")).count().is_multiple_of(2), "{text}");
    for part in [
        "## Failover: incident minio-a-1122, stage protect\n",
        "leeward plan --all",
        "### How to verify",
        "### How to go back",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn what_does_not_fit_is_left_out_the_differences_first() {
    let report = report(3, &"+ a line of a diff\n".repeat(40), "it burns");
    let whole = pull_body(&report, None, &ways(), usize::MAX);
    assert!(whole.contains("+ a line of a diff") && !whole.contains("Cut to fit"));
    assert_whole(&whole);
    let shorter = pull_body(&report, None, &ways(), whole.len() - 1);
    assert!(!shorter.contains("+ a line of a diff") && shorter.contains("c/2  new") && !shorter.contains("Cut to fit"));
    assert_whole(&shorter);
}

#[test]
fn a_thousand_clusters_fit_the_smallest_forge() {
    let report = report(3000, &"+ a line of a diff\n".repeat(40), &"reason ".repeat(20_000));
    let text = pull_body(&report, None, &ways(), 65_024);
    assert!(text.len() <= 65_024 && text.contains("\nCut to fit.\n"), "{}", text.len());
    assert_whole(&text);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn no_room_cuts_a_fence(
        clusters in 1_usize..12,
        diff in "([-+ ][`|<>a-z ]{0,30}\n|```\n|````yaml\n|</details>\n){0,20}",
        reason in "[`|<>@a-z ]{0,60}",
        room in 2_000_usize..30_000,
    ) {
        let text = pull_body(&report(clusters, &diff, &reason), None, &ways(), room);
        prop_assert!(text.len() <= room, "{} of {room}", text.len());
        assert_whole(&text);
    }
}
