//! Judges the change of a database cluster by what it does to its backups.
//!
//! There are two kinds of rules. Those of `plan` and `check` need only the settings, so they run on
//! the cluster before and after the change, and only a new problem is a warning. The others concern
//! the step itself, such as a schedule that moves.
//!
//! Start reading at [`ClusterChange::find_all`] and [`ClusterChange::add_findings`].

mod binlogs;
mod change;
mod edit;
mod facts;
mod frequency;
mod intent;
mod neighbours;
mod place;
mod retention;
mod secrets;
mod settings;
mod stake;
mod storages;
#[cfg(test)]
mod tests;
mod unmanaged;

pub use change::{BeforeAndAfter, ClusterChange};
use edit::Edit;
pub use facts::ReviewFacts;
use intent::Intent;
pub use neighbours::Neighbours;
pub use settings::OperatorInUse;
use stake::Stake;
pub use unmanaged::warn_about_unmanaged_clusters;

use crate::model::finding::{Finding, ids};
use crate::preview::{RootPreview, SharedPreviewData};

impl ClusterChange {
    /// Adds the findings of the review to the cluster's object in `previews`.
    pub fn add_findings(
        &self,
        previews: &mut [RootPreview],
        facts: &ReviewFacts<'_>,
        shared: &SharedPreviewData<'_>,
    ) {
        let objects = &mut previews[self.root_index].objects;
        let Some(object) = objects.iter_mut().find(|object| object.id == self.id) else {
            return;
        };

        let mut findings = self.review(facts);
        shared.redactor.redact_findings(&mut findings);
        object.findings.extend(findings);
    }

    /// Returns a warning for each harm that the change causes, and notes about the rest.
    fn review(&self, facts: &ReviewFacts<'_>) -> Vec<Finding> {
        if let Some(failure) = &self.error {
            let message = format!("the backups were not reviewed: {}", failure.message);
            return vec![
                Finding::warn(ids::BACKUP_BLOCK, message).optional_hint(failure.hint.clone()),
            ];
        }

        let stake = Stake::new(facts.backups.as_ref());
        let Some(after) = &self.after else {
            return Vec::from_iter(stake.describe_remaining());
        };

        let intent = Intent::new(facts.incidents, after);
        let mut findings = Vec::from_iter(self.warn_about_new_name());
        findings.extend(secrets::check(self, &intent, facts));
        if !self.changes_settings() {
            return findings;
        }

        findings.extend(settings::check(
            self.before.as_ref(),
            after,
            &facts.operator,
        ));
        if let Some(neighbours) = facts.neighbours {
            findings.extend(neighbours::check(self, neighbours));
        }
        if let Some(before) = &self.before {
            let edit = Edit {
                before,
                after,
                intent: &intent,
                stake,
            };
            findings.extend(retention::check(&edit));
            findings.extend(frequency::check(&edit));
            findings.extend(storages::check(&edit));
            findings.extend(binlogs::check(&edit));
        }

        findings.extend(intent.to_note());
        findings.extend(stake.describe_read_error());
        findings
    }

    fn warn_about_new_name(&self) -> Option<Finding> {
        let old = self.replaced.as_ref()?;
        let message = format!(
            "`{}` replaces `{old}`: Kubernetes renames no object, so the new cluster starts empty",
            self.id
        );
        let hint = "keep the name; or add the new cluster beside the old one, and restore a backup into it";
        Some(Finding::warn(ids::CLUSTER_RENAMED, message).hint(hint))
    }
}
