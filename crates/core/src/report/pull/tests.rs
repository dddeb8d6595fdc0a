//! Tests of the pull request body: its advice at each stage, and how it is shortened to fit a
//! forge.

use proptest::prelude::*;

use super::*;
use crate::lifecycle::tests::{describe_state, reachable_states};
use crate::lifecycle::{IncidentState, StageNumber};
use crate::model::finding::Finding;
use crate::report::{BuildProof, ChangedFileReport, ClusterReport, NamedCommit};
use crate::suggestion::{Arguments, Subcommand, SuggestedCommand};

/// The smallest limit on the body of a pull request among the Git hosting services (forges).
const SMALLEST_BODY_LIMIT: usize = 65_024;

/// Returns a cluster report with Markdown syntax in its finding.
fn cluster(number: usize, diff: &str) -> ClusterReport {
    ClusterReport {
        cluster: format!("pxc-{number}/cluster"),
        stage_number: StageNumber { step: 1, total: 2 },
        failed_storages: vec!["a".to_owned()],
        changes: Vec::new(),
        unchanged_schedules: Vec::new(),
        is_refused: false,
        findings: vec![Finding::warn("retention-frozen", "backups | of ``` a\n```").hint("a | b")],
        activation: Some("a line".to_owned()),
        diff: diff.to_owned(),
    }
}

fn report(clusters: usize, diff: &str, reason: &str) -> PlanReport {
    PlanReport {
        settings: Vec::new(),
        clock: Vec::new(),
        incident: "minio-a-1122".to_owned(),
        action: Action::Failover,
        stage: Stage::Protect,
        storage: "minio-a".to_owned(),
        target: "minio-b".to_owned(),
        reason: reason.to_owned(),
        base: NamedCommit {
            name: "main".to_owned(),
            commit: "0123456789".to_owned(),
        },
        builder: "the built-in builder".to_owned(),
        clusters: (0..clusters).map(|number| cluster(number, diff)).collect(),
        findings: vec![Finding::note("pitr-gap", "a gap")],
        files: (0..clusters)
            .map(|n| ChangedFileReport {
                path: format!("c/{n}"),
                change_summary: "new".to_owned(),
            })
            .collect(),
        proof: BuildProof::Holds {
            conditions: 6,
            unbuilt: 0,
        },
        proposal: None,
        next: None,
        direct_script: Vec::new(),
        refusal: None,
    }
}

fn follow_up_at(state: IncidentState) -> FollowUp {
    let verify_command =
        (state.stage != Stage::Cleanup).then(|| SuggestedCommand::leeward(Subcommand::Verify));

    FollowUp {
        plan_command: SuggestedCommand::leeward(Subcommand::Plan).switch("--all"),
        base: None,
        forge: Some("gitea".to_owned()),
        cluster_flags: Arguments::new().flag("--cluster", "eu:shop/db"),
        access_flags: Arguments::new().flag("--context", "eu"),
        incident_to_undo: "minio-a-1122".to_owned(),
        clusters: vec![ClusterFollowUp {
            state,
            verify_command,
        }],
    }
}

fn follow_up() -> FollowUp {
    follow_up_at(IncidentState {
        is_pitr_paused: true,
        ..IncidentState::without_binlog_work(Action::Failover, Stage::Protect)
    })
}

#[test]
fn advice_for_every_state() {
    let mut sections = Vec::new();
    for state in reachable_states() {
        let report = PlanReport {
            action: state.action,
            stage: state.stage,
            ..report(1, "", "")
        };
        sections.push(format!(
            "# {}\n{}",
            describe_state(state),
            follow_up_at(state).to_markdown(&report)
        ));
    }

    insta::assert_snapshot!(sections.join("\n"));
}

/// Asserts that every code fence is closed and that the closing sections are present.
fn assert_well_formed(text: &str) {
    assert!(
        text.lines()
            .filter(|line| line.starts_with("```"))
            .count()
            .is_multiple_of(2),
        "{text}"
    );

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
fn diffs_are_dropped_first_when_the_body_is_too_long() {
    let report = report(3, &"+ a line of a diff\n".repeat(40), "it burns");
    let whole = pull_body(&report, None, &follow_up(), usize::MAX);
    assert!(whole.contains("+ a line of a diff") && !whole.contains("Cut to fit"));
    assert_well_formed(&whole);

    // One byte less drops the diffs, but keeps the list of files down to its last entry, `c/2`.
    let shorter = pull_body(&report, None, &follow_up(), whole.len() - 1);
    assert!(
        !shorter.contains("+ a line of a diff")
            && shorter.contains("c/2  new")
            && !shorter.contains("Cut to fit")
    );
    assert_well_formed(&shorter);
}

#[test]
fn a_thousand_clusters_fit_the_smallest_forge() {
    let report = report(
        3000,
        &"+ a line of a diff\n".repeat(40),
        &"reason ".repeat(20_000),
    );
    let text = pull_body(&report, None, &follow_up(), SMALLEST_BODY_LIMIT);

    assert!(
        text.len() <= SMALLEST_BODY_LIMIT && text.contains("\nCut to fit.\n"),
        "{}",
        text.len()
    );
    assert_well_formed(&text);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn truncation_never_leaves_a_code_fence_open(
        clusters in 1_usize..12,
        diff in "([-+ ][`|<>a-z ]{0,30}\n|```\n|````yaml\n|</details>\n){0,20}",
        reason in "[`|<>@a-z ]{0,60}",
        max_bytes in 2_000_usize..30_000,
    ) {
        let text = pull_body(&report(clusters, &diff, &reason), None, &follow_up(), max_bytes);
        prop_assert!(text.len() <= max_bytes, "{} of {max_bytes}", text.len());
        assert_well_formed(&text);
    }
}
