//! Finds the jobs that the work tree already has.

use std::path::Path;

use anyhow::Context as _;

use crate::files;
use crate::model::yaml;
use crate::render::setup::{CRONJOB_FILE, is_cronjob_overlay};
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

/// Returns the image of the `CronJob` that runs `advance`, if there is one.
pub(super) fn read_cronjob_image(top: &Path) -> anyhow::Result<Option<String>> {
    const IMAGE: &str = "/spec/jobTemplate/spec/template/spec/containers/0/image";
    let text = read_cronjobs(top)?.unwrap_or_default();
    let cronjobs =
        yaml::parse_documents(&text).with_context(|| format!("failed to read `{CRONJOB_FILE}`"))?;
    let image = cronjobs.iter().find_map(|job| job.pointer(IMAGE)?.as_str());
    Ok(image.map(str::to_owned))
}

/// Returns whether `folder` has the `CronJob` overlay for `context`.
pub(super) fn has_overlay(top: &Path, folder: &str, context: &str) -> anyhow::Result<bool> {
    let kustomization = read_existing(top, &format!("{folder}/kustomization.yaml"))?;
    Ok(kustomization.is_some_and(|text| is_cronjob_overlay(&text, context)))
}
