//! The parsed fields of commits, cached for the lifetime of a [`Repository`](super::Repository).
//!
//! The message of a proposal names each of its clusters, and libgit2 does not cache a commit larger
//! than 4 KiB. Reading that commit once for each cluster would take quadratic time.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::Arc;

use anyhow::Context as _;
use git2::Oid;

use super::error::git_error;
use super::trailers::{has_final_stage_trailer, incident_trailers};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Commit {
    /// The whole id, 40 hexadecimal digits.
    pub id: String,
    /// The first line of its message.
    pub summary: String,
}

impl Commit {
    /// Returns the first seven digits of the id.
    pub fn short_id(&self) -> &str {
        self.id.get(..7).unwrap_or(&self.id)
    }

    pub(super) fn from_raw(raw: &git2::Commit<'_>) -> Self {
        let summary = raw.summary_bytes().map_or_default(String::from_utf8_lossy);
        Self {
            id: raw.id().to_string(),
            summary: summary.into_owned(),
        }
    }

    pub(super) fn oid(&self) -> anyhow::Result<Oid> {
        Oid::from_str(&self.id)
            .map_err(git_error)
            .with_context(|| format!("failed to read commit id `{}`", self.id))
    }
}

pub(super) type CommitCache = RefCell<HashMap<Oid, Arc<CommitInfo>>>;

pub(super) struct CommitInfo {
    pub(super) commit: Commit,
    pub(super) tree_id: Oid,
    pub(super) parent_ids: Vec<Oid>,
    /// The committer date as a Unix time.
    pub(super) time: i64,
    /// Whether the commit proposes one of the stages that can end incidents.
    pub(super) is_final_stage: bool,
    incidents: Vec<String>,
}

impl CommitInfo {
    pub(super) fn from_raw(raw: &git2::Commit<'_>) -> Self {
        Self {
            commit: Commit::from_raw(raw),
            tree_id: raw.tree_id(),
            parent_ids: raw.parent_ids().collect(),
            time: raw.time().seconds(),
            is_final_stage: has_final_stage_trailer(raw),
            incidents: incident_trailers(&String::from_utf8_lossy(raw.message_bytes())),
        }
    }

    pub(super) fn belongs_to_incident(&self, incident: &str) -> bool {
        self.incidents.iter().any(|id| id == incident)
    }
}
