//! Tests for which saved verdicts let a merged failover enter stage resume.

use super::fixture::PlanCase;
use crate::model::incident::{FoundIncident, Stage};
use crate::model::path::RepoPath;
use crate::plan::BackupProof;
use crate::verify::CheckName::{Applied, Backup, Intended, Location, Merged, Observed};
use crate::verify::claim::{CheckedBackup, VerifiedCluster};
use crate::verify::{BackupRequirement, Check, Outcome, OverlayHistory, VerdictClaim};

/// Edits a valid verdict, and returns the reason why it is then rejected.
fn rejection(history: OverlayHistory, edit: fn(&mut VerdictClaim<'_>)) -> Option<String> {
    let subject = PlanCase::failover().merged().subject;
    let merged = FoundIncident {
        folder: RepoPath::default(),
        incident: subject.incident_in_base.unwrap(),
    };
    let requirement = BackupRequirement {
        stage: Stage::Resume,
        merged_incident: &merged,
        later_incidents: Vec::new(),
        cluster: &subject.current,
        merged_at: None,
        change_digest: String::new(),
        now: "2026-11-22T12:00:00Z".parse().unwrap(),
    };

    let storage = &merged.incident.destination.storages[0];
    let s3 = &subject.current.backup.storages[storage];
    let folder: Vec<&str> = ["bucket", "prefix"]
        .iter()
        .filter_map(|field| s3.string_field(field))
        .collect();
    let backup = CheckedBackup {
        name: "test".to_owned(),
        storage: storage.clone(),
        state: "Succeeded".to_owned(),
        destination: format!("s3://{}/test-full", folder.join("/")),
        completed: None,
    };
    let cluster = VerifiedCluster {
        root: "prod".to_owned(),
        namespace: "pxc-a".to_owned(),
        name: "cluster1".to_owned(),
    };
    let checks =
        [Merged, Intended, Applied, Observed, Backup, Location].map(|name| Check::passed(name, ""));
    let mut verdict = VerdictClaim {
        file: "verdict.json",
        incident: "inc1",
        opened_at: &merged.incident.opened_at,
        stage: Stage::Protect,
        cluster: &cluster,
        outcome: Outcome::Passed,
        checks: &checks,
        backup: Some(&backup),
        commit: "abc",
        change_digest: None,
        read_at: "2026-11-22T11:00:00Z",
    };
    edit(&mut verdict);

    match requirement
        .check_verdict(&[verdict], None, |_, _| Ok(history))
        .unwrap()
    {
        BackupProof::Verdict { .. } => None,
        BackupProof::Refuted { message } => Some(message),
        other => panic!("unexpected proof: {other:?}"),
    }
}

#[track_caller]
fn assert_rejected(reason: &str, edit: fn(&mut VerdictClaim<'_>)) {
    let message = rejection(OverlayHistory::Unchanged, edit).unwrap();
    assert!(message.contains(reason), "{message}");
}

#[test]
fn a_verdict_counts_until_the_overlay_changes() {
    assert_eq!(rejection(OverlayHistory::Unchanged, |_| {}), None);

    let commit = "abc".to_owned();
    let message = rejection(OverlayHistory::Changed { commit }, |_| {}).unwrap();
    assert!(message.ends_with("changed since then"), "{message}");
}

#[test]
fn rejects_a_verdict_for_another_incident_or_stage() {
    assert_rejected("is for incident `inc2`", |verdict| {
        verdict.incident = "inc2";
    });
    assert_rejected("is for stage resume", |verdict| {
        verdict.stage = Stage::Resume;
    });
}

#[test]
fn rejects_a_verdict_with_an_impossible_date() {
    assert_rejected("in the future", |verdict| {
        verdict.read_at = "2026-11-22T12:06:00Z";
    });
    assert_rejected("before the incident", |verdict| {
        verdict.read_at = "2026-11-22T09:54:00Z";
    });
}

#[test]
fn rejects_an_incomplete_or_contradictory_verdict() {
    assert_rejected("does not have check", |verdict| verdict.checks = &[]);
    assert_rejected("no successful Backup", |verdict| verdict.backup = None);
    assert_rejected("but its checks say", |verdict| {
        verdict.outcome = Outcome::Failed;
    });
}
