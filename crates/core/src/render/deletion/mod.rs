//! Renders the shell script that deletes what a [`DeletionPlan`] *releases*, that is, allows to be
//! deleted. The user runs it, not leeward.
//!
//! The script has no rules of its own. Before its first step, it runs the command that printed it, and
//! continues only if the new script has the same digest.

mod steps;
mod summary;

use serde::Serialize;
use sha2::{Digest as _, Sha256};

use super::{rclone_environment, template};
use crate::backups::{DeletionPlan, list_variable_checks};
use crate::failure::{Failure, external};
use crate::model::backup::BackupSpec;
use crate::model::finding::ids;
use crate::model::observed::ClusterState;
use crate::suggestion::variables::require_variables;
use crate::suggestion::{Arguments, Flag, SuggestedCommand};
use steps::{Functions, Steps};

/// The number of bytes of the SHA-256 that identify a plan.
const DIGEST_BYTES: usize = 8;

/// The input of the script.
pub struct DeletionScript<'a> {
    pub plan: &'a DeletionPlan,
    /// Why the Restores of a site could not be listed in all namespaces, for each such site.
    pub unread_sites: &'a [Failure],
    pub cluster: &'a ClusterState,
    pub spec: &'a BackupSpec,
    /// The context and the API server, for a comment.
    pub server: &'a str,
    /// The flags that select that API server in any directory.
    pub access_flags: &'a Arguments,
    /// The command that prints this script in any directory.
    pub command: &'a SuggestedCommand,
}

#[derive(Serialize)]
struct TemplateInput {
    summary: Vec<String>,
    access: String,
    /// `access` with the namespace.
    site: String,
    command: String,
    digest: String,
    /// The command that stops the script unless its shell variables are set.
    variable_check: Option<String>,
    /// The commands that compare those variables with the live objects.
    comparisons: Vec<String>,
    steps: Vec<String>,
    #[serde(flatten)]
    functions: Functions,
}

impl DeletionScript<'_> {
    /// # Errors
    /// Fails if a value for a step contains a control character.
    pub fn render(&self) -> anyhow::Result<String> {
        let namespace = &self.cluster.meta.namespace;
        let steps = Steps::list(self.plan, self.spec, namespace);
        let lines: Vec<String> = steps.commands.iter().map(ToString::to_string).collect();

        let variables = steps.shell_variables();
        let comparisons = list_variable_checks(
            variables.clone(),
            self.cluster,
            self.spec,
            self.plan.released().map(|(backup, _)| backup),
            self.access_flags,
        );

        let site = self.access_flags.clone().flag("--namespace", namespace);
        let input = TemplateInput {
            summary: summary::summarize(self, &steps),
            access: self.access_flags.to_string(),
            site: site.to_string(),
            command: self.command.to_string(),
            digest: self.digest(&lines),
            variable_check: require_variables(variables),
            comparisons: comparisons.iter().map(ToString::to_string).collect(),
            steps: lines,
            functions: steps.functions,
        };
        Ok(String::from_utf8(template::render(
            "delete.sh.j2",
            &input,
        )?)?)
    }

    /// Checks the names of leeward's environment variables. The script runs leeward before its first
    /// step, so this check also covers the environment of the script.
    ///
    /// # Errors
    /// Refuses a variable that could change what the steps delete.
    pub fn check_environment(&self, variable_names: &[String]) -> Result<(), Failure> {
        if self.deletes_nothing() {
            return Ok(());
        }
        rclone_environment::check(variable_names)
    }

    /// Fails if a Restore that was not read may need what the script deletes, unless `accepted_risks`
    /// has `read-failed`.
    pub fn check_restores(&self, accepted_risks: &[String]) -> Result<(), Failure> {
        let is_accepted = accepted_risks.iter().any(|id| id == ids::READ_FAILED);
        let Some(unread) = self.unread_sites.first() else {
            return Ok(());
        };
        if is_accepted || self.deletes_nothing() {
            return Ok(());
        }

        let message = format!(
            "a Restore may be reading these backups, because those of all namespaces could not be listed on {}",
            unread.message
        );
        let remedy = unread.hint_text();
        let remedy = remedy.as_deref().unwrap_or("make that site reachable");
        Err(external(message).hint(format!(
            "{remedy}; if you know that no such Restore runs, add `{} {}`",
            Flag::ACCEPT_RISK,
            ids::READ_FAILED
        )))
    }

    fn deletes_nothing(&self) -> bool {
        self.plan.released().next().is_none() && self.plan.released_binlogs().next().is_none()
    }

    /// Says which Restores the plan cannot know of. It is empty if nothing would be deleted.
    pub fn list_caveats(&self) -> Vec<String> {
        if self.deletes_nothing() {
            return Vec::new();
        }

        let unread = if self.unread_sites.is_empty() {
            "on a site that leeward.yaml does not name"
        } else {
            "in another namespace or on another site"
        };
        let mut caveats = vec![format!(
            "leeward has not checked whether a Restore {unread} reads these backups"
        )];
        if self.cluster.is_stopped() {
            caveats.push("the cluster is paused or not ready: if a restore has failed, keep every backup until one succeeds".to_owned());
        }
        caveats
    }

    /// Returns the digest by which the script detects that the plan has changed.
    ///
    /// The digest covers the UIDs, which tell sites apart, and tell a Backup from a later one of
    /// the same name. It covers the steps, which have variables in place of secrets, so nobody can
    /// guess a secret from the digest. It also covers the caveats, because the user has agreed only
    /// to the caveats in the printed script.
    fn digest(&self, steps: &[String]) -> String {
        let backups = self.plan.released().map(|(backup, _)| &backup.meta.uid);
        let uids = backups.chain([&self.cluster.meta.uid]);
        let mut hasher = Sha256::new();
        for line in uids.chain(steps).chain(&self.list_caveats()) {
            hasher.update(line);
            hasher.update("\n");
        }

        hex::encode(&hasher.finalize()[..DIGEST_BYTES])
    }
}

#[cfg(test)]
mod tests;
