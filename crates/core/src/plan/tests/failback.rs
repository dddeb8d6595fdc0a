//! Stage failback: schedules return under their own names, and binlogs with them, once a backup has succeeded at home.

use super::fixture::Case;
use crate::model::incident::{Action, Incident, Stage};
use crate::plan::Proof;

/// Returns stage failback of a case that is merged, with a Backup that the cluster showed at home.
fn failback(case: Case) -> Case {
    let seen = Proof::Seen { backup: "home-1".to_owned(), storage: "minio-a".to_owned() };
    case.merged().ask(|request| request.stage = Stage::Failback).know(|subject| subject.proof = seen)
}

/// Returns whether every schedule, and point-in-time recovery, is as before the incident.
fn is_home(case: &Case) -> (bool, bool) {
    let plan = case.plan();
    assert!(!plan.is_refused(), "{:#?}", plan.findings);
    let was = &case.subject.bare.backup;
    let now = &plan.desired;
    (was.schedules == now.schedules, was.pitr == now.pitr)
}

#[test]
fn schedules_and_binlogs_return_together() {
    for case in [Case::resume(), Case::failover()] {
        let back = failback(case);
        assert_eq!(is_home(&back), (true, true));
        assert!(back.plan().desired.storages.contains_key("minio-b"), "its backups still need it");
        back.says("backup-verified", "note: Backup `home-1` succeeded on `minio-a`");
    }
}

#[test]
fn binlogs_wait_beside_volumes_until_a_schedule_wrote_a_backup_at_home() {
    let first = failback(Case::buffer());
    assert_eq!(is_home(&first), (true, false));
    assert_eq!(first.plan().state.unwrap().step_and_total().1, 2);
    assert_eq!(is_home(&failback(first)), (true, true));
}

#[test]
fn nothing_returns_without_a_backup_at_home() {
    let fact = "no successful full backup is known on `minio-a` since the incident";
    let test = "leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup --storage minio-a";
    let blind = failback(Case::resume())
        .know(|subject| subject.proof = Proof::Word)
        .ask(|request| request.confirmed_backup = None);
    blind.says("unconfirmed", &format!("refuse: {fact}\n  hint: {test}"));
}

#[test]
fn backups_that_the_returned_storage_deletes_are_named_with_what_keeps_them() {
    let fact = "Backup `old-1` is being deleted, and `minio-a` works again: its data goes now unless you keep it";
    let keep = r#"kubectl patch pxc-backup old-1 -n pxc-a --type merge -p '{"metadata":{"finalizers":null}}'"#;
    let ending = failback(Case::resume()).know(|subject| subject.ending = vec!["old-1".to_owned()]);
    ending.says("backup-ending", &format!("warn: {fact}\n  hint: {keep}"));
}

#[test]
fn storages_get_their_old_secret_back_and_binlogs_wait_for_a_backup_with_it() {
    let rotated = Case::rotate(Some("a-keys-2"));
    let first = failback(rotated.clone());
    assert_eq!(is_home(&first), (true, false));
    assert_eq!(first.plan().incident.unwrap().confirmed_backup, None, "that backup had the new keys");
    assert_eq!(
        (&first.plan().desired.storages, first.plan().state.unwrap().step_and_total().1),
        (&first.subject.bare.backup.storages, 2)
    );
    let fact = "Secret `a-keys` needs working keys before you merge this: no backup can prove them earlier";
    first.says("secret-content", &format!("warn: {fact}"));
    let fact = "keep Secret `a-keys-2` with working keys as long as any Backup uses it (new backups use `a-keys`)";
    first.says("old-secret", &format!("warn: {fact}"));

    let second = first.merged().ask(|request| request.stage = Stage::Failback);
    let second = second.know(|subject| subject.proof = Proof::Word);
    assert!(second.findings("unconfirmed").starts_with("refuse: no successful full backup is known on `minio-a`"));
    assert_eq!(is_home(&failback(second)), (true, true));
    let alone = failback(rotated.base("pitr: {enabled: false}"));
    assert_eq!((is_home(&alone), alone.plan().state.unwrap().step_and_total().1), ((true, true), 1));
}

#[test]
fn a_secret_that_kept_its_name_is_proven_first_and_the_annotation_goes() {
    let keys = failback(Case::rotate(None));
    assert_eq!(keys.plan().desired, keys.subject.bare.backup);
    let fact = "put the old keys into Secret `a-keys` before you merge this: the binlog collector then reads it again";
    keys.says("secret-content", &format!("warn: {fact}"));
    keys.know(|subject| subject.proof = Proof::Word).says(
        "unconfirmed",
        "refuse: no successful full backup is known on `minio-a` since the incident\n  hint: leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup --storage minio-a",
    );
}

#[test]
fn keys_stay_while_a_later_incident_rests_on_them() {
    let later = Case::failover().ask(|request| request.opened_at = "2026-11-23T10:00:00Z".to_owned()).merged();
    let later = Incident { id: "later".to_owned(), ..later.subject.incident_in_base.unwrap() };
    let keys = failback(Case::rotate(Some("a-keys-2"))).know(|subject| subject.history.push(later));
    keys.says(
        "incident-moved",
        "refuse: the later incident `later` has already moved the backups\n  hint: --incident later",
    );
}

#[test]
fn a_planned_move_is_taken_back_from_either_stage() {
    let first = Case::failover().ask(|request| request.action = Action::Move);
    let early = failback(first.clone()).know(|subject| subject.proof = Proof::Word);
    assert_eq!((is_home(&early), early.plan().effect), ((true, true), Vec::new()));
    let moved = first.merged().ask(|request| {
        request.stage = Stage::Resume;
        request.confirmed_backup = Some("manual-1".to_owned());
    });
    let back = failback(moved);
    assert_eq!(is_home(&back), (true, true));
    back.says("backup-verified", "note: Backup `home-1` succeeded on `minio-a`");
    let fact = "the schedules keep their names: each new backup deletes the oldest one, first those on `minio-b`";
    back.says("retention-continues", &format!("warn: {fact}"));
}

#[test]
fn the_overlay_stays_until_nothing_needs_what_it_added() {
    let clean_up = |case: Case, held: &[(&str, usize)]| {
        let held = held.iter().map(|(name, count)| ((*name).to_owned(), *count)).collect();
        let case = failback(case).merged().ask(|request| request.stage = Stage::Cleanup);
        case.know(|subject| subject.held = Some(held))
    };
    let needed = clean_up(Case::resume(), &[("minio-b", 2)]);
    needed.says("backups-held", "refuse: storages stay while Backups need them, 2 now: `minio-b`, `minio-b-binlogs`\n  hint: leeward backups --cluster prod:pxc-a/cluster1 --storage minio-b");
    let hint = clean_up(Case::resume(), &[("minio-b-binlogs", 1)]).findings("backups-held");
    assert!(hint.ends_with(" --storage minio-b-binlogs"), "the hint names a storage that has backups: {hint}");
    let done = clean_up(Case::resume(), &[("minio-a", 2)]);
    assert_eq!(done.plan().desired, done.subject.bare.backup);
    let late = "refuse: point-in-time recovery is still off: stage failback turns it on after a backup at home\n  hint: --stage failback";
    clean_up(Case::buffer(), &[]).says("cleanup-early", late);
}
