//! Fetches one commit of another repository, for a remote base of a kustomization.
//!
//! The commit goes into a temporary repository, so the user's clone stays unchanged.

use std::fs;
use std::path::Path;
use std::time::Duration;

use git2::Oid;
use leeward_core::failure::{external, refused};
use leeward_core::model::git_address::GitAddress;
use leeward_core::redact::Redactor;
use tempfile::TempDir;

use super::error::git_error;
use super::open::Repository;
use super::program::GitProgram;
use super::remote::credentials;
use super::tree::Tree;
use crate::system::process::{ExitReason, ProcessOutput};

/// The limit for the compressed objects of a commit.
const MAX_PACK_BYTES: u64 = 256 << 20;
const MAX_MESSAGE_CHARS: usize = 200;
const FETCHED_REF: &str = "refs/fetched";

/// A commit of another repository. Its files are deleted on drop.
pub struct FetchedCommit {
    folder: TempDir,
    tree: Oid,
}

impl FetchedCommit {
    /// Fetches a branch, tag or commit from `url`. `clone` is the repository that refers to it.
    pub fn fetch(
        clone: Option<&Repository>,
        url: &str,
        revision: &str,
        timeout: Duration,
    ) -> anyhow::Result<Self> {
        // The revision becomes part of a refspec.
        if revision.starts_with('+')
            || !git2::Reference::is_valid_name(&format!("refs/remote/{revision}"))
        {
            return Err(refused("its `ref` is not the name of a branch, tag or commit").into());
        }

        let folder = tempfile::tempdir().map_err(|error| external(error.to_string()))?;
        let raw = git2::Repository::init_bare(folder.path()).map_err(git_error)?;
        let settings = match clone {
            Some(clone) => inherited_settings(clone)?,
            None => Vec::new(),
        };
        // Write `core.sshCommand` to the configuration file of the temporary repository. If
        // `GitProgram::find` does not see the setting there, it overrides the SSH command.
        for (key, value) in settings.iter().filter(|(key, _)| key == "core.sshcommand") {
            let result = raw.config().and_then(|mut file| file.set_str(key, value));
            result.map_err(git_error)?;
        }

        let temporary = Repository::open(folder.path())?;
        let mut program = GitProgram::find(&temporary, timeout)?;
        for (key, value) in &settings {
            program.set_config(key, value);
        }
        program.set_config("remote.base.url", url);
        // Keep the objects in one pack, so that its size can be watched.
        program.set_config("fetch.unpackLimit", "1");

        let refspec = format!("{revision}:{FETCHED_REF}");
        let args = [
            "fetch",
            "--quiet",
            "--depth=1",
            "--no-tags",
            "--",
            "base",
            &refspec,
        ];
        let packs = folder.path().join("objects/pack");
        let result = program.run_remote_until(&args, &|| folder_size(&packs) > MAX_PACK_BYTES)?;
        if result.exit != ExitReason::Success {
            let config = clone.unwrap_or(&temporary).config()?;
            let redactor = Redactor::new(credentials(&config, [url.to_owned()].iter())?);
            return Err(explain_failure(&result, &redactor, timeout));
        }

        let fetched = git2::Repository::open_bare(folder.path()).map_err(git_error)?;
        let tree = fetched
            .find_reference(FETCHED_REF)
            .and_then(|reference| Ok(reference.peel_to_tree()?.id()))
            .map_err(git_error)?;
        Ok(Self { folder, tree })
    }

    pub fn with_tree<T>(
        &self,
        read: impl FnOnce(&Tree<'_>) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let raw = git2::Repository::open_bare(self.folder.path()).map_err(git_error)?;
        read(&Tree::new(&raw, self.tree))
    }
}

/// Returns the settings of the clone that give access to servers. The user's global settings apply
/// anyway.
fn inherited_settings(clone: &Repository) -> anyhow::Result<Vec<(String, String)>> {
    let origin = clone
        .remote_url()?
        .and_then(|url| GitAddress::parse(&url))
        .map(|address| format!("{}://{}", address.scheme, address.authority()));
    let own = clone.config()?.repository_entries()?;
    Ok(scope_settings(own, origin.as_deref()))
}

/// Keeps the settings that give access to servers. A `credential.*` or `http.*` setting that names
/// no server is restricted to `origin`, the server of the clone. A pipeline puts its token into
/// such a setting, because the clone contacts no other server.
fn scope_settings(settings: Vec<(String, String)>, origin: Option<&str>) -> Vec<(String, String)> {
    let mut scoped = Vec::new();
    for (key, value) in settings {
        let key = match (key.split_once('.'), origin) {
            (Some(("url", _) | ("core", "sshcommand")), _) => key,
            (Some(("credential" | "http", name)), _) if name.contains('.') => key,
            (Some((section @ ("credential" | "http"), name)), Some(origin)) => {
                format!("{section}.{origin}.{name}")
            }
            _ => continue,
        };
        // Turn off redirects, because Git would send the header to their destination too.
        if let Some(scope) = key.strip_suffix(".extraheader") {
            scoped.push((format!("{scope}.followredirects"), "false".to_owned()));
        }
        scoped.push((key, value));
    }
    scoped
}

fn folder_size(folder: &Path) -> u64 {
    // Ignore errors, because Git renames its files while it runs.
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries
        .filter_map(|entry| Some(entry.metadata().ok()?.len()))
        .sum()
}

fn explain_failure(
    result: &ProcessOutput,
    redactor: &Redactor,
    timeout: Duration,
) -> anyhow::Error {
    let failure = match result.exit {
        ExitReason::TimedOut => external(format!("no answer within {} s", timeout.as_secs_f32())),
        ExitReason::OutputTooLarge => refused(format!(
            "the commit has more than {} MiB",
            MAX_PACK_BYTES >> 20
        )),
        ExitReason::Success | ExitReason::Failure | ExitReason::Signal => {
            let mut lines = result.stderr.lines();
            let line = lines.find(|line| !line.is_empty() && !line.starts_with("warning: "));
            let line = line.unwrap_or("git gave no reason");
            let reason = line.trim_start_matches("fatal: ");
            external(redactor.redact_external_message(reason, MAX_MESSAGE_CHARS))
        }
    };
    failure.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_without_a_server_apply_only_to_that_of_the_clone() {
        let scope = |origin| {
            let keys = [
                "credential.helper",
                "credential.https://b.example.helper",
                "http.extraheader",
                "url.https://c.example/.insteadof",
                "core.hookspath",
                "remote.origin.url",
            ];
            let settings = keys.map(|key| (key.to_owned(), String::new()));
            let scoped = scope_settings(settings.to_vec(), origin);
            scoped.into_iter().map(|(key, _)| key).collect::<Vec<_>>()
        };

        assert_eq!(
            scope(Some("https://a.example")),
            [
                "credential.https://a.example.helper",
                "credential.https://b.example.helper",
                "http.https://a.example.followredirects",
                "http.https://a.example.extraheader",
                "url.https://c.example/.insteadof",
            ]
        );
        assert_eq!(
            scope(None),
            [
                "credential.https://b.example.helper",
                "url.https://c.example/.insteadof",
            ]
        );
    }
}
