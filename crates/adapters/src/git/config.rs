//! Reads Git's configuration with Git's precedence: the system, user, repository and work tree
//! files, overridden by the `GIT_CONFIG_KEY_n` and `GIT_CONFIG_VALUE_n` environment variables.

use anyhow::Context as _;
use git2::{Config, ConfigLevel, ErrorCode};

use super::error::git_error;
use super::open::Repository;

/// A snapshot of the configuration.
pub(super) struct GitConfig {
    files: Config,
    /// Keys and values from the environment. The last value of a key wins.
    overrides: Vec<(String, String)>,
}

impl Repository {
    pub(super) fn config(&self) -> anyhow::Result<GitConfig> {
        let files = self
            .work_tree_handle()
            .config()
            .and_then(|mut config| config.snapshot());
        Ok(GitConfig {
            files: files
                .map_err(git_error)
                .context("failed to read git's settings")?,
            overrides: read_overrides(),
        })
    }
}

impl GitConfig {
    pub(super) fn get_string(&self, key: &str) -> anyhow::Result<Option<String>> {
        match self.override_for(key) {
            Some(value) => Ok(Some(value.to_owned())),
            None => optional_value(key, self.files.get_string(key)),
        }
    }

    /// Returns a boolean setting, which defaults to `false`.
    pub(super) fn get_bool(&self, key: &str) -> anyhow::Result<bool> {
        let value = match self.override_for(key) {
            Some(value) => Config::parse_bool(value),
            None => self.files.get_bool(key),
        };
        Ok(optional_value(key, value)?.unwrap_or(false))
    }

    /// Returns the values of `http.extraHeader` and `http.<url>.extraHeader`.
    pub(super) fn headers(&self) -> anyhow::Result<Vec<String>> {
        let is_header = |key: &str| {
            let key = key.to_ascii_lowercase();
            key.starts_with("http.") && key.ends_with(".extraheader")
        };
        let mut headers: Vec<String> = self
            .overrides
            .iter()
            .filter(|(key, _)| is_header(key))
            .map(|(_, value)| value.clone())
            .collect();

        let read_from_files = || -> Result<Vec<String>, git2::Error> {
            let mut found = Vec::new();
            let mut entries = self.files.entries(Some(r"^http\..*"))?;
            while let Some(entry) = entries.next() {
                let entry = entry?;
                if entry.name().is_ok_and(is_header) {
                    found.extend(entry.value().ok().map(str::to_owned));
                }
            }
            Ok(found)
        };

        headers.extend(
            read_from_files()
                .map_err(git_error)
                .context("failed to read git's settings")?,
        );
        Ok(headers)
    }

    /// Returns the settings of the repository itself, in order, with sections and names in lower case.
    pub(super) fn repository_entries(&self) -> anyhow::Result<Vec<(String, String)>> {
        let mut found = Vec::new();
        let add = |entry: &git2::ConfigEntry<'_>| {
            if matches!(entry.level(), ConfigLevel::Local | ConfigLevel::Worktree)
                && entry.has_value()
                && let (Ok(key), Ok(value)) = (entry.name(), entry.value())
            {
                found.push((key.to_owned(), value.to_owned()));
            }
        };
        self.files
            .entries(None)
            .and_then(|entries| entries.for_each(add))
            .map_err(git_error)
            .context("failed to read git's settings")?;
        Ok(found)
    }

    fn override_for(&self, key: &str) -> Option<&str> {
        let pair = self
            .overrides
            .iter()
            .rev()
            .find(|(name, _)| name.eq_ignore_ascii_case(key));
        pair.map(|(_, value)| value.as_str())
    }
}

/// Converts a `NotFound` error into `None`.
fn optional_value<T>(key: &str, value: Result<T, git2::Error>) -> anyhow::Result<Option<T>> {
    match value {
        Ok(value) => Ok(Some(value)),
        Err(error) if error.code() == ErrorCode::NotFound => Ok(None),
        Err(error) => {
            Err(git_error(error)).with_context(|| format!("failed to read git setting `{key}`"))
        }
    }
}

/// Returns an environment variable, unless it is unset or empty.
pub(super) fn env_variable(name: &str) -> Option<String> {
    raw_variable(name).filter(|value| !value.is_empty())
}

#[expect(
    clippy::disallowed_methods,
    reason = "git's own variables, which clap does not know"
)]
fn raw_variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

fn read_overrides() -> Vec<(String, String)> {
    let count = env_variable("GIT_CONFIG_COUNT")
        .and_then(|count| count.parse::<u32>().ok())
        .unwrap_or(0);
    let pair = |n: u32| {
        Some((
            env_variable(&format!("GIT_CONFIG_KEY_{n}"))?,
            // An empty value overrides the files too. As a boolean, it is false.
            raw_variable(&format!("GIT_CONFIG_VALUE_{n}"))?,
        ))
    };
    (0..count).filter_map(pair).collect()
}
