//! Derives the service accounts and roles of each site from the repository.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context as _;
use leeward_adapters::forge::{ForgeKind, Project};
use leeward_adapters::git::{Repository, Tree};
use leeward_core::failure::{Failure, refused, usage};
use leeward_core::fleet::context_hint;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::config::Config;
use leeward_core::model::finding::ids;
use leeward_core::model::percent;
use leeward_core::render::rbac::{
    CronJobScript, PodAccess, ScriptOptions, SecretStore, SiteRoles, render_cronjob_script,
    render_manifests, render_script,
};
use leeward_core::render::setup::{CRONJOB_FILE, CronJobSet};
use leeward_core::report::abbreviate_list;
use leeward_core::setup::{
    Account, CiSystem, DeployedKinds, ResourceCatalog, has_unresolved_secret, namespace_access,
};
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};
use leeward_kustomize::files::Files as _;

use super::drill::{DrillManifests, drill_deployments, drill_manifests};
use super::jobs::{has_overlay, read_cronjobs, read_existing};
use super::subject::SetupSubject;
use crate::state::config::{
    ConfigFile, config_text, find_work_tree_config, read_committed_config, uncommitted_config,
};
use crate::state::unread::live_cluster_keys;
use crate::state::{BuildOptions, RepositoryOptions, Workspace};
use crate::workflow::shared::root_contexts::{RootContext, find_contexts};

#[derive(Debug, Clone)]
pub(crate) struct RbacRequest {
    pub(crate) repository: RepositoryOptions,
    pub(crate) build: BuildOptions,
    pub(crate) accounts: Vec<Account>,
    /// Selects one site. The clusters without a context of their own count as part of it.
    pub(crate) context: Option<String>,
    /// Whether to print the script for all sites instead of the manifests of one.
    pub(crate) is_script: bool,
    /// See [`ScriptOptions::token_days`].
    pub(crate) token_days: Option<u16>,
    pub(crate) forge: Option<ForgeKind>,
    /// See [`ScriptOptions::accepts_shared_secrets`].
    pub(crate) accepts_shared_secrets: bool,
}

pub(crate) struct RbacOutput {
    pub(crate) text: String,
    /// The parts of the repository that the roles do not cover.
    pub(crate) notes: Vec<String>,
}

/// The clusters of each context. `None` has those without one.
pub(super) type Sites<'a> = BTreeMap<Option<&'a str>, Vec<&'a Cluster>>;

