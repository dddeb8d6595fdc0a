//! Builds kustomizations, with the built-in implementation or with an external program (`kustomize`
//! or `kubectl`).
//!
//! By default, the program runs only for features that the built-in builder lacks. Their output can
//! differ, so [`Builder`] records which one it used, and reports show that.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use leeward_core::discovery::remote::{LocalizedFiles, RemoteSource, localize};
use leeward_core::failure::{Failure, FailureKind, external, kind_of, refused};
use leeward_core::model::path::RepoPath;
use leeward_core::suggestion::{Flag, Hint};
use leeward_kustomize::files::Files;
use leeward_kustomize::restrict::Restrictor;
use leeward_kustomize::{BuildError, Cache, Version};

use crate::errors::to_failure;
use built::BuildTask;
use charts::ChartRenderer;
use program::KustomizeProgram;

mod built;
mod builtin;
mod charts;
mod compare;
mod controller_version;
mod error_message;
mod export;
mod extent;
mod folder;
mod output;
mod program;
mod root;
mod sandbox;

pub use leeward_kustomize::Extent;

pub use built::{BuildOutput, BuiltObject};
pub use charts::list_chart_entries;
pub use folder::LocalFiles;

const DEFAULT_TIMEOUT: Duration = Duration::from_mins(1);
const INSTALL_HINT: &str = "install `kustomize` or `kubectl`";
const OWN_FOLDER_HINT: &str =
    "if the kustomization changes objects of a chart, give the cluster a folder of its own";

/// Selects the kustomize implementation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum BuilderChoice {
    /// The built-in builder, or `kustomize` or `kubectl` if it lacks a feature.
    #[default]
    Auto,
    /// Only the built-in builder.
    Builtin,
    /// Only `kustomize` or `kubectl`.
    Binary,
    /// Both, and fail if they differ.
    Verify,
}

/// Builds roots (folders with a kustomization), and caches parsed files between builds.
pub struct Builder {
    choice: BuilderChoice,
    /// The value of `PATH` in which to look for the program.
    search_path: Option<OsString>,
    /// The time limit for one run of the program.
    timeout: Duration,
    /// The root's absolute path, if it is built from the file system instead of from Git.
    local_folder: Option<String>,
    /// The program, looked up on first use. The inner `None` means that none is installed.
    program: Arc<OnceLock<Option<KustomizeProgram>>>,
    /// Empty unless the command renders `helmCharts`.
    charts: Arc<OnceLock<ChartRenderer>>,
    /// Whether a root with a cluster may be built without the `helmCharts` that are not rendered.
    may_omit_charts: bool,
    /// `None` if remote bases and remote files are not fetched.
    /// A source only caches finished fetches, so a panic cannot leave it inconsistent.
    remotes: AssertUnwindSafe<Option<Arc<dyn RemoteSource>>>,
    /// Parsed files, by Git blob id.
    cache: Arc<Cache>,
    usage: Mutex<Usage>,
    /// The kustomize version that the built-in builder emulates. It is looked up only if the output
    /// depends on it.
    version: Arc<OnceLock<Version>>,
}

/// What the builds of one [`Builder`] have used, for its notes.
#[derive(Clone, Default)]
struct Usage {
    /// A description of each implementation that has built a root.
    implementations: BTreeSet<String>,
    /// The features in the built roots that kustomize versions treat differently.
    version_dependent_features: BTreeSet<&'static str>,
    /// The roots that were built without their `helmCharts`.
    roots_without_charts: BTreeSet<RepoPath>,
}

impl Builder {
    /// `search_path` has the format of `PATH`. It is searched when the program is first needed.
    pub fn new(choice: BuilderChoice, search_path: Option<&OsStr>) -> Self {
        Self {
            choice,
            search_path: search_path.map(OsStr::to_owned),
            timeout: DEFAULT_TIMEOUT,
            local_folder: None,
            program: Arc::default(),
            charts: Arc::default(),
            may_omit_charts: false,
            remotes: AssertUnwindSafe(None),
            cache: Arc::default(),
            usage: Mutex::default(),
            version: Arc::default(),
        }
    }

    /// Sets the time limit for each run of the program.
    #[must_use]
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Declares that the root is `folder` on the file system, so that hints can refer to it.
    #[must_use]
    pub fn with_local_folder(mut self, folder: String) -> Self {
        self.local_folder = Some(folder);
        self
    }

    /// Sets where remote bases and remote files come from.
    #[must_use]
    pub fn with_remotes(mut self, remotes: Arc<dyn RemoteSource>) -> Self {
        self.remotes = AssertUnwindSafe(Some(remotes));
        self
    }

