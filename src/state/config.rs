//! Reads `leeward.yaml` from a revision, from the work tree or from a file that the user names.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use leeward_adapters::git::{Repository, Tree};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::config::{self, Config};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::yaml;
use leeward_core::redact;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use leeward_kustomize::encoding;
use leeward_kustomize::files::Files as _;

use crate::state::files;

/// A configuration file that replaces the `leeward.yaml` of the base branch.
#[derive(Clone)]
pub(crate) struct ConfigFile {
    pub(crate) path: PathBuf,
    pub(crate) config: Config,
    /// Whether `plan` found the file in the work tree, without `--config`.
    pub(crate) is_implicit: bool,
}

impl ConfigFile {
    pub(crate) fn read(path: &Path) -> anyhow::Result<Self> {
        let config = files::read_text(
            path,
            yaml::MAX_CONFIG_BYTES as u64,
            Hint::flag(Flag::CONFIG, placeholder("FILE")),
        )
        .and_then(|text| parse_config(&text))
        .with_context(|| format!("failed to read config `{}`", path.display()))?;

        Ok(Self {
            path: path.to_owned(),
            config,
            is_implicit: false,
        })
    }
}

fn parse_config(text: &str) -> Result<Config, Failure> {
    Config::parse(text).inspect(|config| redact::secret_filter().declare_targets(config))
}

/// Parses the `leeward.yaml` of a tree, if it has one.
pub(crate) fn read_committed_config(tree: &Tree<'_>) -> anyhow::Result<Option<Config>> {
    let Some((name, text)) = config_text(tree)? else {
        return Ok(None);
    };
    Ok(Some(parse_config(&text).with_context(|| {
        format!("failed to read config `{name}`")
    })?))
}

/// Returns `leeward.yaml` for a command that only shows live state. An invalid file is ignored,
/// with a warning.
pub(crate) fn config_or_warning(tree: &Tree<'_>) -> (Config, Option<Finding>) {
    match read_committed_config(tree) {
        Ok(config) => (config.unwrap_or_default(), None),
        Err(error) => {
            let message = redact::redact_url_credentials(&format!(
                "configured contexts are ignored: {error:#}"
            ));
            (
                Config::default(),
                Some(Finding::warn(ids::CONTEXT_IGNORED, message)),
            )
        }
    }
}

/// Returns the name and the text of `leeward.yaml` in a tree.
///
/// # Errors
/// Refuses a file that is not text, and a tree with two configuration files.
pub(crate) fn config_text(tree: &Tree<'_>) -> anyhow::Result<Option<(&'static str, String)>> {
    let mut names = Vec::new();
    for name in config::CONFIG_FILE_NAMES {
        if tree.entry(name)?.is_some() {
            names.push(name);
        }
    }

    let name = match names.as_slice() {
        [] => return Ok(None),
        [name] => *name,
        _ => {
            return Err(
                refused(format!("there are two configs: `{}`", names.join("`, `")))
                    .hint(Hint::flag(Flag::CONFIG, "leeward.yaml"))
                    .into(),
            );
        }
    };

    let bytes = tree.read(name)?;
    let text = encoding::text(&bytes)
        .map_err(|problem| refused(format!("it is {problem}")).hint("save it as UTF-8"))
        .with_context(|| format!("failed to read config `{name}`"))?;
    Ok(Some((name, text.into_owned())))
}

/// Returns the path of the work tree's `leeward.yaml` if it has uncommitted changes or is missing
/// from the base.
pub(crate) fn uncommitted_config(
    repository: &Repository,
    base: &Tree<'_>,
) -> anyhow::Result<Option<PathBuf>> {
    let Some((name, path)) = find_work_tree_config(repository) else {
        return Ok(None);
    };
    let is_committed = base.entry(name)?.is_some() && !repository.has_uncommitted_changes(name);
    Ok(if is_committed { None } else { Some(path) })
}

/// Returns the path of the work tree's `leeward.yaml` if it defines `target`.
pub(crate) fn work_tree_config_with_target(
    repository: &Repository,
    target: &str,
) -> Option<PathBuf> {
    let (_, path) = find_work_tree_config(repository)?;
    let config = Config::parse(&std::fs::read_to_string(&path).ok()?).ok()?;
    config.targets.contains_key(target).then_some(path)
}

/// Returns the name and path of the work tree's `leeward.yaml`. The path is relative if it is in
/// the current directory.
pub(crate) fn find_work_tree_config(repository: &Repository) -> Option<(&'static str, PathBuf)> {
    let work_tree = repository.work_tree()?;
    let name = config::CONFIG_FILE_NAMES
        .into_iter()
        .find(|name| work_tree.join(name).is_file())?;
    let relative = Path::new(name);
    let path = work_tree.join(name);
    let is_in_current_dir = relative
        .canonicalize()
        .is_ok_and(|relative| path.canonicalize().is_ok_and(|path| relative == path));

    Some((
        name,
        if is_in_current_dir {
            relative.to_owned()
        } else {
            path
        },
    ))
}
