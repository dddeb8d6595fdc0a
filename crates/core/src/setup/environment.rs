//! Decides which secrets can move into the GitHub environment without breaking a workflow.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;

use super::Account;
use crate::model::yaml;

/// The environment that holds the secrets of the `advance` and `check` jobs.
#[derive(Debug, Serialize)]
pub struct GitHubEnvironment {
    name: &'static str,
    /// The branch whose jobs may use it.
    branch: String,
    /// For each secret, the path of a workflow that reads it outside the environment. The path is
    /// empty if there is no such workflow.
    outside_readers: BTreeMap<&'static str, String>,
}

impl GitHubEnvironment {
    pub fn new(branch: String) -> Self {
        let secrets = [
            Account::Advance.secret_name(),
            "LEEWARD_TOKEN",
            "LEEWARD_PUSHGATEWAY",
        ];
        Self {
            name: "leeward",
            branch,
            outside_readers: secrets.map(|secret| (secret, String::new())).into(),
        }
    }

    /// Records the secrets that a workflow needs at the level of the repository.
    pub fn add_workflow(&mut self, path: &str, text: &str) {
        // The names of secrets are not case-sensitive.
        let outside = self
            .without_own_jobs(text)
            .unwrap_or_else(|| text.to_owned())
            .to_ascii_uppercase();
        for (secret, reader) in &mut self.outside_readers {
            if outside.contains(secret) {
                path.clone_into(reader);
            }
        }
    }

    /// Returns a workflow without the jobs that name the environment, or `None` if it is invalid.
    fn without_own_jobs(&self, text: &str) -> Option<String> {
        let mut workflow: Value = yaml::parse_documents(text).ok()?.pop()?;
        let jobs = workflow.get_mut("jobs")?.as_object_mut()?;
        jobs.retain(|_, job| {
            job["environment"] != self.name && job["environment"]["name"] != self.name
        });
        Some(workflow.to_string())
    }
}
