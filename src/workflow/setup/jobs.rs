//! Finds the jobs that the work tree already has.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Context as _;
use leeward_adapters::git::Repository;
use leeward_core::model::yaml;
use leeward_core::render::setup::{CRONJOB_FILE, is_cronjob_overlay};
use leeward_core::setup::{Account, CiSystem, GITLAB_ENTRY_FILE, GITLAB_JOBS_FILE};

use crate::state::files;

const CI_SYSTEMS: [CiSystem; 3] = [CiSystem::GitHub, CiSystem::GitLab, CiSystem::Gitea];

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
    for system in CI_SYSTEMS {
        let path = system.jobs_file(|folder| top.join(folder).is_dir());
        if uses_advance_account(top, &path)? {
            return Ok(Some(path));
        }
    }
    Ok(None)
}

/// Returns the pipeline files that run `advance` or `check`.
pub(super) fn find_scheduled_pipelines(top: &Path) -> anyhow::Result<Vec<String>> {
    let mut found = Vec::new();
    for path in pipeline_paths(top) {
        if uses_advance_account(top, &path)? {
            found.push(path);
        }
    }
    Ok(found)
}

/// Returns the pipeline files that were deleted from the work tree, but not yet in a commit. If
/// GitLab's jobs file is among them, also returns the file that included it, if that has
/// uncommitted changes.
pub(super) fn find_uncommitted_removals(git: &Repository, top: &Path) -> Vec<String> {
    let mut paths: Vec<String> = pipeline_paths(top)
        .into_iter()
        .filter(|path| !top.join(path).exists() && git.has_uncommitted_changes(path))
        .collect();
    if paths.iter().any(|path| path == GITLAB_JOBS_FILE)
        && git.has_uncommitted_changes(GITLAB_ENTRY_FILE)
    {
        paths.push(GITLAB_ENTRY_FILE.to_owned());
    }
    paths
}

/// Returns the paths at which `init` writes jobs for any CI system.
fn pipeline_paths(top: &Path) -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    for system in CI_SYSTEMS {
        let path = system.jobs_file(|folder| top.join(folder).is_dir());
        paths.extend(system.check_file(&path));
        paths.insert(path);
    }
    paths
}

fn uses_advance_account(top: &Path, path: &str) -> anyhow::Result<bool> {
    let text = read_existing(top, path)?.unwrap_or_default();
    Ok(text.contains(Account::Advance.secret_name()))
}

/// Returns the manifests of the `CronJob`s. Returns `None` if there are none, or if a pipeline runs
/// `advance`.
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