    pub fn remotes(&self) -> Option<&dyn RemoteSource> {
        self.remotes.as_deref()
    }

    /// Lets this builder and all its forks render `helmCharts`, and download from `repositories`.
    pub fn enable_helm_charts(&self, repositories: BTreeSet<String>) {
        self.charts.get_or_init(|| ChartRenderer {
            helm: program::find_in_path(self.search_path.as_deref(), "helm"),
            repositories,
            timeout: self.timeout,
        });
    }

    /// Sets whether a root may be built without its `helmCharts`, if its other resources have a cluster.
    #[must_use]
    pub fn with_optional_charts(mut self, may_omit_charts: bool) -> Self {
        self.may_omit_charts = may_omit_charts;
        self
    }

    /// Returns a fork that renders `helmCharts`, without affecting this builder.
    #[must_use]
    pub fn fork_with_charts(&self, repositories: BTreeSet<String>) -> Self {
        let fork = Self {
            charts: Arc::default(),
            ..self.fork_for_same_commit()
        };
        fork.enable_helm_charts(repositories);
        fork
    }

    pub fn has_omitted_charts(&self, root: &RepoPath) -> bool {
        self.usage().roots_without_charts.contains(root)
    }

    /// Returns the renderer if this task renders `helmCharts`. A partial build never does: only
    /// plans use partial builds, and plans leave out the charts of a root.
    fn chart_renderer(&self, task: &BuildTask) -> Option<&ChartRenderer> {
        self.charts.get().filter(|_| task.extent == Extent::Whole)
    }

    /// Returns a builder with the same settings and cache, whose notes start empty.
    #[must_use]
    pub fn fork(&self) -> Self {
        Self {
            timeout: self.timeout,
            local_folder: self.local_folder.clone(),
            remotes: AssertUnwindSafe(self.remotes.clone()),
            cache: Arc::clone(&self.cache),
            charts: Arc::clone(&self.charts),
            may_omit_charts: self.may_omit_charts,
            program: Arc::clone(&self.program),
            ..Self::new(self.choice, self.search_path.as_deref())
        }
    }

    /// Like [`Self::fork`], for the same commit, so that its kustomize version is looked up once.
    #[must_use]
    pub fn fork_for_same_commit(&self) -> Self {
        Self {
            version: Arc::clone(&self.version),
            ..self.fork()
        }
    }

    /// Makes the notes of this builder cover the builds of `other` too.
    pub fn add_usage(&self, other: &Self) {
        let added = other.usage().clone();
        let mut usage = self.usage();
        usage.implementations.extend(added.implementations);
        usage
            .version_dependent_features
            .extend(added.version_dependent_features);
        usage
            .roots_without_charts
            .extend(added.roots_without_charts);
        if let Some(version) = other.version.get() {
            self.version.get_or_init(|| *version);
        }
    }

    fn usage(&self) -> MutexGuard<'_, Usage> {
        self.usage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lists the implementations used so far, with their versions and the reasons for any fallback.
    pub fn describe(&self) -> String {
        self.usage()
            .implementations
            .iter()
            .cloned()
            .collect::<Vec<_>>()
            .join(", ")
    }

    /// Returns notes for the user if the program replaced the built-in builder, if its version is
    /// unknown, or if the output depends on the kustomize version.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();

        // With `--builder verify`, the program always runs, so only an unknown version is worth a
        // note.
        if self.choice != BuilderChoice::Verify || self.untested_program().is_some() {
            let usage = self.usage();
            let used_programs = usage
                .implementations
                .iter()
                .filter(|name| *name != builtin::NAME);
            notes.extend(used_programs.map(|name| format!("built by {name}")));
        }

        let features: Vec<&str> = self
            .usage()
            .version_dependent_features
            .iter()
            .copied()
            .collect();
        if !features.is_empty() {
            let version = self.version.get().copied().unwrap_or_default().number();
            let features = features.join(", ");
            notes.push(format!(
                "built as kustomize {version} does; other versions treat this differently: {features}"
            ));
        }

