//! Finds and builds the roots whose files differ between the base and head revisions.
//!
//! A root is a deployed folder, and its owner is the Flux or Argo CD object that deploys it.
//!
//! A root that fails to build in either revision is left out with a warning. Otherwise it would
//! look as if all of its objects were created or deleted.

use std::collections::BTreeSet;

use super::live_reader::Prefetch;
use super::revisions::Revisions;
use super::side::{RootBuild, Side};
use crate::builder::Builder;
use crate::discovery::Root;
use crate::errors::{error_messages, to_failure};
use crate::failure::{Failure, FailureKind, hint_of, kind_of};
use crate::git::{Base, Repository, Tree};
use crate::kustomize::restrict::Restrictor;
use crate::model::cluster::Cluster;
use crate::model::config::LoadRestrictor;
use crate::model::finding::{Finding, ids};
use crate::model::live::LiveData;
use crate::model::object::PXC_GROUP;
use crate::model::path::RepoPath;
use crate::parallel;
use crate::preview::changed_roots::{
    ChangedRoot, compare_owners, is_touched, parse_paths, undeployed_files_note,
};
use crate::preview::{self, PredictedCluster, ReleaseChange, RootChange};
use crate::redact::redact_url_credentials;
use crate::state::Workspace;
use crate::state::config::read_committed_config;
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};

/// The roots that change, before they are built.
pub(super) struct DiscoveredChanges<'a> {
    repository: &'a Repository,
    revisions: &'a Revisions,
    base: Side,
    head: Side,
    changed_roots: Vec<RepoPath>,
    findings: Vec<Finding>,
}

/// The roots that change, with their objects in both revisions.
#[derive(Default)]
pub(super) struct BuiltChanges {
    pub(super) changed: Vec<ChangedRoot>,
    /// The clusters that Helm releases create in the head revision.
    pub(super) helm_clusters: Vec<Cluster>,
    pub(super) findings: Vec<Finding>,
    /// The error of the first root that could not be built.
    pub(super) failure: Option<Failure>,
    /// The number of roots that do not build in the head revision.
    pub(super) broken_root_count: usize,
}

impl<'a> DiscoveredChanges<'a> {
    pub(super) fn discover(
        workspace: &'a Workspace,
        revisions: &'a Revisions,
        restrictor: Option<Restrictor>,
    ) -> anyhow::Result<Self> {
        let repository = workspace.repository()?;
        let head_tree = repository.tree(&revisions.head.commit)?;
        let (configured, config_warning) = read_head_config(repository, revisions, &head_tree)?;
        let restrictor = restrictor.or(configured);

        let (base, head) = parallel::join(
            || Side::discover(workspace.deployment(&revisions.base), restrictor),
            || Side::discover(workspace.deployment(&revisions.head), restrictor),
        );
        let mut base = base?;
        let mut head = head?;
        base.align_plain_roots(&head)?;
        head.align_plain_roots(&base)?;

        let changed_files =
            repository.changed_paths(&revisions.base.commit, &revisions.head.commit)?;
        let (changed_files, path_warning) = parse_paths(&changed_files);
        let mut findings: Vec<Finding> = config_warning.into_iter().chain(path_warning).collect();

        let mut changed_roots = Vec::new();
        let mut all_inputs = BTreeSet::new();
        let roots: BTreeSet<&RepoPath> = base.roots.keys().chain(head.roots.keys()).collect();
        for path in roots {
            // If the files that a root reads are unknown, assume that it reads only its own folder.
            let (inputs, error) = match (base.inputs(path), head.inputs(path)) {
                (Ok(old), Ok(new)) => (old.union(new).cloned().collect(), None),
                (Err(error), _) | (_, Err(error)) => (BTreeSet::from([path.clone()]), Some(error)),
            };
            // The root is new or gone, or its owners or list of manifests differ.
            let has_changed_definition = base.roots.get(path) != head.roots.get(path);
            if is_touched(&inputs, &changed_files) || has_changed_definition {
                changed_roots.push(path.clone());
            } else if let Some(error) = error {
                findings.push(unknown_inputs_warning(path, error));
            }
            all_inputs.extend(inputs);
        }

        findings.extend(undeployed_files_note(&changed_files, &all_inputs));
        if let Some(tip) = &revisions.newer_base {
            findings.extend(check_newer_base(repository, revisions, tip, &all_inputs)?);
        }

        Ok(Self {
            repository,
            revisions,
            base,
            head,
            changed_roots,
            findings,
        })
    }

