//! Reads the state from which one run starts: the base branch, the open incidents with their pull
//! requests, and each cluster with its Backups.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use leeward_adapters::forge::{Forge, ForgeKind};
use leeward_adapters::git::{Base, Remote, Repository};
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::advance::controller::OpenIncident;
use leeward_core::discovery::Inventory;
use leeward_core::failure::{Failure, FailureKind, refused};
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::config::Config;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::observed::UnprotectedRecords;
use leeward_core::model::placement::Placement;
use leeward_core::report::FindingReport;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::settings::{check_config, connect_forge, warn_unread};
use super::{AdvanceRequest, RunLog};
use crate::state::incidents::{incident_id_of, read_removed_ids};
use crate::state::settings::Settings;
use crate::state::sites::{Observation, Unobserved, access_for};
use crate::state::unread::UnreadSource;
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::status::{IncidentFilter, IncidentReview, PullRequestLookup};

pub(super) struct Snapshot<'a> {
    pub(super) request: &'a AdvanceRequest,
    /// A workspace whose base is the fetched branch of the remote.
    pub(super) workspace: &'a Workspace,
    pub(super) repository: &'a Repository,
    pub(super) now: Timestamp,
    pub(super) base: Base,
    /// Selects `base` in the commands that other workflows suggest.
    pub(super) fetched: RepositoryOptions,
    /// The name of the base without its remote.
    pub(super) base_branch: String,
    /// `None` only in a dry run without access to the forge.
    pub(super) forge: Option<Forge>,
    pub(super) forge_kind: Option<ForgeKind>,
    pub(super) fleet: &'a Fleet,
    pub(super) inventory: &'a Inventory,
    pub(super) clusters: &'a [Cluster],
    pub(super) incidents: BTreeMap<ClusterId, Vec<OpenIncident>>,
    /// Whether Git has clusters or incidents that could not be read.
    pub(super) is_incomplete: bool,
    /// Whether the unread clusters or incidents may belong to a site that this run covers.
    pub(super) is_site_incomplete: bool,
    /// The sources in Git, such as Terraform files, whose clusters leeward can find only by listing
    /// the live ones.
    pub(super) unmanaged_sources: Vec<UnreadSource>,
    pub(super) observations: BTreeMap<ClusterId, Observation>,
    /// The annotations on Backups that record since when each cluster has been unprotected.
    pub(super) records: BTreeMap<ClusterId, UnprotectedRecords>,
    pub(super) placements: BTreeMap<ClusterId, Placement>,
    taken_ids: OnceCell<BTreeSet<String>>,
}

/// The reason why a cluster has no live state.
pub(super) enum NotRead<'a> {
    OtherSite,
    Failed(&'a Unobserved),
}

