//! Chooses the next step of one cluster's incident from what `status` has read.

mod summary;

pub use summary::{StatusRow, list_commands};

use super::{BackupChoice, BackupProof, Keys, Proposal, Step, Verification};
use crate::lifecycle::{self, BackupEvidence, IncidentState, NextStep, Rollout};
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident, Stage};

/// Evidence of an incident's progress, from the Backups of the live cluster.
#[derive(Default)]
pub struct StageEvidence {
    /// A usable Backup that has succeeded since the current stage was merged.
    pub confirmed_backup: Option<String>,
    /// Whether a backup is damaged or followed by a gap, where a usable one is needed.
    pub has_unusable_backup: bool,
    /// Whether Git has the current stage, and the live cluster does not.
    pub is_behind_git: bool,
    /// The storage that the incident left, if its newest backup is damaged.
    pub damaged_original_storage: Option<String>,
    /// Whether a backup since the merge shows that the storage of a failback works again.
    pub has_backup_on_original_storage: bool,
}

impl StageEvidence {
    pub fn summarize(&self) -> BackupEvidence {
        match self.confirmed_backup {
            Some(_) => BackupEvidence::OnCurrentStorage,
            None if self.has_unusable_backup => BackupEvidence::Unusable,
            None => BackupEvidence::Unknown,
        }
    }
}

/// How far an incident has come for one cluster.
pub struct IncidentProgress<'a> {
    pub incident: &'a Incident,
    /// The incident that a failback names. See [`lifecycle::first_in_chain`].
    pub first_incident: &'a Incident,
    pub state: IncidentState,
    pub rollout: Rollout,
    /// The name of the cluster, if the incident has several.
    pub cluster: Option<String>,
    /// The revision of the incident's unmerged branch.
    pub proposed_revision: Option<&'a str>,
    /// The id of a later incident that moved the backups again.
    pub superseded_by: Option<&'a str>,
    /// Whether the cluster's Backups were looked for.
    pub is_live: bool,
    pub evidence: StageEvidence,
    /// The keys for the storages that the backups were moved to.
    pub current_keys: Keys<'a>,
    /// The keys for the storages that the backups have left.
    pub original_keys: Keys<'a>,
}

/// Something that the next step of an incident does not cover.
#[derive(Debug, PartialEq)]
pub(crate) enum Note<'a> {
    /// The failback waits for a new backup on `storage`.
    AwaitsBackup {
        storage: String,
        test: Step<'a>,
    },
    /// The merged stage has not reached the live cluster.
    NotRolledOut {
        stage: Stage,
        verify: Step<'a>,
    },
    /// This stage is next if `verify` has passed, which Git does not record.
    StageIfVerified(Stage),
    /// Like [`Self::StageIfVerified`], for a failback that also waits for its storage.
    FailbackIfVerified,
    OldKeyIsValid {
        storage: &'a str,
        revoke: Step<'a>,
    },
}

impl<'a> IncidentProgress<'a> {
    /// Warns if the incident's stage keeps point-in-time recovery off. Call it only for a stage that is in
    /// effect on the base.
    pub fn warn_paused_pitr(&self) -> Option<Finding> {
        let end = match self.incident.action {
            Action::Buffer => "the backups leave the volumes",
            _ => "its next stage is merged",
        };
        let id = &self.incident.id;
        let message = format!("incident `{id}` keeps point-in-time recovery off until {end}");
        self.state
            .is_pitr_paused
            .then(|| Finding::warn(ids::PITR_GAP, message))
    }

