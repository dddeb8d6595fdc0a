//! Tests of stage failback, which restores schedules and binlogs once a backup has succeeded on the
//! original storage.
//!
//! In the fixture, incident `inc1` moves backups from `minio-a` (Secret `a-keys`) to `minio-b`, or
//! to volumes in `PlanCase::buffer`. `merged()` simulates merging the requested stage.

use super::cleanup::with_backup_counts;
use super::fixture::PlanCase;
use crate::backups::{DeletionPlan, Expiry, Hold, Release, Verdict};
use crate::model::incident::{Action, Incident, Stage};
use crate::plan::BackupProof;

/// Merges the case and requests a failback, with a successful Backup on the original storage.
pub(super) fn failback(case: PlanCase) -> PlanCase {
    let seen = BackupProof::Seen {
        backup: "home-1".to_owned(),
        storage: "minio-a".to_owned(),
    };
    case.merged()
        .with_request(|request| request.stage = Stage::Failback)
        .with_subject(|subject| subject.proof = seen)
}

/// The parts of the planned spec that are the same as before the incident.
#[derive(Debug, PartialEq)]
struct Restored {
    schedules: bool,
    pitr: bool,
}

const EVERYTHING: Restored = Restored {
    schedules: true,
    pitr: true,
};
const ONLY_SCHEDULES: Restored = Restored {
    schedules: true,
    pitr: false,
};

fn restored(case: &PlanCase) -> Restored {
    let plan = case.plan();
    assert!(!plan.is_refused(), "{:#?}", plan.findings);
    let original = &case.subject.without_overlay.backup;
    Restored {
        schedules: original.schedules == plan.desired_spec.schedules,
        pitr: original.pitr == plan.desired_spec.pitr,
    }
}

/// Returns how many proposals the failback takes in total.
fn total_steps(case: &PlanCase) -> u8 {
    case.plan().state.unwrap().stage_number().total
}

#[test]
fn schedules_and_binlogs_return_together() {
    for case in [PlanCase::resume(), PlanCase::failover()] {
        let failed_back = failback(case);
        assert_eq!(restored(&failed_back), EVERYTHING);
        assert!(
            failed_back
                .plan()
                .desired_spec
                .storages
                .contains_key("minio-b"),
            "its backups still need it"
        );
        failed_back.assert_findings(
            "backup-verified",
            "note: Backup `home-1` succeeded on `minio-a`",
        );
    }
}

#[test]
fn after_a_buffer_pitr_needs_a_second_failback() {
    let first_failback = failback(PlanCase::buffer());
    assert_eq!(restored(&first_failback), ONLY_SCHEDULES);
    assert_eq!(total_steps(&first_failback), 2);
    assert_eq!(restored(&failback(first_failback)), EVERYTHING);
}

#[test]
fn refuses_without_a_backup_on_the_original_storage() {
    let message = "no successful full backup is known on `minio-a` since the incident";
    let hint = "leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup --test-storage minio-a";
    let unproven = failback(PlanCase::resume())
        .with_subject(|subject| subject.proof = BackupProof::Unchecked)
        .with_request(|request| request.confirmed_backup = None);
    unproven.assert_findings("unconfirmed", &format!("refuse: {message}\n  hint: {hint}"));
}

#[test]
fn warns_about_pending_backup_deletions() {
    let message = "Backup `old-1` is being deleted: once `minio-a` works again, its data is deleted too unless you keep it";
    let keep = r#"kubectl patch pxc-backup old-1 -n pxc-a --type merge -p '{"metadata":{"finalizers":null}}' --context CONTEXT"#;
    let with_deletion = failback(PlanCase::resume())
        .with_subject(|subject| subject.terminating_backups = vec!["old-1".to_owned()]);
    with_deletion.assert_findings("backup-ending", &format!("warn: {message}\n  hint: {keep}"));
}