pub(crate) fn run(request: &RbacRequest) -> anyhow::Result<RbacOutput> {
    let workspace = Workspace::open(&request.repository, request.build)?;
    let top = workspace.repository()?.work_tree();
    // `cronjob_top` is the work tree if the script has to deploy `CronJob`s instead of storing the
    // secrets of a pipeline. Such a script covers only the account of `advance`.
    let cronjob_top = match top {
        Some(top) if request.is_script && request.accounts.contains(&Account::Advance) => {
            read_cronjobs(top)?.map(|_| top)
        }
        _ => None,
    };
    let request = &match cronjob_top {
        Some(_) => RbacRequest {
            accounts: vec![Account::Advance],
            ..request.clone()
        },
        None => request.clone(),
    };
    if request.accounts.contains(&Account::Preview) {
        workspace.enable_helm_charts()?;
    }
    if request.is_script {
        refuse_stale_base(&workspace)?;
    }
    let (config, config_note) = read_config(&workspace)?;
    let repository = SetupSubject::with_config(&workspace, &request.repository, config)?;
    let config = repository.config.clone().unwrap_or_default();
    repository.require_cluster(&config, &request.repository)?;
    let assumed_context = request.context.as_deref().or_else(|| only_context(&config));
    let mut sites = group_by_site(&repository.clusters, &config, assumed_context);
    select_sites(&mut sites, request)?;

    let has_advance = request.accounts.contains(&Account::Advance);
    let mut notes = if has_advance {
        uncovered_clusters(&repository)
    } else {
        Vec::new()
    };
    if request.is_script
        && let Some(clusters) = sites.remove(&None)
    {
        notes.push(describe_missing_contexts(&clusters));
    }
    let covers_all_clusters = notes.is_empty();
    notes.extend(config_note);
    notes.extend(describe_config_gaps(
        request,
        assumed_context,
        &repository.clusters,
        &config,
    ));

    let previewed = if request.accounts.contains(&Account::Preview) {
        previewed_objects(&repository, &config, &sites, &mut notes)?
    } else {
        vec![DeployedKinds::default(); sites.len()]
    };

    let account_namespace = repository.account_namespace()?;
    let manifests = render_roles(request, &config, &sites, &previewed, &account_namespace)?;

    let drills = if has_advance {
        drill_manifests(&repository, &config, &sites)?
    } else {
        DrillManifests::new()
    };

    if !request.is_script {
        let roles = manifests.into_iter().map(|(_, text)| text);
        let parts: Vec<String> = roles.chain(drills.into_values()).collect();
        let text = parts.join("---\n");
        return Ok(RbacOutput { text, notes });
    }

    let mut options = ScriptOptions {
        token_days: request.token_days,
        covers_all_clusters,
        accepts_shared_secrets: request.accepts_shared_secrets,
        ..ScriptOptions::default()
    };
    if let Some(settings) = config.drill() {
        options.drills = drill_deployments(top, settings, &drills, &mut notes)?;
    }
    let project = repository.project(request.forge)?;
    if cronjob_top.is_some() || options.drills.values().any(|drill| drill.folder.is_some()) {
        options.pods = top.map(|top| pod_access(top, &project)).transpose()?;
    }

    let text = match cronjob_top {
        Some(top) => {
            let sites = find_overlays(top, &manifests)?;
            cronjob_script(
                &workspace,
                &config,
                project.kind,
                &account_namespace,
                sites,
                options,
            )?
        }
        None => pipeline_script(
            request,
            &workspace,
            &repository,
            &manifests,
            options,
            &mut notes,
        )?,
    };
    Ok(RbacOutput { text, notes })
}

/// Returns the context and the manifests of each site. `previewed` has the same order as `sites`.
fn render_roles<'a>(
    request: &RbacRequest,
    config: &Config,
    sites: &Sites<'a>,
    previewed: &[DeployedKinds],
    account_namespace: &str,
) -> anyhow::Result<Vec<(&'a str, String)>> {
    let mut manifests = Vec::new();
    for ((&context, clusters), deployed) in sites.iter().zip(previewed) {
        let roles = SiteRoles {
            context,
            accounts: &request.accounts,
            account_namespace,
            deployed,
            namespaces: &namespace_access(clusters, config),
        };
        manifests.push((context.unwrap_or_default(), render_manifests(&roles)?));
    }
    Ok(manifests)
}

fn cronjob_script<'a>(
    workspace: &Workspace,
    config: &Config,
    forge: ForgeKind,
    account_namespace: &'a str,
    sites: Vec<(&'a str, String, &'a str)>,
    options: ScriptOptions,
) -> anyhow::Result<String> {
    let unmerged_path = uncommitted_config(workspace.repository()?, &workspace.base()?.tree()?)?;
    let unmerged_config = unmerged_path
        .map(|path| {
            std::fs::read_to_string(&path)
                .with_context(|| format!("failed to read `{}`", path.display()))
        })
        .transpose()?;

    let pulls_from_forge = (options.pods.as_ref()).is_some_and(|pods| pods.registry.is_some());
    let token_permissions = if pulls_from_forge {
        forge.token_permissions_with_pull()
    } else {
        forge.token_permissions()
    };

    render_cronjob_script(&CronJobScript {
        token_permissions,
        image_access: forge.describe_image_access(),
        unmerged_config,
        read_secrets: config.reads_secrets(),
        account_namespace,
        sites,
        options,
    })
}

