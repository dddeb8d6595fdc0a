//! The repository, the builder and the connections of one command.

use std::sync::{Arc, LazyLock, Mutex, OnceLock, PoisonError, Weak};
use std::time::Duration;

use leeward_adapters::builder::{Builder, BuilderChoice};
use leeward_adapters::errors::{borrow_result, clone_error, to_failure};
use leeward_adapters::git::{Base, Repository};
use leeward_adapters::kubernetes::{KubeOptions, PortForwards};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::config::Config;
use leeward_core::model::selector::Selector;
use leeward_core::model::version::Version;
use leeward_core::redact::secret_filter;

use super::deployment::{ClusterSet, SurveyedFleet};
use super::remotes::{BaseRemotes, FetchLimits, Fetcher, NoRemotes};
use super::shared_repository::SharedRepository;
use super::sites::{ClusterSelector, ConnectedCluster};
use super::unread::{UnreadReason, UnreadSource};
use super::{BuildOptions, Deployment, ProbeCache, RepositoryOptions, Sites};

/// Opens nothing until it is needed, because some commands also work outside a repository.
pub(crate) struct Workspace {
    repository: Arc<SharedRepository>,
    builder: Builder,
    /// `None` if the run fetches no remote base.
    fetcher: Option<Arc<Fetcher>>,
    sites: Sites,
    probes: Arc<ProbeCache>,
    deployments: Arc<Mutex<Vec<Weak<Deployment>>>>,
    /// The value of `--base`.
    base_revision: Option<String>,
    base: OnceLock<anyhow::Result<Arc<Deployment>>>,
    /// The commit in which `update_selectors` has looked up the values of flags. It is kept because
    /// it is usually the base, which can then reuse its builds.
    base_of_flags: OnceLock<Option<Arc<Deployment>>>,
}

impl Workspace {
    pub(crate) fn new(repository: &RepositoryOptions, build: BuildOptions) -> Self {
        let limits = FetchLimits {
            request: build.timeout,
            optional: None,
        };
        Self::with_limits(repository, build, limits)
    }

    /// Like [`Self::new`], for a command without flags for the builder. `timeout` limits each fetch of
    /// a remote base.
    pub(crate) fn with_timeout(repository: &RepositoryOptions, timeout: Duration) -> Self {
        let limits = FetchLimits {
            request: timeout,
            optional: None,
        };
        Self::with_limits(repository, BuildOptions::default(), limits)
    }

    /// Like [`Self::with_timeout`], but waits only a tenth of `timeout` for the remotes of folders
    /// that show no sign of a cluster. If such a folder has one, the command finds it on its site
    /// anyway.
    pub(crate) fn for_live_clusters(repository: &RepositoryOptions, timeout: Duration) -> Self {
        let limits = FetchLimits {
            request: timeout,
            optional: Some(timeout / 10),
        };
        Self::with_limits(repository, BuildOptions::default(), limits)
    }

    fn with_limits(
        repository: &RepositoryOptions,
        mut build: BuildOptions,
        limits: FetchLimits,
    ) -> Self {
        // A build waits for no server, so a short limit for fetches does not apply to it.
        build.timeout = build.timeout.max(limits.request);

        let shared = Arc::new(SharedRepository::new(repository.path.clone()));
        let fetcher = Arc::new(Fetcher::new(Arc::clone(&shared), limits));
        let remotes = BaseRemotes::new(Arc::clone(&fetcher), repository.base.clone());
        let sites = Sites::default();
        let workspace = Self {
            repository: shared,
            builder: build
                .create_builder()
                .with_remotes(Arc::new(remotes))
                .with_optional_charts(true),
            fetcher: Some(fetcher),
            probes: Arc::new(ProbeCache::new(sites.forwards())),
            sites,
            deployments: Arc::default(),
            base_revision: repository.base.clone(),
            base: OnceLock::new(),
            base_of_flags: OnceLock::new(),
        };
        if !workspace.has_repository() {
            secret_filter().declare_all_roots();
        }
        if build.choice == BuilderChoice::Builtin {
            return workspace.without_remotes("--builder builtin");
        }
        workspace
    }

