//! Renders the service accounts and roles of a site, and the script that sets them up for a
//! pipeline.

use serde_json::json;

use super::template::render;
use crate::model::config::ForgeName;
use crate::setup::{Account, DeployedKinds, NamespaceAccess};
use crate::suggestion::{Subcommand, SuggestedCommand};

/// The rights to grant on one site.
pub struct SiteRoles<'a> {
    /// `None` if the repository has one site and does not name it.
    pub context: Option<&'a str>,
    pub accounts: &'a [Account],
    pub deployed: &'a DeployedKinds,
    pub namespaces: &'a [NamespaceAccess],
}

/// The place where a repository keeps its CI secrets.
pub enum SecretStore {
    /// `repository` is `HOST/OWNER/NAME`, as `gh` takes it.
    GitHub { repository: String },
    /// `url` is the collection of the project's variables in the API.
    GitLab { url: String },
    /// `url` is the collection of the repository's secrets in the API.
    Gitea { url: String },
}

pub fn render_manifests(roles: &SiteRoles<'_>) -> anyhow::Result<String> {
    let only_account = match roles.accounts {
        [only] => Some(only.as_str()),
        _ => None,
    };
    let command = SuggestedCommand::leeward(Subcommand::Rbac)
        .optional_flag("--account", only_account)
        .optional_flag("--context", roles.context);

    let values = json!({
        "command": command.to_string(),
        "accounts": roles.accounts,
        "deployed": roles.deployed,
        "namespaces": roles.namespaces,
    });
    Ok(String::from_utf8(render("rbac.yaml.j2", &values)?)?)
}

/// `sites` has the context of each site, with its manifests.
pub fn render_script(
    store: &SecretStore,
    accounts: &[Account],
    sites: &[(&str, String)],
) -> anyhow::Result<String> {
    let accounts =
        (accounts.iter()).map(|account| json!({"name": account, "secret": account.secret_name()}));
    let sites = sites.iter().map(|(context, manifests)| {
        let context_as_json = json!(context).to_string();
        json!({"context": context, "context_as_json": context_as_json, "manifests": manifests})
    });

    let mut values = match store {
        SecretStore::GitHub { repository } => {
            json!({"forge": ForgeName::GitHub, "repository": repository})
        }
        SecretStore::GitLab { url } => {
            json!({"forge": ForgeName::GitLab, "secrets_url": url, "token_variable": "GITLAB_TOKEN"})
        }
        SecretStore::Gitea { url } => {
            json!({"forge": ForgeName::Gitea, "secrets_url": url, "token_variable": "GITEA_TOKEN"})
        }
    };
    values["accounts"] = accounts.collect();
    values["sites"] = sites.collect();
    Ok(String::from_utf8(render("rbac.sh.j2", &values)?)?)
}
