//! The room of reports: what a person, a pull request or a program reads. Plain data in, text out.
//! Must know no terminal, and must mask what could be a secret before it becomes text.

mod backups;
mod clock;
mod diagnosis;
mod escape;
mod finding;
mod json;
mod key;
mod markdown;
mod next_step;
mod overview;
mod plan;
mod preview;
mod pull;
mod revision;
mod status;
mod text;
mod verdict;
mod withdrawal;

pub use backups::{BackupsReport, HeldLine, StorageLine};
pub use clock::{ClockReport, lasting};
pub use diagnosis::DiagnosisReport;
pub use escape::escaped;
pub use finding::FindingLine;
pub use json::failure;
pub use key::{KeyCall, KeyPlace, KeyReport};
pub use overview::{Overview, Unread, overview};
pub use plan::{
    ClusterReport, FileLine, PlanReport, Proof, ProposalLine, PullLine, RefusalLine, changed_lines, unified,
};
pub use preview::{PreviewReport, Summary};
pub use pull::{ClusterFollowUp, FollowUp, pull_body, pull_title};
pub use revision::BaseLine;
pub use status::{IncidentLine, LiveBackup, LiveLine, ProposedLine, PullRequestLine, Standing, StatusReport};
pub use text::{SIGN_COLUMN, few};
pub use verdict::{BackupLine, ClusterLine, VerdictReport, verdict_read};
pub use withdrawal::{RemoteLine, Removal, WithdrawalReport};

use serde::Serialize;

/// An answer, in every form in which people and programs read it.
pub trait Report: Serialize + Sized {
    /// What its JSON is called.
    const KIND: &'static str;

    /// Returns the heading of its page.
    fn heading(&self) -> String;

    /// Returns what a person needs for the next decision, or everything. Refusals and warnings are always there.
    fn text(&self, with_details: bool) -> String;

    /// Returns everything for programs.
    fn json(&self) -> String {
        json::answer(Self::KIND, self)
    }

    /// Returns a page for a pull request, a chat or a job, in at most `room` bytes.
    fn markdown(&self, room: usize) -> String {
        markdown::page(&self.heading(), (&self.text(false), &self.text(true)), room)
    }

    /// Returns the comments that a command keeps on a pull request, in at most `limit` bytes each.
    fn comments(&self, command: &str, limit: usize) -> Vec<String> {
        markdown::comments(command, &self.heading(), (&self.text(false), &self.text(true)), limit)
    }
}
