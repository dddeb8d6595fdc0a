//! Reads the proposals and the desired state of all selected clusters.
//!
//! The state is read again between polls, because a proposal can be merged, edited or reverted
//! during the wait. All sites share one reader, so the work does not multiply with their number.

use std::sync::Arc;
use std::time::{Duration, Instant};

use leeward_adapters::builder::Builder;
use leeward_adapters::errors::to_failure;
use leeward_adapters::git::{Base, Repository};
use leeward_adapters::threads::memo::Memo;
use leeward_core::failure::Failure;
use leeward_core::fleet::Fleet;
use leeward_core::model::incident::{Incident, IncidentCluster};
use leeward_core::verify::DesiredCluster;

use super::desired::build_desired_cluster;
use super::{BuildOverrides, VerifyRequest};
use crate::state::incidents::{ClusterScope, Proposal, ProposalQuery, Proposals};
use crate::state::{Deployment, Workspace};

/// What Git says about the selected clusters at one time.
pub(super) struct ProposalState {
    pub(super) base: Base,
    /// Keeps the builds of the base for the next poll.
    _deployment: Arc<Deployment>,
    /// The other commits that controllers have applied, by id. Each poll starts without any, so that
    /// it repeats a build that has failed.
    pub(super) applied_commits: Memo<String, Deployment>,
    /// All clusters of the base.
    pub(super) fleet: Arc<Fleet>,
    /// In the order of [`ProposalWatcher::clusters`].
    pub(super) clusters: Vec<Result<ClusterInGit, Failure>>,
    /// The merged incident files of the clusters that are not selected.
    pub(super) unselected: Vec<Incident>,
}

#[derive(Clone)]
pub(super) struct ClusterInGit {
    pub(super) proposal: Arc<Proposal>,
    pub(super) desired: Arc<DesiredCluster>,
}

pub(super) struct ProposalWatcher<'a> {
    request: &'a VerifyRequest,
    /// The request's query, pinned to the incident that it first matched.
    query: ProposalQuery,
    workspace: &'a Workspace,
    pub(super) builder: Builder,
    pub(super) incident_id: String,
    /// The selected clusters, which stay the same for the whole run.
    pub(super) clusters: Vec<IncidentCluster>,
    pub(super) state: Arc<ProposalState>,
    /// Set if the remote did not answer the first fetch.
    pub(super) fetch_note: Option<String>,
    /// False once the remote has failed to say where the base is.
    can_ask_remote: bool,
}

impl<'a> ProposalWatcher<'a> {
    /// Selects the clusters, passes them to `check_selection`, and builds them.
    pub(super) fn read(
        workspace: &'a Workspace,
        request: &'a VerifyRequest,
        fetch_timeout: Duration,
        check_selection: impl FnOnce(&[IncidentCluster]) -> Result<(), Failure>,
    ) -> anyhow::Result<Self> {
        let mut query = request.proposal.clone();
        let fetch_note =
            fetch_if_requested(workspace.repository()?, request, &mut query, fetch_timeout)?;
        let base = if request.fetch {
            current_base(workspace, &query)?
        } else {
            Arc::clone(workspace.base()?)
        };
        let context = request.poll.access.context.as_deref();
        let proposals = Proposals::find(&base, &query, ClusterScope::Matching { context })?;
        let selected = proposals.selected.iter();
        let clusters: Vec<IncidentCluster> = selected.map(|(cluster, _)| cluster.clone()).collect();
        check_selection(&clusters)?;
        let incident_id = proposals.incident_id.clone();
        query.incident = Some(incident_id.clone());

        let builder = workspace.builder();
        let state =
            ProposalState::build(&base, &builder, &request.poll.overrides, proposals, None)?;
        Ok(Self {
            request,
            query,
            workspace,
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
        seen: &Arc<ProposalState>,
        fetch_timeout: Duration,
    ) -> anyhow::Result<Arc<ProposalState>> {
        if Arc::ptr_eq(seen, &self.state) {
            let repository = self.workspace.repository()?;
            fetch_if_requested(repository, self.request, &mut self.query, fetch_timeout)?;
            let scope = ClusterScope::Exactly(&self.clusters);
            let base = current_base(self.workspace, &self.query)?;
            let proposals = Proposals::find(&base, &self.query, scope)?;
            let overrides = &self.request.poll.overrides;
            let state =
                ProposalState::build(&base, &self.builder, overrides, proposals, Some(seen))?;
            self.state = Arc::new(state);
        }

        Ok(Arc::clone(&self.state))
    }

    /// Returns whether the remote is known to have commits that `base` lacks.
    pub(super) fn is_behind_remote(&mut self, base: &Base, timeout: Duration) -> bool {
        if !self.can_ask_remote {
            return false;
        }

        // `verify` also works without a remote. So an error does not fail the run, and only keeps
        // later calls from asking again.
        let remote = self
            .workspace
            .repository()
            .and_then(|repository| repository.open_remote(self.request.remote.as_deref(), timeout));
        let answer = remote.and_then(|remote| {
            remote.is_branch_ahead_of(remote.short_branch_name(&base.name), &base.commit)
        });
        self.can_ask_remote = matches!(answer, Ok(Some(_)));
        matches!(answer, Ok(Some(true)))
    }
}

impl ProposalState {
    /// Builds the clusters of `proposals`, or takes the builds from `previous` if it has the same
    /// base.
    ///
    /// # Errors
    /// The error of a cluster fails the whole call only if no other cluster is selected.
    pub(super) fn build(
        deployment: &Arc<Deployment>,
        builder: &Builder,
        overrides: &BuildOverrides,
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

        let fleet = Arc::clone(deployment.fleet()?);
        let unchanged = previous.filter(|previous| previous.base.commit == base.commit);
        let builds: Vec<anyhow::Result<Arc<DesiredCluster>>> = match unchanged {
            Some(previous) => previous
                .clusters
                .iter()
                .map(|cluster| Ok(cluster.clone()?.desired))
                .collect(),
            None => recorded
                .iter()
                .map(|cluster| {
                    build_desired_cluster(deployment, cluster, overrides, builder).map(Arc::new)
                })
                .collect(),
        };

        let mut clusters = Vec::new();
        for (proposal, desired) in found.into_iter().zip(builds) {
            let cluster = proposal.and_then(|mut proposal| {
                let desired = desired?;
                // Only the build shows the storages of a stage that has no destination.
                proposal.target_storages =
                    proposal.incident().proof_storages(&desired.cluster.backup);
                Ok(ClusterInGit {
                    proposal: Arc::new(proposal),
                    desired,
                })
            });
            match cluster {
                Err(error) if is_only_cluster => return Err(error),
                cluster => clusters.push(cluster.map_err(|error| to_failure(&error))),
            }
        }

        Ok(Self {
            base,
            _deployment: Arc::clone(deployment),
            applied_commits: Memo::default(),
            fleet,
            clusters,
            unselected,
        })
    }
}

/// Returns the commit that the base of `query` names now.
fn current_base(workspace: &Workspace, query: &ProposalQuery) -> anyhow::Result<Arc<Deployment>> {
    let revision = workspace
        .repository()?
        .base(query.repository.base.as_deref())?;
    Ok(workspace.deployment(&revision))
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
