//! Renders the files of `leeward init`: the draft of `leeward.yaml`, a pipeline and a `CronJob`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::template::render;
use super::yaml_edit::YamlFile;
use crate::failure::{Failure, refused};
use crate::model::config::{CONFIG_FILE_NAMES, ForgeName};
use crate::model::yaml;
use crate::setup::{
    Account, AdvanceSchedule, BufferDraft, CHECK_SCHEDULE, CiSystem, ContextChoice, ContextSource,
    GITLAB_ENTRY_FILE, GITLAB_JOBS_FILE, PinnedArchive, Scheduler, to_label,
};
use crate::source_proof::Declaration;

/// The file with the `CronJob`s of `advance` and `check`.
pub const CRONJOB_FILE: &str = ".leeward/cronjob/base/cronjob.yaml";

/// The `CronJob`s that share a Kustomize base. Drills have their own, because they also accompany a
/// pipeline, and adding them must not change an existing file.
#[derive(Clone, Copy)]
pub enum CronJobSet {
    AdvanceAndCheck,
    Drill,
}

impl CronJobSet {
    fn folder(self) -> &'static str {
        match self {
            Self::AdvanceAndCheck => ".leeward/cronjob",
            Self::Drill => ".leeward/drill",
        }
    }

    pub fn file(self) -> String {
        format!("{}/base/cronjob.yaml", self.folder())
    }

    /// Returns the folder of each site's overlay.
    pub fn site_folders<'a>(self, contexts: impl Iterator<Item = &'a str>) -> Vec<String> {
        let mut used_names = BTreeSet::from(["base".to_owned()]);
        contexts
            .map(|context| {
                format!(
                    "{}/{}",
                    self.folder(),
                    folder_name(context, &mut used_names)
                )
            })
            .collect()
    }
}

/// A file to create in the work tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewFile {
    /// Relative to the top of the repository.
    pub path: String,
    pub content: Vec<u8>,
}

/// The content of a pipeline.
pub struct Pipeline<'a> {
    pub system: CiSystem,
    /// The file for the jobs.
    pub path: &'a str,
    /// The file for the workflow of `check`, if it gets one.
    pub check_path: Option<&'a str>,
    /// The branch that is deployed.
    pub branch: &'a str,
    pub archive: &'a PinnedArchive,
    /// The accounts whose commands get a job.
    pub jobs: &'a [Account],
    pub gitlab_stage: &'a str,
}

/// The content of the `CronJob`s that run `advance` and `check` on each site.
pub struct CronJob<'a> {
    pub image: &'a str,
    /// The namespace of the service account.
    pub namespace: &'a str,
    pub forge: ForgeName,
    /// The variable from which leeward reads the forge's token.
    pub token_variable: &'a str,
    pub repository_url: &'a str,
    pub branch: &'a str,
    /// The context of each site, with its RBAC manifests.
    pub sites: &'a [(&'a str, String)],
}

/// Renders the draft of `leeward.yaml`, whose target is commented out. Each cluster whose id is in
/// `buffers` gets a buffer.
pub fn render_config(
    forge: Option<ForgeName>,
    reads_outside_files: bool,
    choices: &[ContextChoice],
    buffers: &BTreeMap<String, BufferDraft>,
) -> anyhow::Result<NewFile> {
    let clusters = choices.iter().map(|choice| {
        json!({
            "id": choice.cluster,
            "context": choice.context,
            "is_guess": choice.source == ContextSource::Name,
            "buffer": buffers.get(&choice.cluster),
        })
    });
    let values = json!({
        "forge": forge,
        "reads_outside_files": reads_outside_files,
        "has_buffers": !buffers.is_empty(),
        "clusters": clusters.collect::<Vec<_>>(),
    });
    new_file(CONFIG_FILE_NAMES[0], "config.yaml.j2", &values)
}

/// Adds entries to the text of `leeward.yaml`, and keeps its comments and layout.
pub fn add_declarations(config: &[u8], declarations: &[Declaration]) -> Result<Vec<u8>, Failure> {
    let edit = || {
        let mut file = YamlFile::parse(config)?;
        let mut document = file.documents().first()?.clone();
        for declaration in declarations {
            let list = &mut document[declaration.field()];
            let mut items = list.as_array().cloned().unwrap_or_default();
            let item = declaration.item();
            if !items.contains(&item) {
                items.push(item);
            }
            *list = items.into();
        }
        file.set_document(0, document, &[])?;
        file.to_bytes()
    };

    edit().ok_or_else(|| {
        let entries = Declaration::to_lines(declarations);
        refused("cannot edit leeward.yaml without changing other values")
            .hint(format!("add `{}` yourself", entries.join("`, `")))
    })
}

