//! Selects the live clusters to verify, and reads their Backups.

use std::collections::BTreeSet;

use anyhow::Context as _;
use serde_json::Value;

use super::LiveSource;
use crate::errors::to_external_failure;
use crate::failure::{Failure, FailureKind, refused};
use crate::fleet::Fleet;
use crate::integrity::{RestoreVersions, Unchecked};
use crate::kubernetes::{KubeClient, KubeOptions};
use crate::model::backup::BackupSpec;
use crate::model::cluster::ClusterId;
use crate::model::live::ErrorReason;
use crate::model::observed::{BackupObject, ClusterState};
use crate::parallel;
use crate::state::deployment::SurveyedFleet;
use crate::state::sites::cluster_lookup::{self, NamespacedName};
use crate::state::sites::{AllClusters, Connection, Observation, access_for};
use crate::state::unread::UnreadSource;
use crate::state::{Sites, Workspace};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions, StorageKeys};

/// A cluster with the parts of it that could be read.
#[derive(Clone)]
pub(crate) struct SelectedCluster {
    /// The value of `--cluster` that selects it.
    pub(crate) selector: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    pub(crate) access: KubeOptions,
    /// Empty if the cluster object was not read. Backups record their own storage.
    pub(crate) spec: BackupSpec,
    /// Empty if the cluster object was not read.
    pub(crate) cr_version: String,
    /// `operatorVersion` in `leeward.yaml`.
    pub(crate) operator_version: Option<String>,
    pub(crate) is_paused: bool,
    /// Whether `status.state` is `error`.
    pub(crate) is_in_error: bool,
    /// Oldest first.
    pub(crate) backups: Vec<BackupObject>,
    /// Whether `--storage` leaves out the newest backup.
    pub(crate) has_newer_backup: bool,
    pub(crate) unchecked: Vec<Unchecked>,
    /// The servers of its storages according to Git, if the cluster object was not read.
    pub(crate) declared_endpoints: BTreeSet<String>,
}

/// The clusters to verify, and the sources whose clusters may be missing among them.
pub(crate) struct Selection {
    pub(crate) clusters: Vec<SelectedCluster>,
    pub(crate) unread: Vec<UnreadSource>,
}

/// Reads the cluster that `--cluster` names. Without it, reads every cluster in Git from its site,
/// or else every cluster on one API server.
///
/// Git does not show the name of a cluster from Terraform and the like, or from a broken file. If
/// it has one, all other clusters of the sites are read too.
pub(super) fn read(
    workspace: &Workspace,
    source: &LiveSource,
    cluster: Option<&String>,
    notes: &mut Vec<String>,
) -> anyhow::Result<Selection> {
    let sites = workspace.sites();
    if let Some(name) = cluster {
        // Without `--context`, only `leeward.yaml` says which site has the cluster.
        let unread_config = match source.access.context {
            Some(_) => None,
            None => workspace.find_unread_config(),
        };
        return Ok(Selection {
            clusters: vec![read_named(workspace, name, &source.access, notes)?],
            unread: Vec::from_iter(unread_config),
        });
    }

    let SurveyedFleet { fleet, mut unread } = workspace.survey_fleet();
    let has_failed_read = unread.iter().any(|source| source.failure().is_some());
    if fleet.clusters().next().is_none() && !has_failed_read && !fleet.config().has_own_contexts() {
        let clusters = read_server(sites, &source.access)?;
        return Ok(Selection { clusters, unread });
    }

    let mut clusters = read_fleet(sites, &fleet, &source.access, notes)?;
    if has_failed_read || unread.iter().any(UnreadSource::is_generated) {
        let mut listed = AllClusters::list(sites, &fleet, &source.access);
        notes.append(&mut listed.notes);
        clusters.extend(read_undeclared(sites, &listed));
        unread.retain(|unread| !listed.resolves_key(unread, &source.access));
        unread.extend(listed.unread_sites());
    }
    Ok(Selection { clusters, unread })
}

/// Reads the live clusters that are not in Git.
fn read_undeclared(sites: &Sites, listed: &AllClusters) -> Vec<SelectedCluster> {
    let by_site: Vec<_> = listed
        .undeclared()
        .filter(|(_, names)| !names.is_empty())
        .collect();
    let clusters = parallel::map(&by_site, |(access, names)| {
        read_each(sites.connect(access), access, names)
    });
    clusters.into_iter().flatten().collect()
}

/// Reads clusters of one site. Each records its own error.
fn read_each(
    mut connection: anyhow::Result<Connection>,
    access: &KubeOptions,
    names: &[NamespacedName],
) -> Vec<SelectedCluster> {
    let read_one = |NamespacedName { namespace, name }: &NamespacedName| {
        let mut cluster = SelectedCluster::new(namespace, name, access.clone());
        match &mut connection {
            Ok(client) => {
                client.restart_time_limit();
                if let Err(error) = cluster.read_from(client) {
                    cluster.record(to_external_failure(&error));
                }
            }
            Err(error) => cluster.record(to_external_failure(error)),
        }
        cluster
    };
    names.iter().map(read_one).collect()
}