    /// Returns the reads that can start before the roots are built: their Flux or Argo CD objects,
    /// and the operator's schemas if a root may contain a database cluster.
    ///
    /// Unless the run `previews_all_roots`, only the builds show which roots are selected, so no
    /// objects are read early.
    pub(super) fn prefetch(&self, previews_all_roots: bool) -> Prefetch {
        let mut prefetch = Prefetch::default();
        if previews_all_roots {
            for owner in self
                .changed_roots
                .iter()
                .filter_map(|path| self.find_root(path)?.owner.as_ref())
            {
                // Nothing is built yet, so pass a placeholder. The owner's manifest is enough to
                // name the objects to read.
                let empty_root = RootChange {
                    path: owner.file.clone(),
                    before: Vec::new(),
                    after: Vec::new(),
                    in_base: true,
                    in_head: true,
                };

                prefetch.objects.extend(preview::controller_objects_to_read(
                    &empty_root,
                    Some(&owner.manifest),
                    &LiveData::default(),
                ));
            }
        }

        if self.head.mentions_cluster_kind(&self.changed_roots)
            || self.base.mentions_cluster_kind(&self.changed_roots)
        {
            prefetch.api_versions.push(format!("{PXC_GROUP}/v1"));
        }

        prefetch
    }

    /// Builds the changed roots of both revisions in parallel.
    pub(super) fn build(self, builder: &Builder) -> anyhow::Result<BuiltChanges> {
        let Self {
            repository,
            revisions,
            base,
            head,
            changed_roots,
            ..
        } = &self;

        // The revisions may have different versions of kustomize. The notes name that of the head.
        let base_builder = builder.fork();
        let (base_results, head_results) = parallel::join(
            || base.build(changed_roots, &base_builder),
            || head.build(changed_roots, builder),
        );
        builder.add_usage(&base_builder);

        let mut changes = BuiltChanges::default();
        for (path, results) in changed_roots
            .iter()
            .zip(base_results?.into_iter().zip(head_results?))
        {
            match results {
                (Ok(before), Ok(after)) => {
                    let releases = ReleaseChange::pair(predict(&before), predict(&after));
                    changes.helm_clusters.extend(after.helm_clusters);
                    let built = RootChange {
                        path: path.clone(),
                        before: before.objects,
                        after: after.objects,
                        in_base: base.has_folder(path),
                        in_head: head.has_folder(path),
                    };
                    changes
                        .findings
                        .extend(compare_owners(path, &base.roots, &head.roots));

                    changes.changed.extend(ChangedRoot::per_owner(
                        base.roots.get(path),
                        head.roots.get(path),
                        &built,
                        &releases,
                    ));
                }
                (_, Err(error)) => {
                    // An external failure, such as a timeout, says nothing about the files.
                    let tree = repository.tree(&revisions.head.commit)?;
                    let is_unsupported = (head.roots.get(path))
                        .is_some_and(|root| builder.lacks_feature(&tree, path, root.restrictor));
                    let is_broken = kind_of(&error) != FailureKind::External && !is_unsupported;
                    changes.broken_root_count += usize::from(is_broken);
                    changes.add_build_error(path, &error);
                }
                (Err(error), Ok(_)) => changes.add_build_error(path, &error),
            }
        }

        changes.findings.extend(self.findings);
        Ok(changes)
    }

    fn find_root(&self, path: &RepoPath) -> Option<&Root> {
        self.head
            .roots
            .get(path)
            .or_else(|| self.base.roots.get(path))
    }
}

impl BuiltChanges {
    fn add_build_error(&mut self, path: &RepoPath, error: &anyhow::Error) {
        let reason = error_messages(error).join(": ");
        let hint = hint_of(error).cloned();

        let finding = Finding::warn(
            ids::ROOT_UNBUILT,
            format!("`{path}` is not previewed: {reason}"),
        );
        self.findings.push(Finding {
            hint: hint.clone(),
            ..finding
        });

        self.failure.get_or_insert(Failure {
            kind: kind_of(error),
            message: format!("`{path}` could not be built: {reason}"),
            hint,
        });
    }
}