#[test]
fn storages_get_their_old_secret_back_and_binlogs_wait_for_a_backup_with_it() {
    let rotated = PlanCase::rotate(Some("a-keys-2"));
    let first_failback = failback(rotated.clone());
    assert_eq!(restored(&first_failback), ONLY_SCHEDULES);
    assert_eq!(
        first_failback.plan().incident.unwrap().confirmed_backup,
        None,
        "that backup had the new keys"
    );
    assert_eq!(
        first_failback.plan().desired_spec.storages,
        first_failback.subject.without_overlay.backup.storages
    );
    assert_eq!(total_steps(&first_failback), 2);

    let message = "Secret `a-keys` needs working keys before you merge this: no backup can prove them earlier";
    first_failback.assert_findings("secret-content", &format!("warn: {message}"));
    let message = "keep Secret `a-keys-2` with working keys as long as any Backup uses it (new backups use `a-keys`)";
    first_failback.assert_findings("old-secret", &format!("warn: {message}"));

    // The second failback turns point-in-time recovery on, but only after a successful backup.
    let second_failback = first_failback
        .merged()
        .with_request(|request| request.stage = Stage::Failback);
    let second_failback =
        second_failback.with_subject(|subject| subject.proof = BackupProof::Unchecked);
    assert!(
        second_failback
            .findings("unconfirmed")
            .starts_with("refuse: no successful full backup is known on `minio-a`")
    );
    assert_eq!(restored(&failback(second_failback)), EVERYTHING);

    // Without point-in-time recovery, one failback is enough.
    let without_pitr = failback(rotated.patch_manifest("pitr: {enabled: false}"));
    assert_eq!(restored(&without_pitr), EVERYTHING);
    assert_eq!(total_steps(&without_pitr), 1);
}

#[test]
fn undoing_an_in_place_rotation_needs_a_backup_and_removes_the_annotation() {
    let rotation = failback(PlanCase::rotate(None));
    assert_eq!(
        rotation.plan().desired_spec,
        rotation.subject.without_overlay.backup
    );

    let message = "put the old keys into Secret `a-keys` before you merge this: the binlog collector then reads it again";
    rotation.assert_findings("secret-content", &format!("warn: {message}"));
    rotation
        .with_subject(|subject| subject.proof = BackupProof::Unchecked)
        .assert_findings(
            "unconfirmed",
            "refuse: no successful full backup is known on `minio-a` since the incident\n  \
             hint: leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup \
             --test-storage minio-a",
        );
}

#[test]
fn refuses_to_undo_a_rotation_that_a_later_incident_builds_on() {
    let later = PlanCase::failover()
        .with_request(|request| request.opened_at = "2026-11-23T10:00:00Z".to_owned())
        .merged();
    let later = Incident {
        id: "later".to_owned(),
        ..later.subject.incident_in_base.unwrap()
    };
    let rotation = failback(PlanCase::rotate(Some("a-keys-2")))
        .with_subject(|subject| subject.other_incidents.push(later));

    rotation.assert_findings(
        "incident-moved",
        "refuse: the later incident `later` has already moved the backups\n  \
         hint: --incident later",
    );
}

#[test]
fn a_planned_move_is_taken_back_from_either_stage() {
    let planned_move = PlanCase::failover().with_request(|request| request.action = Action::Move);

    // Before the schedules have moved, a failback changes nothing and needs no backup.
    let early = failback(planned_move.clone())
        .with_subject(|subject| subject.proof = BackupProof::Unchecked);
    assert_eq!(restored(&early), EVERYTHING);
    assert_eq!(early.plan().changes_on_merge, Vec::new());

    let switched = planned_move.merged().confirm_resume();
    let failed_back = failback(switched);
    assert_eq!(restored(&failed_back), EVERYTHING);

    failed_back.assert_findings(
        "backup-verified",
        "note: Backup `home-1` succeeded on `minio-a`",
    );
    let message = "the schedules keep their names: each new backup deletes the oldest one, first those on `minio-b`";
    failed_back.assert_findings("retention-continues", &format!("warn: {message}"));
}

#[test]
fn cleanup_after_failback_waits_until_the_target_has_no_backups() {
    let clean_up = |case: PlanCase, backups_per_storage: &[(&str, usize)]| {
        let case = failback(case)
            .merged()
            .with_request(|request| request.stage = Stage::Cleanup);
        with_backup_counts(case, backups_per_storage)
    };

    let target_has_backups = clean_up(PlanCase::resume(), &[("minio-b", 2), ("minio-a", 1)]);
    target_has_backups.assert_findings(
        "backups-held",
        "refuse: 2 Backups still need the storages `minio-b`, `minio-b-binlogs`\n  \
         hint: leeward backups --cluster prod:pxc-a/cluster1 --context prod --read-secrets \
         --delete-script",
    );

    let target_is_empty = clean_up(PlanCase::resume(), &[("minio-a", 2)]);
    assert_eq!(
        target_is_empty.plan().desired_spec,
        target_is_empty.subject.without_overlay.backup
    );

    // After a buffer, the second failback has to come first.
    let expected = "refuse: point-in-time recovery is still off: stage failback turns it on after a backup at home\n  hint: --stage failback";
    clean_up(PlanCase::buffer(), &[]).assert_findings("cleanup-early", expected);
}

