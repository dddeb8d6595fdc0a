//! Tests of stage resume, which turns point-in-time recovery on only for a storage that a backup
//! has tested.
//!
//! In the fixture, incident `inc1` (opened on 2026-11-22) moves backups from `minio-a` at `a:9000`
//! to `minio-b`, and the user names `manual-1` as the successful Backup. `patch_overlay` simulates
//! a manual edit of leeward's patch. An expected `""` means no finding.

use super::fixture::PlanCase;
use crate::model::incident::{Action, Stage};
use crate::plan::BackupProof;

/// The command that proposes stage protect of the default failover again.
const PROTECT_COMMAND: &str = "leeward propose --incident inc1 --cluster prod:pxc-a/cluster1";

#[test]
fn refuses_binlogs_on_an_untested_storage() {
    let case = PlanCase::resume().patch_overlay("pitr: {storageName: archive}");
    let message = "point-in-time recovery uses storage `archive` in Git, but incident `inc1` proved `minio-b-binlogs`";
    case.assert_findings(
        "pitr-elsewhere",
        &format!("refuse: {message}\n  hint: {PROTECT_COMMAND}"),
    );

    // The right storage, but edited to point at the failed endpoint.
    let to_failed_endpoint = "storages: {minio-b-binlogs: {s3: {endpointUrl: 'https://a:9000'}}}";
    let message =
        "point-in-time recovery would go to `minio-b-binlogs` on `a:9000`, the failed endpoint";
    PlanCase::resume()
        .patch_overlay(to_failed_endpoint)
        .assert_findings(
            "pitr-elsewhere",
            &format!("refuse: {message}\n  hint: {PROTECT_COMMAND}"),
        );
}

#[test]
fn refuses_if_a_later_incident_moved_the_binlogs() {
    let with_other_incident = |opened_at: &str| {
        PlanCase::resume().with_subject(|subject| {
            let mut later = subject.incident_in_base.clone().unwrap();
            "inc2".clone_into(&mut later.id);
            opened_at.clone_into(&mut later.opened_at);
            subject.other_incidents.push(later);
        })
    };

    with_other_incident("2026-11-23T10:00:00Z").assert_findings(
        "pitr-elsewhere",
        "refuse: the later incident `inc2` moved point-in-time recovery to \
         `minio-b-binlogs`\n  \
         hint: --incident inc2",
    );
    with_other_incident("2026-11-21T10:00:00Z").assert_findings("pitr-elsewhere", "");
}

#[test]
fn a_rotation_resumes_on_the_same_endpoint() {
    let case = PlanCase::rotate(Some("a-keys-2")).merged().confirm_resume();
    assert!(!case.plan().is_refused(), "{:#?}", case.plan().findings);
}

#[test]
fn trusts_a_recorded_backup_only_if_stage_resume_wrote_it() {
    let forged = PlanCase::resume().with_request(|request| request.confirmed_backup = None);
    let forged = forged.with_subject(|subject| {
        subject.incident_in_base.as_mut().unwrap().confirmed_backup = Some("forged".to_owned());
    });
    forged.assert_findings(
        "unconfirmed",
        "refuse: no successful full backup is known on `minio-b`\n  \
         hint: leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup",
    );

    // Once stage resume is merged, its recorded Backup is enough to propose it again.
    let merged = PlanCase::resume()
        .merged()
        .with_request(|request| request.confirmed_backup = None);
    merged.assert_findings("unconfirmed", "");

    assert_eq!(
        merged.plan().incident.unwrap().confirmed_backup.as_deref(),
        Some("manual-1")
    );
}

#[test]
fn checked_evidence_overrides_the_backup_that_the_user_names() {
    let with_proof = |proof: BackupProof| {
        PlanCase::resume().with_subject(|subject| subject.proof = proof.clone())
    };
    let verdict = with_proof(BackupProof::Verdict {
        backup: "b1".to_owned(),
        storage: "minio-b-daily".to_owned(),
        at: "2026-11-22T11:00:00Z".to_owned(),
    });
    let expected = "note: Backup `b1` succeeded on `minio-b-daily`, according to the verdict of 2026-11-22T11:00:00Z";
    verdict.assert_findings("backup-verified", expected);

    assert_eq!(
        verdict.plan().incident.unwrap().confirmed_backup.as_deref(),
        Some("b1")
    );

    let seen = with_proof(BackupProof::Seen {
        backup: "b2".to_owned(),
        storage: "minio-b".to_owned(),
    });
    seen.assert_findings(
        "backup-verified",
        "note: Backup `b2` succeeded on `minio-b`, according to the cluster",
    );
    let refuted = with_proof(BackupProof::Refuted {
        message: "Backup `manual-1` proves nothing: it is Failed".to_owned(),
    });

    refuted.assert_findings(
        "unconfirmed",
        "refuse: Backup `manual-1` proves nothing: it is Failed\n  \
         hint: leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup",
    );
}