fn predict(build: &RootBuild) -> Vec<PredictedCluster> {
    (build.helm_clusters.iter())
        .filter_map(PredictedCluster::new)
        .collect()
}

/// Returns the load restrictor that `leeward.yaml` sets for both revisions, and a warning if the file
/// is invalid after the change.
///
/// The setting describes the controller, so it also holds for the base of the change that adds it.
/// An invalid file keeps the base's setting, so that working roots are not blamed for it.
fn read_head_config(
    repository: &Repository,
    revisions: &Revisions,
    head: &Tree<'_>,
) -> anyhow::Result<(Option<Restrictor>, Option<Finding>)> {
    let (config, warning) = match read_committed_config(head) {
        Ok(config) => (config.unwrap_or_default(), None),
        Err(error) => {
            let base = repository.tree(&revisions.base.commit)?;
            let (config, effect) = match read_committed_config(&base) {
                Ok(config) => (config, "leeward would stop working after the merge"),
                Err(_) => (
                    None,
                    "leeward does not work on the base, and the merge does not fix that",
                ),
            };

            let Failure { message, hint, .. } = to_failure(&error);
            let message = redact_url_credentials(&format!("{effect}: {message}"));
            let warning = Finding::warn(ids::CONFIG_INVALID, message).optional_hint(hint);
            (config.unwrap_or_default(), Some(warning))
        }
    };

    let allows_outside_files = config.load_restrictor == Some(LoadRestrictor::None);
    Ok((allows_outside_files.then_some(Restrictor::None), warning))
}

fn unknown_inputs_warning(path: &RepoPath, error: &anyhow::Error) -> Finding {
    let message = format!(
        "`{path}` may change too, but is not previewed, because leeward cannot tell which files it reads: {}",
        error_messages(error).join(": ")
    );
    Finding::warn(ids::ROOT_UNSURE, message)
}

/// Warns if commits on the base branch after the merge base change any of `inputs`.
fn check_newer_base(
    repository: &Repository,
    revisions: &Revisions,
    tip: &Base,
    inputs: &BTreeSet<RepoPath>,
) -> anyhow::Result<Option<Finding>> {
    let newer_paths = repository.changed_paths(&revisions.base.commit, &tip.commit)?;
    let valid_paths: BTreeSet<RepoPath> = newer_paths
        .iter()
        .filter_map(|path| RepoPath::parse(path).ok())
        .collect();

    // A path that cannot be parsed might be an input.
    let has_invalid_path = valid_paths.len() != newer_paths.len();
    let may_change_inputs = has_invalid_path || is_touched(inputs, &valid_paths);
    if !may_change_inputs {
        return Ok(None);
    }

    let message = format!(
        "`{}` has newer commits than `{}`, in files that are deployed: merging gives another result than shown",
        tip.name, revisions.head.name
    );
    Ok(Some(Finding::warn(ids::BASE_MOVED, message).hint(
        update_branch_hint(repository, &revisions.head, tip),
    )))
}

fn update_branch_hint(repository: &Repository, head: &Base, tip: &Base) -> Hint {
    let segments: Vec<&str> = head.name.split('/').collect();
    if let [.., "leeward", incident, "protect"] = segments[..] {
        // leeward's own branch is updated by proposing again. `git merge` would conflict if the
        // base has opened another incident in the same root.
        return SuggestedCommand::leeward(Subcommand::Propose)
            .flag(Flag::INCIDENT, incident)
            .into();
    }

    let merge = SuggestedCommand::git("merge").operand(&tip.name);
    let is_head_checked_out = repository
        .head(None)
        .is_ok_and(|checked_out| checked_out.commit == head.commit);
    if is_head_checked_out {
        return merge.into();
    }

    let checkout = SuggestedCommand::git("checkout").operand(&head.name);
    Hint::RepositoryScript(format!("{checkout} && {merge}"))
}
