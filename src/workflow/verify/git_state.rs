//! Reads the proposals and the desired state of all selected clusters.
//!
//! The state is read again between polls, because a proposal can be merged, edited or reverted
//! during the wait. All sites share one reader, so the work does not multiply with their number.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::VerifyRequest;
use super::desired::build_desired_clusters;
use crate::builder::Builder;
use crate::failure::Failure;
use crate::fleet::Fleet;
use crate::git::{Base, Repository};
use crate::model::incident::{Incident, IncidentCluster};
use crate::verify::DesiredCluster;
use crate::workflow::errors::to_failure;
use crate::workflow::incidents::{ClusterScope, Proposal, ProposalQuery, Proposals};
use crate::workflow::recovery::{load_fleet, read_committed_config};

/// What Git says about the selected clusters at one time.
pub(super) struct GitState {
    pub(super) base: Base,
    /// All clusters of the base.
    pub(super) fleet: Arc<Fleet>,
    /// In the order of [`GitReader::clusters`].
    pub(super) clusters: Vec<Result<ClusterInGit, Failure>>,
    /// The merged incident files of the clusters that are not selected.
    pub(super) unselected: Vec<Incident>,
}

#[derive(Clone)]
pub(super) struct ClusterInGit {
    pub(super) proposal: Arc<Proposal>,
    pub(super) desired: Arc<DesiredCluster>,
}

pub(super) struct GitReader<'a> {
    request: &'a VerifyRequest,
    /// The request's query, pinned to the incident that it first matched.
    query: ProposalQuery,
    pub(super) repository: Repository,
    pub(super) builder: Builder,
    pub(super) incident_id: String,
    /// The selected clusters, which stay the same for the whole run.
    pub(super) clusters: Vec<IncidentCluster>,
    pub(super) state: Arc<GitState>,
    /// Set if the remote did not answer the first fetch.
    pub(super) fetch_note: Option<String>,
    /// False once the remote has failed to say where the base is.
    can_ask_remote: bool,
}

impl<'a> GitReader<'a> {
    /// Selects the clusters, passes them to `check_selection`, and builds them.
    pub(super) fn read(
        repository: Repository,
        request: &'a VerifyRequest,
        scope: ClusterScope<'_>,
        fetch_timeout: Duration,
        check_selection: impl FnOnce(&[IncidentCluster]) -> Result<(), Failure>,
    ) -> anyhow::Result<Self> {
        let mut query = request.proposal.clone();
        let fetch_note = fetch_if_requested(&repository, request, &mut query, fetch_timeout)?;

        let proposals = Proposals::find(&repository, &query, scope)?;
        let selected = proposals.selected.iter();
        let clusters: Vec<IncidentCluster> = selected.map(|(cluster, _)| cluster.clone()).collect();
        check_selection(&clusters)?;
        let incident_id = proposals.incident_id.clone();
        query.incident = Some(incident_id.clone());

        let builder = request.build.create_builder();
        let state = GitState::build(&repository, &builder, request, proposals, None)?;
        Ok(Self {
            request,
            query,
            repository,
            builder,
            incident_id,
            clusters,
            state: Arc::new(state),
            fetch_note,
            can_ask_remote: true,
        })
    }

    /// Returns a state that is newer than `seen`. Reads Git unless another site has done so since.
    pub(super) fn refresh(
        &mut self,
        seen: &Arc<GitState>,
        fetch_timeout: Duration,
    ) -> anyhow::Result<Arc<GitState>> {
        if Arc::ptr_eq(seen, &self.state) {
            let repository = &self.repository;
            fetch_if_requested(repository, self.request, &mut self.query, fetch_timeout)?;
            let scope = ClusterScope::Exactly(&self.clusters);
            let proposals = Proposals::find(repository, &self.query, scope)?;
            let state = GitState::build(
                repository,
                &self.builder,
                self.request,
                proposals,
                Some(seen),
            )?;
            self.state = Arc::new(state);
        }

        Ok(Arc::clone(&self.state))
    }

