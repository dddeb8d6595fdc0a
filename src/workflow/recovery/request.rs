//! The input of a recovery. Settings that are `None` or empty are inferred from the repository.
//!
//! The *base* is the branch that Flux or Argo CD deploys, and a *root* is a folder that it deploys.

use std::path::PathBuf;

use jiff::civil::Date;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::config::LoadRestrictor;
use leeward_core::model::incident::{Action, Stage};
use leeward_core::model::repair::RepairSettings;
use leeward_core::model::setting::Setting;
use leeward_core::model::target::Target;
use leeward_core::model::version::Version;
use leeward_core::plan::{Delivery, StorageScope};
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::report::VerdictReport;
use leeward_kustomize::restrict::Restrictor;

use super::rerun::RecoveryFlags;
use super::selection::diagnosis::SavedDiagnosis;
use crate::state::config::ConfigFile;
use crate::state::{BuildOptions, RepositoryOptions};

pub(crate) struct RecoveryRequest {
    pub(crate) repository: RepositoryOptions,
    pub(crate) selection: SelectionOptions,
    pub(crate) target: TargetOptions,
    pub(crate) repair: RepairOptions,
    pub(crate) incident: IncidentOptions,
    /// Replaces the `leeward.yaml` of the base.
    pub(crate) config: Option<ConfigFile>,
    pub(crate) build: BuildOptions,
    /// Overrides the load restrictor of each root's controller.
    pub(crate) restrictor: Option<Restrictor>,
    /// Whether a folder of plain manifests may get a kustomization.
    pub(crate) create_kustomization: bool,
    /// The ways to add the recovery's patch to a kustomization, in the order to try them.
    pub(crate) methods: &'static [ActivationMethod],
    pub(crate) operator_version: Option<Version>,
    pub(crate) diagnosis: Option<SavedDiagnosis>,
    pub(crate) verdicts: Vec<SavedVerdict>,
    /// The API server on which to look for Backups.
    pub(crate) access: Option<KubeOptions>,
    pub(crate) keys: KeyOptions,
    pub(crate) delivery: Delivery,
    /// The ids of the warnings that do not stop the delivery, or `None` if the command has no
    /// `--accept-risk`.
    pub(crate) accepted_risks: Option<Vec<String>>,
    /// The flags that repeat this request in a suggested command.
    pub(crate) flags: RecoveryFlags,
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
pub(crate) struct KeyOptions {
    pub(crate) reads_secrets: bool,
    /// A file with keys for the server that backups use after the stage.
    pub(crate) credentials: Option<PathBuf>,
    pub(crate) ca_file: Option<PathBuf>,
}

impl KeyOptions {
    pub(super) fn has_keys(&self) -> bool {
        self.reads_secrets || self.credentials.is_some()
    }
}

/// The clusters and storages to recover.
pub(crate) struct SelectionOptions {
    /// Names of the form `[ROOT:][NAMESPACE/]NAME`.
    pub(crate) clusters: Vec<String>,
    /// Together with `storage`, selects all clusters on it, even if the incident has fewer so far.
    pub(crate) all: bool,
    pub(crate) exclude: Vec<String>,
    /// The storage that failed, or that a planned move leaves.
    pub(crate) storage: Option<String>,
    pub(crate) scope: StorageScope,
}

/// The new destination or credentials of the backups.
#[derive(Default)]
pub(crate) struct TargetOptions {
    /// A target in `leeward.yaml`, an existing storage, or the name for `inline`.
    pub(crate) name: Option<String>,
    /// A target that the request itself defines.
    pub(crate) inline: Option<Target>,
    /// The Secret with the new keys.
    pub(crate) credentials_secret: Option<String>,
    pub(crate) key_expires: Option<Date>,
    /// The number of backups that each moved schedule keeps.
    pub(crate) retention: Option<u32>,
}

/// The settings that a repair changes.
#[derive(Default)]
pub(crate) struct RepairOptions {
    pub(crate) settings: RepairSettings,
    /// The one among them whose value comes from the diagnosis, and not from a flag.
    pub(crate) diagnosed: Option<Setting>,
}

/// The incident to open or continue.
pub(crate) struct IncidentOptions {
    pub(crate) id: Option<String>,
    pub(crate) action: Option<Action>,
    pub(crate) stage: Stage,
    pub(crate) reason: Option<String>,
    /// The name of a Backup that succeeded, according to the user.
    pub(crate) confirmed_backup: Option<String>,
}

/// A report that `verify --verdict-out` wrote.
pub(crate) struct SavedVerdict {
    /// The file's name, for messages.
    pub(crate) file: String,
    pub(crate) report: VerdictReport,
}
