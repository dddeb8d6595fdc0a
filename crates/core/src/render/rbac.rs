//! Renders the service accounts and roles of a site, and the script that sets them up for a
//! pipeline.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::{Value, json};

use super::template::render;
use crate::failure::refused;
use crate::model::object::Object;
use crate::model::yaml;
use crate::setup::{
    Account, CiSystem, DeployedKinds, DrillSite, GitHubEnvironment, MIN_TOKEN_DAYS,
    NamespaceAccess, SHARED_SECRETS,
};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};

/// The endings of the names of all Roles and `RoleBindings` that any release has generated.
/// Cluster-scoped objects need no such list, because each run replaces all of them.
/// The roles of drills are set up together with those of `advance`.
const NAMESPACED_ROLES: [(Account, &str); 6] = [
    (Account::Preview, "preview"),
    (Account::Advance, "advance"),
    (Account::Advance, "advance-secrets"),
    (Account::Advance, "drill"),
    (Account::Advance, "drill-results"),
    (Account::Advance, "drill-source"),
];

/// The rights to grant on one site.
pub struct SiteRoles<'a> {
    /// `None` if the repository has one site and does not name it.
    pub context: Option<&'a str>,
    pub accounts: &'a [Account],
    pub account_namespace: &'a str,
    pub deployed: &'a DeployedKinds,
    pub namespaces: &'a [NamespaceAccess],
}

/// The place where a repository keeps its CI secrets.
pub struct SecretStore {
    pub system: CiSystem,
    /// On GitHub, `HOST/OWNER/NAME` as `gh` takes it. Elsewhere, the URL of the secrets in the API.
    pub location: String,
    /// Describes the permissions of the secret `LEEWARD_TOKEN`.
    pub token_permissions: &'static str,
}

/// The choices of the script that do not follow from the manifests.
#[derive(Default)]
pub struct ScriptOptions {
    /// `None` keeps the lifetime of the previous run. With 0, the tokens do not expire.
    pub token_days: Option<u16>,
    /// Whether the manifests cover every cluster. If not, the script does not delete the roles of
    /// `advance` in other namespaces, because a cluster that was left out may need them.
    pub covers_all_clusters: bool,
    /// Whether the secrets of `advance` may be stored where every branch can read them.
    pub accepts_shared_secrets: bool,
    pub environment: Option<GitHubEnvironment>,
    /// `None` if the script deploys no `CronJob`.
    pub pods: Option<PodAccess>,
    /// The sites with drills, by context.
    pub drills: BTreeMap<String, DrillDeployment>,
}

/// The settings with which the script gives the pods of a `CronJob` access to the forge.
#[derive(Serialize)]
pub struct PodAccess {
    /// The absolute path of the work tree.
    pub work_tree: String,
    pub repository_url: String,
    /// The registry of the forge, if the pods pull the image from there.
    pub registry: Option<String>,
}

/// The manifests that the script deploys for the drills of one site.
#[derive(Serialize)]
pub struct DrillDeployment {
    pub namespace: String,
    pub manifests: String,
    /// The absolute path of the overlay with the `CronJob`, if `init` has written it.
    pub folder: Option<String>,
}

pub fn render_manifests(roles: &SiteRoles<'_>) -> anyhow::Result<String> {
    let only_account = match roles.accounts {
        [only] => Some(only.as_str()),
        _ => None,
    };
    let command = SuggestedCommand::leeward(Subcommand::Rbac)
        .optional_flag(Flag::ACCOUNT, only_account)
        .optional_flag(Flag::CONTEXT, roles.context);

    let values = json!({
        "command": command.to_string(),
        "accounts": roles.accounts,
        "home": roles.account_namespace,
        "preview_cluster_rules": roles.deployed.cluster_rules(),
    "preview_roles": roles.deployed.rules_by_namespace(),
        "namespaces": roles.namespaces,
    });
    Ok(String::from_utf8(render("rbac.yaml.j2", &values)?)?)
}

/// Renders the namespace of a site's drills, and their account.
pub fn render_drill_manifests(
    site: &DrillSite<'_>,
    account_namespace: &str,
) -> anyhow::Result<String> {
    let values = json!({"site": site, "home": account_namespace});
    Ok(String::from_utf8(render("drill-rbac.yaml.j2", &values)?)?)
}

