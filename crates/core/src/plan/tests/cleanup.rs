//! Tests of stage cleanup, which removes a storage only if nothing needs it.
//!
//! In the fixture, backups fail over from `minio-a` (Secret `a-keys`) to `minio-b`. The storage
//! `archive` is not affected.

use serde_json::json;

use super::fixture::PlanCase;
use crate::model::incident::{Action, Incident, PitrBefore, Stage};
use crate::model::observed::BackupObject;
use crate::plan::BackupChange;
use crate::suggestion::Arguments;

/// Returns stage cleanup of a failover that was resumed.
fn cleanup() -> PlanCase {
    PlanCase::resume()
        .merged()
        .with_request(|request| request.stage = Stage::Cleanup)
}

/// Sets the number of successful Backups on each storage. They are read from the context `prod`.
pub(super) fn with_backup_counts(case: PlanCase, counts: &[(&str, usize)]) -> PlanCase {
    let mut backups = Vec::new();
    for (storage, count) in counts {
        backups.extend((0..*count).map(|index| {
            BackupObject::from_value(&json!({
                "metadata": {
                    "namespace": "pxc-a",
                    "name": format!("{storage}-{index}"),
                    "finalizers": ["percona.com/delete-backup"],
                },
                "spec": {"storageName": storage},
                "status": {"state": "Succeeded"},
            }))
        }));
    }
    case.with_subject(move |subject| {
        subject.live_backups = Some(backups.clone());
        subject.access_flags = Arguments::new().flag("--context", "prod");
    })
}

#[test]
fn refuses_to_clean_up_an_unfinished_incident() {
    let assert_refused = |case: PlanCase, message: &str, hint: &str| {
        let case = case
            .merged()
            .with_request(|request| request.stage = Stage::Cleanup);
        case.assert_findings(
            "cleanup-early",
            &format!("refuse: {message}\n  hint: {hint}"),
        );
    };

    assert_refused(
        PlanCase::failover(),
        "point-in-time recovery is still off: stage resume comes first",
        "--stage resume",
    );

    let to_s3 = "leeward propose --cluster prod:pxc-a/cluster1 --storage nas --to TARGET";
    assert_refused(
        PlanCase::buffer(),
        "backups still go to volumes: move them to S3 first",
        to_s3,
    );

    let moving = PlanCase::failover().with_request(|request| request.action = Action::Move);
    assert_refused(
        moving,
        "the backups have not moved yet: stage resume comes first",
        "--stage resume",
    );
}

#[test]
fn cleanup_also_ends_an_underlying_incident() {
    // Adds a key rotation on top of the merged incident, and cleans up the rotation.
    let with_rotation_on_top = |case: PlanCase| {
        case.merged()
            .with_request(|request| request.stage = Stage::Cleanup)
            .with_subject(|subject| {
                let merged = subject.incident_in_base.take().unwrap();
                let pitr = PitrBefore {
                    was_enabled: false,
                    ..merged.pitr.clone()
                };
                let rotation = Incident {
                    id: "keys".to_owned(),
                    action: Action::Rotate,
                    pitr,
                    ..merged.clone()
                };

                subject.incident_in_base = Some(rotation);
                subject.underlying_incidents = vec![merged];
            })
    };

    let id = PlanCase::failover().plan().incident.unwrap().id;
    let message = "point-in-time recovery is still off: stage resume comes first";
    let early = format!("refuse: {message}\n  hint: --incident {id} --stage resume");
    with_rotation_on_top(PlanCase::failover()).assert_findings("cleanup-early", &early);
    let ends = format!("warn: this incident builds on earlier ones, so `{id}` ends too");
    with_rotation_on_top(PlanCase::resume()).assert_findings("incident-ends-too", &ends);
}

#[test]
fn removes_a_storage_only_if_it_has_no_backups() {
    let is_removed = |case: &PlanCase| {
        let plan = case.plan();
        assert!(!plan.is_refused(), "{:#?}", plan.findings);
        let is_removed = plan.changes.iter().any(
            |change| matches!(change, BackupChange::RemoveStorage { name } if name == "minio-a"),
        );
        assert_eq!(
            is_removed,
            !plan.desired_spec.storages.contains_key("minio-a")
        );
        is_removed
    };

    let not_read = cleanup();
    assert!(!is_removed(&not_read));
    not_read.assert_findings(
        "backups-not-read",
        "warn: storages stay, because their Backups were not read: `minio-a`\n  \
         hint: --context NAME",
    );
    let needed = with_backup_counts(cleanup(), &[("minio-a", 3), ("archive", 1)]);
    assert!(!is_removed(&needed));
    let hint = "leeward backups --cluster prod:pxc-a/cluster1 --storage minio-a --context prod";
    let message = "3 Backups still need the storage `minio-a`";
    needed.assert_findings("backups-held", &format!("warn: {message}\n  hint: {hint}"));

    // Backups on the new storage do not keep the old one.
    let empty = with_backup_counts(cleanup(), &[("minio-b", 3)]);
    assert!(is_removed(&empty));
    empty.assert_findings(
        "secret-unused",
        "note: no storage of this cluster uses Secret `a-keys` now: keep it if a target in \
         leeward.yaml names it, or if you may restore from that storage",
    );
}

#[test]
fn cleanup_without_an_incident_refuses_a_used_or_missing_storage() {
    let cleanup_of = |storage: &'static str, counts: &[(&str, usize)]| {
        let case = PlanCase::failover().with_request(|request| request.stage = Stage::Cleanup);
        with_backup_counts(
            case.with_subject(move |subject| subject.storage = storage.to_owned()),
            counts,
        )
    };
    cleanup_of("minio-a", &[]).assert_findings(
        "storage-used",
        "refuse: backups still go to `minio-a`\n  hint: leeward status",
    );

    cleanup_of("other", &[]).assert_findings(
        "storage-missing",
        "refuse: the cluster has no storage `other`",
    );
}