    /// Like [`Self::new`], for a command that cannot work without a repository.
    pub(crate) fn open(
        repository: &RepositoryOptions,
        build: BuildOptions,
    ) -> anyhow::Result<Self> {
        let workspace = Self::new(repository, build);
        workspace.repository()?;
        Ok(workspace)
    }

    /// Returns this workspace with another base, as after a fetch. Both share all reads.
    pub(crate) fn with_base(&self, revision: &str) -> Self {
        self.at_base(Some(revision.to_owned()))
    }

    /// Returns this workspace with the commit that its base names now. Both share all reads.
    pub(crate) fn refreshed(&self) -> Self {
        self.at_base(self.base_revision.clone())
    }

    fn at_base(&self, base_revision: Option<String>) -> Self {
        let mut builder = self.builder();
        if let Some(fetcher) = &self.fetcher {
            let remotes = BaseRemotes::new(Arc::clone(fetcher), base_revision.clone());
            builder = builder.with_remotes(Arc::new(remotes));
        }
        Self {
            repository: Arc::clone(&self.repository),
            builder,
            fetcher: self.fetcher.clone(),
            sites: self.sites.clone(),
            probes: self.probes(),
            deployments: Arc::clone(&self.deployments),
            base_revision,
            base: OnceLock::new(),
            base_of_flags: OnceLock::new(),
        }
    }

    /// Makes all builds fetch no remote, because of `flag`. Call it before the first one.
    pub(crate) fn without_remotes(self, flag: &'static str) -> Self {
        Self {
            builder: self.builder.with_remotes(Arc::new(NoRemotes(flag))),
            fetcher: None,
            ..self
        }
    }

    /// Returns a builder for the user's own files, which may name any remote.
    pub(crate) fn local_builder(&self) -> Builder {
        match &self.fetcher {
            Some(fetcher) => self.builder().with_remotes(fetcher.clone()),
            None => self.builder(),
        }
    }

    pub(crate) fn has_repository(&self) -> bool {
        Repository::is_inside_repository(self.repository.path())
    }

    pub(crate) fn repository(&self) -> anyhow::Result<&Repository> {
        self.repository.handle()
    }

    /// Returns a builder for one report, whose notes cover only the builds that it is used for.
    pub(crate) fn builder(&self) -> Builder {
        self.builder.fork()
    }

    /// Lets all builds render `helmCharts`. Call it before the first one.
    pub(crate) fn enable_helm_charts(&self) -> anyhow::Result<()> {
        self.builder
            .enable_helm_charts(self.base()?.chart_repositories()?);
        Ok(())
    }

    /// Returns the results of the probes so far, so that a second plan does not wait for them again.
    pub(crate) fn probes(&self) -> Arc<ProbeCache> {
        Arc::clone(&self.probes)
    }

    pub(crate) fn sites(&self) -> &Sites {
        &self.sites
    }

    pub(crate) fn forwards(&self) -> &PortForwards {
        self.sites.forwards()
    }

    /// Returns the base. It stays at the commit of the first call, even if its branch moves.
    pub(crate) fn base(&self) -> anyhow::Result<&Arc<Deployment>> {
        borrow_result(self.base.get_or_init(|| {
            let revision = self.repository()?.base(self.base_revision.as_deref())?;
            Ok(self.deployment(&revision))
        }))
    }

    /// Returns what a commit deploys. Callers share it for as long as one of them keeps it, so a long
    /// wait does not accumulate commits.
    pub(crate) fn deployment(&self, revision: &Base) -> Arc<Deployment> {
        let mut known = self
            .deployments
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        known.retain(|deployment| deployment.strong_count() > 0);
        let existing = known
            .iter()
            .filter_map(Weak::upgrade)
            .find(|deployment| deployment.revision == *revision);

        existing.unwrap_or_else(|| {
            let deployment = Arc::new(self.separate_deployment(revision));
            known.push(Arc::downgrade(&deployment));
            deployment
        })
    }

    /// Like [`Self::deployment`], but shares no earlier read, and so none of their errors.
    pub(crate) fn separate_deployment(&self, revision: &Base) -> Deployment {
        Deployment::new(
            Arc::clone(&self.repository),
            revision.clone(),
            self.builder(),
        )
    }

