//! The Git side of `verify`: the proposal (leeward's commit for one stage of an incident and one
//! cluster), and that cluster as the base branch builds it. The base is the branch that Flux or
//! Argo CD applies.
//!
//! The snapshot is refreshed between polls, because the proposal can be merged, edited or reverted
//! during the wait.

use std::time::{Duration, Instant};

use anyhow::Context as _;

use super::VerifyRequest;
use crate::builder::Builder;
use crate::discovery::{self, Root};
use crate::failure::refused;
use crate::fleet::Fleet;
use crate::git::{Commit, Repository, Tree};
use crate::model::cluster::Cluster;
use crate::model::incident::IncidentCluster;
use crate::model::live::ResourceScope;
use crate::model::object::{Object, ObjectId};
use crate::model::path::RepoPath;
use crate::model::version::Version;
use crate::preview::{self, RootChange};
use crate::suggestion::{Hint, placeholder};
use crate::verify::{self, Check, DesiredCluster, ExpectedChange, MergedState};
use crate::workflow::incidents::{Proposal, ProposalQuery};
use crate::workflow::recovery::{self, load_fleet, read_committed_config};
use crate::workflow::roots::build_cluster_manifests;

pub(super) struct GitSnapshot<'a> {
    request: &'a VerifyRequest,
    /// The request's query, pinned to the incident and cluster that it first matched.
    query: ProposalQuery,
    pub(super) repository: &'a Repository,
    pub(super) builder: Builder,
    pub(super) proposal: Proposal,
    pub(super) desired: DesiredCluster,
    /// All clusters of the base.
    pub(super) fleet: Fleet,
    /// Set if the remote did not answer the first fetch.
    pub(super) fetch_note: Option<String>,
}

pub(super) struct GitUpdate {
    pub(super) has_base_moved: bool,
    /// Whether the base has another version of the change, which earlier backups do not prove.
    pub(super) has_proposal_changed: bool,
}

impl<'a> GitSnapshot<'a> {
    pub(super) fn read(
        repository: &'a Repository,
        request: &'a VerifyRequest,
        fetch_timeout: Duration,
    ) -> anyhow::Result<Self> {
        let mut query = request.proposal.clone();
        let fetch_note = fetch_if_requested(repository, request, &mut query, fetch_timeout)?;

        let proposal = Proposal::find(repository, &query, request.access.context.as_deref())?;
        query.incident = Some(proposal.incident().id.clone());
        query.cluster = Some(proposal.incident().cluster.to_selector());

        let builder = request.build.create_builder();
        let tree = repository.tree(&proposal.base.commit)?;
        let desired =
            build_desired_cluster(&tree, &proposal.incident().cluster, request, &builder)?;
        let fleet = read_base_fleet(&tree, &builder)?;

        Ok(Self {
            request,
            query,
            repository,
            builder,
            proposal,
            desired,
            fleet,
            fetch_note,
        })
    }

    pub(super) fn refresh(&mut self, fetch_timeout: Duration) -> anyhow::Result<GitUpdate> {
        fetch_if_requested(
            self.repository,
            self.request,
            &mut self.query,
            fetch_timeout,
        )?;

        // The query is pinned to one cluster, so no context is needed to select it.
        let context = None;
        let proposal = Proposal::find(self.repository, &self.query, context)?;
        let update = GitUpdate {
            has_base_moved: proposal.base.commit != self.proposal.base.commit,
            // `bounds` has the time of the merge and a digest of the change.
            has_proposal_changed: proposal.bounds != self.proposal.bounds,
        };
        self.proposal = proposal;

        if update.has_base_moved {
            let commit = &self.proposal.base.commit;
            self.desired = self.build_at(commit)?;
            self.fleet = read_base_fleet(&self.repository.tree(commit)?, &self.builder)?;
        }

        Ok(update)
    }

    pub(super) fn expected_change(&self) -> ExpectedChange<'_> {
        let storages = match &self.request.storage {
            Some(requested) => std::slice::from_ref(requested),
            None => &self.proposal.target_storages,
        };