impl<'a> Snapshot<'a> {
    /// # Errors
    /// Fails if the forge cannot be read. Without it, a run could propose something
    /// twice.
    pub(super) fn read(
        workspace: &'a Workspace,
        remote: &Remote<'_>,
        base_name: &str,
        request: &'a AdvanceRequest,
        now: Timestamp,
        log: &mut RunLog,
    ) -> anyhow::Result<Self> {
        let repository = workspace.repository()?;
        let deployment = workspace.base()?;
        let base = deployment.revision.clone();
        check_config(repository, &deployment.tree()?, base_name, log)?;

        let settings = Settings::read(repository, Some(base_name), request.remote.as_deref());
        let forge_kind = request.forge.or(settings.forge);
        let forge = connect_forge(remote, forge_kind, request, log)?;

        let declared = deployment.clusters()?;
        let config = deployment.config()?;
        let (unmanaged_sources, unread): (Vec<_>, Vec<_>) = deployment
            .unread_sources()?
            .into_iter()
            .partition(|source| source.failure().is_none() || source.may_name_live_cluster(config));
        warn_unread(&unread, request, log);
        let is_incomplete = !declared.broken_roots.is_empty() || !unread.is_empty();
        let broken_roots = declared.broken_roots.iter();
        let is_site_incomplete = broken_roots
            .map(|broken| broken.root.path.as_str())
            .chain(unread.iter().map(|source| source.name.as_str()))
            .any(|root| !config.is_root_elsewhere(root, request.access.context.as_deref()));

        let fleet = deployment.fleet()?;
        let is_on_selected_site = |id: &&ClusterId| {
            let selected = request.access.context.as_deref();
            fleet.config().conflicting_context(id, selected).is_none()
        };
        let ids = declared.clusters.iter().map(|cluster| &cluster.id);
        let ids: BTreeSet<ClusterId> = ids.filter(is_on_selected_site).cloned().collect();
        let read = workspace
            .sites()
            .observe_with_records(fleet, &ids, &request.access)?;
        let observations = read.observations.clusters;

        let place = |cluster: &Cluster| {
            let placement = match observations.get(&cluster.id) {
                Some(observation) => observation.place(cluster, config, &request.access),
                None => cluster.placement().clone(),
            };
            (cluster.id.clone(), placement)
        };
        let placements = declared.clusters.iter().map(place).collect();

        let mut snapshot = Self {
            request,
            workspace,
            repository,
            now,
            base_branch: remote.short_branch_name(base_name).to_owned(),
            fetched: RepositoryOptions {
                path: request.repository.path.clone(),
                base: Some(base.name.clone()),
            },
            base,
            forge,
            forge_kind,
            fleet,
            inventory: deployment.inventory()?,
            is_incomplete,
            is_site_incomplete,
            clusters: &declared.clusters,
            incidents: BTreeMap::new(),
            unmanaged_sources,
            observations,
            records: read.records,
            placements,
            taken_ids: OnceCell::new(),
        };
        snapshot.read_incidents(log)?;
        Ok(snapshot)
    }

    /// Refuses a run that covers no cluster, because it must not report that all is well.
    pub(super) fn refuse_empty_selection(&self) -> Result<(), Failure> {
        let is_elsewhere =
            |cluster: &Cluster| matches!(self.observation(cluster), Err(NotRead::OtherSite));
        if self.is_site_incomplete || !self.clusters.iter().all(is_elsewhere) {
            return Ok(());
        }

        if self.clusters.is_empty() {
            let message = format!(
                "no kustomization in `{}` has a `PerconaXtraDBCluster`",
                self.base.name
            );
            return Err(refused(message).hint(Hint::flag(Flag::REPO, placeholder("DIR"))));
        }

        let site = match &self.request.access.context {
            Some(context) => format!("context `{}`", context.escape_debug()),
            None => "the current context".to_owned(),
        };
        let configured =
            (self.clusters.iter()).find_map(|cluster| self.config().context(&cluster.id));
        let context = configured.map_or(placeholder("NAME"), Into::into);
        Err(
            refused(format!("no cluster of the repository runs in {site}"))
                .hint(Hint::flag(Flag::CONTEXT, context)),
        )
    }

    fn read_incidents(&mut self, log: &mut RunLog) -> anyhow::Result<()> {
        let lookup = PullRequestLookup {
            is_enabled: self.forge.is_some(),
            remote: self.request.remote.clone(),
            forge: self.forge_kind,
            timeout: self.request.build.timeout,
        };
        let mut review = IncidentReview::read(
            self.workspace,
            &self.fetched,
            IncidentFilter::default(),
            &lookup,
            self.now,
        )?;
        review.end_reverts(|id, revert| {
            let backups = self
                .observations
                .get(id)
                .map(|observation| &observation.backups);
            let mut backups = backups.into_iter().flatten().flatten();
            backups.any(|backup| revert.is_settled_by_backup(backup))
        });
        let open_incidents = review.open_incidents(self.repository)?;
        let has_unreadable_roots = self.is_incomplete;

        // Only the forge can cause an external failure.
        match review.failure {
            Some(failure) if failure.kind == FailureKind::External => return Err(failure.into()),
            Some(failure) => {
                let finding = Finding::warn(ids::INCIDENT_UNREADABLE, failure.message);
                let finding = finding.optional_hint(failure.hint);
                log.findings.push(FindingReport::new(&finding));
                self.is_incomplete = true;
                self.is_site_incomplete = true;
            }
            None => {}
        }

        // `read` has reported the roots that do not build, with their hints.
        let mut findings = review.findings;
        findings.retain(|finding| !(has_unreadable_roots && finding.id == ids::ROOT_UNBUILDABLE));
        log.findings.extend(findings.iter().map(FindingReport::new));
        for incident in open_incidents {
            let of_cluster = self.incidents.entry(incident.cluster.clone()).or_default();
            of_cluster.push(incident);
        }
        for incidents in self.incidents.values_mut() {
            OpenIncident::share_failback_proposals(incidents);
        }
        Ok(())
    }

