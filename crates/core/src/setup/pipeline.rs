//! Where each CI system reads a pipeline from, and which values can be written into one.

use serde::Serialize;

use super::Account;
use crate::failure::{Failure, refused, usage};
use crate::model::config::ForgeName;
use crate::model::yaml;
use crate::suggestion::{Flag, Hint, placeholder};

/// The value of `--accept-risk` that lets every branch read the secrets of `advance`.
pub const SHARED_SECRETS: &str = "shared-secrets";

/// The file that GitLab reads.
pub const GITLAB_ENTRY_FILE: &str = ".gitlab-ci.yml";
/// leeward's jobs have a file of their own, which the entry file includes.
pub const GITLAB_JOBS_FILE: &str = ".gitlab/leeward.yml";

/// When `check` runs. Forges delay the schedules that start on the hour.
pub const CHECK_SCHEDULE: &str = "17 6 * * *";

/// The folders with workflows, in the order in which Forgejo and Gitea look for them.
const GITEA_FOLDERS: [&str; 3] = [
    ".forgejo/workflows",
    ".gitea/workflows",
    ".github/workflows",
];

/// A CI system for which leeward writes a pipeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum CiSystem {
    /// GitHub Actions
    #[value(name = "github")]
    GitHub,
    /// GitLab CI/CD
    #[value(name = "gitlab")]
    GitLab,
    /// The Actions of Gitea or Forgejo
    #[value(alias = "forgejo")]
    Gitea,
}

impl CiSystem {
    /// Returns whether the system cannot keep a secret from a branch that nobody has reviewed.
    pub fn shares_secrets(self) -> bool {
        self == Self::Gitea
    }

    /// Returns the forge that this system belongs to.
    pub fn forge(self) -> ForgeName {
        match self {
            Self::GitHub => ForgeName::GitHub,
            Self::GitLab => ForgeName::GitLab,
            Self::Gitea => ForgeName::Gitea,
        }
    }

    /// Returns whether the jobs of `accounts` fail without the secret `LEEWARD_TOKEN`.
    pub fn requires_token(self, accounts: &[Account]) -> bool {
        match self {
            Self::GitHub => false,
            // A job's own token can neither comment nor open a merge request.
            Self::GitLab => true,
            // A job's own token can comment, but cannot open a pull request.
            Self::Gitea => accounts.contains(&Account::Advance),
        }
    }

    /// Returns the path of the file with leeward's jobs.
    pub fn jobs_file(self, has_folder: impl Fn(&str) -> bool) -> String {
        let folder = match self {
            Self::GitLab => return GITLAB_JOBS_FILE.to_owned(),
            Self::GitHub => ".github/workflows",
            // Gitea reads only the first folder that exists, so a new one could turn off the
            // workflows in another.
            Self::Gitea => (GITEA_FOLDERS.into_iter())
                .find(|folder| has_folder(folder))
                .unwrap_or(".gitea/workflows"),
        };
        format!("{folder}/leeward.yml")
    }

    /// Returns the path of the workflow for `check`, given that of [`Self::jobs_file`]. As a separate
    /// workflow it has its own schedule, and its failure is not buried by the runs of `advance`.
    pub fn check_file(self, jobs_file: &str) -> Option<String> {
        let stem = jobs_file.strip_suffix(".yml")?;
        (self != Self::GitLab).then(|| format!("{stem}-check.yml"))
    }
}

/// Returns the last stage of the pipeline `entry_file`, for which no other stage waits.
///
/// `.post` does not qualify, because GitLab does not start a pipeline that has jobs only there.
pub fn gitlab_stage(entry_file: &str) -> String {
    const DEFAULT: &str = "deploy";
    let documents = yaml::parse_documents(entry_file).unwrap_or_default();
    let stages: Vec<&str> = (documents.iter())
        .filter_map(|document| document["stages"].as_array())
        .flatten()
        .filter_map(|stage| stage.as_str())
        .filter(|stage| ![".pre", ".post"].contains(stage))
        .collect();

    stages.last().copied().unwrap_or(DEFAULT).to_owned()
}

/// Accepts a branch name that no CI system reads as a pattern or an expression.
pub fn parse_branch(name: Option<&str>) -> Result<String, Failure> {
    let is_allowed = |c: char| c.is_alphanumeric() || "-._/".contains(c);
    let message = match name {
        Some(name) if name.chars().all(is_allowed) => return Ok(name.to_owned()),
        Some(name) => format!(
            "a pipeline would read the branch name `{}` as a pattern",
            name.escape_debug()
        ),
        None => "the base is not a branch".to_owned(),
    };
    Err(refused(message).hint(Hint::flag(Flag::BASE, placeholder("BRANCH"))))
}

/// Accepts a container image reference, such as `HOST/NAME:TAG` or `HOST/NAME@DIGEST`.
pub fn parse_image(text: &str) -> Result<String, Failure> {
    const MAX_BYTES: usize = 512;
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-._/:@".contains(c);
    let is_reference = text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.len() <= MAX_BYTES
        && text.chars().all(is_allowed)
        && !text.contains("://");

    if is_reference {
        Ok(text.to_owned())
    } else {
        Err(usage("`--cronjob` needs the name of a container image")
            .hint(Hint::flag(Flag::CRONJOB, placeholder("HOST/NAME:TAG"))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gitlab_stage_is_the_last_of_the_pipeline() {
        for (entry_file, expected) in [
            ("", "deploy"),
            ("stages: [lint, test, apply]", "apply"),
            ("stages: [lint, deploy, .post]", "deploy"),
        ] {
            assert_eq!(gitlab_stage(entry_file), expected, "{entry_file}");
        }
    }

    #[test]
    fn a_gitea_workflow_joins_the_existing_ones() {
        let with_github = CiSystem::Gitea.jobs_file(|folder| folder == ".github/workflows");
        assert_eq!(with_github, ".github/workflows/leeward.yml");
        assert_eq!(
            CiSystem::Gitea.jobs_file(|_| false),
            ".gitea/workflows/leeward.yml"
        );
    }

    #[test]
    fn refuses_a_branch_that_a_pipeline_would_expand() {
        for name in ["${{github.token}}", "$TOKEN", "release+", "!main"] {
            assert!(parse_branch(Some(name)).is_err(), "{name}");
        }
    }
}
