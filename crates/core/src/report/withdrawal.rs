//! The report of `leeward withdraw`, which takes back a proposal: the branch and the pull request
//! for one stage of an incident.

use serde::Serialize;

use super::phrases::abbreviate_list;
use super::revision::abbreviate_commit;
use super::writer::TextWriter;
use super::{PullRequestResult, Report, StyledText, next_step};
use crate::model::incident::Stage;
use crate::suggestion::Hint;

/// The result of deleting a proposal's branch and closing its pull request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct WithdrawalReport {
    pub incident: String,
    pub stage: Stage,
    pub branch: String,
    /// The newest commit of the branch; null if no branch was removed.
    pub commit: Option<String>,
    /// The result for the local branch.
    pub local: Removal,
    /// The result for the remote branch; null if there is no remote.
    pub remote: Option<RemoteRemoval>,
    /// The pull request that was closed, or the last one; null if there is none, or the forge was
    /// not asked.
    pub pull_request: Option<PullRequestResult>,
    /// If there was nothing to withdraw, the incidents with an open proposal, the most similar name
    /// first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "open")]
    pub open_incidents: Vec<String>,
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
}

/// The result of deleting the branch on a remote.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RemoteRemoval {
    /// The name of the remote, such as `origin`.
    pub name: String,
    /// The result of deleting the branch there.
    #[serde(rename = "branch")]
    pub removal: Removal,
}

/// The result of deleting a branch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Removal {
    Removed,
    /// The branch did not exist.
    Absent,
    /// The deletion failed, so the branch may still exist.
    #[serde(rename = "left")]
    Failed,
}

impl Report for WithdrawalReport {
    const KIND: &'static str = "Withdrawal";

    fn heading(&self) -> String {
        format!(
            "Withdrawn: incident {}, stage {}",
            self.incident,
            self.stage.as_str()
        )
    }

    fn styled_text(&self, _with_details: bool) -> StyledText {
        let mut writer = TextWriter::default();
        let locations_with = |wanted: Removal| {
            let local_branch = (self.local == wanted).then(|| "here".to_owned());
            let remote = self.remote.iter().filter(|remote| remote.removal == wanted);
            local_branch
                .into_iter()
                .chain(remote.map(|remote| format!("on {}", remote.name)))
                .collect::<Vec<_>>()
        };

        // Report a pull request only if this run closed it: directly, or by deleting its branch,
        // after which many Git hosting services close it themselves.
        let was_branch_removed = self.commit.is_some();
        let closed_pull = self.pull_request.as_ref().filter(|pull| {
            pull.is_closed() && (was_branch_removed || pull.was_closed_by_this_run())
        });
        match &self.commit {
            Some(commit) => {
                let locations = locations_with(Removal::Removed).join(" and ");
                writer.line(&format!(
                    "removed   {} {locations}, was {}",
                    self.branch,
                    abbreviate_commit(commit)
                ));
            }
            None if closed_pull.is_none() => {
                let locations = locations_with(Removal::Absent).join(" or ");
                writer.line(&format!(
                    "nothing to withdraw: no open proposal on {} {locations}",
                    self.branch
                ));
                if !self.open_incidents.is_empty() {
                    writer.rows("open", [abbreviate_list(&self.open_incidents)]);
                }
            }
            None => {}
        }

        if let Some(pull) = closed_pull {
            writer.line(&format!("closed    {}", pull.url));
        }

        writer.next_commands(&self.next);
        writer.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn says_where_the_branch_was_and_where_it_was_not() {
        let remote = |removal| {
            Some(RemoteRemoval {
                name: "origin".to_owned(),
                removal,
            })
        };
        let report = |commit: Option<&str>, local, remote| WithdrawalReport {
            incident: "a-1122".to_owned(),
            stage: Stage::Protect,
            branch: "leeward/a-1122/protect".to_owned(),
            commit: commit.map(str::to_owned),
            local,
            remote,
            pull_request: None,
            open_incidents: Vec::new(),
            next: None,
        };

        let text = |report: WithdrawalReport| report.text(false);
        let commit = Some("1234567890");
        assert_eq!(
            text(report(commit, Removal::Removed, remote(Removal::Removed))),
            "removed   leeward/a-1122/protect here and on origin, was 1234567\n"
        );
        assert_eq!(
            text(report(commit, Removal::Removed, remote(Removal::Failed))),
            "removed   leeward/a-1122/protect here, was 1234567\n"
        );
        assert_eq!(
            text(report(None, Removal::Absent, remote(Removal::Absent))),
            "nothing to withdraw: no open proposal on leeward/a-1122/protect here or on origin\n"
        );

        // An unreachable remote is not reported as lacking the branch.
        assert_eq!(
            text(report(None, Removal::Absent, remote(Removal::Failed))),
            "nothing to withdraw: no open proposal on leeward/a-1122/protect here\n"
        );
    }
}