    /// Returns the ids of the incidents that are open, have a branch or have ended recently. They are not
    /// read again after a push, so that two runs at once choose the same ids.
    pub(super) fn taken_incident_ids(&self) -> anyhow::Result<&BTreeSet<String>> {
        if let Some(ids) = self.taken_ids.get() {
            return Ok(ids);
        }
        let branches = self.repository.leeward_branches()?;
        let branch_ids = branches.iter().filter_map(|(name, _)| incident_id_of(name));
        let incidents = self.incidents.values().flatten();
        let open_ids = incidents.map(|open| open.incident.id.as_str());

        let mut ids = read_removed_ids(self.repository, &self.base, self.now)?;
        ids.extend(branch_ids.chain(open_ids).map(str::to_owned));
        Ok(self.taken_ids.get_or_init(|| ids))
    }

    /// Returns the incidents whose cluster the base does not build.
    pub(super) fn list_orphans(&self) -> Vec<&OpenIncident> {
        let incidents = self.incidents.values().flatten();
        incidents
            .filter(|open| !self.placements.contains_key(&open.cluster))
            .collect()
    }

    pub(super) fn config(&self) -> &Config {
        self.fleet.config()
    }

    pub(super) fn reads_secrets(&self) -> bool {
        (self.request.reads_secrets).unwrap_or(self.config().reads_secrets())
    }

    /// Returns whether a probe may write a test object.
    pub(super) fn may_write_probe(&self) -> bool {
        self.reads_secrets() && !self.request.is_dry_run
    }

    /// Returns whether a suggested command needs a flag to read Secrets as this run does.
    pub(super) fn needs_secrets_flag(&self) -> bool {
        self.reads_secrets() && !self.config().reads_secrets()
    }

    pub(super) fn access(&self, cluster: &Cluster) -> KubeOptions {
        access_for(self.config(), &cluster.id, &self.request.access)
    }

    /// Returns the observation of a cluster whose object and Backups were both read.
    pub(super) fn observation(&self, cluster: &Cluster) -> Result<&Observation, NotRead<'_>> {
        let Some(observation) = self.observations.get(&cluster.id) else {
            return Err(NotRead::OtherSite);
        };

        match (&observation.state, &observation.backups) {
            (Ok(_), Ok(_)) => Ok(observation),
            (Err(reason), _) | (_, Err(reason)) if self.is_on_other_site(cluster, reason) => {
                Err(NotRead::OtherSite)
            }
            (Err(reason), _) | (_, Err(reason)) => Err(NotRead::Failed(reason)),
        }
    }

    /// Returns the contexts in which the request for every cluster has failed. Those clusters report
    /// the error, and another request could wait for a second timeout.
    pub(super) fn failed_contexts(&self) -> BTreeSet<Option<String>> {
        let (mut failed, mut others) = (BTreeSet::new(), BTreeSet::new());
        for (id, observation) in &self.observations {
            let context = access_for(self.config(), id, &self.request.access).context;
            match &observation.state {
                Err(reason) if reason.failure.kind == FailureKind::External => {
                    failed.insert(context)
                }
                _ => others.insert(context),
            };
        }
        &failed - &others
    }

    fn is_on_other_site(&self, cluster: &Cluster, reason: &Unobserved) -> bool {
        reason.is_outside_selected_site(self.config(), &cluster.id, &self.request.access)
    }

    /// Returns a name that tells same-named clusters apart, such as `prod-eu shop/db`.
    pub(super) fn display_name(&self, cluster: &Cluster) -> String {
        let id = &cluster.id;
        match self.config().own_context(id) {
            Some(context) => format!("{context} {}", id.namespaced_name()),
            None if self.fleet.has_name_clash(id) => id.to_string(),
            None => id.namespaced_name(),
        }
    }
}
