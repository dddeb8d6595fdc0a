//! Reads from Git which clusters a run may drill, and groups them by site.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::drill_settings::DrillSettings;
use leeward_core::report::drill::DrillError;
use leeward_core::suggestion::{Flag, Hint};

use crate::state::deployment::select_one_cluster;
use crate::state::sites::access_for;
use crate::state::{BuildOptions, Deployment, RepositoryOptions, Workspace};
use crate::workflow::shared::probes::RunClock;

pub(crate) struct DrillRequest {
    pub(crate) repository: RepositoryOptions,
    pub(crate) build: BuildOptions,
    pub(crate) access: KubeOptions,
    /// The cluster to drill even if it is not due.
    pub(crate) cluster: Option<String>,
    pub(crate) is_dry_run: bool,
    pub(crate) waits: bool,
}

/// The inputs that all sites of a run share.
pub(super) struct Scope<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) deployment: &'a Deployment,
    pub(super) request: &'a DrillRequest,
    pub(super) settings: &'a DrillSettings,
    pub(super) clock: RunClock,
    pub(super) requested: Option<ClusterId>,
    pub(super) unread: Vec<DrillError>,
}

pub(super) struct Site {
    pub(super) access: KubeOptions,
    /// The clusters that get drills, each with the error if it was not read.
    pub(super) clusters: BTreeMap<ClusterId, Option<Failure>>,
    /// The other clusters, as `NAMESPACE/NAME`.
    pub(super) excluded: BTreeSet<String>,
}

impl<'a> Scope<'a> {
    /// # Errors
    /// Refuses a base on which drills are off, or whose settings do not fit its clusters.
    pub(super) fn read(
        workspace: &'a Workspace,
        request: &'a DrillRequest,
        now: Timestamp,
    ) -> anyhow::Result<Self> {
        let deployment = workspace.base()?;
        let config = deployment.config()?;
        let settings = config.drill().ok_or_else(|| {
            refused(format!(
                "drills are off, because leeward.yaml in `{}` has no `drill`",
                deployment.revision.name
            ))
            .hint("merge `drill: {namespace: leeward-drill}` into leeward.yaml")
        })?;

        let declared = &deployment.clusters()?.clusters;
        let ids: Vec<&ClusterId> = declared.iter().map(|cluster| &cluster.id).collect();
        let mut sources = deployment.unread_sources()?;
        sources
            .retain(|source| source.failure().is_some() && !source.may_name_live_cluster(config));
        settings.check_namespace(&ids)?;
        if sources.is_empty() {
            settings.check_selectors(&ids)?;
        }

        let context = request.access.context.as_deref();
        let mut requested = None;
        if let Some(name) = &request.cluster {
            let name = &deployment.update_selector(name);
            // If several clusters have this name, `--context` selects the one on its site.
            let mut on_site = declared.clone();
            on_site.retain(|cluster| config.conflicting_context(&cluster.id, context).is_none());
            let has_match = on_site
                .iter()
                .any(|cluster| cluster.id.matches_selector(name));
            let candidates = if has_match { &on_site } else { declared };
            let id = &select_one_cluster(candidates, Some(name))?.id;
            if let Some(own) = config.conflicting_context(id, context) {
                let message = format!("`{id}` runs in context `{own}`");
                return Err(refused(message).hint(Hint::flag(Flag::CONTEXT, own)).into());
            }
            if !settings.includes(id) {
                return Err(refused(format!("`{id}` is excluded from drills"))
                    .hint("remove it from `drill.exclude` in leeward.yaml")
                    .into());
            }
            requested = Some(id.clone());
        }

        let unread = sources
            .iter()
            .filter(|source| !config.is_root_elsewhere(&source.name, context))
            .filter_map(|source| Some(source.failure()?.clone().into()))
            .collect();
        Ok(Self {
            workspace,
            deployment,
            request,
            settings,
            clock: RunClock::start(now),
            requested,
            unread,
        })
    }

    /// Returns the selected sites. One without a cluster to drill may still have a copy to delete.
    pub(super) fn select_sites(&self) -> anyhow::Result<Vec<Site>> {
        let fleet = self.deployment.fleet()?;
        let config = self.deployment.config()?;
        let flags = &self.request.access;
        let context_of = |id: &ClusterId| access_for(config, id, flags).context;
        let is_on_selected_site = |id: &ClusterId| match &self.requested {
            Some(requested) => context_of(id) == context_of(requested),
            None => config
                .conflicting_context(id, flags.context.as_deref())
                .is_none(),
        };
        let declared = self.deployment.clusters()?.clusters.iter();
        let (included, excluded): (BTreeSet<ClusterId>, BTreeSet<ClusterId>) = declared
            .map(|cluster| cluster.id.clone())
            .filter(is_on_selected_site)
            .partition(|id| self.settings.includes(id));

        let mut by_context: BTreeMap<_, _> = excluded
            .iter()
            .map(|id| (context_of(id), BTreeMap::new()))
            .collect();
        for (id, observation) in self
            .workspace
            .sites()
            .observe(fleet, &included, flags)?
            .clusters
        {
            let error = observation.state.and(observation.backups).err();
            let is_elsewhere = error
                .as_ref()
                .is_some_and(|error| error.is_outside_selected_site(config, &id, flags));
            if !is_elsewhere || self.requested.as_ref() == Some(&id) {
                by_context
                    .entry(context_of(&id))
                    .or_default()
                    .insert(id, error.map(|error| error.failure));
            }
        }

        if by_context.is_empty() {
            let context = flags.context.as_ref().or(config.context.as_ref());
            by_context.insert(context.cloned(), BTreeMap::new());
        }
        let to_site = |(context, clusters)| Site {
            excluded: excluded
                .iter()
                .filter(|id| context_of(id) == context)
                .map(ClusterId::namespaced_name)
                .collect(),
            access: KubeOptions {
                context,
                ..flags.clone()
            },
            clusters,
        };
        Ok(by_context.into_iter().map(to_site).collect())
    }
}

impl Site {
    /// Returns the cluster with this `NAMESPACE/NAME`. Of two roots that declare it, only the one that
    /// the site runs was read.
    pub(super) fn find(&self, name: &str) -> Option<&ClusterId> {
        let namesakes = self
            .clusters
            .iter()
            .filter(|(id, _)| id.namespaced_name() == name);
        namesakes
            .min_by_key(|(_, error)| error.is_some())
            .map(|(id, _)| id)
    }
}