fn read_named(
    workspace: &Workspace,
    name: &str,
    flags: &KubeOptions,
    notes: &mut Vec<String>,
) -> anyhow::Result<SelectedCluster> {
    let live = workspace.connect_to_cluster(&[name.to_owned()], flags)?;
    notes.extend(live.identity_note.clone());
    let access = KubeOptions {
        context: live.client.context().map(str::to_owned),
        ..flags.clone()
    };

    let mut cluster = SelectedCluster::new(&live.namespace, &live.name, access);
    cluster.selector = live.qualified_name().unwrap_or(cluster.selector);
    cluster.operator_version = live.operator_version().map(str::to_owned);
    cluster.read_from(&live.client)?;
    Ok(cluster)
}

fn read_server(sites: &Sites, access: &KubeOptions) -> anyhow::Result<Vec<SelectedCluster>> {
    let client = sites.connect(access)?;
    let names = cluster_lookup::list_clusters(&client).context("failed to list the clusters")?;
    if names.is_empty() {
        let message = format!("there is no cluster in {}", client.describe());
        let by_url = SuggestedCommand::leeward(Subcommand::Backups)
            .switch(Flag::VERIFY)
            .flag(Flag::URL, placeholder("https://HOST/BUCKET"))
            .flag(Flag::CREDENTIALS, placeholder("FILE"));
        return Err(refused(message).hint(by_url).into());
    }

    Ok(read_each(Ok(client), access, &names))
}

fn read_fleet(
    sites: &Sites,
    fleet: &Fleet,
    flags: &KubeOptions,
    notes: &mut Vec<String>,
) -> anyhow::Result<Vec<SelectedCluster>> {
    let ids = fleet.clusters().cloned().collect();
    let mut observations = sites.observe(fleet, &ids, flags)?;

    // `--context` asks for one site, unless `leeward.yaml` says where the others are.
    observations.clusters.retain(|id, observation| {
        let is_left_out = flags.context.is_some()
            && fleet.config().own_context(id).is_none()
            && (observation.state.as_ref()).is_err_and(|reason| reason.is_other_site);
        if is_left_out {
            notes.push(format!("`{id}` is on another site, and is not verified"));
        }
        !is_left_out
    });

    let convert = |(id, observation): (ClusterId, Observation)| {
        let access = access_for(fleet.config(), &id, flags);
        let mut cluster = SelectedCluster::from_observation(&id, &observation, access);
        let configured = fleet.config().cluster(&id);
        cluster.operator_version = configured.and_then(|entry| entry.operator_version.clone());
        if fleet.has_name_clash(&id) {
            cluster.selector = id.to_string();
        }
        if observation.state.is_err() {
            cluster.declared_endpoints = fleet.storage_endpoints(&id);
        }
        cluster
    };
    Ok(observations.clusters.into_iter().map(convert).collect())
}

impl SelectedCluster {
    fn new(namespace: &str, name: &str, access: KubeOptions) -> Self {
        Self {
            selector: format!("{namespace}/{name}"),
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            access,
            spec: BackupSpec::from_value(&Value::Null).expect("a missing block is valid"),
            cr_version: String::new(),
            operator_version: None,
            is_paused: false,
            is_in_error: false,
            backups: Vec::new(),
            has_newer_backup: false,
            unchecked: Vec::new(),
            declared_endpoints: BTreeSet::new(),
        }
    }

    pub(crate) fn from_observation(
        id: &ClusterId,
        observation: &Observation,
        access: KubeOptions,
    ) -> Self {
        let mut cluster = Self::new(id.namespace.as_deref().unwrap_or("-"), &id.name, access);
        match &observation.state {
            Ok(state) => cluster.set_spec(state),
            Err(reason) => cluster.record(reason.failure.clone()),
        }
        match &observation.backups {
            Ok(backups) => cluster.set_backups(backups.clone()),
            Err(reason) => cluster.record(reason.failure.clone()),
        }
        cluster
    }

    pub(crate) fn versions(&self) -> RestoreVersions {
        RestoreVersions::parse(self.operator_version.as_deref(), &self.cr_version)
    }

    pub(crate) fn create_checker(&self, keys: StorageKeys, options: CheckOptions) -> BackupChecker {
        BackupChecker::new(keys, options)
            .with_versions(self.versions())
            .with_paused_cluster(self.is_paused)
    }

    fn read_from(&mut self, client: &KubeClient) -> anyhow::Result<()> {
        let (state, backups) = cluster_lookup::read(client, &self.namespace, &self.name)?
            .ok_or_else(|| cluster_lookup::not_found_error(client, &self.namespace, &self.name))?;
        self.set_spec(&state);
        self.set_backups(backups);
        Ok(())
    }

    fn set_spec(&mut self, state: &ClusterState) {
        self.cr_version.clone_from(&state.cr_version);
        self.is_paused = state.is_paused;
        self.is_in_error = state.state == "error";
        match state.backup() {
            Ok(spec) => self.spec = spec,
            Err(failure) => self.record(failure),
        }
    }

    fn set_backups(&mut self, mut backups: Vec<BackupObject>) {
        backups.retain(|backup| backup.cluster == self.name);
        backups.sort_by_cached_key(|backup| (backup.meta.created_at, backup.meta.name.clone()));
        self.backups = backups;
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
}
