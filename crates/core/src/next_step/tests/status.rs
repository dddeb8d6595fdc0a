//! Tests of the steps that `status` suggests.

use super::{incident, invocation};
use crate::lifecycle::{BackupEvidence, IncidentState, Rollout};
use crate::model::incident::{Action, Incident, Stage};
use crate::next_step::status::{IncidentProgress, Note, StageEvidence, StatusRow, list_commands};
use crate::next_step::{BackupChoice, BackupProof, Keys, Proposal, Step, Verification};

fn after_backup(incident: &Incident) -> IncidentProgress<'_> {
    IncidentProgress {
        incident,
        first_incident: incident,
        state: IncidentState::new(incident, true),
        rollout: Rollout::Merged(BackupEvidence::OnCurrentStorage),
        cluster: None,
        proposed_revision: None,
        superseded_by: None,
        is_live: true,
        evidence: StageEvidence {
            confirmed_backup: Some("daily-1".into()),
            ..StageEvidence::default()
        },
        current_keys: Keys::default(),
        original_keys: Keys::default(),
    }
}

#[test]
fn resume_names_the_confirmed_backup() {
    let incident = incident(Action::Failover, Stage::Protect);

    let expected = Step::Propose(Proposal {
        proof: Some(BackupProof::Backup("daily-1".into())),
        ..Proposal::new("outage", Stage::Resume)
    });
    assert_eq!(after_backup(&incident).next_step(), Some(expected));
}

#[test]
fn a_failback_waits_for_a_backup_on_the_original_storage() {
    let incident = incident(Action::Failover, Stage::Resume);
    let mut progress = after_backup(&incident);
    assert!(matches!(progress.wait(), Some(Note::AwaitsBackup { .. })));

    progress.evidence.has_backup_on_original_storage = true;
    assert_eq!(progress.wait(), None);
}

#[test]
fn a_damaged_backup_is_replaced_before_the_failback() {
    let incident = incident(Action::Failover, Stage::Resume);
    let mut progress = after_backup(&incident);
    progress.evidence.damaged_original_storage = Some("minio-a".into());

    let expected = Step::Verify(Verification {
        incident: "outage",
        backup: BackupChoice::Test,
        storage: Some("minio-a".into()),
        ..Verification::default()
    });
    assert_eq!(progress.next_step(), Some(expected));
}

#[test]
fn a_shared_proposal_keeps_the_clusters_of_its_branch() {
    let incident = incident(Action::Failover, Stage::Protect);
    let row = |cluster: &str, step| StatusRow {
        incident: "outage",
        cluster: Some(cluster.into()),
        branch: Some("leeward/outage/resume".into()),
        step,
        command: None,
    };
    let rows = [
        row("a", after_backup(&incident).next_step()),
        row("b", None),
    ];
    let lines = |cluster_count| {
        let merged = vec![&incident; cluster_count];
        let commands = list_commands(&rows, merged, &invocation());
        commands.iter().map(ToString::to_string).collect::<Vec<_>>()
    };

    assert_eq!(
        lines(2),
        ["leeward propose --incident outage --stage resume"]
    );
    assert_eq!(
        lines(3),
        ["leeward propose --incident outage --stage resume --cluster a --cluster b"]
    );
}
