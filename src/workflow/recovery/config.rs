//! `leeward.yaml`: as it was given, of a tree, or of the work tree if it is not committed.

use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::request::RecoveryRequest;
use crate::failure::refused;
use crate::git::{Repository, Tree};
use crate::kustomize::encoding;
use crate::kustomize::files::Files as _;
use crate::model::config::{self, Config};
use crate::model::finding::Finding;
use crate::model::shell::quoted;
use crate::redact;

/// Returns `leeward.yaml` as it was given, else that of the base, else an empty one.
pub(super) fn config(
    repository: &Repository,
    tree: &Tree<'_>,
    request: &RecoveryRequest,
) -> anyhow::Result<(Config, Option<Finding>)> {
    if let Some(config) = &request.config {
        return Ok((config.clone(), None));
    }
    let note = uncommitted_config(repository, tree)?.map(|path| {
        let fact = "`leeward.yaml` has changes that are not committed, and this run does not use them";
        Finding::warn("config-uncommitted", fact).hint(format!("--config {}", quoted(&path.to_string_lossy())))
    });
    Ok((config_in(tree)?.unwrap_or_default(), note))
}

/// Returns `leeward.yaml` of a tree.
///
/// # Errors
/// Refuses one that cannot be used.
pub fn config_in(tree: &Tree<'_>) -> anyhow::Result<Option<Config>> {
    let Some((name, text)) = config_text(tree)? else { return Ok(None) };
    Ok(Some(Config::parse(&text).with_context(|| format!("failed to read config `{name}`"))?))
}

/// Returns `leeward.yaml` for a command that only shows live state. An invalid file is ignored, with a warning.
pub fn config_or_warning(tree: &Tree<'_>) -> (Config, Option<Finding>) {
    match config_in(tree) {
        Ok(config) => (config.unwrap_or_default(), None),
        Err(error) => {
            let fact = redact::text(&format!("configured contexts are ignored: {error:#}"));
            (Config::default(), Some(Finding::warn("context-ignored", fact)))
        }
    }
}

/// Returns the name and the text of `leeward.yaml` in a tree.
///
/// # Errors
/// Refuses a file that is not text, and a tree that has two.
pub fn config_text(tree: &Tree<'_>) -> anyhow::Result<Option<(&'static str, String)>> {
    let mut found = Vec::new();
    for name in config::FILES {
        found.extend(tree.entry(name)?.map(|_| name));
    }
    let name = match found.as_slice() {
        [] => return Ok(None),
        [name] => *name,
        _ => {
            return Err(refused(format!("there are two configs: `{}`", found.join("`, `")))
                .hint("--config leeward.yaml")
                .into());
        }
    };
    let bytes = tree.read(name)?;
    let text = encoding::text(&bytes).map_err(|why| refused(format!("it is {why}")).hint("save it as UTF-8"));
    Ok(Some((name, text.with_context(|| format!("failed to read config `{name}`"))?.into_owned())))
}

/// Returns the path of a `leeward.yaml` in the work tree that is not committed or that the base lacks, as it is typed here.
pub fn uncommitted_config(repository: &Repository, base: &Tree<'_>) -> anyhow::Result<Option<PathBuf>> {
    let Some((name, path)) = own_config(repository) else { return Ok(None) };
    let is_used = base.entry(name)?.is_some() && !repository.is_changed(name);
    Ok(Some(path).filter(|_| !is_used))
}

/// Returns the path of the `leeward.yaml` in the work tree, as it is typed here, if it has a target.
pub(super) fn own_config_with(repository: &Repository, target: &str) -> Option<PathBuf> {
    let (_, path) = own_config(repository)?;
    let config = Config::parse(&std::fs::read_to_string(&path).ok()?).ok()?;
    config.targets.contains_key(target).then_some(path)
}

/// Returns the name of the `leeward.yaml` in the work tree, and its path as it is typed here.
fn own_config(repository: &Repository) -> Option<(&'static str, PathBuf)> {
    let top = repository.work_tree()?;
    let name = config::FILES.into_iter().find(|name| top.join(name).is_file())?;
    let here = Path::new(name);
    let path = top.join(name);
    let is_here = here.canonicalize().is_ok_and(|here| path.canonicalize().is_ok_and(|path| here == path));
    Some((name, if is_here { here.to_owned() } else { path }))
}