    /// Replaces each value of `--cluster` or `--exclude` that is the former id of a cluster.
    pub(crate) fn update_selectors<'a>(&self, selectors: impl IntoIterator<Item = &'a mut String>) {
        for selector in selectors {
            // Do not call `Self::base`, which would pin the base commit before the command has
            // fetched the branch.
            let deployment = self.base_of_flags.get_or_init(|| {
                let revision = self.repository().ok()?.base(self.base_revision.as_deref());
                Some(self.deployment(&revision.ok()?))
            });
            if let Some(deployment) = deployment {
                *selector = deployment.update_selector(selector);
            }
        }
    }

    /// Like [`Self::update_selectors`], for a command in which `[NAMESPACE/]NAME` is a live object.
    pub(crate) fn update_live_selectors<'a>(
        &self,
        selectors: impl IntoIterator<Item = &'a mut String>,
    ) {
        self.update_selectors(selectors.into_iter().filter(|text| {
            let selector = Selector::new(text);
            selector.root.is_some() || selector.namespace == Some("-")
        }));
    }

    /// Returns the clusters of the base, for a caller that must not miss one that `names` select.
    ///
    /// # Errors
    /// Fails if there is no repository, or if a root that does not build may have such a cluster.
    pub(crate) fn load_clusters(&self, names: &[String]) -> anyhow::Result<&ClusterSet> {
        let clusters = self.base()?.clusters()?;
        let is_in_built_root = |name: &String| {
            Selector::new(name).root.is_some()
                && !clusters.select(std::slice::from_ref(name)).is_empty()
        };
        let has_all = !names.is_empty() && names.iter().all(is_in_built_root);
        match clusters.broken_roots.first() {
            Some(broken) if !has_all => Err(clone_error(&broken.error)),
            _ => Ok(clusters),
        }
    }

    /// Returns the clusters of the base or their error, if this run has needed them. Reads nothing.
    pub(crate) fn requested_clusters(&self) -> Option<&anyhow::Result<ClusterSet>> {
        self.base.get()?.as_ref().ok()?.requested_clusters()
    }

    /// Returns the `leeward.yaml` of the base. It is empty outside a repository.
    pub(crate) fn config(&self) -> anyhow::Result<&Config> {
        static EMPTY: LazyLock<Config> = LazyLock::new(Config::default);
        if self.has_repository() {
            self.base()?.config()
        } else {
            Ok(&EMPTY)
        }
    }

    /// Returns the version of the operator that the base declares for a cluster.
    pub(crate) fn operator_version(&self, id: &ClusterId) -> Option<Version> {
        self.base().ok()?.operator_version(id)
    }

    /// Returns whether `leeward.yaml` can be read and names a kubeconfig context.
    pub(crate) fn has_configured_contexts(&self) -> bool {
        self.config().is_ok_and(Config::has_contexts)
    }

    /// Connects to the one live cluster that `names`, the values of `--cluster`, select.
    pub(crate) fn connect_to_cluster(
        &self,
        names: &[String],
        access: &KubeOptions,
    ) -> anyhow::Result<ConnectedCluster> {
        let selector = ClusterSelector {
            sites: &self.sites,
            fleet: self.has_repository().then(|| self.base()?.fleet().cloned()),
            names,
            access: access.clone(),
        };
        selector.connect()
    }

    /// Returns the fleet of the base. A repository that cannot be read becomes an unread source.
    pub(crate) fn survey_fleet(&self) -> SurveyedFleet {
        let surveyed = self.base().and_then(|base| base.survey_fleet());
        surveyed.unwrap_or_else(|error| SurveyedFleet {
            fleet: Arc::default(),
            unread: Vec::from_iter(self.describe_unread_repository(&error)),
        })
    }

    /// Returns the reason why `leeward.yaml` cannot say where a cluster runs, if it is unreadable.
    pub(crate) fn find_unread_config(&self) -> Option<UnreadSource> {
        self.describe_unread_repository(&self.config().err()?)
    }

    /// Returns `None` outside a repository, where the flags alone select the clusters.
    fn describe_unread_repository(&self, error: &anyhow::Error) -> Option<UnreadSource> {
        self.has_repository().then(|| UnreadSource {
            name: self.repository.path().display().to_string(),
            reason: UnreadReason::Repository(to_failure(error)),
        })
    }
}