#[test]
fn cleanup_after_failback_says_what_it_waits_for() {
    let case = failback(PlanCase::resume())
        .merged()
        .with_request(|request| request.stage = Stage::Cleanup);
    let case = with_backup_counts(case, &[("minio-b", 2)]);
    let explain = |verdicts: [Verdict; 2]| {
        let backups = case.subject.live_backups.clone().unwrap();
        let mut deletions = DeletionPlan::default();
        deletions.backups.extend(backups.into_iter().zip(verdicts));

        let mut plan = case.plan();
        plan.explain_held_backups(&deletions, &["minio-b".to_owned()]);
        let refusal = plan.findings.remove(0);
        (refusal.id, refusal.message)
    };
    let retention = || {
        let until = Expiry::At("2026-11-25T00:00:00Z".parse().unwrap());
        Err(Hold::Retention("daily".to_owned(), until))
    };

    for (verdicts, id, expected) in [
        (
            [Ok(Release::Expired), Ok(Release::Failed)],
            "backups-held",
            "All of that can be deleted now",
        ),
        (
            [Ok(Release::Failed), Err(Hold::NoCompleteBackup)],
            "backups-held",
            "`minio-b-1` stays, because no check",
        ),
        (
            [retention(), Err(Hold::NoCompleteBackup)],
            "restore-points-kept",
            "Backup `minio-b-0` on `minio-b` has to stay, because the \
             retention of `daily` keeps it until about 2026-11-25 00:00 UTC. The command below lists the \
             Backups that stay. To delete them early, add `--storage minio-b --delete-script all` to it",
        ),
        (
            [Err(Hold::OnDemand), retention()],
            "restore-points-kept",
            "the retention of `daily` keeps it",
        ),
        (
            [Err(Hold::OnDemand), Ok(Release::Expired)],
            "backups-held",
            "It does not expire by itself",
        ),
        (
            [Err(Hold::Restore("r1".to_owned())), retention()],
            "restore-points-kept",
            "`minio-b-0` on `minio-b` has to stay, because Restore `r1`",
        ),
    ] {
        let (actual_id, explanation) = explain(verdicts);
        assert_eq!(actual_id, id);
        assert!(explanation.contains(expected), "{explanation}");
    }
}

#[test]
fn leftover_binlogs_stay_without_a_backup_or_with_an_unread_cluster() {
    let case = failback(PlanCase::resume())
        .merged()
        .with_request(|request| request.stage = Stage::Cleanup);
    let case = with_backup_counts(case, &[]);
    let abandoned = ["minio-b", "minio-b-binlogs"].map(str::to_owned);

    for (has_unread_clusters, reason) in [(false, "no complete backup"), (true, "has not read")] {
        let mut plan = case.plan();
        let leftover = crate::backups::LeftBinlogs {
            cluster: &plan.cluster.id,
            storage: &case.subject.current.backup.storages["minio-b-binlogs"],
            left_storages: &abandoned.clone().into(),
            backups: &[],
            clusters: &[],
            has_unread_clusters,
        };
        let hold = leftover.find_hold();
        let storage = &case.subject.current.backup.storages["minio-b-binlogs"];
        plan.report_binlogs(
            storage,
            hold.as_deref(),
            &crate::suggestion::Arguments::new(),
        );

        let finding = plan.findings.pop().unwrap();
        assert_eq!((finding.id, finding.hint), ("binlogs-left", None));
        assert!(finding.message.contains(reason), "{}", finding.message);
    }
}

#[test]
fn a_rescue_warns_if_its_failback_would_be_refused() {
    for case in [PlanCase::failover(), PlanCase::buffer()] {
        case.assert_findings("failback-blocked", "");
        case.patch_manifest("pitr: {resources: {requests: {cpu: 100m}}}")
            .assert_findings(
                "failback-blocked",
                "warn: a failback will be refused until this is corrected: `pitr.resources` sets \
                 no memory, which crashes the operator\n  \
                 hint: resources.requests.memory",
            );
    }
}