    /// Returns whether the remote is known to have commits that `base` lacks.
    pub(super) fn is_behind_remote(&mut self, base: &Base, timeout: Duration) -> bool {
        if !self.can_ask_remote {
            return false;
        }

        // `verify` also works without a remote, so an error only ends the asking.
        let remote = self
            .repository
            .open_remote(self.request.remote.as_deref(), timeout);
        let answer = remote.and_then(|remote| {
            remote.is_branch_ahead_of(remote.short_branch_name(&base.name), &base.commit)
        });
        self.can_ask_remote = matches!(answer, Ok(Some(_)));
        matches!(answer, Ok(Some(true)))
    }
}

impl GitState {
    /// Builds the clusters of `proposals`, or takes the builds from `previous` if it has the same
    /// base.
    ///
    /// # Errors
    /// The error of a cluster fails the whole call only if no other cluster is selected.
    fn build(
        repository: &Repository,
        builder: &Builder,
        request: &VerifyRequest,
        proposals: Proposals,
        previous: Option<&Self>,
    ) -> anyhow::Result<Self> {
        let Proposals {
            base,
            selected,
            unselected,
            ..
        } = proposals;
        let is_only_cluster = selected.len() == 1;
        let (recorded, found): (Vec<_>, Vec<_>) = selected.into_iter().unzip();

        let tree = repository.tree(&base.commit)?;
        let unchanged = previous.filter(|previous| previous.base.commit == base.commit);
        let builds: Vec<anyhow::Result<Arc<DesiredCluster>>> = match unchanged {
            Some(previous) => previous
                .clusters
                .iter()
                .map(|cluster| Ok(cluster.clone()?.desired))
                .collect(),
            None => build_desired_clusters(&tree, &recorded, request, builder)?
                .into_iter()
                .map(|built| built.map(Arc::new))
                .collect(),
        };

        let mut clusters = Vec::new();
        for (proposal, desired) in found.into_iter().zip(builds) {
            let cluster = proposal.and_then(|proposal| {
                Ok(ClusterInGit {
                    proposal: Arc::new(proposal),
                    desired: desired?,
                })
            });
            match cluster {
                Err(error) if is_only_cluster => return Err(error),
                cluster => clusters.push(cluster.map_err(|error| to_failure(&error))),
            }
        }

        let fleet = if let Some(previous) = unchanged {
            Arc::clone(&previous.fleet)
        } else {
            let config = read_committed_config(&tree)?.unwrap_or_default();
            Arc::new(load_fleet(&tree, builder, config)?)
        };
        Ok(Self {
            base,
            fleet,
            clusters,
            unselected,
        })
    }
}

/// Fetches the base and leeward's branches, and points `query` at the fetched base.
/// Returns a note if the remote did not answer.
fn fetch_if_requested(
    repository: &Repository,
    request: &VerifyRequest,
    query: &mut ProposalQuery,
    timeout: Duration,
) -> anyhow::Result<Option<String>> {
    if !request.fetch {
        return Ok(None);
    }

    let started = Instant::now();
    let remote = repository.open_remote(request.remote.as_deref(), timeout)?;
    let revision = remote.fetch_proposal_base(request.proposal.repository.base.as_deref())?;
    let base = repository.base(Some(&revision))?;
    query.repository.base = Some(revision);

    // A failed fetch is not an error, so ask the remote whether the fetched base is current. Skip
    // that if the fetch has just used up its time.
    let fetched_in_time = started.elapsed() < timeout;
    if fetched_in_time && remote.is_branch_at(remote.short_branch_name(&base.name), &base.commit)? {
        return Ok(None);
    }

    Ok(Some(format!(
        "remote `{}` did not answer: using `{}` as of the last fetch",
        remote.name(),
        base.name
    )))
}
