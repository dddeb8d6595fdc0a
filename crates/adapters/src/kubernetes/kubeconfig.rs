//! Reads and merges kubeconfig files, and selects a context.
//!
//! Errors never quote the files, because any line may contain a token.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use kube::config::{AuthInfo, Kubeconfig, KubeconfigError};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::name::closest_name;
use leeward_core::redact::FORGE_TOKENS;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::config_error;

pub(super) struct LoadedKubeconfig {
    pub(super) content: Kubeconfig,
    /// The paths, formatted for messages.
    pub(super) file_names: String,
}

/// Merges the files as kubectl does: the first value wins, and missing files are skipped if several
/// are given.
pub(super) fn read(paths: &[PathBuf]) -> anyhow::Result<LoadedKubeconfig> {
    let format_paths = |paths: &[&PathBuf]| {
        paths
            .iter()
            .map(|path| format!("`{}`", path.display()))
            .collect::<Vec<_>>()
            .join(", ")
    };
    let existing: Vec<&PathBuf> = paths
        .iter()
        .filter(|path| paths.len() == 1 || path.exists())
        .collect();

    if existing.is_empty() {
        let message = format!(
            "none of {} exists",
            format_paths(&paths.iter().collect::<Vec<_>>())
        );
        return Err(refused(message)
            .hint(Hint::flag(Flag::KUBECONFIG, placeholder("FILE")))
            .into());
    }

    let mut content = Kubeconfig::default();
    for path in &existing {
        let merged = read_file(path).and_then(|next| {
            content
                .merge(next)
                .map_err(|error| refused(error.to_string()))
        });
        content =
            merged.with_context(|| format!("failed to read kubeconfig `{}`", path.display()))?;
    }

    Ok(LoadedKubeconfig {
        content,
        file_names: format_paths(&existing),
    })
}

fn read_file(path: &Path) -> Result<Kubeconfig, Failure> {
    let mut content = Kubeconfig::read_from(path).map_err(|error| match error {
        KubeconfigError::ReadConfig(error, _) if error.kind() == std::io::ErrorKind::NotFound => {
            refused("no such file").hint(Hint::flag(Flag::KUBECONFIG, placeholder("FILE")))
        }
        KubeconfigError::ReadConfig(error, _) => refused(config_error::describe_io_error(&error))
            .hint(Hint::flag(Flag::KUBECONFIG, placeholder("FILE"))),
        error => config_error::from_kubeconfig_error(&error),
    })?;

    content
        .auth_infos
        .iter_mut()
        .filter_map(|user| user.auth_info.as_mut())
        .for_each(hide_forge_tokens);
    Ok(content)
}

/// Removes the tokens of Git hosts, such as `GITHUB_TOKEN`, from the environment of credential
/// plugins, unless the kubeconfig sets them itself.
fn hide_forge_tokens(user: &mut AuthInfo) {
    if let Some(exec) = &mut user.exec {
        let set_by_kubeconfig: Vec<&String> = exec
            .env
            .iter()
            .flatten()
            .filter_map(|variable| variable.get("name"))
            .collect();
        let dropped = FORGE_TOKENS
            .into_iter()
            .filter(|name| !set_by_kubeconfig.iter().any(|set_name| *set_name == name));

        exec.drop_env
            .get_or_insert_default()
            .extend(dropped.map(str::to_owned));
    }

    // A legacy `auth-provider` takes the variables to drop as one string, separated by spaces.
    if let Some(provider) = &mut user.auth_provider {
        let dropped = provider
            .config
            .entry("cmd-drop-env".to_owned())
            .or_default();
        dropped.extend(FORGE_TOKENS.iter().flat_map(|name| [" ", name]));
    }
}

pub(super) struct SelectedContext {
    pub(super) name: String,
    /// The credential plugin of its user.
    pub(super) plugin: Option<String>,
    /// Whether its cluster sets `proxy-url`.
    pub(super) has_proxy: bool,
}

