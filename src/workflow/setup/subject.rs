//! Reads what the setup needs to know about a repository: its clusters, the kinds of objects that it
//! deploys, and its settings.

use crate::builder::Builder;
use crate::discovery::Root;
use crate::failure::{Failure, refused};
use crate::fleet::Fleet;
use crate::forge::{ForgeEnvironment, ForgeKind, Project};
use crate::git::{Base, Repository};
use crate::kustomize::restrict::Restrictor;
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::finding::Finding;
use crate::model::git_address::GitAddress;
use crate::report::abbreviate_list;
use crate::setup::{DeployedKinds, account_namespace, warn_unwatched_clusters};
use crate::state::config::{ConfigFile, find_work_tree_config, read_committed_config};
use crate::state::unread::live_cluster_keys;
use crate::state::{Deployment, RepositoryOptions, Sites, Workspace};
use crate::suggestion::{Flag, Hint, SuggestedCommand, placeholder};
use crate::workflow::shared::broken_roots::unbuildable_root_warning;

/// The clusters and settings that `init` and `rbac` write their files for.
pub(super) struct SetupSubject<'a> {
    pub(super) git: &'a Repository,
    pub(super) base: Deployment,
    pub(super) sites: &'a Sites,
    /// The `leeward.yaml` of the work tree, which may not be committed yet, or else that of the base.
    pub(super) config: Option<Config>,
    pub(super) clusters: Vec<Cluster>,
    /// Those of the clusters whose name is known, for telling their live objects apart.
    pub(super) fleet: Fleet,
    /// Whether a root builds only without a load restrictor.
    pub(super) reads_outside_files: bool,
    pub(super) findings: Vec<Finding>,
    pub(super) deployed_roots: Vec<Root>,
    builder: Builder,
}

impl<'a> SetupSubject<'a> {
    /// # Errors
    /// Refuses an invalid `leeward.yaml`.
    pub(super) fn read(
        workspace: &'a Workspace,
        options: &RepositoryOptions,
    ) -> anyhow::Result<Self> {
        let config = match find_work_tree_config(workspace.repository()?) {
            Some((_, path)) => Some(ConfigFile::read(&path)?.config),
            None => read_committed_config(&workspace.base()?.tree()?)?,
        };
        Self::with_config(workspace, options, config)
    }

    /// Finds the clusters as if `config` were committed.
    pub(super) fn with_config(
        workspace: &'a Workspace,
        options: &RepositoryOptions,
        config: Option<Config>,
    ) -> anyhow::Result<Self> {
        let git = workspace.repository()?;
        let base = workspace
            .separate_deployment(&workspace.base()?.revision)
            .with_config(config.clone().unwrap_or_default());
        let builder = workspace.builder();
        let inventory = base.inventory()?;

        let mut clusters = Vec::new();
        let mut fleet = Fleet::default();
        let mut reads_outside_files = false;
        let mut findings = Vec::new();
        for (root, mut result) in base.clusters_by_root()? {
            if let Err(error) = &result
                && base.needs_outside_files(root, error, &builder)
            {
                reads_outside_files = true;
                result = base.load_clusters_unrestricted(root);
            }
            match result {
                Ok(found) => {
                    if !found.iter().any(Cluster::is_unnamed) {
                        fleet.add_root(root, &found);
                    }
                    clusters.extend(found);
                }
                Err(error) => {
                    fleet.mark_incomplete();
                    findings.push(unbuildable_root_warning(&root.path, &error, options));
                }
            }
        }

        findings.extend(warn_unwatched_clusters(inventory));

        let deployed_roots = base.deployed_roots()?.to_vec();

        Ok(Self {
            git,
            base,
            sites: workspace.sites(),
            config,
            clusters,
            fleet,
            reads_outside_files,
            findings,
            deployed_roots,
            builder,
        })
    }

    /// Refuses a repository without a cluster that leeward can change or watch.
    pub(super) fn require_cluster(&self, config: &Config) -> Result<(), Failure> {
        if self.clusters.is_empty() && live_cluster_keys(config).next().is_none() {
            return Err(no_cluster_error(&self.base.revision, &self.findings));
        }
        Ok(())
    }

    /// Returns the project of the default remote. `kind` overrides the configured type of forge.
    pub(super) fn project(&self, kind: Option<ForgeKind>) -> anyhow::Result<Project> {
        let Some(url) = self.git.remote_url()? else {
            let add = SuggestedCommand::git("remote")
                .operand("add")
                .operand("origin")
                .operand(placeholder("https://HOST/OWNER/NAME.git"));
            return Err(refused("the repository has no remote").hint(add).into());
        };

        let configured = (self.config.as_ref().and_then(|config| config.forge))
            .filter(|_| Project::accepts_configured_kind(&url, &url));
        let kind = kind.or(configured.map(ForgeKind::from));
        Ok(Project::detect(&url, kind, &ForgeEnvironment::read())?)
    }

    /// Returns the namespace of this repository's service accounts.
    pub(super) fn account_namespace(&self) -> anyhow::Result<String> {
        let address = self
            .git
            .remote_url()?
            .and_then(|url| GitAddress::parse(&url));
        Ok(account_namespace(
            address.as_ref().map(|address| address.path.as_str()),
        ))
    }

    /// Builds every deployed root. Returns the kinds of their objects, and a note if one fails.
    pub(super) fn deployed_kinds(&self) -> (DeployedKinds, Option<String>) {
        let mut kinds = DeployedKinds::default();
        let mut failed = Vec::new();

        for root in &self.deployed_roots {
            let root = Root {
                restrictor: Restrictor::None,
                ..root.clone()
            };
            match self.base.build_all_objects(&root, &self.builder) {
                Ok(built) => (built.objects.iter()).for_each(|built| kinds.add(&built.object.id)),
                Err(_) => failed.push(format!("`{}`", root.path)),
            }
        }

        let note = (!failed.is_empty()).then(|| {
            let roots = abbreviate_list(&failed);
            format!("{roots} could not be built, so a preview may lack rights for its objects")
        });
        (kinds, note)
    }
}

fn no_cluster_error(base: &Base, findings: &[Finding]) -> Failure {
    let message = format!(
        "`{}` has no `PerconaXtraDBCluster` that leeward can change",
        base.name
    );
    match findings.first() {
        Some(finding) => Failure {
            hint: finding.hint.clone(),
            ..refused(format!("{message}: {}", finding.message))
        },
        None => refused(message).hint(Hint::flag(Flag::REPO, placeholder("DIR"))),
    }
}
