//! The input of a check, and its translation for the planner.

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::model::incident::Stage;
use leeward_core::plan::{Delivery, StorageScope};
use leeward_core::readiness::WaivedReads;
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand};
use leeward_kustomize::restrict::Restrictor;

use crate::state::config::ConfigFile;
use crate::state::{BuildOptions, RepositoryOptions};
use crate::workflow::recovery::{
    IncidentOptions, KeyOptions, RecoveryFlags, RecoveryRequest, RepairOptions, SelectionOptions,
    TargetOptions,
};

#[derive(Clone)]
pub(crate) struct CheckRequest {
    pub(crate) repository: RepositoryOptions,
    /// Replaces the `leeward.yaml` of the base.
    pub(crate) config: Option<ConfigFile>,
    pub(crate) build: BuildOptions,
    pub(crate) restrictor: Option<Restrictor>,
    pub(crate) create_kustomization: bool,
    /// Empty selects all clusters.
    pub(crate) clusters: Vec<String>,
    pub(crate) exclude: Vec<String>,
    /// `None` selects the targets that `plan` would choose from.
    pub(crate) target: Option<String>,
    /// With `None`, neither sites nor storages are contacted.
    pub(crate) access: Option<KubeOptions>,
    pub(crate) reads_secrets: bool,
    pub(crate) writes: TestWrites,
    pub(crate) waived: WaivedReads,
}

/// The test objects that `check` may create and delete again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TestWrites {
    Nothing,
    /// A test object on each target.
    Objects,
    /// Also a test branch and test keys.
    Everything,
}

impl CheckRequest {
    pub(super) fn to_recovery_request(&self) -> RecoveryRequest {
        RecoveryRequest {
            repository: self.repository.clone(),
            selection: SelectionOptions {
                clusters: self.clusters.clone(),
                all: false,
                exclude: self.exclude.clone(),
                storage: None,
                scope: StorageScope::Endpoint,
            },
            target: TargetOptions {
                name: self.target.clone(),
                ..TargetOptions::default()
            },
            repair: RepairOptions::default(),
            incident: IncidentOptions {
                id: None,
                action: None,
                stage: Stage::Protect,
                reason: None,
                confirmed_backup: None,
            },
            config: self.config.clone(),
            build: self.build,
            restrictor: self.restrictor,
            create_kustomization: self.create_kustomization,
            methods: &[ActivationMethod::Component, ActivationMethod::Append],
            operator_version: None,
            diagnosis: None,
            verdicts: Vec::new(),
            access: self.access.clone(),
            // The probes test the keys, so the planner needs none.
            keys: KeyOptions::default(),
            delivery: Delivery::Shown,
            accepted_risks: None,
            flags: RecoveryFlags::default(),
        }
    }

    /// Starts a `plan` command that reads the repository as this check does.
    pub(super) fn plan_command(&self) -> SuggestedCommand {
        let restrictor = self.restrictor.map(|restrictor| match restrictor {
            Restrictor::None => "none",
            Restrictor::RootOnly => "root-only",
        });
        SuggestedCommand::leeward(Subcommand::Plan)
            .optional_flag(
                Flag::CONFIG,
                self.config.as_ref().map(|file| file.path.display()),
            )
            .optional_flag(Flag::LOAD_RESTRICTOR, restrictor)
            .switch_if(Flag::CREATE_KUSTOMIZATION, self.create_kustomization)
    }
}
