//! What `leeward withdraw` says: what is gone, what is left, what to type next.

use serde::Serialize;

use super::revision::short;
use super::text::{Page, few};
use super::{PullLine, Report, next_step};
use crate::model::incident::Stage;
use crate::suggestion::Hint;

/// What `withdraw` says.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct WithdrawalReport {
    pub incident: String,
    pub stage: Stage,
    pub branch: String,
    /// The newest commit of the branch; null if no branch was removed.
    pub commit: Option<String>,
    /// What became of the branch in this repository.
    pub local: Removal,
    /// What became of it at the remote; null if there is no remote.
    pub remote: Option<RemoteLine>,
    /// The pull request that was closed, or the last one; null if there is none, or the forge was not asked.
    pub pull_request: Option<PullLine>,
    /// If there was nothing to withdraw, the incidents that have an open proposal, the one whose name is the nearest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub open: Vec<String>,
    /// What to type next.
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
}

/// A branch at a remote.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RemoteLine {
    pub name: String,
    pub branch: Removal,
}

/// What became of a branch that was to go.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Removal {
    Removed,
    /// It was not there.
    Absent,
    /// It is still there, or may be.
    Left,
}

impl Report for WithdrawalReport {
    const KIND: &'static str = "Withdrawal";

    fn heading(&self) -> String {
        format!("Withdrawn: incident {}, stage {}", self.incident, self.stage.word())
    }

    fn text(&self, _with_details: bool) -> String {
        let mut page = Page::default();
        let of = |wanted: Removal| {
            let here = (self.local == wanted).then(|| "here".to_owned());
            let remote = self.remote.iter().filter(|remote| remote.branch == wanted);
            here.into_iter().chain(remote.map(|remote| format!("on {}", remote.name))).collect::<Vec<_>>()
        };
        // Many a forge closes it by itself once the branch is gone.
        let is_closed =
            |pull: &&PullLine| pull.state == "closed" && (self.commit.is_some() || pull.operation == "closed");
        let closed = self.pull_request.as_ref().filter(is_closed);
        match &self.commit {
            Some(commit) => {
                let places = of(Removal::Removed).join(" and ");
                page.line(&format!("removed   {} {places}, was {}", self.branch, short(commit)));
            }
            None if closed.is_none() => {
                let places = of(Removal::Absent).join(" or ");
                page.line(&format!("nothing to withdraw: no open proposal on {} {places}", self.branch));
                page.rows("open", (!self.open.is_empty()).then(|| few(&self.open)));
            }
            None => {}
        }
        if let Some(pull) = closed {
            page.line(&format!("closed    {}", pull.url));
        }
        page.next(&self.next);
        page.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn says_where_the_branch_was_and_where_it_was_not() {
        let remote = |branch| Some(RemoteLine { name: "origin".to_owned(), branch });
        let report = |commit: Option<&str>, local, remote| WithdrawalReport {
            incident: "a-1122".to_owned(),
            stage: Stage::Protect,
            branch: "leeward/a-1122/protect".to_owned(),
            commit: commit.map(str::to_owned),
            local,
            remote,
            pull_request: None,
            open: Vec::new(),
            next: None,
        };
        let text = |report: WithdrawalReport| report.text(false);
        let id = Some("1234567890");
        assert_eq!(
            text(report(id, Removal::Removed, remote(Removal::Removed))),
            "removed   leeward/a-1122/protect here and on origin, was 1234567\n"
        );
        assert_eq!(
            text(report(id, Removal::Removed, remote(Removal::Left))),
            "removed   leeward/a-1122/protect here, was 1234567\n"
        );
        assert_eq!(
            text(report(None, Removal::Absent, remote(Removal::Absent))),
            "nothing to withdraw: no open proposal on leeward/a-1122/protect here or on origin\n"
        );
        // What could not be asked is not said to be absent.
        assert_eq!(
            text(report(None, Removal::Absent, remote(Removal::Left))),
            "nothing to withdraw: no open proposal on leeward/a-1122/protect here\n"
        );
    }
}