/// `sites` has the context of each site, with its manifests.
///
/// # Errors
/// Refuses to give the account of `advance` to a pipeline whose secrets every branch can read.
pub fn render_script(
    store: &SecretStore,
    accounts: &[Account],
    account_namespace: &str,
    sites: &[(&str, String)],
    options: &ScriptOptions,
) -> anyhow::Result<String> {
    let sites = sites
        .iter()
        .map(|(context, manifests)| {
            site_steps(context, manifests, accounts, account_namespace, options)
        })
        .collect::<anyhow::Result<Vec<Value>>>()?;
    let has_advance = accounts.contains(&Account::Advance);
    let shared_secrets_hint = format!(
        "run `advance` in the sites with `leeward init --cronjob --forge {}`; if you trust everyone who can push, add `{} {SHARED_SECRETS}`",
        store.system.forge().as_str(),
        Flag::ACCEPT_RISK
    );
    if has_advance && store.system.shares_secrets() && !options.accepts_shared_secrets {
        let message = "this forge gives every branch the secrets of a pipeline, and those of `advance` can start and delete backups";
        return Err(refused(message).hint(shared_secrets_hint).into());
    }

    let requires_token = store.system.requires_token(accounts);
    let accounts =
        (accounts.iter()).map(|account| json!({"name": account, "secret": account.secret_name()}));

    let (host, project) = store.location.split_once('/').unwrap_or_default();
    let is_gitlab = store.system == CiSystem::GitLab;
    let permissions = store.token_permissions;
    let values = json!({
        "forge": store.system,
        "location": store.location,
        "token_variable": if is_gitlab { "GITLAB_TOKEN" } else { "GITEA_TOKEN" },
        "requires_token": requires_token,
        "missing_token_message": format!(
            "the pipeline needs a token of the forge: export LEEWARD_TOKEN with one that has {permissions}"
        ),
        "home": account_namespace,
        "accounts": accounts.collect::<Vec<_>>(),
        "has_advance": has_advance,
        "sites": sites,
        "token_days": options.token_days.map_or_default(|days| days.to_string()),
        "min_token_days": MIN_TOKEN_DAYS,
        "environment": options.environment,
        "shared_secrets_hint": (!options.accepts_shared_secrets).then_some(shared_secrets_hint),
        "is_pipeline": true,
        "pods": options.pods,
        "drills": options.drills,
        "host": host,
        "project": project,
    });
    Ok(String::from_utf8(render("rbac.sh.j2", &values)?)?)
}

/// The inputs of the script that deploys the `CronJob`s.
pub struct CronJobScript<'a> {
    pub token_permissions: &'a str,
    /// Instructions that give the token's user access to the forge's registry.
    pub image_access: Option<&'a str>,
    /// The text of a `leeward.yaml` that the roles follow, but the jobs' branch lacks.
    pub unmerged_config: Option<String>,
    /// Whether the roles allow reading the Secrets of storages.
    pub read_secrets: bool,
    pub account_namespace: &'a str,
    /// The context of each site, with its folder and its manifests.
    pub sites: Vec<(&'a str, String, &'a str)>,
    pub options: ScriptOptions,
}

pub fn render_cronjob_script(script: &CronJobScript<'_>) -> anyhow::Result<String> {
    let mut sites = Vec::new();
    for (context, folder, manifests) in &script.sites {
        let accounts = [Account::Advance];
        let mut site = site_steps(
            context,
            manifests,
            &accounts,
            script.account_namespace,
            &script.options,
        )?;
        site["folder"] = json!(folder);
        site["manifests"] = json!(manifests);
        sites.push(site);
    }

    let values = json!({
        "home": script.account_namespace,
        "is_pipeline": false,
        "pods": script.options.pods,
        "drills": script.options.drills,
        "missing_token_message": format!(
            "the CronJobs need a token to open pull requests: export LEEWARD_TOKEN with one that has {}",
            script.token_permissions
        ),
        "token_permissions": script.token_permissions,
        "read_secrets": script.read_secrets,
        "image_access": script.image_access,
        "unmerged_config": script.unmerged_config.as_ref().map(|text| json!(text).to_string()),
        "sites": sites,
    });
    Ok(String::from_utf8(render("cronjob.sh.j2", &values)?)?)
}

/// Returns the template values for one site. Splits its manifests by what has to exist before they
/// can be applied: the API for admission policies, a namespace, or nothing. Also lists the
/// namespaces that still need each role, so that the script can prune it elsewhere.
fn site_steps(
    context: &str,
    manifests: &str,
    accounts: &[Account],
    account_namespace: &str,
    options: &ScriptOptions,
) -> anyhow::Result<Value> {
    let mut policy = String::new();
    let mut unconditional = String::new();
    let mut by_namespace: BTreeMap<String, String> = BTreeMap::new();
    for document in manifests.split("\n---\n") {
        let id = Object::new(yaml::parse_documents(document)?.pop().unwrap_or_default()).id;
        let step = match (id.group.as_str(), id.namespace) {
            ("admissionregistration.k8s.io", _) => &mut policy,
            ("rbac.authorization.k8s.io", Some(namespace)) => {
                by_namespace.entry(namespace).or_default()
            }
            _ => &mut unconditional,
        };
        step.extend(["\n---\n", document]);
    }

    let drill = options.drills.get(context);
    let mut objects = yaml::parse_documents(manifests)?;
    if let Some(drill) = drill {
        objects.extend(yaml::parse_documents(&drill.manifests)?);
    }
    let mut namespaces_by_role: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for id in objects.into_iter().map(|object| Object::new(object).id) {
        if id.kind == "RoleBinding" {
            namespaces_by_role
                .entry(id.name)
                .or_default()
                .extend(id.namespace);
        }
    }

    let mut roles = Vec::new();
    for (account, suffix) in NAMESPACED_ROLES {
        if accounts.contains(&account) {
            let name = format!("{account_namespace}-{suffix}");
            roles.push(json!({
                "namespaces": namespaces_by_role.remove(&name).unwrap_or_default(),
                "name": name,
                "may_delete": account == Account::Preview || options.covers_all_clusters,
            }));
        }
    }

    Ok(json!({
        "context": context,
        "context_as_json": json!(context).to_string(),
        "policy": policy,
        "accounts": unconditional,
        "by_namespace": by_namespace,
        "roles": roles,
        "drill": drill,
        "may_withdraw_drills": options.covers_all_clusters,
    }))
}