fn pipeline_script(
    request: &RbacRequest,
    workspace: &Workspace,
    repository: &SetupSubject,
    manifests: &[(&str, String)],
    mut options: ScriptOptions,
    notes: &mut Vec<String>,
) -> anyhow::Result<String> {
    let has_advance = request.accounts.contains(&Account::Advance);
    if has_advance && repository.base.tree()?.entry(CRONJOB_FILE)?.is_some() {
        notes.push("a CronJob runs `advance`, but this script gives the pipeline that account too; `--account preview` leaves it out".to_owned());
    }
    let store = secret_store(&repository.project(request.forge)?);
    if has_advance && store.system == CiSystem::GitHub {
        let (environment, note) = repository.github_environment(workspace)?;
        options.environment = Some(environment);
        notes.extend(note);
    }

    let home = repository.account_namespace()?;
    render_script(&store, &request.accounts, &home, manifests, &options)
}

fn pod_access(top: &Path, project: &Project) -> anyhow::Result<PodAccess> {
    let mut registry = None;
    for set in [CronJobSet::AdvanceAndCheck, CronJobSet::Drill] {
        if read_existing(top, &set.file())?.is_some_and(|text| text.contains("leeward-registry")) {
            registry = Some(SetupSubject::registry(project).host);
        }
    }
    Ok(PodAccess {
        work_tree: top.display().to_string(),
        repository_url: project.clone_url(),
        registry,
    })
}

/// Adds the folder of its `CronJob` overlay to the context and the manifests of each site.
fn find_overlays<'a>(
    top: &Path,
    manifests: &'a [(&'a str, String)],
) -> anyhow::Result<Vec<(&'a str, String, &'a str)>> {
    let folders =
        CronJobSet::AdvanceAndCheck.site_folders(manifests.iter().map(|(context, _)| *context));
    let mut overlays = Vec::new();
    for ((context, roles), folder) in manifests.iter().zip(folders) {
        if !has_overlay(top, &folder, context)? {
            let message = format!("`{folder}` has no CronJob for context `{context}`");
            let init = SuggestedCommand::leeward(Subcommand::Init).switch(Flag::CRONJOB);
            return Err(refused(message).hint(init).into());
        }
        overlays.push((*context, folder, roles.as_str()));
    }
    Ok(overlays)
}

/// Refuses a base that is behind its remote-tracking branch. The script derives the roles from the
/// base, so it would withdraw the rights that the newer commits need.
fn refuse_stale_base(workspace: &Workspace) -> anyhow::Result<()> {
    let base = &workspace.base()?.revision;
    let Some(newer) = workspace.repository()?.newer_remote_branch(base)? else {
        return Ok(());
    };
    let message = format!(
        "`{}` lacks commits of `{newer}`, so the script could withdraw rights that are in use",
        base.name
    );
    Err(refused(message).hint(Hint::flag(Flag::BASE, newer)).into())
}

/// Returns an uncommitted `leeward.yaml`, or else that of the base. The checked-out commit does not
/// count, because it may be outdated or unreviewed; a note says if its file differs.
fn read_config(workspace: &Workspace) -> anyhow::Result<(Option<Config>, Option<String>)> {
    let git = workspace.repository()?;
    let base = workspace.base()?;
    let tree = base.tree()?;
    if let Some(path) = uncommitted_config(git, &tree)? {
        refuse_edit_of_other_version(git, &tree, &base.revision.name)?;
        return Ok((Some(ConfigFile::read(&path)?.config), None));
    }

    let config = read_committed_config(&tree)?;
    let checked_out = find_work_tree_config(git).map(|(_, path)| ConfigFile::read(&path));
    let note = match checked_out {
        None => None,
        Some(Ok(file)) if config.as_ref() == Some(&file.config) => None,
        Some(_) => Some(format!(
            "the roles follow the leeward.yaml of `{}`, which differs from the checked-out one; `--base` selects another branch",
            base.revision.name
        )),
    };
    Ok((config, note))
}

