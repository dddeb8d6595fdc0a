//! Keeps programs compiling that were written against an earlier release. leeward calls none of these
//! functions.
//!
//! Each wrapper reads the repository anew, so several calls share no builds.

use jiff::Timestamp;

use crate::builder::Builder;
use crate::discovery::{IndexedTree, Root};
use crate::fleet::Fleet;
use crate::git::{Repository, Tree};
use crate::kustomize::Restrictor;
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::state::deployment::{collect_fleet, load_root_clusters};
use crate::state::{BuildOptions, RepositoryOptions, Workspace};
use crate::workflow::plan::{self, PlanRequest};
use crate::workflow::preview::{self, PreviewOutcome, PreviewRequest};
use crate::workflow::propose::{self, ProposeRequest};
use crate::workflow::recovery::{self, ManualOptions, Recovery, RecoveryOutcome, RecoveryRequest};

/// Flattens chains of errors for reports.
pub mod errors {
    pub use crate::errors::error_messages;
}

/// The settings of `leeward.yaml` that are defaults for flags.
pub mod settings {
    pub use crate::state::settings::Settings;
}

/// Finds the API server that runs a cluster of the repository.
pub mod sites {
    use std::collections::BTreeSet;

    use crate::fleet::Fleet;
    use crate::kubernetes::KubeOptions;
    use crate::model::cluster::ClusterId;
    use crate::state::Sites;
    pub use crate::state::sites::{
        Observation, Observations, Unobserved, access_for, access_for_single, check_identity,
        find_live,
    };

    /// Reads the given clusters, with one connection for each context.
    #[deprecated(note = "kept for existing callers; each call connects again")]
    pub fn observe(
        fleet: &Fleet,
        ids: &BTreeSet<ClusterId>,
        flags: &KubeOptions,
    ) -> anyhow::Result<Observations> {
        Sites::default().observe(fleet, ids, flags)
    }
}

/// Reports a recovery without committing it.
#[deprecated(note = "kept for existing callers; each call reads the repository again")]
pub fn plan(
    repository: &Repository,
    request: PlanRequest,
    now: Timestamp,
) -> anyhow::Result<RecoveryOutcome> {
    let workspace = to_workspace(
        repository,
        &request.recovery.repository,
        request.recovery.build,
    );
    plan::execute(&workspace, request, now)
}

/// Commits a recovery, and optionally pushes it and opens a pull request.
#[deprecated(note = "kept for existing callers; each call reads the repository again")]
pub fn propose(
    repository: &Repository,
    request: ProposeRequest,
    now: Timestamp,
) -> anyhow::Result<RecoveryOutcome> {
    let workspace = to_workspace(
        repository,
        &request.recovery.repository,
        request.recovery.build,
    );
    propose::execute(&workspace, request, now)
}

/// Predicts how merging a change affects the live cluster.
#[deprecated(note = "kept for existing callers; each call reads the repository again")]
pub fn preview(
    repository: &Repository,
    request: &PreviewRequest,
) -> anyhow::Result<PreviewOutcome> {
    let workspace = to_workspace(repository, &request.repository, request.build);
    preview::execute(&workspace, request, None)
}

/// Plans, renders and proves a recovery.
#[deprecated(note = "kept for existing callers; each call reads the repository again")]
pub fn recover(
    repository: &Repository,
    request: &RecoveryRequest,
    now: Timestamp,
) -> anyhow::Result<Recovery> {
    let workspace = to_workspace(repository, &request.repository, request.build);
    recovery::plan_recovery(&workspace, request, now)
}

/// Plans from the live clusters, for a change by hand.
#[deprecated(note = "kept for existing callers; each call reads the repository again")]
pub fn plan_by_hand(
    repository: &Repository,
    request: &RecoveryRequest,
    options: &ManualOptions,
    now: Timestamp,
) -> anyhow::Result<Option<RecoveryOutcome>> {
    let workspace = to_workspace(repository, &request.repository, request.build);
    recovery::plan_manual_change(&workspace, request, options, now)
}

/// Builds every root that has a cluster. A root that does not build makes the fleet incomplete.
#[deprecated(note = "kept for existing callers; each call reads the repository again")]
pub fn load_fleet(tree: &Tree<'_>, builder: &Builder, config: Config) -> anyhow::Result<Fleet> {
    let inventory =
        IndexedTree::read(tree, &tree.walk()?, &tree.remote_addresses()?)?.inventory(&[])?;
    let builder = builder.fork();
    let load = |root: &Root| {
        let root = Root {
            restrictor: Restrictor::None,
            ..root.clone()
        };
        load_root_clusters(tree, &root, &builder)
    };
    let (fleet, _broken_roots) = collect_fleet(&inventory, config, |roots| {
        roots.iter().copied().map(load).collect()
    });
    Ok(fleet)
}

/// Returns one storage for each endpoint that clusters back up to, the busiest first.
pub fn storages_in_use(clusters: &[&Cluster]) -> Vec<String> {
    crate::plan::selection::storages_in_use(clusters)
}

impl Recovery {
    /// Returns the lines of a script that makes the planned change with `kubectl`.
    #[deprecated(note = "set `PlanRequest::direct_script` instead")]
    pub fn direct_script(
        &self,
        _repository: &Repository,
        options: &recovery::DirectOptions<'_>,
    ) -> anyhow::Result<Vec<String>> {
        self.render_direct_script(options)
    }
}

impl Repository {
    /// Opens a handle for reading trees on another thread.
    #[deprecated(note = "call `Repository::open` on that thread")]
    pub fn reopen_for_thread(&self) -> anyhow::Result<Self> {
        Self::open(self.git_folder())
    }
}

impl Builder {
    /// Adds the records of a builder from [`Self::fork`] to this one.
    #[deprecated(note = "threads can share one builder")]
    #[expect(
        clippy::needless_pass_by_value,
        reason = "this is the released signature"
    )]
    pub fn merge_fork(&self, fork: Self) {
        self.add_usage(&fork);
    }
}

/// The caller's open repository is the one to read. The path in `options` is only for suggestions.
fn to_workspace(
    repository: &Repository,
    options: &RepositoryOptions,
    build: BuildOptions,
) -> Workspace {
    let options = RepositoryOptions {
        path: repository.git_folder().to_owned(),
        base: options.base.clone(),
    };
    Workspace::new(&options, build)
}
