//! Matches the live clusters that leeward cannot change to the files that may define them.

use std::collections::BTreeSet;
use std::sync::Arc;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::failure::Failure;
use leeward_core::fleet::context_hint;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::config::Config;
use leeward_core::model::declaration::Declaration;
use leeward_core::model::deployer::Deployer;
use leeward_core::model::everest::everest_advice;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::object::Object;
use leeward_core::model::selector::Selector;
use leeward_core::next_step::manual::{ManualCommands, PausedBinlogs};
use leeward_core::plan::LiveRecords;
use leeward_core::suggestion::{Arguments, Flag, Hint};

use super::clusters::live_id;
use super::definition::Definition;
use crate::state::sites::{ListedCluster, SiteListing, UnlistedSite};
use crate::state::unread::{UnreadReason, UnreadSource, live_cluster_keys};
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::recovery::RecoveryRequest;
use crate::workflow::recovery::base::PlanContext;

/// The live clusters that leeward cannot change. The default stands for a run that lists no site.
#[derive(Default)]
pub(crate) struct LiveSurvey {
    pub(crate) clusters: Vec<WatchedCluster>,
    pub(crate) unlisted: Vec<UnlistedSite>,
    pub(crate) reached_contexts: Vec<Option<String>>,
    pub(crate) warnings: Vec<Finding>,
    /// Whether all namespaces of all known sites were listed.
    pub(crate) is_complete: bool,
}

pub(crate) struct WatchedCluster {
    /// The id that `plan --manual` gives it. Its root is not a folder.
    pub(crate) id: ClusterId,
    pub(crate) live: ListedCluster,
    pub(crate) deployer: Deployer,
    /// The files and folders that may define it.
    pub(crate) files: Vec<String>,
    /// A cluster on another site that `--context` would confuse it with.
    pub(crate) namesake: Option<ClusterId>,
    /// The names of the [`UnreadSource`]s that may define it.
    sources: Vec<String>,
    /// The clusters that it may be, from roots that nothing in Git deploys.
    unowned: Vec<ClusterId>,
}

impl LiveSurvey {
    /// Matches the clusters of `listing` to their possible sources in Git. The base is read only if
    /// `listing` has a cluster.
    pub(crate) fn from_listing(
        workspace: &Workspace,
        request: &RecoveryRequest,
        listing: SiteListing,
    ) -> anyhow::Result<Self> {
        if listing.clusters.is_empty() {
            return Ok(Self::new(listing, Vec::new()));
        }
        let tree = workspace.base()?.tree()?;
        let builder = workspace.builder();
        let state = PlanContext::read_roots(workspace, &tree, request, &builder, None)?;
        Self::match_sources(&state, listing)
    }

    /// Lists the sites, unless the request reads only Git or only some roots.
    pub(crate) fn read(state: &PlanContext) -> anyhow::Result<Self> {
        let (Some(access), true) = (&state.request.access, state.has_all_roots) else {
            return Ok(Self::default());
        };
        let managed = state.clusters.iter().map(|cluster| &cluster.id).collect();
        let fleet = Arc::new(state.fleet()?);
        let listing = SiteListing::read(
            state.workspace.sites(),
            &fleet,
            &managed,
            access,
            &BTreeSet::new(),
        )?;
        Self::match_sources(state, listing)
    }

    fn match_sources(state: &PlanContext, mut listing: SiteListing) -> anyhow::Result<Self> {
        let mut clusters = Vec::new();
        for live in std::mem::take(&mut listing.clusters) {
            let cluster = WatchedCluster::new(state, live)?;
            if cluster.may_have_broken_source(state) {
                listing.is_complete = false;
            } else {
                clusters.push(cluster);
            }
        }
        Ok(Self::new(listing, clusters))
    }

    fn new(listing: SiteListing, clusters: Vec<WatchedCluster>) -> Self {
        let notes = listing.notes.into_iter();
        Self {
            clusters,
            unlisted: listing.unlisted,
            reached_contexts: listing.reached_contexts,
            warnings: notes
                .map(|note| Finding::warn(ids::CONTEXT_UNREAD, note))
                .collect(),
            is_complete: listing.is_complete,
        }
    }

    pub(crate) fn has_cluster(&self, selector: &str) -> bool {
        self.clusters
            .iter()
            .any(|cluster| cluster.matches_selector(selector))
    }

    /// Returns whether `source` needs no result of its own: a live cluster stands for it, or it is
    /// a key of `leeward.yaml` for a site that `flags` leave out.
    pub(crate) fn covers(
        &self,
        source: &UnreadSource,
        config: &Config,
        flags: &KubeOptions,
    ) -> bool {
        let mut clusters = self.clusters.iter();
        if source.failure().is_none() {
            return clusters.any(|cluster| cluster.sources.contains(&source.name));
        }
        let live = clusters.map(|cluster| (&cluster.live.access, cluster.id.namespaced_name()));
        source.is_resolved_key(config, flags, live)
    }
}

