//! Tests of the step after `verify`.

use super::{incident, invocation};
use crate::fleet::Fleet;
use crate::lifecycle::IncidentState;
use crate::model::incident::{Action, Incident, Stage};
use crate::next_step::verify::{ClusterResult, VerifyRun};
use crate::next_step::{BackupChoice, Keys};
use crate::verify::Outcome::{self, Failed, Passed, Waiting};
use crate::verify::{Check, CheckName, Verdict};

/// Returns a verdict in which all checks other than that of the backup have passed.
fn verdict(backup: Outcome) -> Verdict {
    use CheckName::{Applied, Backup, Intended, Location, Merged, Objects, Observed};

    let mut verdict = Verdict::default();
    for name in [Merged, Applied, Intended, Observed, Location, Objects] {
        verdict.add(Check::passed(name, ""));
    }
    verdict.add(Check {
        outcome: backup,
        ..Check::passed(Backup, "")
    });
    verdict
}

/// Returns the command after a run that has one cluster for each of `backups`.
fn next_line(incident: &Incident, backups: &[Outcome], unselected: &[Incident]) -> Option<String> {
    let id = incident.cluster.id();
    let verdicts: Vec<Verdict> = backups.iter().copied().map(verdict).collect();
    let results = verdicts.iter().map(|verdict| ClusterResult {
        id: &id,
        context: None,
        incident,
        state: IncidentState::new(incident, true),
        first_incident_id: &incident.id,
        first_storages: &[],
        incident_that_left_storage: None,
        verdict,
        backup: Some("daily-1"),
        needs_new_backup: false,
        has_transient_error: false,
        is_base_outdated: false,
    });
    let run = VerifyRun {
        invocation: invocation(),
        incident: &incident.id,
        stage: None,
        cluster: None,
        backup: BackupChoice::Existing,
        storage: None,
        keys: Keys::default(),
        verdict_file: None,
        base_name: "main",
        fleet: &Fleet::default(),
        results: results.collect(),
        has_unverified: false,
        unselected,
    };
    Some(run.command(&run.decide()?).to_string())
}

fn failover() -> Incident {
    incident(Action::Failover, Stage::Protect)
}

#[test]
fn waits_for_a_cluster_that_only_needs_time() {
    assert_eq!(
        next_line(&failover(), &[Passed, Waiting], &[]).unwrap(),
        "leeward verify --incident outage"
    );
}

#[test]
fn a_failed_cluster_does_not_hold_up_the_others() {
    assert_eq!(next_line(&failover(), &[Failed], &[]), None);
    assert_eq!(
        next_line(&failover(), &[Passed, Failed], &[]).unwrap(),
        "leeward propose --incident outage --stage resume --cluster eu:pxc/db \
         --confirmed-backup daily-1"
    );
}

#[test]
fn verifies_the_other_clusters_before_a_proposal() {
    assert_eq!(
        next_line(&failover(), &[Passed], &[failover()]).unwrap(),
        "leeward verify --incident outage"
    );
}

#[test]
fn leaves_a_buffer_while_the_failback_has_to_wait() {
    let buffer = incident(Action::Buffer, Stage::Protect);

    assert_eq!(
        next_line(&buffer, &[Passed], &[]).unwrap(),
        "leeward plan --incident outage --to TARGET"
    );
}

#[test]
fn revokes_the_old_key_before_the_cleanup_of_a_rotation() {
    let line = next_line(&incident(Action::Rotate, Stage::Resume), &[Passed], &[]).unwrap();

    assert!(line.ends_with("--revoke"), "{line}");
}
