//! Renders the service accounts and roles of a site, and the script that sets them up for a
//! pipeline.

use serde_json::json;

use super::template::render;
use crate::setup::{Account, CiSystem, DeployedKinds, NamespaceAccess};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};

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
        "deployed": roles.deployed,
        "namespaces": roles.namespaces,
    });
    Ok(String::from_utf8(render("rbac.yaml.j2", &values)?)?)
}

/// `sites` has the context of each site, with its manifests.
pub fn render_script(
    store: &SecretStore,
    accounts: &[Account],
    account_namespace: &str,
    sites: &[(&str, String)],
) -> anyhow::Result<String> {
    let requires_token = store.system.requires_token(accounts);
    let accounts =
        (accounts.iter()).map(|account| json!({"name": account, "secret": account.secret_name()}));
    let sites = sites.iter().map(|(context, manifests)| {
        let context_as_json = json!(context).to_string();
        json!({"context": context, "context_as_json": context_as_json, "manifests": manifests})
    });

    let is_gitlab = store.system == CiSystem::GitLab;
    let permissions = store.token_permissions;
    let values = json!({
        "forge": store.system,
        "location": store.location,
        "token_variable": if is_gitlab { "GITLAB_TOKEN" } else { "GITEA_TOKEN" },
        "requires_token": requires_token,
        "missing_token_message": format!(
            "the pipeline needs a token to open pull requests: export LEEWARD_TOKEN with one that has {permissions}"
        ),
        "home": account_namespace,
        "accounts": accounts.collect::<Vec<_>>(),
        "sites": sites.collect::<Vec<_>>(),
    });
    Ok(String::from_utf8(render("rbac.sh.j2", &values)?)?)
}