        ExpectedChange {
            incident: self.proposal.incident(),
            stage: self.proposal.stage,
            desired: &self.desired,
            storages,
            merged_at: self.proposal.bounds.merged_at,
            digest: &self.proposal.bounds.change_digest,
        }
    }

    /// Checks that the proposal's files (its overlay) are merged, and that the built cluster has
    /// their settings.
    pub(super) fn check_merged(&self) -> Check {
        let mut merge = self.proposal.merge.clone();
        if matches!(merge.state, MergedState::Active { .. })
            && let Some(reason) =
                verify::find_missing_change(self.proposal.incident(), &self.desired.cluster.backup)
        {
            merge.state = MergedState::WithoutEffect {
                folder: self.proposal.overlay.folder.to_string(),
                reason,
            };
        }

        verify::check_merged(&merge)
    }

    /// Returns whether a commit is known to build the same cluster object as the base.
    pub(super) fn builds_like_base(&self, commit_id: &str) -> bool {
        if commit_id == self.proposal.base.commit.id {
            return true;
        }

        let Some(commit) = self.repository.commit_by_id(commit_id) else {
            return false;
        };
        self.build_at(&commit)
            .is_ok_and(|other| other.empty_change.after == self.desired.empty_change.after)
    }

    fn build_at(&self, commit: &Commit) -> anyhow::Result<DesiredCluster> {
        let tree = self.repository.tree(commit)?;
        build_desired_cluster(
            &tree,
            &self.proposal.incident().cluster,
            self.request,
            &self.builder,
        )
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

fn read_base_fleet(tree: &Tree<'_>, builder: &Builder) -> anyhow::Result<Fleet> {
    load_fleet(
        tree,
        builder,
        read_committed_config(tree)?.unwrap_or_default(),
    )
}

fn build_desired_cluster(
    tree: &Tree<'_>,
    recorded: &IncidentCluster,
    request: &VerifyRequest,
    builder: &Builder,
) -> anyhow::Result<DesiredCluster> {
    let path = RepoPath::parse(&recorded.root)?;
    let mut root = discovery::find_root_at(tree, &tree.walk()?, &tree.remote_addresses()?, &path)?;
    root.restrictor = request.restrictor.unwrap_or(root.restrictor);

    let objects = build_cluster_manifests(tree, &root, builder)?
        .objects
        .into_iter()
        .map(|built| built.object);
    let object = find_cluster_object(objects, &root, recorded).ok_or_else(|| {
        refused(format!(
            "`{}` no longer has `PerconaXtraDBCluster {}`",
            root.path, recorded.name
        ))
        .hint(Hint::flag("--base", placeholder("REV")))
    })?;

    let default_namespace = root.owners().find_map(|owner| owner.namespace.as_deref());
    // Read the settings with Flux's variables filled in, but keep the id that is already resolved.
    let substituted = Object {
        id: object.id.clone(),
        ..substitute_variables(&object, &root)
    };
    let cluster = Cluster::from_object(&root.path, &substituted, default_namespace)?
        .context("it is not a cluster")?;
    let namespace = cluster.id.namespace.clone().ok_or_else(|| {
        refused(format!("the namespace of `{}` is not known", recorded.name))
            .hint("`metadata.namespace` in Git")
    })?;

    let config = read_committed_config(tree)?.unwrap_or_default();
    let operator_version = request
        .operator_version
        .as_deref()
        .map(Version::parse)
        .transpose()?;
    let rules = recovery::resolve_operator_rules(operator_version, &config, &cluster)
        .with_context(|| format!("failed to read `{}`", cluster.id.namespaced_name()))?;

    // The comparison with the live cluster reuses `preview`, which expects a change. Give it one
    // with the same object on both sides.
    let empty_change = RootChange {
        path: root.path.clone(),
        before: vec![object.clone()],
        after: vec![object],
        in_base: true,
        in_head: true,
    };

    Ok(DesiredCluster {
        root,
        empty_change,
        cluster,
        namespace,
        rules,
    })
}

/// Finds a cluster by name among built objects. Prefers one in the namespace that the incident
/// recorded.
fn find_cluster_object(
    objects: impl Iterator<Item = Object>,
    root: &Root,
    recorded: &IncidentCluster,
) -> Option<Object> {
    // Substitute variables only in the id. `preview` does it for the content later, and it must
    // not happen twice.
    let candidates: Vec<Object> = objects
        .filter(Object::is_cluster)
        .map(|object| Object {
            id: substitute_variables(&object, root).id,
            ..object
        })
        .filter(|object| object.id.name == recorded.name)
        .collect();

    let owner = root.owner.as_ref().map(|owner| &owner.manifest);
    let candidates = preview::resolve_namespaces(candidates, owner, &|_: &ObjectId| {
        Some(ResourceScope::Namespaced)
    });

    let in_namespace = candidates.iter().find(|object| {
        recorded.namespace.is_empty()
            || object
                .id
                .namespace
                .as_deref()
                .is_none_or(|namespace| namespace == recorded.namespace)
    });
    in_namespace.or(candidates.first()).cloned()
}

/// Applies the `postBuild` variables of the root's Flux Kustomization.
fn substitute_variables(object: &Object, root: &Root) -> Object {
    let mut value = object.value.clone();
    if let Some(variables) = root.owners().find_map(|owner| owner.substitution.as_ref()) {
        variables.apply(&mut value);
    }

    Object::new(value)
}
