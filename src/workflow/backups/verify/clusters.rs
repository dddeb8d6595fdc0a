//! Selects the live clusters to verify, and reads their Backups.

use std::collections::BTreeSet;

use anyhow::Context as _;
use leeward_adapters::errors::to_external_failure;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_adapters::threads::parallel;
use leeward_core::failure::refused;
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::ClusterId;
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

use super::LiveSource;
use crate::state::deployment::SurveyedFleet;
use crate::state::sites::cluster_lookup::{self, NamespacedName};
use crate::state::sites::{
    AllClusters, BackupCache, Connection, LiveCluster, Observation, access_for,
};
use crate::state::unread::UnreadSource;
use crate::state::{Declared, Sites, Workspace};

/// A cluster to verify.
pub(super) struct SelectedCluster {
    pub(super) live: LiveCluster,
    /// Whether `--storage` leaves out the newest backup.
    pub(super) has_newer_backup: bool,

    /// The servers of its storages according to Git, if the cluster object was not read.
    pub(super) declared_endpoints: BTreeSet<String>,
}

/// The clusters to verify, and the sources whose clusters may be missing among them.
pub(super) struct Selection {
    pub(super) clusters: Vec<SelectedCluster>,
    pub(super) unread: Vec<UnreadSource>,
}

/// Reads the cluster that `--cluster` names. Without it, reads every cluster in Git from its site,
/// or else every cluster on one API server.
///
/// Git does not show the name of a cluster from Terraform and the like, or from a broken file. If
/// the repository has such a source, all other live clusters of the sites are read too.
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

    let mut clusters = read_fleet(workspace, &fleet, &source.access, notes)?;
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
    let lists = BackupCache::default();
    let read_one = |NamespacedName { namespace, name }: &NamespacedName| {
        let result = match &mut connection {
            Ok(client) => {
                client.restart_time_limit();
                lists
                    .read_cluster(client, access.clone(), namespace, name)
                    .map_err(|error| to_external_failure(&error))
            }
            Err(error) => Err(to_external_failure(error)),
        };
        result
            .unwrap_or_else(|reason| LiveCluster::unread(access.clone(), namespace, name, reason))
            .into()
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
    Ok(workspace
        .read_cluster(&live, flags, &BackupCache::default())?
        .into())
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
    workspace: &Workspace,
    fleet: &Fleet,
    flags: &KubeOptions,
    notes: &mut Vec<String>,
) -> anyhow::Result<Vec<SelectedCluster>> {
    let ids = fleet.clusters().cloned().collect();
    let mut observations = workspace.sites().observe(fleet, &ids, flags)?;

    // With `--context`, leave out the clusters of other sites, unless `leeward.yaml` gives them a
    // context of their own.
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
        let live = workspace.observed_cluster(&id, Declared::Named(&id), access, &observation);
        let mut cluster = SelectedCluster::from(live);
        if fleet.has_name_clash(&id) {
            cluster.live.selector = id.to_string();
        }
        if observation.state.is_err() {
            cluster.declared_endpoints = fleet.storage_endpoints(&id);
        }
        cluster
    };
    Ok(observations.clusters.into_iter().map(convert).collect())
}

impl From<LiveCluster> for SelectedCluster {
    fn from(live: LiveCluster) -> Self {
        Self {
            live,
            has_newer_backup: false,
            declared_endpoints: BTreeSet::new(),
        }
    }
}
