//! Stage cleanup: what is in use stays, and a storage goes only once nobody needs it.

use std::collections::BTreeMap;

use super::fixture::Case;
use crate::model::incident::{Action, Incident, PitrBefore, Stage};
use crate::plan::Change;

/// Returns stage cleanup of a failover that was resumed.
fn cleanup() -> Case {
    Case::resume().merged().ask(|request| request.stage = Stage::Cleanup)
}

/// Returns the case after somebody looked and found Backups on storages.
fn held(case: Case, found: &[(&str, usize)]) -> Case {
    let found: BTreeMap<String, usize> = found.iter().map(|(name, count)| ((*name).to_owned(), *count)).collect();
    case.know(move |subject| subject.held = Some(found.clone()))
}

#[test]
fn refuses_to_make_last_what_is_not_finished() {
    let early = |case: Case, fact: &str, hint: &str| {
        let case = case.merged().ask(|request| request.stage = Stage::Cleanup);
        case.says("cleanup-early", &format!("refuse: {fact}\n  hint: {hint}"));
    };
    early(Case::failover(), "point-in-time recovery is still off: stage resume comes first", "--stage resume");
    let to_s3 = "leeward propose --cluster prod:pxc-a/cluster1 --storage nas --to TARGET";
    early(Case::buffer(), "backups still go to volumes: move them to S3 first", to_s3);
    let moving = Case::failover().ask(|request| request.action = Action::Move);
    early(moving, "the backups have not moved yet: stage resume comes first", "--stage resume");
}

#[test]
fn an_earlier_incident_that_it_builds_on_ends_too() {
    // New keys for a storage that backups were moved to.
    let above = |case: Case| {
        case.merged().ask(|request| request.stage = Stage::Cleanup).know(|subject| {
            let opened = subject.incident_in_base.take().unwrap();
            let pitr = PitrBefore { was_enabled: false, ..opened.pitr.clone() };
            let keys = Incident { id: "keys".to_owned(), action: Action::Rotate, pitr, ..opened.clone() };
            (subject.incident_in_base, subject.below) = (Some(keys), vec![opened]);
        })
    };
    let id = Case::failover().plan().incident.unwrap().id;
    let fact = "point-in-time recovery is still off: stage resume comes first";
    let early = format!("refuse: {fact}\n  hint: --incident {id} --stage resume");
    above(Case::failover()).says("cleanup-early", &early);
    let ends = format!("warn: this incident builds on earlier ones, so `{id}` ends too");
    above(Case::resume()).says("incident-ends-too", &ends);
}

#[test]
fn a_storage_goes_once_no_backup_is_there() {
    let gone = |case: &Case| {
        let plan = case.plan();
        assert!(!plan.is_refused(), "{:#?}", plan.findings);
        let gone =
            plan.changes.iter().any(|change| matches!(change, Change::RemoveStorage { name } if name == "minio-a"));
        assert_eq!(gone, !plan.desired.storages.contains_key("minio-a"));
        gone
    };
    let unseen = cleanup();
    assert!(!gone(&unseen));
    unseen.says(
        "backups-not-read",
        "warn: storages stay, because their Backups were not read: `minio-a`\n  hint: --context NAME",
    );
    let needed = held(cleanup(), &[("minio-a", 3), ("archive", 1)]);
    assert!(!gone(&needed));
    let hint = "leeward backups --cluster prod:pxc-a/cluster1 --storage minio-a";
    let fact = "storages stay while Backups need them, 3 now: `minio-a`";
    needed.says("backups-held", &format!("warn: {fact}\n  hint: {hint}"));
    let empty = held(cleanup(), &[("minio-b", 3)]);
    assert!(gone(&empty));
    empty.says(
        "secret-unused",
        "note: no storage of this cluster uses Secret `a-keys` now: delete it if nothing else needs it",
    );
}

#[test]
fn a_storage_goes_without_an_incident_too() {
    let of = |storage: &'static str, found: &[(&str, usize)]| {
        let case = Case::failover().ask(|request| request.stage = Stage::Cleanup);
        held(case.know(move |subject| subject.storage = storage.to_owned()), found)
    };
    of("minio-a", &[]).says("storage-used", "refuse: backups still go to `minio-a`\n  hint: leeward status");
    of("other", &[]).says("storage-missing", "refuse: the cluster has no storage `other`");
}
