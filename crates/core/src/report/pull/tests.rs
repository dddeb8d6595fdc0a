//! Tests of the pull request body: its advice in each state, and its size.

use proptest::prelude::*;
use serde_json::json;

use super::*;
use crate::lifecycle::tests::{describe_state, reachable_states};
use crate::lifecycle::{IncidentState, StageNumber};
use crate::model::cluster::ClusterId;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Stage};
use crate::model::path::RepoPath;
use crate::report::{ClusterOutcome, ClusterReport, Destination, NamedCommit};
use crate::suggestion::{Arguments, Subcommand, SuggestedCommand};

/// The smallest limit on the body of a pull request among the Git hosting services (forges).
const SMALLEST_BODY_LIMIT: usize = 65_024;

/// Returns a cluster that fails over. `text` is its warning, its bucket and a changed value.
fn cluster(number: usize, text: &str) -> ClusterReport {
    let before = json!({"spec": {"backup": {"pitr": {"enabled": true}, "storages": {}}}});
    let storages = json!({"minio-b": {"s3": {"prefix": format!("c/{number}")}}});
    let backup = json!({"pitr": {"enabled": false, "note": text}, "storages": storages});

    ClusterReport {
        cluster: format!("pxc-{number}/cluster"),
        stage_number: StageNumber { step: 1, total: 2 },
        failed_storages: vec!["a".to_owned()],
        changes: Vec::new(),
        unchanged_schedules: Vec::new(),
        is_refused: false,
        findings: vec![Finding::warn("pitr-stays", text).hint(text)],
        activation: None,
        diff: String::new(),
        outcome: ClusterOutcome {
            unnamed: None,
            id: ClusterId {
                root: RepoPath::parse("prod").unwrap(),
                namespace: Some(format!("pxc-{number}")),
                name: "cluster".to_owned(),
            },
            context: Some(["eu", "us"][number % 2].to_owned()),
            incident: None,
            state: Some(IncidentState {
                is_pitr_paused: true,
                ..IncidentState::without_binlog_work(Action::Failover, Stage::Protect)
            }),
            backups: vec![Destination {
                storage: "minio-b".to_owned(),
                location: Some(format!("b:9000/{text}/c/{number}")),
            }],
            binlogs: None,
            unused_additions: Vec::new(),
            manifests: Some((before, json!({"spec": {"backup": backup}}))),
            last_backup_at: None,
        },
    }
}

fn report(clusters: impl IntoIterator<Item = ClusterReport>, reason: &str) -> PlanReport {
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
        clusters: clusters.into_iter().collect(),
        findings: vec![Finding::note("pitr-gap", "a gap")],
        live_warnings: Vec::new(),
        files: Vec::new(),
        proof: BuildProof::Holds {
            conditions: 6,
            unbuilt: 0,
        },
        proposal: None,
        next: None,
        direct_script: Vec::new(),
        manual: Vec::new(),
        refusal: None,
    }
}

fn render(report: &PlanReport, max_bytes: usize) -> String {
    let follow_up = FollowUp {
        base: None,
        forge: Some("gitea".to_owned()),
        cluster_flags: Arguments::new().flag("--cluster", "eu:shop/db"),
        access_flags: Arguments::new().flag("--context", "eu"),
        incident_to_undo: "minio-a-1122".to_owned(),
        verify_command: Some(SuggestedCommand::leeward(Subcommand::Verify)),
    };
    let body = PullRequestBody {
        report,
        preview: None,
        context: None,
        follow_up: &follow_up,
    };
    body.render(max_bytes)
}

fn first_screen(body: &str) -> &str {
    body.split("\n<details>").next().unwrap()
}

/// Asserts that every code fence and every collapsed section is closed.
fn assert_well_formed(body: &str) {
    let count = |prefix: &str| body.lines().filter(|line| line.starts_with(prefix)).count();
    assert!(count("```").is_multiple_of(2), "{body}");
    assert_eq!(count("<details>"), count("</details>"), "{body}");
}

#[test]
fn advice_for_every_state() {
    let mut lines = Vec::new();
    for state in reachable_states() {
        let mut report = PlanReport {
            action: state.action,
            stage: state.stage,
            ..report([cluster(0, "dr")], "")
        };
        report.clusters[0].outcome.state = Some(state);

        lines.push(format!("\n# {}", describe_state(state)));
        let body = render(&report, usize::MAX);
        let is_advice = |line: &&str| {
            ["**After", "**To undo", "leeward p"]
                .iter()
                .any(|prefix| line.starts_with(prefix))
        };
        lines.extend(body.lines().filter(is_advice).map(str::to_owned));
    }

    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn two_hundred_clusters_share_a_row_a_warning_and_a_diff() {
    let body = render(
        &report((0..200).map(|number| cluster(number, "dr")), "It burns."),
        SMALLEST_BODY_LIMIT,
    );

    insta::assert_snapshot!(first_screen(&body));
    assert!(body.contains("| us `pxc-199/cluster` | `b:9000/dr/c/199` |"));
    assert_well_formed(&body);
}

#[test]
fn a_warning_about_many_clusters_has_their_complete_list() {
    let mut report = report((0..10).map(|number| cluster(number, "dr")), "");
    report.clusters[0].findings.clear();
    let body = render(&report, SMALLEST_BODY_LIMIT);

    assert!(first_screen(&body).contains(" and 7 more: "), "{body}");
    assert!(body.contains("\n  - us `pxc-9/cluster`\n"), "{body}");
}

#[test]
fn thousands_of_different_clusters_fit_the_smallest_forge() {
    let clusters = (0..3000).map(|number| cluster(number, &format!("@{number} ").repeat(200)));
    let body = render(
        &report(clusters, &"reason ".repeat(20_000)),
        SMALLEST_BODY_LIMIT,
    );

    assert!(body.len() <= SMALLEST_BODY_LIMIT, "{}", body.len());
    assert!(first_screen(&body).lines().count() < 100);
    for part in [
        "**Why:**",
        "See 2997 more warnings below.",
        "**To undo:**",
        "leeward withdraw",
        "more did not fit.",
    ] {
        assert!(body.contains(part), "{part}");
    }
    assert_well_formed(&body);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn no_text_and_no_limit_breaks_the_markup(
        count in 1_usize..12,
        text in "([`|<>@a-z ]{0,30}\n|```\n|````yaml\n|</details>\n){0,8}",
        max_bytes in 500_usize..30_000,
    ) {
        let clusters = (0..count).map(|number| cluster(number, &text));
        let body = render(&report(clusters, &text), max_bytes);
        prop_assert!(body.len() <= max_bytes, "{} of {max_bytes}", body.len());
        assert_well_formed(&body);
    }
}