/// Renders the file with the jobs and, for GitLab, an entry file that includes it.
pub fn render_pipeline(
    pipeline: &Pipeline<'_>,
    schedule: AdvanceSchedule,
) -> anyhow::Result<Vec<NewFile>> {
    let is_github = pipeline.system == CiSystem::GitHub;
    let mut values = json!({
        "check_schedule": CHECK_SCHEDULE,
        "advance_schedule": schedule.interval.to_cron(),
        "interval_minutes": schedule.delivered_minutes(),
        "is_github": is_github,
        // GitHub Enterprise Server does not have `environment.deployment`.
        "can_skip_deployment": schedule.scheduler == Scheduler::GitHubCloud,
        "runner": schedule.scheduler.runner_label(),
        "token_variable": if is_github { "GITHUB_TOKEN" } else { "GITEA_TOKEN" },
        "branch": pipeline.branch,
        "archive": pipeline.archive,
        "jobs": pipeline.jobs,
        "runs_advance": pipeline.jobs.contains(&Account::Advance),
        "stage": pipeline.gitlab_stage,
    });

    Ok(match pipeline.system {
        CiSystem::GitHub | CiSystem::Gitea => {
            let mut files = vec![new_file(pipeline.path, "workflow.yaml.j2", &values)?];
            if let Some(path) = pipeline.check_path {
                values["jobs"] = json!(["check"]);
                values["runs_advance"] = json!(false);
                files.push(new_file(path, "workflow.yaml.j2", &values)?);
            }
            files
        }
        CiSystem::GitLab => {
            let include = json!({"path": GITLAB_JOBS_FILE});
            vec![
                new_file(pipeline.path, "gitlab-jobs.yaml.j2", &values)?,
                new_file(GITLAB_ENTRY_FILE, "gitlab-include.yaml.j2", &include)?,
            ]
        }
    })
}

/// Renders a Kustomize base with the `CronJob`, and an overlay for each site. Also returns the
/// folders of the overlays, in the order of the sites.
///
/// `has_pull_secret` makes the pods pull the image with the forge's token.
pub fn render_cronjob(
    cronjob: &CronJob<'_>,
    set: CronJobSet,
    schedule: AdvanceSchedule,
    server_url: Option<&str>,
    has_pull_secret: bool,
) -> anyhow::Result<(Vec<NewFile>, Vec<String>)> {
    let jobs: &[&str] = match set {
        CronJobSet::AdvanceAndCheck => &["advance", "check"],
        CronJobSet::Drill => &["drill"],
    };
    let values = json!({
        "jobs": jobs,
        "schedule": schedule.interval.to_cron(),
        "interval_minutes": schedule.delivered_minutes(),
        "server_url": server_url.map(escape_variable),
        "server_variable": match cronjob.forge {
            ForgeName::GitHub => "GITHUB_SERVER_URL",
            ForgeName::GitLab => "CI_SERVER_URL",
            ForgeName::Gitea | ForgeName::Forgejo => "GITEA_SERVER_URL",
        },
        "check_schedule": CHECK_SCHEDULE,
        "image": cronjob.image,
        "has_pull_secret": has_pull_secret,
        "home": cronjob.namespace,
        "forge": cronjob.forge,
        "token_variable": cronjob.token_variable,
        "repository_url": escape_variable(cronjob.repository_url),
        "branch": cronjob.branch,
    });
    let base = format!("{}/base/kustomization.yaml", set.folder());
    let mut files = vec![
        new_file(&base, "cronjob-base.yaml.j2", &values)?,
        new_file(&set.file(), "cronjob.yaml.j2", &values)?,
    ];

    let folders = set.site_folders(cronjob.sites.iter().map(|(context, _)| *context));
    for ((context, rbac), folder) in cronjob.sites.iter().zip(&folders) {
        let values = json!({"context": escape_variable(context)});
        let path = format!("{folder}/kustomization.yaml");

        files.push(new_file(&path, "cronjob-site.yaml.j2", &values)?);
        files.push(NewFile {
            path: format!("{folder}/rbac.yaml"),
            content: rbac.clone().into_bytes(),
        });
    }

    Ok((files, folders))
}

/// Returns whether the text of a kustomization is that of the overlay for `context`.
pub fn is_cronjob_overlay(kustomization: &str, context: &str) -> bool {
    let value = escape_variable(context);
    let mut values = kustomization
        .lines()
        .filter_map(|line| line.trim().strip_prefix("value: "));
    values.any(|text| yaml::parse::<String>(text).is_ok_and(|parsed| parsed == value))
}

/// Kubernetes expands `$(NAME)` in the value of a variable, and turns `$$` into `$`.
fn escape_variable(value: &str) -> String {
    value.replace('$', "$$")
}

/// Returns an unused folder name for a context, which can be any text, such as an ARN.
fn folder_name(context: &str, used_names: &mut BTreeSet<String>) -> String {
    const MAX_CHARS: usize = 100;
    let mut stem = to_label(context, MAX_CHARS);
    if stem.is_empty() {
        stem.push_str("site");
    }

    let mut name = stem.clone();
    let mut number = 1;
    while !used_names.insert(name.clone()) {
        number += 1;
        name = format!("{stem}-{number}");
    }
    name
}

fn new_file(path: &str, template: &str, values: &serde_json::Value) -> anyhow::Result<NewFile> {
    Ok(NewFile {
        path: path.to_owned(),
        content: render(template, values)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_context_gets_a_folder_of_its_own() {
        let mut used = BTreeSet::from(["base".to_owned()]);
        let names = ["arn:aws:eks/Prod", "arn-aws-eks-prod", "base", "../.."]
            .map(|context| folder_name(context, &mut used));

        assert_eq!(
            names,
            ["arn-aws-eks-prod", "arn-aws-eks-prod-2", "base-2", "site"]
        );
    }
}