#[test]
fn refuses_to_resume_a_buffer() {
    let case = PlanCase::buffer()
        .merged()
        .with_request(|request| request.stage = Stage::Resume);
    case.assert_findings(
        "buffer-resume",
        "refuse: volumes cannot hold binlogs: move the backups to S3 to turn point-in-time \
         recovery on again\n  \
         hint: leeward propose --cluster prod:pxc-a/cluster1 --storage nas --to TARGET",
    );
}

#[test]
fn a_planned_move_reports_its_binlog_assumption_and_continued_pruning() {
    let planned_move = PlanCase::failover()
        .with_request(|request| request.action = Action::Move)
        .merged()
        .confirm_resume();
    let plan = planned_move.plan();
    assert!(!plan.is_refused(), "{:#?}", plan.findings);
    assert_eq!(
        plan.desired_spec.active_pitr_storage(),
        Some("minio-b-binlogs")
    );

    planned_move.assert_findings(
        "binlogs-assumed",
        "note: assuming that a node still has all binlogs since that backup: one that was \
         rebuilt since has only newer ones",
    );
    planned_move.assert_findings(
        "retention-continues",
        "warn: each new backup of `daily` deletes the oldest one, first those on `minio-a`",
    );
    planned_move.assert_findings("retention-frozen", "");
}

#[test]
fn a_planned_move_finishes_while_the_binlogs_stay_on_another_server() {
    let plan = PlanCase::failover()
        .patch_manifest("pitr: {storageName: archive}")
        .with_request(|request| request.action = Action::Move)
        .merged()
        .confirm_resume()
        .plan();

    assert!(!plan.is_refused(), "{:#?}", plan.findings);
    assert_eq!(plan.desired_spec.active_pitr_storage(), Some("archive"));
}

/// Returns stage resume of a planned move whose spec was patched after stage protect was merged.
fn planned_move_after_edit(patch: &str) -> PlanCase {
    PlanCase::failover()
        .with_request(|request| request.action = Action::Move)
        .merged()
        .patch_overlay(patch)
        .confirm_resume()
}

#[test]
fn refuses_a_planned_move_whose_binlog_storage_has_changed() {
    let message = "point-in-time recovery now uses storage `archive`";
    planned_move_after_edit("pitr: {storageName: archive}").assert_findings(
        "pitr-elsewhere",
        &format!("refuse: {message}\n  hint: {PROTECT_COMMAND}"),
    );
}

#[test]
fn refuses_a_planned_move_with_a_new_schedule_on_the_old_storage() {
    let message = "schedule `hourly` is new and would stay on `minio-a`";
    planned_move_after_edit(
        "schedule: [{name: hourly, schedule: '5 * * * *', storageName: minio-a}]",
    )
    .assert_findings(
        "schedule-changed",
        &format!("refuse: {message}\n  hint: {PROTECT_COMMAND}"),
    );
}

#[test]
fn a_planned_move_leaves_pitr_off_if_the_user_turned_it_off() {
    let plan = planned_move_after_edit("pitr: {enabled: false}").plan();
    assert!(!plan.is_refused(), "{:#?}", plan.findings);
    assert!(!plan.desired_spec.pitr.enabled);
}

#[test]
fn a_planned_move_without_binlogs_has_a_second_stage_too() {
    let case = PlanCase::failover()
        .patch_manifest("pitr: {enabled: false}")
        .with_request(|request| request.action = Action::Move)
        .merged();
    let case = case.confirm_resume();
    let plan = case.plan();

    assert!(
        !plan.is_refused()
            && plan.desired_spec.schedules[0]
                .storage
                .starts_with("minio-b"),
        "{:#?}",
        plan.findings
    );
}