        notes
    }

    /// Describes the program, if it was used and leeward does not know how its version behaves.
    pub fn untested_program(&self) -> Option<String> {
        let was_used = self
            .usage()
            .implementations
            .iter()
            .any(|name| name != builtin::NAME);
        let program = self.program.get()?.as_ref()?;
        if was_used && program.known_version().is_none() {
            Some(program.describe())
        } else {
            None
        }
    }

    /// Builds the folder `root` in `files`.
    ///
    /// # Errors
    /// Fails if the kustomization is invalid, or if the program is needed but is missing or times
    /// out.
    pub fn build(
        &self,
        files: &dyn Files,
        root: &RepoPath,
        restrictor: Restrictor,
        extent: Extent,
    ) -> anyhow::Result<BuildOutput> {
        let _timer = tracing::info_span!("build", %root);
        let task = BuildTask {
            files,
            root,
            restrictor,
            is_local: self.local_folder.is_some(),
            extent,
        };

        // Few roots have remotes, so look for them only after a build has failed.
        let built = self.build_local(&task).or_else(|error| {
            let Some(files) = self.localize(&task)? else {
                return Err(error);
            };
            let task = BuildTask {
                files: &files,
                ..task
            };
            self.build_local(&task).map_err(|error| {
                let mut failure = to_failure(&error);
                failure.message = files.restore_addresses(&failure.message);
                failure.into()
            })
        });

        built.with_context(|| format!("failed to build `{root}`"))
    }

    /// Builds without fetching remote bases or remote files, so the build fails at the first one.
    /// If the build fails and `may_omit_charts` is set, tries again without the `helmCharts`.
    fn build_local(&self, task: &BuildTask) -> anyhow::Result<BuildOutput> {
        let result = self.build_as_chosen(task);
        if result.is_ok() || !self.may_omit_charts || self.charts.get().is_some() {
            return result;
        }
        let Some(files) = charts::without_charts(task.files, task.root) else {
            return result;
        };

        match self.build_as_chosen(&BuildTask {
            files: &files,
            ..*task
        }) {
            Ok(built) if built.objects.iter().any(|built| built.object.is_cluster()) => {
                self.usage().roots_without_charts.insert(task.root.clone());
                Ok(built)
            }
            // The other resources have no cluster, so the root can only have one in a chart. Report
            // the error of the first build.
            Ok(_) => result,
            Err(error) => {
                let mut failure = to_failure(&error);
                failure.message = format!("without its `helmCharts`, {}", failure.message);
                Err(failure.hint(OWN_FOLDER_HINT).into())
            }
        }
    }

    fn build_as_chosen(&self, task: &BuildTask) -> anyhow::Result<BuildOutput> {
        match self.choice {
            BuilderChoice::Auto => self.build_with_fallback(task),
            BuilderChoice::Builtin => self
                .build_builtin(task)?
                .map_err(|error| builtin::to_failure(&error).into()),
            BuilderChoice::Binary => self.build_with_program(task, None)?.map_err(Into::into),
            BuilderChoice::Verify => self.build_and_compare(task),
        }
    }

    /// Returns the files with copies of the root's remotes, or `None` if nothing was fetched.
    fn localize<'a>(&self, task: &BuildTask<'a>) -> Result<Option<LocalizedFiles<'a>>, Failure> {
        match self.remotes() {
            Some(source) => localize(task.files, task.root, source),
            None => Ok(None),
        }
    }

    /// Returns whether a kustomization uses a feature that no available builder supports. A failed
    /// build then does not show that the controller would fail too.
    pub fn lacks_feature(
        &self,
        files: &dyn Files,
        root: &RepoPath,
        restrictor: Restrictor,
    ) -> bool {
        let task = BuildTask {
            files,
            root,
            restrictor,
            is_local: self.local_folder.is_some(),
            extent: Extent::Whole,
        };
        let Ok(localized) = self.localize(&task) else {
            return true;
        };
        let task = match &localized {
            Some(files) => BuildTask { files, ..task },
            None => task,
        };
        let Ok(Err(error @ BuildError::Unsupported { .. })) = self.build_builtin(&task) else {
            return false;
        };

        let needs_network = builtin::is_chart(&error) || error.remote_base().is_some();
        needs_network || self.choice == BuilderChoice::Builtin || self.program().is_none()
    }

    /// Implements `--builder auto`.
    fn build_with_fallback(&self, task: &BuildTask) -> anyhow::Result<BuildOutput> {
        match self.build_builtin(task)? {
            Ok(built) => Ok(built),
            Err(error @ BuildError::Unsupported { .. }) => {
                let reason = builtin::to_failure(&error);
                if builtin::is_chart(&error) && self.chart_renderer(task).is_none() {
                    return Err(reason.into());
                }
                if self.program().is_none() {
                    return Err(reason.hint(INSTALL_HINT).into());
                }
                self.build_with_program(task, Some(&reason))?
                    .map_err(|mut failure| {
                        // kustomize does not name the line of every syntax error.
                        if let Some(location) = error.syntax_error() {
                            failure.message = format!("{location}: {}", failure.message);
                        }
                        failure.into()
                    })
            }
            // A newer kustomize may know a field that the built-in builder rejects. If the program
            // fails too, the first error is reported.
            Err(error @ BuildError::Invalid { .. })
                if self
                    .program()
                    .is_some_and(KustomizeProgram::is_newer_than_known) =>
            {
                let reason = builtin::to_failure(&error);
                self.build_with_program(task, Some(&reason))?
                    .map_err(|_| reason.into())
            }
            Err(error) => Err(builtin::to_failure(&error).into()),
        }
    }

    /// Implements `--builder verify`. If both builders fail, the built-in one's error is returned.
    fn build_and_compare(&self, task: &BuildTask) -> anyhow::Result<BuildOutput> {
        let builtin_result = match self.build_builtin(task)? {
            Ok(built) => Ok(built),
            Err(error @ BuildError::Unsupported { .. }) => {
                let mut refusal = builtin::to_failure(&error);
                refusal.message += ", so there is nothing to compare";
                return Err(refusal.into());
            }
            Err(error) => Err(builtin::to_failure(&error)),
        };

        let program_result = match (self.build_with_program(task, None), &builtin_result) {
            // leeward refused to even copy the files for the program, and the built-in builder
            // rejects them too. That counts as agreement.
            (Err(error), Err(refusal)) if kind_of(&error) == FailureKind::Refused => {
                return Err(refusal.clone().into());
            }
            (program_result, _) => program_result?,
        };
        let difference = match (builtin_result, program_result) {
            (Ok(from_builtin), Ok(from_program)) => {
                match compare::find_difference(&from_builtin, &from_program, task.extent) {
                    None => return Ok(from_builtin),
                    Some(difference) => difference,
                }
            }
            (Err(refusal), Err(_)) => return Err(refusal.into()),
            (Err(refusal), Ok(_)) => {
                format!("only the built-in builder fails, {}", refusal.message)
            }
            (Ok(_), Err(refusal)) => format!("only the program fails, {}", refusal.message),
        };

        Err(refused(format!("the two builders differ: {difference}"))
            .hint(Hint::flag(Flag::BUILDER, "binary"))
            .into())
    }

    /// Runs the built-in builder. The inner error means that the build itself failed.
    ///
    /// Finding the right kustomize version can mean scanning the repository. So this builds as the
    /// default version first, and builds again only if the output depends on the version.
    fn build_builtin(&self, task: &BuildTask) -> anyhow::Result<Result<BuildOutput, BuildError>> {
        let (mut built, version_dependent_features) =
            builtin::build(task, &self.cache, Version::default());
        if !version_dependent_features.is_empty() {
            let version = self.version_to_emulate(task)?;
            if version != Version::default() {
                (built, _) = builtin::build(task, &self.cache, version);
            }
            self.usage()
                .version_dependent_features
                .extend(version_dependent_features);
        }

        let built = match built {
            Ok(built) => builtin::convert_output(built)?,
            Err(error) => return Ok(Err(error)),
        };
        self.usage()
            .implementations
            .insert(builtin::NAME.to_owned());

        Ok(Ok(built))
    }

    /// Returns the program's version if the builders are compared, and otherwise the version inside
    /// Flux or Argo CD.
    fn version_to_emulate(&self, task: &BuildTask) -> anyhow::Result<Version> {
        if let Some(version) = self.version.get() {
            return Ok(*version);
        }

        let program = if self.choice == BuilderChoice::Verify {
            self.program()
        } else {
            None
        };
        let version = match program.and_then(KustomizeProgram::known_version) {
            Some(version) => version,
            None => controller_version::detect(task)
                .map_err(|error| external(error.to_string()))?
                .unwrap_or_default(),
        };

        Ok(*self.version.get_or_init(|| version))
    }

    /// Runs the program. The inner error means that it rejected the kustomization.
    /// `fallback_reason` is the built-in builder's failure, if the program runs because of one.
    fn build_with_program(
        &self,
        task: &BuildTask,
        fallback_reason: Option<&Failure>,
    ) -> anyhow::Result<Result<BuildOutput, Failure>> {
        let missing =
            || external("no `kustomize` and no `kubectl` program in `PATH`").hint(INSTALL_HINT);
        let program = self.program().ok_or_else(missing)?;
        let built = program.build(task, self.chart_renderer(task))?;
        if built.is_ok() {
            let description = match fallback_reason {
                Some(reason) => format!("{}, since {}", program.describe(), reason.message),
                None => program.describe(),
            };
            self.usage().implementations.insert(description);
        }

        Ok(built.map_err(|failure| match &self.local_folder {
            Some(folder) => failure.hint(program.build_command().operand(folder)),
            None => failure,
        }))
    }

    fn program(&self) -> Option<&KustomizeProgram> {
        self.program
            .get_or_init(|| KustomizeProgram::find(self.search_path.as_deref(), self.timeout))
            .as_ref()
    }
}