impl LoadedKubeconfig {
    /// Returns the requested or else the current context, after checking that its cluster and user
    /// are defined.
    pub(super) fn select_context(
        &self,
        requested: Option<&str>,
    ) -> Result<SelectedContext, Failure> {
        let Kubeconfig {
            contexts,
            clusters,
            current_context,
            ..
        } = &self.content;
        let current = current_context.as_deref().filter(|name| !name.is_empty());
        let name = requested
            .or(current)
            .ok_or_else(|| self.context_error("", "it has no current context"))?;
        let context = contexts
            .iter()
            .find(|context| context.name == name)
            .and_then(|entry| entry.context.as_ref());
        let context = context
            .ok_or_else(|| self.context_error(name, &format!("it has no context `{name}`")))?;

        let cluster_name = &context.cluster;
        let cluster = clusters
            .iter()
            .find(|cluster| cluster.name == *cluster_name)
            .and_then(|entry| entry.cluster.as_ref());
        let cluster = cluster.ok_or_else(|| {
            self.context_error(
                name,
                &format!("context `{name}` uses cluster `{cluster_name}`, which it does not have"),
            )
        })?;

        if cluster.server.as_deref().unwrap_or_default().is_empty() {
            return Err(refused(format!("cluster `{cluster_name}` has no `server`"))
                .hint("server: https://HOST:PORT"));
        }

        let plugin = match context.user.as_deref().filter(|user| !user.is_empty()) {
            Some(user) => self.credential_plugin(name, user)?,
            None => None,
        };

        let has_proxy = cluster
            .proxy_url
            .as_deref()
            .is_some_and(|proxy| !proxy.is_empty());
        Ok(SelectedContext {
            name: name.to_owned(),
            plugin,
            has_proxy,
        })
    }

    /// Returns the command that provides the credentials of `user`, if there is one.
    ///
    /// # Errors
    /// Fails if the user, which `context` refers to, is not defined.
    fn credential_plugin(&self, context: &str, user: &str) -> Result<Option<String>, Failure> {
        let users = &self.content.auth_infos;
        let Some(entry) = users.iter().find(|entry| entry.name == user) else {
            let message = format!("context `{context}` uses user `{user}`, which it does not have");
            return Err(self.context_error(context, &message));
        };

        Ok(entry
            .auth_info
            .as_ref()
            .and_then(|auth_info| auth_info.exec.as_ref()?.command.clone()))
    }

    /// Reports that context `name` is unusable, lists all contexts, and suggests the most similar
    /// other one. `name` is empty if no context was selected.
    fn context_error(&self, name: &str, message: &str) -> Failure {
        let names: Vec<&str> = self
            .content
            .contexts
            .iter()
            .map(|context| context.name.as_str())
            .collect();
        if names.is_empty() {
            return refused(format!("{message}; it has no contexts"))
                .hint(Hint::flag(Flag::KUBECONFIG, placeholder("FILE")));
        }

        let mut others = names.iter().copied().filter(|other| *other != name);
        let hint = match closest_name(name, others.clone()).or(others.next()) {
            Some(other) => Hint::flag(Flag::CONTEXT, other),
            None => Hint::flag(Flag::KUBECONFIG, placeholder("FILE")),
        };
        refused(format!("{message}; it has `{}`", names.join("`, `"))).hint(hint)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credential_plugins_do_not_inherit_forge_tokens() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("kubeconfig");
        let exec = "{apiVersion: client.authentication.k8s.io/v1, command: glab, env: [{name: GITLAB_TOKEN, value: own}]}";
        let provider = "{name: gcp, config: {cmd-path: gcloud, cmd-drop-env: PYTHONPATH}}";
        let users = format!(
            "[{{name: a, user: {{exec: {exec}}}}}, {{name: b, user: {{auth-provider: {provider}}}}}]"
        );
        std::fs::write(&path, format!("users: {users}\n")).unwrap();
        let users: Vec<AuthInfo> = read(std::slice::from_ref(&path))
            .unwrap()
            .content
            .auth_infos
            .into_iter()
            .filter_map(|user| user.auth_info)
            .collect();

        // User `a` sets `GITLAB_TOKEN` itself.
        let other_tokens: Vec<&str> = FORGE_TOKENS
            .into_iter()
            .filter(|name| *name != "GITLAB_TOKEN")
            .collect();
        assert_eq!(
            users[0].exec.as_ref().unwrap().drop_env.as_ref().unwrap(),
            &other_tokens
        );

        let dropped = users[1].auth_provider.as_ref().unwrap().config["cmd-drop-env"].clone();
        assert_eq!(dropped, format!("PYTHONPATH {}", FORGE_TOKENS.join(" ")));
    }
}
