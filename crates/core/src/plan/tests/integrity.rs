//! Tests of the guards against backups that cannot be restored.

use serde_json::{Value, json};

use super::failback::failback;
use super::fixture::PlanCase;
use crate::integrity::CheckedBackup;
use crate::model::incident::{Action, Stage};

fn backup(name: &str, data: &Value, binlogs: &Value) -> CheckedBackup {
    let result =
        json!({"finished_at": null, "data": data, "binlogs": binlogs, "pitr_refused": false});
    CheckedBackup {
        name: name.to_owned(),
        restorability: serde_json::from_value(result).unwrap(),
    }
}

pub(super) fn damaged(name: &str) -> CheckedBackup {
    let damage = json!({"kind": "no-data", "count": 1, "example": "its folder is empty"});
    let data = json!({"state": "damaged", "damage": [damage]});
    backup(name, &data, &json!([]))
}

fn unchecked(name: &str) -> CheckedBackup {
    let data = json!({"state": "not-checked", "reason": "not-asked", "fact": "no keys"});
    backup(name, &data, &json!([]))
}

/// Returns a complete backup, with the state of the binlogs on each storage. The first storage is
/// the one in use.
pub(super) fn complete(name: &str, binlogs: &[(&str, &str)]) -> CheckedBackup {
    let data = json!({"state": "complete", "chunks": 9, "bytes": 99, "checksums_verified": 9, "deep": false});
    let gap = json!({"gtids": "u:7", "transactions": 1, "to": "2026-11-22T11:00:00Z"});
    let checks = binlogs.iter().enumerate().map(|(index, (storage, state))| {
        json!({"storage": storage, "active": index == 0, "state": state, "transactions": 5, "gaps": [gap]})
    });
    backup(name, &data, &checks.collect())
}

fn with_backups(case: PlanCase, backups: &[CheckedBackup]) -> PlanCase {
    case.with_subject(|subject| subject.inspected_backups = backups.to_vec())
}

/// Returns a cleanup after a failback, which removes `minio-b` and `minio-b-binlogs`.
fn cleanup(backups: &[CheckedBackup]) -> PlanCase {
    let case = failback(PlanCase::resume())
        .merged()
        .with_request(|request| request.stage = Stage::Cleanup)
        .with_subject(|subject| subject.live_backups = Some(Vec::new()));
    with_backups(case, backups)
}

#[track_caller]
fn assert_level(case: &PlanCase, id: &str, level: &str) {
    let findings = case.findings(id);
    assert!(findings.starts_with(level), "{:#?}", case.plan().findings);
}

#[test]
fn every_action_refuses_a_damaged_proof_and_warns_about_an_unchecked_one() {
    let planned_move = PlanCase::failover().with_request(|request| request.action = Action::Move);
    let rotation = PlanCase::rotate(Some("a-keys-2"));
    let resumes = [PlanCase::failover(), planned_move, rotation]
        .map(|case| (case.merged().confirm_resume(), "manual-1"));
    let failbacks = [
        PlanCase::resume(),
        PlanCase::buffer(),
        PlanCase::rotate(None),
    ]
    .map(|case| (failback(case), "home-1"));

    for (case, name) in resumes.into_iter().chain(failbacks) {
        let with = |backup| with_backups(case.clone(), &[backup]);
        assert_level(&with(damaged(name)), "backup-damaged", "refuse");
        let with_gap = with(complete(name, &[("logs", "gap")]));
        assert_level(&with_gap, "binlog-gap", "refuse");

        for not_checked in [case.clone(), with(unchecked(name))] {
            assert_level(&not_checked, "integrity-not-checked", "warn");
            assert!(!not_checked.plan().is_refused());
        }
        with(complete(name, &[])).assert_findings("integrity-not-checked", "");
    }
}

#[test]
fn a_move_that_has_not_switched_is_taken_back_despite_damage() {
    let planned_move = PlanCase::failover().with_request(|request| request.action = Action::Move);
    let case = with_backups(failback(planned_move), &[damaged("home-1")]);
    assert!(!case.plan().is_refused());
}

#[test]
fn only_a_verified_backup_replaces_a_damaged_one_at_cleanup() {
    let older = complete("older", &[("minio-a", "continuous")]);
    let level = |older, level| {
        assert_level(&cleanup(&[damaged("new"), older]), "backup-damaged", level);
    };

    level(older, "warn");
    level(unchecked("older"), "refuse");
    level(complete("older", &[("minio-a", "gap")]), "refuse");
}

#[test]
fn cleanup_repeats_a_recorded_gap_until_a_backup_has_passed() {
    let after_expiry = |backup: CheckedBackup| {
        cleanup(&[backup]).with_subject(|subject| {
            subject.incident_in_base.as_mut().unwrap().needs_full_backup = true;
        })
    };

    assert_level(&after_expiry(unchecked("new")), "binlogs-expired", "warn");
    after_expiry(complete("new", &[("minio-a", "continuous")]))
        .assert_findings("binlogs-expired", "");
}

#[test]
fn cleanup_warns_if_the_collector_has_stopped() {
    let mut backup = complete("new", &[("minio-a", "continuous")]);
    cleanup(&[backup.clone()]).assert_findings("collector-stopped", "");

    backup.restorability.binlogs[0].collector_stopped_at = "2026-11-22T09:00:00Z".parse().ok();
    assert_level(&cleanup(&[backup]), "collector-stopped", "warn");
}

#[test]
fn cleanup_does_not_remove_binlogs_that_a_backup_needs() {
    let with_binlogs = |binlogs: &[(&str, &str)]| cleanup(&[complete("new", binlogs)]);

    with_binlogs(&[("minio-a", "pending"), ("minio-b-binlogs", "continuous")]).assert_findings(
        "binlogs-needed",
        "refuse: storage `minio-b-binlogs` would be removed, but a point-in-time recovery of Backup `new` needs its binlogs\n  \
         hint: leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup",
    );
    with_binlogs(&[("minio-a", "continuous")]).assert_findings("integrity-not-checked", "");

    for case in [with_binlogs(&[("minio-a", "pending")]), cleanup(&[])] {
        assert_level(&case, "integrity-not-checked", "warn");
        assert!(!case.plan().is_refused());
    }
}
