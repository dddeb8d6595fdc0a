//! Turns a warning into a refusal if leeward's own step would cause the harm that it describes.
//!
//! The other warnings stop nothing, for these reasons:
//!
//! - The effect is the purpose of the stage, or is what the user's retention declares: `pitr-gap`,
//!   `binlogs-away`, `retention-frozen`, `retention-continues`.
//! - The fault exists with or without the change, and must not hold up a rescue: `operator-fault`,
//!   `cluster-paused`, `backup-lease`, `backup-ending`, `backup-damaged`, `restore-unfinished`,
//!   `binlogs-expired`.
//! - leeward keeps something that it could have removed: `backups-held`, `backups-not-read`,
//!   `binlogs-left`, `storage-referenced`, `kustomization-stays`.
//! - The change may have no effect, so the backups stay as they are and `verify` fails:
//!   `controller-suspended`, `owner-follows-other`, `setting-ineffective`, `patch-undone`.
//! - The stored data stays whole, but a restore of it needs the step in the hint: `old-secret`,
//!   `backups-keep-settings`.
//! - leeward knows of no harm, and says what it could not check: `target-not-checked`, `read-failed`,
//!   `integrity-not-checked`, `binlogs-not-declared-empty`, `binlog-cache-not-checked`, `version-assumed`.

use super::{ClusterPlan, Plan};
use crate::failure::{Failure, usage};
use crate::model::finding::{Finding, Level, ids};
use crate::model::name::closest_name;
use crate::suggestion::{ArgumentValue, Flag, Hint, SuggestedCommand};

/// After such a change, backups work but lack something, so that nobody would notice the loss.
const SILENT_LOSSES: [&str; 3] = [
    ids::BINLOG_FOLDER_NOT_EMPTY,
    ids::CLONE_INCOMPLETE,
    ids::ENCRYPTION_DROPPED,
];

/// Such a change stops the backups now, but the cause can be removed before a merge.
const OBSTACLES: [&str; 4] = [
    ids::TARGET_UNUSABLE,
    ids::SECRET_MISSING,
    ids::SECRET_INCOMPLETE,
    ids::BACKUP_RUNNING,
];

/// The way in which a command's plan reaches the clusters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// The command only shows the plan.
    Shown,
    /// The command writes a commit or files, which a person still has to merge.
    Reviewed,
    /// The change takes effect without a review, by a push to the base or by a script.
    Immediate,
}

impl Delivery {
    fn is_harmed_by(self, finding: &Finding) -> bool {
        let is_loss = SILENT_LOSSES.contains(&finding.id);
        finding.level == Level::Warn
            && match self {
                Self::Shown => false,
                Self::Reviewed => is_loss,
                Self::Immediate => is_loss || is_obstacle(finding),
            }
    }
}

/// Returns whether a finding says that backups would fail after the merge.
pub fn is_obstacle(finding: &Finding) -> bool {
    finding.level == Level::Warn && OBSTACLES.contains(&finding.id)
}

/// Returns the id in `text` if it is that of an [obstacle](is_obstacle).
pub fn parse_obstacle(text: &str) -> Option<&'static str> {
    OBSTACLES.into_iter().find(|id| *id == text)
}

/// Refuses a value of `--accept-risk` that names no risk of a plan.
pub fn check_accepted_risks(accepted: &[String]) -> Result<(), Failure> {
    let known = [&SILENT_LOSSES[..], &OBSTACLES[..]].concat();
    let Some(unknown) = accepted.iter().find(|id| !known.contains(&id.as_str())) else {
        return Ok(());
    };

    let message = format!(
        "`{}` is no risk that can be accepted, only `{}`",
        unknown.escape_debug(),
        known.join("`, `")
    );
    let suggestion = ArgumentValue::known_or(closest_name(unknown, known), "ID");
    Err(usage(message).hint(Hint::flag(Flag::ACCEPT_RISK, suggestion)))
}

