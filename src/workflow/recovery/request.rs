//! The input of a recovery. Settings that are `None` or empty are inferred from the repository.
//!
//! The *base* is the branch that Flux or Argo CD deploys, and a *root* is a folder that it deploys.

use std::path::PathBuf;

use jiff::civil::Date;

use super::rerun::RecoveryFlags;
use super::selection::diagnosis::SavedDiagnosis;
use crate::kubernetes::KubeOptions;
use crate::kustomize::restrict::Restrictor;
use crate::model::cluster::ClusterId;
use crate::model::config::LoadRestrictor;
use crate::model::incident::{Action, Stage};
use crate::model::repair::RepairSettings;
use crate::model::setting::Setting;
use crate::model::target::Target;
use crate::model::version::Version;
use crate::plan::StorageScope;
use crate::render::overlay::ActivationMethod;
use crate::report::VerdictReport;
use crate::state::config::ConfigFile;
use crate::state::{BuildOptions, RepositoryOptions};

pub struct RecoveryRequest {
    pub repository: RepositoryOptions,
    pub selection: SelectionOptions,
    pub target: TargetOptions,
    pub repair: RepairOptions,
    pub incident: IncidentOptions,
    /// Replaces the `leeward.yaml` of the base.
    pub config: Option<ConfigFile>,
    pub build: BuildOptions,
    /// Overrides the load restrictor of each root's controller.
    pub restrictor: Option<Restrictor>,
    /// Whether a folder of plain manifests may get a kustomization.
    pub create_kustomization: bool,
    /// The ways to add the recovery's patch to a kustomization, in the order to try them.
    pub methods: &'static [ActivationMethod],
    pub operator_version: Option<Version>,
    pub diagnosis: Option<SavedDiagnosis>,
    pub verdicts: Vec<SavedVerdict>,
    /// The API server on which to look for Backups.
    pub access: Option<KubeOptions>,
    pub keys: KeyOptions,
    /// The flags that repeat this request in a suggested command.
    pub flags: RecoveryFlags,
}

impl RecoveryRequest {
    /// Returns the value of `--context`.
    pub(super) fn context(&self) -> Option<&str> {
        self.access.as_ref()?.context.as_deref()
    }

    /// Returns the load restrictor that replaces that of each root. Discovery knows only the
    /// `leeward.yaml` of the base, so the setting of another file counts as an override too.
    pub(crate) fn restrictor_override(&self) -> Option<Restrictor> {
        let file = self.config.as_ref();
        let setting = file.and_then(|file| file.config.load_restrictor);
        let from_file = (setting == Some(LoadRestrictor::None)).then_some(Restrictor::None);
        self.restrictor.or(from_file)
    }

    /// Returns the first verdict for a cluster.
    pub(super) fn find_verdict(&self, id: &ClusterId) -> Option<&VerdictReport> {
        let mut reports = self.verdicts.iter().map(|saved| &saved.report);
        reports.find(|report| {
            let cluster = &report.cluster;
            cluster.root == id.root.as_str()
                && cluster.name == id.name
                && id.may_be_in(&cluster.namespace)
        })
    }
}

/// The sources of keys for checking backups and binlogs in their buckets.
#[derive(Default)]
pub struct KeyOptions {
    pub reads_secrets: bool,
    /// A file with keys for the server that backups use after the stage.
    pub credentials: Option<PathBuf>,
    pub ca_file: Option<PathBuf>,
}

impl KeyOptions {
    pub(super) fn has_keys(&self) -> bool {
        self.reads_secrets || self.credentials.is_some()
    }
}

/// The clusters and storages to recover.
pub struct SelectionOptions {
    /// Names of the form `[ROOT:][NAMESPACE/]NAME`.
    pub clusters: Vec<String>,
    /// Together with `storage`, selects all clusters on it, even if the incident has fewer so far.
    pub all: bool,
    pub exclude: Vec<String>,
    /// The storage that failed, or that a planned move leaves.
    pub storage: Option<String>,
    pub scope: StorageScope,
}

/// The new destination or credentials of the backups.
#[derive(Default)]
pub struct TargetOptions {
    /// A target in `leeward.yaml`, an existing storage, or the name for `inline`.
    pub name: Option<String>,
    /// A target that the request itself defines.
    pub inline: Option<Target>,
    /// The Secret with the new keys.
    pub credentials_secret: Option<String>,
    pub key_expires: Option<Date>,
    /// The number of backups that each moved schedule keeps.
    pub retention: Option<u32>,
}

/// The settings that a repair changes.
#[derive(Default)]
pub struct RepairOptions {
    pub settings: RepairSettings,
    /// The one among them whose value comes from the diagnosis, and not from a flag.
    pub diagnosed: Option<Setting>,
}

/// The incident to open or continue.
pub struct IncidentOptions {
    pub id: Option<String>,
    pub action: Option<Action>,
    pub stage: Stage,
    pub reason: Option<String>,
    /// The name of a Backup that succeeded, according to the user.
    pub confirmed_backup: Option<String>,
}

/// A report that `verify --verdict-out` wrote.
pub struct SavedVerdict {
    /// The file's name, for messages.
    pub file: String,
    pub report: VerdictReport,
}
