//! Reads what the setup needs to know about a repository: its clusters, the objects that it
//! deploys, and its settings.

use leeward_adapters::builder::Builder;
use leeward_adapters::forge::{ForgeEnvironment, ForgeKind, Project};
use leeward_adapters::git::{Base, Repository};
use leeward_core::discovery::{Root, any_manifest_contains};
use leeward_core::failure::{Failure, refused};
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::config::Config;
use leeward_core::model::finding::Finding;
use leeward_core::model::git_address::GitAddress;
use leeward_core::model::object::Object;
use leeward_core::report::abbreviate_list;
use leeward_core::setup::{
    GitHubEnvironment, Registry, account_namespace, parse_branch, warn_unwatched_clusters,
};
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};
use leeward_kustomize::files::Files as _;
use leeward_kustomize::restrict::Restrictor;

use crate::state::config::{ConfigFile, find_work_tree_config, read_committed_config};
use crate::state::unread::{UnreadReason, UnreadSource, live_cluster_keys};
use crate::state::{Deployment, RepositoryOptions, Sites, Workspace};
use crate::workflow::shared::broken_roots::unbuildable_root_warning;

/// A root with the objects that it builds.
pub(super) type BuiltRoot = (Root, Vec<Object>);

/// The clusters and settings that `init` and `rbac` write their files for.
pub(super) struct SetupSubject<'a> {
    pub(super) git: &'a Repository,
    pub(super) base: Deployment,
    pub(super) sites: &'a Sites,
    /// The settings, which may not be committed yet.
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
    /// Uses the `leeward.yaml` of the work tree, or else that of the base.
    ///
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
        let config = config.map(|config| base.add_former_ids(config));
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

        for (root, failure) in &inventory.gaps.unread_remotes {
            let source = UnreadSource {
                name: root.to_string(),
                reason: UnreadReason::Remote(failure.clone()),
            };
            findings.push(source.to_finding());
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
    pub(super) fn require_cluster(
        &self,
        config: &Config,
        options: &RepositoryOptions,
    ) -> Result<(), Failure> {
        if self.clusters.is_empty() && live_cluster_keys(config).next().is_none() {
            return Err(no_cluster_error(
                &self.base.revision,
                &self.findings,
                options,
            ));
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

    /// Returns whether Git has an object in a namespace of this name.
    pub(super) fn has_namespace(&self, name: &str) -> bool {
        let is_mentioned = |field: &str| {
            let text = format!("{field}: {name}\n");
            any_manifest_contains(&self.base.tree()?, self.base.paths()?, &text)
        };
        let mut namespaces = self.clusters.iter().map(|cluster| &cluster.id.namespace);
        namespaces.any(|namespace| namespace.as_deref() == Some(name))
            // Ignore read errors, because discovery has already read these files.
            || ["namespace", "targetNamespace"].into_iter().any(|field| is_mentioned(field).unwrap_or(false))
    }

    /// Returns the container registry of the project's forge.
    pub(super) fn registry(project: &Project) -> Registry {
        Registry::for_project(project.kind.into(), &project.web_url, &project.path)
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

    /// Returns the GitHub Actions environment, which only the base branch may use. Also returns a
    /// note if that is not the default branch, because GitHub runs schedules only there.
    pub(super) fn github_environment(
        &self,
        workspace: &Workspace,
    ) -> anyhow::Result<(GitHubEnvironment, Option<String>)> {
        let base = self.git.base_branch(&self.base.revision)?;
        let branch = parse_branch(base.branch.as_deref())?;

        let mut revisions = vec![self.base.revision.clone()];
        let mut note = None;
        if base.is_default == Some(false) {
            revisions.push(self.git.base(None)?);
            note = Some(format!(
                "only `{branch}` may use the environment `leeward`, but GitHub runs schedules on the default branch: make `{branch}` the default, or allow both under Settings > Environments"
            ));
        }

        let mut environment = GitHubEnvironment::new(branch);
        for revision in revisions {
            let deployment = workspace.deployment(&revision);
            let tree = deployment.tree()?;
            for (path, _) in deployment.paths()? {
                let is_yaml = matches!(path.rsplit_once('.'), Some((_, "yml" | "yaml")));
                if is_yaml && path.starts_with(".github/workflows/") {
                    environment.add_workflow(path, &String::from_utf8_lossy(&tree.read(path)?));
                }
            }
        }
        Ok((environment, note))
    }

    /// Builds every deployed root. Returns a note too if one fails.
    pub(super) fn build_roots(&self) -> (Vec<BuiltRoot>, Option<String>) {
        let mut roots = Vec::new();
        let mut failed = Vec::new();

        for root in &self.deployed_roots {
            let root = Root {
                restrictor: Restrictor::None,
                ..root.clone()
            };
            match self.base.build_all_objects(&root, &self.builder) {
                // A file of values is not an object that a controller applies.
                Ok(_) if root.is_values_file() => roots.push((root, Vec::new())),
                Ok(built) => {
                    let objects = built.objects.iter().map(|built| built.object.clone());
                    roots.push((root, objects.collect()));
                }
                Err(_) => failed.push(format!("`{}`", root.path)),
            }
        }

        let note = (!failed.is_empty()).then(|| {
            let roots = abbreviate_list(&failed);
            format!("{roots} could not be built, so a preview may lack rights for its objects")
        });
        (roots, note)
    }
}

fn no_cluster_error(base: &Base, findings: &[Finding], options: &RepositoryOptions) -> Failure {
    let message = format!(
        "found no `PerconaXtraDBCluster` in `{}` that leeward can change",
        base.name
    );
    if let Some(finding) = findings.first() {
        return Failure {
            hint: finding.hint.clone(),
            ..refused(format!("{message}: {}", finding.message))
        };
    }

    let init = SuggestedCommand::leeward(Subcommand::Init).flag(Flag::CONTEXT, placeholder("NAME"));
    let message = format!("{message}; to watch one that another tool deploys, name its site");
    refused(message).hint(options.apply_to(init))
}
