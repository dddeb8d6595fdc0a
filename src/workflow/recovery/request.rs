//! What a recovery is asked for: flags and the files that they name, resolved once. Made by commands; everything below
//! depends on it and on Git alone.

use crate::builder::Builder;
use crate::cli::{IncidentArgs, RepositoryArgs, SelectionArgs, TargetArgs};
use crate::kubernetes::Access;
use crate::kustomize::restrict::Restrictor;
use crate::model::cluster::ClusterId;
use crate::model::config::Config;
use crate::model::shell::quoted;
use crate::model::target::Target;
use crate::model::version::Version;
use crate::redact;
use crate::render::overlay::ActivationMethod;
use crate::report::VerdictReport;

use super::diagnosis::Diagnosis;

/// What a recovery is asked for.
pub struct RecoveryRequest {
    /// The flags, of which the fields below resolve some.
    pub repository: RepositoryArgs,
    pub selection: SelectionArgs,
    pub target: TargetArgs,
    pub incident: IncidentArgs,
    /// `leeward.yaml`, if it is not that of the base.
    pub config: Option<Config>,
    /// Who builds.
    pub builder: Builder,
    /// Which files a kustomization may read, whatever the controller allows.
    pub restrictor: Option<Restrictor>,
    /// The version of the operator.
    pub operator_version: Option<Version>,
    /// The target, if flags describe it.
    pub inline_target: Option<Target>,
    /// What was diagnosed.
    pub diagnosis: Option<Diagnosis>,
    /// Saved verdicts, each with its file.
    pub verdicts: Vec<(String, VerdictReport)>,
    /// The cluster that is looked at for a Backup that succeeded.
    pub cluster: Option<Access>,
    /// The ways in which an overlay may take effect, in order.
    pub methods: &'static [ActivationMethod],
    /// This run as a `propose` command without its clusters.
    pub command: String,
    /// This run as a `plan` command.
    pub plan: String,
}

impl RecoveryRequest {
    /// Returns the `propose` command of this run for other clusters.
    pub fn command_for<'a>(&self, clusters: impl IntoIterator<Item = &'a ClusterId>) -> String {
        let flags = clusters.into_iter().map(|cluster| format!(" --cluster {}", quoted(&cluster.to_string())));
        redact::text(&format!("{}{}", self.command, flags.collect::<String>()))
    }
}