impl WatchedCluster {
    fn new(state: &PlanContext, live: ListedCluster) -> Result<Self, Failure> {
        let object = Object::new(live.state.value.clone());
        let (mut namesakes, unowned): (Vec<_>, Vec<_>) = live
            .candidates
            .iter()
            .cloned()
            .partition(|id| state.cluster(id).is_some());

        let id = live_id(&object, None, live.context.as_deref())?;
        let deployer = Deployer::from_object(&object.value);
        let files: Vec<String> = if matches!(deployer, Deployer::Owner { .. }) {
            // Another Kubernetes object creates this cluster, so Git can have only that object.
            // Search by name, because the cluster gets its name from that object.
            let in_git = state.inventory.unmanaged.iter();
            let owners = in_git.filter(|owner| {
                owner.matches_selector(&id.namespaced_name())
                    || owner.name.as_ref() == Some(&id.name)
            });
            owners.map(|owner| owner.file.to_string()).collect()
        } else if unowned.is_empty() {
            Definition::find(state, &object, None).files
        } else {
            unowned.iter().map(|id| id.root.to_string()).collect()
        };
        let may_define = |source: &&UnreadSource| match &source.reason {
            UnreadReason::Unmanaged(cluster) => {
                let file = cluster.settings_files.last().unwrap_or(&cluster.file);
                files.contains(&file.to_string()) || files.contains(&source.name)
            }
            UnreadReason::HelmCharts(_) | UnreadReason::Remote(_) => files.is_empty(),
            _ => files.contains(&source.name),
        };
        let sources = state.unread.iter().filter(may_define);
        let sources: Vec<String> = sources.map(|source| source.name.clone()).collect();

        Ok(Self {
            id,
            deployer,
            live,
            files: if files.is_empty() {
                sources.clone()
            } else {
                files
            },
            namesake: namesakes.pop(),
            sources,
            unowned,
        })
    }

    /// Returns whether the cluster may come from a source that has failed to read. That error fails
    /// the run, and the remedy is to repair the source.
    fn may_have_broken_source(&self, state: &PlanContext) -> bool {
        let name = self.id.namespaced_name();
        let context = self.live.access.context.as_deref();
        let mut failed = state
            .unread
            .iter()
            .filter(|source| source.failure().is_some());
        let is_named = live_cluster_keys(&state.config)
            .any(|(key, own)| key.without_root == name && Some(own) == context);
        if is_named || failed.clone().next().is_none() {
            return false;
        }

        let built = state.clusters.iter().map(|cluster| &cluster.id);
        let has_key_with_root = state.config.unmatched_context_keys(built).any(|key| {
            state.config.clusters[key].context.as_deref() == context
                && self.id.matches_selector(Selector::new(key).without_root)
        });
        has_key_with_root
            || state.may_be_in_broken_root(&self.id.name)
            || failed.any(|source| self.sources.contains(&source.name))
    }

    /// Returns `NAMESPACE/NAME`, after the context if there is one.
    pub(crate) fn display_name(&self) -> String {
        let name = self.id.namespaced_name();
        match &self.live.access.context {
            Some(context) => format!("{context} {name}"),
            None => name,
        }
    }

    /// Returns whether `selector` names this cluster. The display name also matches, because the
    /// cluster has no root that could tell it from clusters with the same name on other sites.
    pub(crate) fn matches_selector(&self, selector: &str) -> bool {
        let mut ids = self.unowned.iter().chain([&self.id]);
        ids.any(|id| id.matches_selector(selector)) || selector == self.display_name()
    }

    /// Returns whether the values of `--exclude` name the cluster or all of its possible sources.
    pub(crate) fn is_excluded(&self, excluded: &[String]) -> bool {
        excluded.iter().any(|name| self.matches_selector(name))
            || (!self.sources.is_empty() && self.sources.iter().all(|name| excluded.contains(name)))
    }

    /// Returns the flags that select the cluster in another command.
    pub(crate) fn to_flags(&self) -> Arguments {
        self.live
            .access
            .to_flags()
            .flag(Flag::CLUSTER, self.id.namespaced_name())
    }

    /// Says who applies the cluster, and which files may define it.
    pub(crate) fn describe_source(&self) -> String {
        let source = if self.files.is_empty() {
            "no source was found in this repository".to_owned()
        } else {
            format!("`{}` may define it", self.files.join("` or `"))
        };
        format!(
            "leeward cannot change this cluster: {} applies it, and {source}",
            self.deployer
        )
    }

    /// Returns the advice that takes precedence over `plan --manual`, if there is any.
    pub(crate) fn source_hint(&self) -> Option<Hint> {
        let declare_root = |id: &ClusterId| {
            let entry = Declaration::DeployedRoot(id.root.clone());
            format!("if that folder is its source, add `{entry}` to leeward.yaml")
        };
        everest_advice(&self.deployer, None)
            .or_else(|| self.namesake.as_ref().map(context_hint))
            .or_else(|| self.unowned.first().map(declare_root))
            .map(Hint::from)
    }

    /// Returns the cluster as the planner sees it, and its records of changes by hand.
    pub(crate) fn parse(&self) -> anyhow::Result<(Cluster, LiveRecords)> {
        let object = Object::new(self.live.state.value.clone());
        let mut cluster = Cluster::from_partial_object(&self.id.root, &object, None)?;
        let records = LiveRecords::extract(&mut cluster)?;
        Ok((cluster, records))
    }

    /// Returns the next stage if a change by hand has left the binlogs off.
    pub(crate) fn find_paused_binlogs(
        &self,
        cluster: &Cluster,
        records: &LiveRecords,
        repository: &RepositoryOptions,
    ) -> Option<PausedBinlogs> {
        let invocation = repository.invocation();
        let commands = ManualCommands {
            invocation: invocation.with_access(self.live.access.to_flags()),
            plan_flags: Arguments::new().switch(Flag::MANUAL),
            selector: &self.id.namespaced_name(),
            spec: &cluster.backup,
            open_incidents: &records.open,
        };
        commands.find_paused_binlogs()
    }
}