impl Plan {
    /// Refuses each cluster that `delivery` would harm, unless `accepted` has the id of that warning.
    /// `accepted` is `None` for a command without `--accept-risk`.
    pub fn refuse_harm(&mut self, delivery: Delivery, accepted: Option<&[String]>) {
        for cluster in &mut self.clusters {
            refuse_warnings(&mut cluster.findings, delivery, accepted);
        }
    }
}

impl ClusterPlan {
    /// Returns the new storage for binlogs if its folder was found to have objects.
    pub fn used_binlog_storage(&self) -> Option<&str> {
        let storage = &self.incident.as_ref()?.destination.binlog_storage;
        self.has_finding(ids::BINLOG_FOLDER_NOT_EMPTY)
            .then_some(storage)
    }

    /// Warns that the clone lacks the history that shows the folders of earlier incidents, unless the
    /// new folder for binlogs is known to be empty. `fetch` would complete the clone.
    pub fn warn_shallow_clone(&mut self, fetch: &SuggestedCommand) {
        if self.binlog_storage_to_list().is_some() {
            let message = "the clone is shallow, so the new folder for binlogs may be that of an earlier incident";
            let warning = Finding::warn(ids::CLONE_INCOMPLETE, message);
            self.findings.push(warning.hint(fetch.clone()));
        }
    }
}

fn refuse_warnings(findings: &mut [Finding], delivery: Delivery, accepted: Option<&[String]>) {
    for finding in findings.iter_mut() {
        let is_accepted = accepted.is_some_and(|ids| ids.iter().any(|id| id == finding.id));
        if !delivery.is_harmed_by(finding) || is_accepted {
            continue;
        }

        finding.level = Level::Refuse;
        if accepted.is_some() {
            finding.message = format!(
                "{}. To go on regardless, add `{} {}`",
                finding.message,
                Flag::ACCEPT_RISK,
                finding.id
            );
        }
    }
    findings.sort_by_key(|finding| finding.level != Level::Refuse);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_stops_if_it_would_cause_the_harm() {
        use Delivery::{Immediate, Reviewed, Shown};

        for (id, delivery, expected) in [
            (ids::ENCRYPTION_DROPPED, Shown, Level::Warn),
            (ids::ENCRYPTION_DROPPED, Reviewed, Level::Refuse),
            (ids::BINLOG_FOLDER_NOT_EMPTY, Immediate, Level::Refuse),
            (ids::TARGET_UNUSABLE, Reviewed, Level::Warn),
            (ids::TARGET_UNUSABLE, Immediate, Level::Refuse),
            (ids::PITR_GAP, Immediate, Level::Warn),
        ] {
            let mut findings = [Finding::warn(id, "")];
            refuse_warnings(&mut findings, delivery, None);
            assert_eq!(findings[0].level, expected, "{id}, {delivery:?}");
            assert_eq!(
                findings[0].message, "",
                "the command has no `--accept-risk`"
            );
        }
    }

    #[test]
    fn only_the_named_risk_is_accepted() {
        let mut findings = [
            Finding::warn(ids::TARGET_UNUSABLE, ""),
            Finding::warn(ids::ENCRYPTION_DROPPED, "backups would not be encrypted"),
        ];

        let accepted = [ids::TARGET_UNUSABLE.to_owned()];
        refuse_warnings(&mut findings, Delivery::Immediate, Some(&accepted));

        assert_eq!(findings[1].level, Level::Warn);
        assert_eq!(
            findings[0].message,
            "backups would not be encrypted. To go on regardless, add `--accept-risk encryption-dropped`"
        );
    }

    #[test]
    fn a_mistyped_risk_is_refused() {
        let refusal = check_accepted_risks(&["target-unusabel".to_owned()]).unwrap_err();
        assert_eq!(
            refusal.hint_text().unwrap(),
            "--accept-risk target-unusable"
        );
    }
}
