//! Finds the jobs that the work tree already has.

use std::path::Path;

use anyhow::Context as _;

use crate::files;
use crate::model::yaml;
use crate::render::setup::CRONJOB_FILE;
use crate::setup::{Account, CiSystem};

/// Returns the text of a file that `init` may have written, if the work tree has it.
pub(super) fn read_existing(top: &Path, name: &str) -> anyhow::Result<Option<String>> {
    let path = top.join(name);
    if !path.exists() {
        return Ok(None);
    }

    let text = files::read_text(&path, yaml::MAX_CONFIG_BYTES as u64, "correct the file")
        .with_context(|| format!("failed to read `{name}`"))?;
    Ok(Some(text))
}

/// Returns the pipeline file that runs `advance`, if there is one.
pub(super) fn find_advance_pipeline(top: &Path) -> anyhow::Result<Option<String>> {
    for system in [CiSystem::GitHub, CiSystem::GitLab, CiSystem::Gitea] {
        let path = system.jobs_file(|folder| top.join(folder).is_dir());
        let text = read_existing(top, &path)?.unwrap_or_default();
        if text.contains(Account::Advance.secret_name()) {
            return Ok(Some(path));
        }
    }
    Ok(None)
}

/// Returns the manifests of the `CronJob`s, if they and no pipeline run `advance`.
pub(super) fn read_cronjobs(top: &Path) -> anyhow::Result<Option<String>> {
    match read_existing(top, CRONJOB_FILE)? {
        Some(text) if find_advance_pipeline(top)?.is_none() => Ok(Some(text)),
        _ => Ok(None),
    }
}