/// Refuses an edited `leeward.yaml` if the checked-out commit has another version of the file than
/// the base. The roles would then follow those differences too, and not only the user's edit.
fn refuse_edit_of_other_version(
    git: &Repository,
    base: &Tree<'_>,
    base_name: &str,
) -> anyhow::Result<()> {
    let deployed = config_text(base)?;
    if deployed.is_none() || deployed == config_text(&git.tree(&git.head(None)?.commit)?)? {
        return Ok(());
    }
    let message = format!(
        "your uncommitted changes are based on a leeward.yaml that differs from the one in `{base_name}`"
    );
    let hint = "bring the checkout up to date or stash the changes; for an unmerged branch, name it with `--base`";
    Err(refused(message).hint(hint).into())
}

pub(super) fn group_by_site<'a>(
    clusters: &'a [Cluster],
    config: &'a Config,
    selected: Option<&'a str>,
) -> Sites<'a> {
    let mut sites = Sites::new();
    for cluster in clusters {
        let context = config.resolve_context(&cluster.id, selected);
        sites.entry(context).or_default().push(cluster);
    }

    // A site may run only clusters that another tool deploys.
    for (_, context) in live_cluster_keys(config) {
        sites.entry(Some(context)).or_default();
    }
    sites
}

fn describe_missing_contexts(clusters: &[&Cluster]) -> String {
    let names: Vec<String> = clusters.iter().map(|found| found.id.to_string()).collect();
    let names = abbreviate_list(&names);
    let remedy = context_hint(&clusters[0].id);
    format!("left out, because it has no context: {names}; {remedy}")
}

/// Returns the context if `leeward.yaml` names exactly one. The jobs of that single site also watch
/// the clusters that the file does not list.
fn only_context(config: &Config) -> Option<&str> {
    let mut contexts = config.list_contexts();
    contexts.pop_first().filter(|_| contexts.is_empty())
}

/// Describes the settings that the roles depend on, and that `leeward.yaml` lacks.
fn describe_config_gaps(
    request: &RbacRequest,
    assumed_context: Option<&str>,
    clusters: &[Cluster],
    config: &Config,
) -> Vec<String> {
    let mut notes = Vec::new();
    let without_context: Vec<String> = clusters
        .iter()
        .filter(|cluster| config.context(&cluster.id).is_none())
        .map(|cluster| cluster.id.to_string())
        .collect();
    if let Some(context) = assumed_context
        && config.has_contexts()
        && !without_context.is_empty()
    {
        let names = abbreviate_list(&without_context);
        notes.push(format!(
            "assuming `{context}`, because leeward.yaml names no context for: {names}"
        ));
    }

    let has_advance = request.accounts.contains(&Account::Advance);
    if has_advance && config.reads_secrets() && !config.has_s3_target() {
        notes.push("leeward.yaml has no S3 target yet: run this again once it has one".to_owned());
    }

    let unresolved: Vec<String> = clusters
        .iter()
        .filter(|cluster| has_unresolved_secret(cluster, config))
        .map(|cluster| cluster.id.to_string())
        .collect();
    if has_advance && config.reads_secrets() && !unresolved.is_empty() {
        notes.push(format!(
            "Git does not show the name of a storage's Secret, so let `leeward-advance` get it in a role of your own, for: {}",
            abbreviate_list(&unresolved)
        ));
    }
    notes
}

/// Keeps the sites that the output covers. Manifests cover exactly one.
fn select_sites(sites: &mut Sites<'_>, request: &RbacRequest) -> Result<(), Failure> {
    let first_context = sites.keys().copied().flatten().next();
    let with_context_hint = |failure: Failure| Failure {
        hint: first_context.map(|context| Hint::flag(Flag::CONTEXT, context)),
        ..failure
    };

    match request.context.as_deref() {
        // The script replaces each stored kubeconfig, so the pipeline would lose the other sites.
        Some(_) if request.is_script && sites.len() > 1 => {
            let failure = usage(
                "the script stores one kubeconfig for all sites, so it cannot cover only one",
            );
            return Err(failure.hint(Hint::omit(Flag::CONTEXT)));
        }
        Some(selected) => {
            sites.retain(|context, _| *context == Some(selected));
            if sites.is_empty() {
                let message = format!("leeward.yaml has no cluster in context `{selected}`");
                return Err(with_context_hint(refused(message)));
            }
        }
        None if request.is_script && first_context.is_none() => {
            let first = &sites[&None][0].id;
            let message = format!("leeward.yaml names no context for cluster `{first}`");
            return Err(refused(message).hint(context_hint(first)));
        }
        None if !request.is_script && sites.len() > 1 => {
            let failure = usage("the clusters run on several sites, and each has its own roles");
            return Err(with_context_hint(failure));
        }
        None => {}
    }
    Ok(())
}