    /// Returns `None` if there is nothing to do.
    pub fn next_step(&self) -> Option<Step<'a>> {
        Some(match self.lifecycle_step() {
            NextStep::Review => Step::Preview {
                revision: self.proposed_revision?,
            },
            NextStep::TakeTestBackup => Step::Verify(Verification {
                backup: BackupChoice::Test,
                ..self.verification(self.current_keys)
            }),
            NextStep::Verify => Step::Verify(self.verification(self.current_keys)),
            NextStep::Propose(stage) => self.propose(stage),
            NextStep::AwaitOriginalStorage => match &self.evidence.damaged_original_storage {
                Some(storage) => self.test_original_storage(storage),
                // `propose` refuses until a backup has succeeded on the original storage.
                None => Step::Propose(Proposal {
                    clusters: Vec::from_iter(self.cluster.clone()),
                    keys: Keys::without_files(self.current_keys.reads_secrets),
                    ..Proposal::new(&self.first_incident.id, Stage::Failback)
                }),
            },
            NextStep::Repair => Step::RestoreOverlay(self.incident),
            NextStep::FixBuild => Step::Build {
                root: &self.incident.cluster.root,
            },
            NextStep::FollowLaterIncident => Step::ShowStatus {
                incident: self.superseded_by?,
            },
            NextStep::Diagnose => Step::Diagnose {
                cluster: self.cluster_name(),
                keys: Keys::default(),
            },
            NextStep::Done => return None,
        })
    }

    /// Returns what a failback waits for, unless a backup shows that the original storage works.
    pub(crate) fn wait(&self) -> Option<Note<'_>> {
        // If the newest backup on the original storage is damaged, the next step is a test backup
        // that replaces it, not the failback. So no note is needed then.
        let is_waiting = self.lifecycle_step() == NextStep::AwaitOriginalStorage
            && !self.evidence.has_backup_on_original_storage
            && self.evidence.damaged_original_storage.is_none();
        if !is_waiting {
            return None;
        }

        let storage = self.first_incident.original_storages().into_iter().next()?;
        let test = self.test_original_storage(&storage);
        Some(Note::AwaitsBackup { storage, test })
    }

    pub(crate) fn notes(&self) -> Vec<Note<'_>> {
        let incident = self.incident;
        let step = self.lifecycle_step();
        let awaits_backup = matches!(step, NextStep::Verify | NextStep::TakeTestBackup);
        let verified = Rollout::Merged(BackupEvidence::OnCurrentStorage);
        let after_backup = lifecycle::next_step(self.state, verified);

        let mut notes = Vec::new();
        if self.evidence.is_behind_git {
            notes.push(Note::NotRolledOut {
                stage: incident.stage,
                verify: Step::Verify(self.verification(Keys::default())),
            });
        }

        if awaits_backup && !self.is_live {
            match after_backup {
                NextStep::Propose(stage) => notes.push(Note::StageIfVerified(stage)),
                NextStep::AwaitOriginalStorage => notes.push(Note::FailbackIfVerified),
                _ => {}
            }
        }

        let is_before_cleanup = after_backup == NextStep::Propose(Stage::Cleanup)
            && (awaits_backup || step == after_backup);
        if incident.has_new_keys()
            && is_before_cleanup
            && let Some(storage) = incident.affected.storages.first()
        {
            let revoke = Step::RevokeKey {
                incident,
                ca_file: None,
            };
            notes.push(Note::OldKeyIsValid { storage, revoke });
        }
        notes
    }

    fn lifecycle_step(&self) -> NextStep {
        lifecycle::next_step(self.state, self.rollout)
    }

    fn verification(&self, keys: Keys<'a>) -> Verification<'a> {
        Verification {
            incident: &self.incident.id,
            cluster: self.cluster.clone(),
            keys,
            ..Verification::default()
        }
    }

    fn test_original_storage(&self, storage: &str) -> Step<'a> {
        Step::Verify(Verification {
            backup: BackupChoice::Test,
            storage: Some(storage.to_owned()),
            ..self.verification(self.original_keys)
        })
    }

    fn propose(&self, stage: Stage) -> Step<'a> {
        let mut keys = self.current_keys;
        // Read the Secrets if the binlogs still have to return. `propose` needs the storage's keys
        // to check whether their original location can take them.
        keys.reads_secrets |= self.state.has_binlogs_to_return();
        let backup = self.evidence.confirmed_backup.clone();

        Step::Propose(Proposal {
            incident: &self.incident.id,
            stage,
            clusters: Vec::from_iter(self.cluster.clone()),
            proof: backup
                .filter(|_| stage == Stage::Resume)
                .map(BackupProof::Backup),
            keys,
        })
    }

    /// Prefers the short form `NAMESPACE/NAME`. Without a namespace, adds the root instead.
    fn cluster_name(&self) -> String {
        let recorded = &self.incident.cluster;
        match &self.cluster {
            Some(name) => name.clone(),
            None if recorded.namespace.is_empty() => recorded.to_selector(),
            None => recorded.id().namespaced_name(),
        }
    }
}
