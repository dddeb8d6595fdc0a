//! The settings that `key` and `advance` have in common.

use std::path::PathBuf;
use std::time::Duration;

use leeward_adapters::forge::ForgeKind;
use leeward_adapters::git::Signing;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::config::Config;
use leeward_core::report::DiagnosisReport;

use crate::state::sites::access_for;
use crate::state::{BuildOptions, RepositoryOptions};

pub(crate) struct KeySettings {
    pub(crate) action: KeyAction,
    /// Whether `advance` acts, and no person has asked for the key.
    pub(crate) is_unattended: bool,
    /// The time limit for the test of the key, and for each change on the server.
    pub(crate) timeout: Duration,
    /// The kubeconfig contexts in which to look for clusters that have none in `leeward.yaml`.
    pub(crate) contexts: Vec<String>,
    pub(crate) kubeconfig: Option<PathBuf>,
    /// Whether to read the current access keys from the live Secrets, so that they can be revoked
    /// later.
    pub(crate) reads_current_keys: bool,
    pub(crate) repository: RepositoryOptions,
}

impl KeySettings {
    /// Returns the flags for each context that the user has named, or else those without a context.
    pub(super) fn site_flags(&self) -> Vec<KubeOptions> {
        let to_flags = |context| KubeOptions::new(context, self.kubeconfig.as_ref(), self.timeout);
        if self.contexts.is_empty() {
            return vec![to_flags(None)];
        }
        self.contexts.iter().map(Some).map(to_flags).collect()
    }

    /// Returns the API server on which to look for a cluster. The current context counts only with
    /// `--kubeconfig`, or if `advance` has found the cluster there.
    pub(super) fn access_to(
        &self,
        config: &Config,
        id: &ClusterId,
        flags: &KubeOptions,
    ) -> Option<KubeOptions> {
        let access = access_for(config, id, flags);
        (access.is_explicit() || self.is_unattended).then_some(access)
    }

    pub(super) fn reads_secrets(&self) -> bool {
        self.action == KeyAction::Revoke || self.reads_current_keys
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyAction {
    /// Tests the key in the key file, after creating it if necessary.
    Provide,
    /// Disables the old keys that the key file or the storage names.
    Revoke,
}

/// The settings of the pull request that delivers a key.
pub(crate) struct RotationOptions {
    pub(crate) remote: Option<String>,
    /// `None` and an empty list of reviewers select those of `leeward.yaml`.
    pub(crate) forge: Option<ForgeKind>,
    pub(crate) reviewers: Vec<String>,
    pub(crate) signing: Signing,
    pub(crate) build: BuildOptions,
    /// `None` finds or names the incident.
    pub(crate) incident: Option<String>,
    /// The diagnosis on which `advance` acts. `None` if a person has asked for the key.
    pub(crate) diagnosis: Option<DiagnosisReport>,
}
