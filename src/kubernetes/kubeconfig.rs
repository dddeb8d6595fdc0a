//! The kubeconfig: which files it comes from, which context is chosen, and whether what the context names is there.
//! Must never quote a line of it: a line can hold a token; nor leave a forge's token to the programs that it names.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use kube::config::{AuthInfo, Kubeconfig, KubeconfigError};

use super::fault;
use crate::failure::{Failure, refused};
use crate::model::name::nearest;
use crate::model::shell::quoted;
use crate::redact::FORGE_TOKENS;

/// A kubeconfig that was read.
pub(super) struct Chosen {
    /// What it says.
    pub(super) content: Kubeconfig,
    /// The files, for people.
    pub(super) named: String,
}

/// Reads one file, or those of several that are there: as for kubectl, the first word stands.
pub(super) fn read(paths: &[PathBuf]) -> anyhow::Result<Chosen> {
    let names =
        |paths: &[&PathBuf]| paths.iter().map(|path| format!("`{}`", path.display())).collect::<Vec<_>>().join(", ");
    let there: Vec<&PathBuf> = paths.iter().filter(|path| paths.len() == 1 || path.exists()).collect();
    if there.is_empty() {
        let fact = format!("none of {} exists", names(&paths.iter().collect::<Vec<_>>()));
        return Err(refused(fact).hint("--kubeconfig FILE").into());
    }
    let mut content = Kubeconfig::default();
    for path in &there {
        let merged = file(path).and_then(|next| content.merge(next).map_err(|error| refused(error.to_string())));
        content = merged.with_context(|| format!("failed to read kubeconfig `{}`", path.display()))?;
    }
    Ok(Chosen { content, named: names(&there) })
}

/// Reads a file.
fn file(path: &Path) -> Result<Kubeconfig, Failure> {
    let mut content = Kubeconfig::read_from(path).map_err(|error| match error {
        KubeconfigError::ReadConfig(error, _) if error.kind() == std::io::ErrorKind::NotFound => {
            refused("no such file").hint("--kubeconfig FILE")
        }
        KubeconfigError::ReadConfig(error, _) => refused(fault::io(&error)).hint("--kubeconfig FILE"),
        error => fault::kubeconfig(&error),
    })?;
    content.auth_infos.iter_mut().filter_map(|user| user.auth_info.as_mut()).for_each(shield);
    Ok(content)
}

/// Keeps the tokens of forges from the programs that give a user's credentials, but for one that the kubeconfig sets itself.
fn shield(user: &mut AuthInfo) {
    if let Some(exec) = &mut user.exec {
        let own: Vec<&String> = exec.env.iter().flatten().filter_map(|variable| variable.get("name")).collect();
        let dropped = FORGE_TOKENS.into_iter().filter(|name| !own.iter().any(|own| *own == name));
        exec.drop_env.get_or_insert_default().extend(dropped.map(str::to_owned));
    }
    if let Some(provider) = &mut user.auth_provider {
        let dropped = provider.config.entry("cmd-drop-env".to_owned()).or_default();
        dropped.extend(FORGE_TOKENS.iter().flat_map(|name| [" ", name]));
    }
}

/// The context that is used.
pub(super) struct Used {
    pub(super) name: String,
    /// The credential plugin of its user.
    pub(super) plugin: Option<String>,
    /// Whether its cluster says which proxy leads to it.
    pub(super) has_proxy: bool,
}

impl Chosen {
    /// Returns the context to use, by its name or the current one; all it names is there.
    pub(super) fn context(&self, wanted: Option<&str>) -> Result<Used, Failure> {
        let Kubeconfig { contexts, clusters, auth_infos, current_context, .. } = &self.content;
        let current = current_context.as_deref().filter(|name| !name.is_empty());
        let name = wanted.or(current).ok_or_else(|| self.other_context("", "it has no current context"))?;
        let context = contexts.iter().find(|context| context.name == name).and_then(|found| found.context.as_ref());
        let context = context.ok_or_else(|| self.other_context(name, &format!("it has no context `{name}`")))?;
        let named = &context.cluster;
        let cluster = clusters.iter().find(|cluster| cluster.name == *named).and_then(|found| found.cluster.as_ref());
        let cluster = cluster.ok_or_else(|| {
            self.other_context(name, &format!("context `{name}` uses cluster `{named}`, which it does not have"))
        })?;
        if cluster.server.as_deref().unwrap_or_default().is_empty() {
            return Err(refused(format!("cluster `{named}` has no `server`")).hint("server: https://HOST:PORT"));
        }
        let plugin = match context.user.as_deref().filter(|user| !user.is_empty()) {
            None => None,
            Some(user) => {
                let known = auth_infos.iter().find(|known| known.name == user).ok_or_else(|| {
                    self.other_context(name, &format!("context `{name}` uses user `{user}`, which it does not have"))
                })?;
                known.auth_info.as_ref().and_then(|user| user.exec.as_ref()?.command.clone())
            }
        };
        let has_proxy = cluster.proxy_url.as_deref().is_some_and(|proxy| !proxy.is_empty());
        Ok(Used { name: name.to_owned(), plugin, has_proxy })
    }

    /// Returns that another context than `name` is needed, with those that there are.
    fn other_context(&self, name: &str, fact: &str) -> Failure {
        let names: Vec<&str> = self.content.contexts.iter().map(|context| context.name.as_str()).collect();
        if names.is_empty() {
            return refused(format!("{fact}; it has no contexts")).hint("--kubeconfig FILE");
        }
        let mut others = names.iter().copied().filter(|other| *other != name);
        let hint = nearest(name, others.clone())
            .or(others.next())
            .map_or("--kubeconfig FILE".to_owned(), |other| format!("--context {}", quoted(other)));
        refused(format!("{fact}; it has `{}`", names.join("`, `"))).hint(hint)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_program_of_a_user_gets_a_forge_s_token_that_the_kubeconfig_does_not_set() {
        let keep = tempfile::tempdir().unwrap();
        let path = keep.path().join("kubeconfig");
        let exec =
            "{apiVersion: client.authentication.k8s.io/v1, command: glab, env: [{name: GITLAB_TOKEN, value: own}]}";
        let provider = "{name: gcp, config: {cmd-path: gcloud, cmd-drop-env: PYTHONPATH}}";
        let users = format!("[{{name: a, user: {{exec: {exec}}}}}, {{name: b, user: {{auth-provider: {provider}}}}}]");
        std::fs::write(&path, format!("users: {users}\n")).unwrap();
        let users: Vec<AuthInfo> = read(std::slice::from_ref(&path))
            .unwrap()
            .content
            .auth_infos
            .into_iter()
            .filter_map(|user| user.auth_info)
            .collect();
        let others: Vec<&str> = FORGE_TOKENS.into_iter().filter(|name| *name != "GITLAB_TOKEN").collect();
        assert_eq!(users[0].exec.as_ref().unwrap().drop_env.as_ref().unwrap(), &others);
        let dropped = users[1].auth_provider.as_ref().unwrap().config["cmd-drop-env"].clone();
        assert_eq!(dropped, format!("PYTHONPATH {}", FORGE_TOKENS.join(" ")));
    }
}
