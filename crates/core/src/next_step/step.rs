//! The steps that leeward suggests for an incident, as values.

use std::path::Path;

use crate::model::incident::{Incident, Stage};

/// Something that the user can do next. A cluster is given as `[ROOT:][NAMESPACE/]NAME`.
#[derive(Debug, Clone, PartialEq)]
pub enum Step<'a> {
    Propose(Proposal<'a>),
    Verify(Verification<'a>),
    /// Plan the move from a buffer of volumes to an S3 target.
    LeaveBuffer {
        incident: &'a str,
        clusters: Vec<String>,
    },
    Preview {
        revision: &'a str,
    },
    Diagnose {
        cluster: String,
        keys: Keys<'a>,
    },
    ListBackups {
        cluster: String,
    },
    ShowStatus {
        incident: &'a str,
    },
    Build {
        root: &'a str,
    },
    /// Propose the current stage again.
    RestoreOverlay(&'a Incident),
    /// Disable the key that a rotation has replaced.
    RevokeKey {
        incident: &'a Incident,
        ca_file: Option<&'a Path>,
    },
}

/// A stage of an incident to propose.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proposal<'a> {
    pub incident: &'a str,
    pub stage: Stage,
    /// If empty, all clusters of the incident are selected.
    pub clusters: Vec<String>,
    /// Without a proof, `propose` looks for a Backup in each cluster.
    pub proof: Option<BackupProof<'a>>,
    pub keys: Keys<'a>,
}

impl<'a> Proposal<'a> {
    /// Returns a proposal for all clusters of the incident.
    pub fn new(incident: &'a str, stage: Stage) -> Self {
        Self {
            incident,
            stage,
            clusters: Vec::new(),
            proof: None,
            keys: Keys::default(),
        }
    }
}

/// The evidence of the successful backup that a stage requires.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BackupProof<'a> {
    VerdictFile(&'a Path),
    Backup(String),
}

/// An incident to verify.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Verification<'a> {
    pub incident: &'a str,
    /// `None` selects the merged stage.
    pub stage: Option<Stage>,
    /// `None` selects all clusters of the incident.
    pub cluster: Option<String>,
    pub backup: BackupChoice<'a>,
    /// The storage of the test backup. `None` selects one of the new storages.
    pub storage: Option<String>,
    pub fetches: bool,
    /// Without keys, `verify` does not see that a backup is damaged, and reuses it.
    pub keys: Keys<'a>,
}

/// The backup that a verification checks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum BackupChoice<'a> {
    #[default]
    Existing,
    Test,
    Named(&'a str),
}

/// The sources from which a step may take the keys and the CA of a storage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Keys<'a> {
    pub reads_secrets: bool,
    pub credentials: Option<&'a Path>,
    pub ca_file: Option<&'a Path>,
}

impl Keys<'_> {
    pub fn without_files(reads_secrets: bool) -> Self {
        Self {
            reads_secrets,
            ..Self::default()
        }
    }
}