/// Describes the clusters for which `advance` gets no role.
fn uncovered_clusters(repository: &SetupSubject) -> Vec<String> {
    let without_namespace = (repository.clusters.iter())
        .filter(|cluster| cluster.id.namespace.is_none())
        .map(|cluster| {
            format!(
                "`{}` gets no role, because Git has no namespace for it: set its `metadata.namespace`, update its key in leeward.yaml, then merge and fetch",
                cluster.id
            )
        });
    let unbuilt = (repository.findings.iter())
        .filter(|finding| finding.id == ids::ROOT_UNBUILDABLE)
        .map(|finding| format!("some clusters get no role: {}", finding.message));
    without_namespace.chain(unbuilt).collect()
}

/// Returns the objects that a preview reads on each of `sites`, in the same order.
fn previewed_objects(
    repository: &SetupSubject,
    config: &Config,
    sites: &Sites<'_>,
    notes: &mut Vec<String>,
) -> anyhow::Result<Vec<DeployedKinds>> {
    let (roots, build_note) = repository.build_roots();
    notes.extend(build_note);
    let catalog = ResourceCatalog::new(roots.iter().flat_map(|(_, objects)| objects));
    let contexts = find_contexts(
        &repository.base,
        config,
        repository.fleet.clusters(),
        roots.iter().map(|(root, _)| root),
    )?;

    let without_site: Vec<String> = contexts
        .iter()
        .filter(|(_, context)| **context == RootContext::Unknown)
        .map(|(path, _)| format!("`{path}`"))
        .collect();
    if !without_site.is_empty() {
        notes.push(format!(
            "cannot tell which site deploys {}, so a preview gets no rights for its objects, and shows only the difference in Git",
            abbreviate_list(&without_site)
        ));
    }

    let deployers = repository.base.deployers()?;
    let mut previewed = Vec::new();
    for (index, (&site, clusters)) in sites.iter().enumerate() {
        let mut deployed = DeployedKinds::default();
        for (root, objects) in &roots {
            let is_on_site = match contexts[&root.path] {
                RootContext::Named(name) => site == Some(name) || !config.has_own_contexts(),
                // The first site is the current context of the stored kubeconfig.
                RootContext::Current => index == 0,
                RootContext::Unknown => false,
            };
            if is_on_site || clusters.iter().any(|cluster| cluster.id.root == root.path) {
                deployed.add_root(root, objects, &catalog, deployers);
            }
        }
        for cluster in clusters {
            deployed.add_cluster(cluster);
        }
        for set in &deployers.unsettled_sets {
            deployed.add_unsettled_set(set);
        }

        for note in deployed.notes() {
            if !notes.contains(&note) {
                notes.push(note);
            }
        }
        previewed.push(deployed);
    }
    Ok(previewed)
}

fn secret_store(project: &Project) -> SecretStore {
    let api = &project.api_url;
    let (system, location) = match project.kind {
        ForgeKind::GitHub => (
            CiSystem::GitHub,
            format!("{}/{}", project.web_host(), project.path),
        ),
        ForgeKind::GitLab => {
            let id = percent::encode_segment(&project.path);
            (CiSystem::GitLab, format!("{api}/projects/{id}/variables"))
        }
        ForgeKind::Gitea => {
            let path = percent::encode_path(&project.path);
            (
                CiSystem::Gitea,
                format!("{api}/repos/{path}/actions/secrets"),
            )
        }
    };

    SecretStore {
        system,
        location,
        token_permissions: project.kind.token_permissions(),
    }
}
