//! One cluster as its API server shows it. All commands read its storages through this value, so
//! that they use the same settings, versions and keys.

use leeward_adapters::kubernetes::{KubeClient, KubeOptions, ListRequest, ListResult};
use leeward_core::failure::{Failure, FailureKind};
use leeward_core::integrity::{RestoreVersions, Unchecked};
use leeward_core::model::backup::BackupSpec;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::live::ErrorReason;
use leeward_core::model::object::{PXC_GROUP, RESTORE_KIND};
use leeward_core::model::observed::{BackupObject, ClusterState};
use leeward_core::model::version::remove_ignored_token;
use serde_json::Value;

use super::Observation;

/// A live cluster, which the `Workspace` creates. A part that was not read is empty, and `unchecked` has the reason.
#[derive(Clone)]
pub(crate) struct LiveCluster {
    /// The value of `--cluster` that selects it.
    pub(crate) selector: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    pub(crate) access: KubeOptions,
    pub(crate) state: ClusterState,
    /// The live backup settings.
    pub(crate) spec: BackupSpec,
    /// The settings in Git with the site's values. If Git was not built, the live ones.
    pub(crate) intended: BackupSpec,
    pub(crate) versions: RestoreVersions,
    /// Oldest first.
    pub(crate) backups: Vec<BackupObject>,
    pub(crate) unchecked: Vec<Unchecked>,
}

impl LiveCluster {
    /// `backups` may include those of other clusters in the namespace.
    pub(in crate::state) fn new(
        access: KubeOptions,
        state: &ClusterState,
        backups: &[BackupObject],
    ) -> Self {
        let mut cluster = Self::empty(access, &state.meta.namespace, &state.meta.name);
        cluster.set_state(state);
        cluster.set_backups(backups);
        cluster
    }

    pub(in crate::state) fn from_observation(
        id: &ClusterId,
        observation: &Observation,
        access: KubeOptions,
    ) -> Self {
        let mut cluster = Self::empty(access, id.namespace.as_deref().unwrap_or("-"), &id.name);
        match &observation.state {
            Ok(state) => cluster.set_state(state),
            Err(reason) => cluster.record(reason.failure.clone()),
        }
        match &observation.backups {
            Ok(backups) => cluster.set_backups(backups),
            Err(reason) => cluster.record(reason.failure.clone()),
        }
        cluster
    }

    /// Returns a cluster of which nothing was read.
    pub(crate) fn unread(
        access: KubeOptions,
        namespace: &str,
        name: &str,
        reason: Failure,
    ) -> Self {
        let mut cluster = Self::empty(access, namespace, name);
        cluster.record(reason);
        cluster
    }

    fn empty(access: KubeOptions, namespace: &str, name: &str) -> Self {
        let spec = BackupSpec::from_value(&Value::Null).expect("a missing block is valid");
        Self {
            selector: format!("{namespace}/{name}"),
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            access,
            state: ClusterState::from_value(&Value::Null),
            intended: spec.clone(),
            spec,
            versions: RestoreVersions::default(),
            backups: Vec::new(),
            unchecked: Vec::new(),
        }
    }

    fn set_state(&mut self, state: &ClusterState) {
        self.state = state.clone();
        self.versions = RestoreVersions::parse(None, &state.cr_version);
        match state.backup() {
            Ok(spec) => {
                self.intended = spec.clone();
                self.spec = spec;
            }
            Err(failure) => self.record(failure),
        }
    }

    fn set_backups(&mut self, backups: &[BackupObject]) {
        let own = backups.iter().filter(|backup| backup.cluster == self.name);
        self.backups = own.cloned().collect();
        self.backups
            .sort_by_cached_key(|backup| (backup.meta.created_at, backup.meta.name.clone()));
    }

    /// Replaces live settings that are invalid with those in Git, which still say when backups are due.
    pub(crate) fn assume_settings_of(&mut self, declared: &Cluster) {
        self.spec = declared.backup.clone();
        self.intended = declared.backup_on_site(&self.spec);
    }

    /// Records the reason why a part of the cluster was not read.
    pub(crate) fn record(&mut self, failure: Failure) {
        let unchecked = Unchecked {
            reason: match failure.kind {
                FailureKind::External => ErrorReason::CannotTell,
                FailureKind::Usage | FailureKind::Refused => ErrorReason::Rejected,
            },
            message: failure.message,
            hint: failure.hint,
        };
        if !self.unchecked.contains(&unchecked) {
            self.unchecked.push(unchecked);
        }
    }

    /// Lists the Restores of the cluster's namespace. Few steps need them, so they are read on request.
    pub(crate) fn list_restores(&self, client: &KubeClient) -> ListResult {
        client.list(&ListRequest::in_namespace(
            PXC_GROUP,
            "v1",
            RESTORE_KIND,
            &self.namespace,
        ))
    }

    /// Returns the live storages. `client` is connected to the cluster's site.
    pub(crate) fn storages<'a>(&'a self, client: &'a KubeClient) -> ClusterStorages<'a> {
        ClusterStorages {
            is_paused: self.state.is_paused,
            ..ClusterStorages::detached(client, &self.namespace, &self.spec, self.versions)
        }
    }

    /// Like [`Self::storages`], with the settings of `intended`.
    pub(crate) fn intended_storages<'a>(&'a self, client: &'a KubeClient) -> ClusterStorages<'a> {
        self.storages(client).with_spec(&self.intended)
    }
}

/// The storages of a [`LiveCluster`], with a connection to the API server that has their Secrets.
#[derive(Clone, Copy)]
pub(crate) struct ClusterStorages<'a> {
    pub(crate) client: &'a KubeClient,
    pub(crate) namespace: &'a str,
    pub(crate) spec: &'a BackupSpec,
    pub(crate) versions: RestoreVersions,
    /// A paused cluster has no collector, and needs none.
    pub(crate) is_paused: bool,
    always_sends_token: bool,
}

impl<'a> ClusterStorages<'a> {
    /// Returns storages that need not belong to a live cluster, such as those of a Restore.
    pub(crate) fn detached(
        client: &'a KubeClient,
        namespace: &'a str,
        spec: &'a BackupSpec,
        versions: RestoreVersions,
    ) -> Self {
        Self {
            client,
            namespace,
            spec,
            versions,
            is_paused: false,
            always_sends_token: false,
        }
    }

    pub(crate) fn with_spec(self, spec: &'a BackupSpec) -> Self {
        Self { spec, ..self }
    }

    /// Uses the session token of a Secret even if the cluster's backups ignore it.
    pub(crate) fn with_session_token(self) -> Self {
        Self {
            always_sends_token: true,
            ..self
        }
    }

    /// Removes the entries of a Secret that requests must not use.
    pub(crate) fn filter_secret(self, secret: Value) -> Value {
        if self.always_sends_token {
            secret
        } else {
            remove_ignored_token(secret, self.versions.cr_version)
        }
    }

    /// Returns the names of the storages that nothing writes to.
    pub(crate) fn unused_storages(self) -> Vec<&'a str> {
        let names = self.spec.storages.keys().map(String::as_str);
        names.filter(|name| !self.spec.uses(name)).collect()
    }
}
