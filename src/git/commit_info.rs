//! The parsed fields of commits, cached for the lifetime of a [`Repository`].
//!
//! The message of a proposal names each of its clusters, and libgit2 does not cache a commit larger
//! than 4 KiB. Reading that commit once for each cluster would take quadratic time.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::Arc;

use git2::Oid;

use super::history::{has_final_stage_trailer, incident_trailers};
use super::open::Repository;
use super::revision::Commit;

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
    pub(super) fn belongs_to_incident(&self, incident: &str) -> bool {
        self.incidents.iter().any(|id| id == incident)
    }
}

impl Repository {
    pub(super) fn commit_info(&self, id: Oid) -> anyhow::Result<Arc<CommitInfo>> {
        if let Some(info) = self.commits.borrow().get(&id) {
            return Ok(Arc::clone(info));
        }

        let raw = self.read_commit(id)?;
        let info = Arc::new(CommitInfo {
            commit: Commit::from_raw(&raw),
            tree_id: raw.tree_id(),
            parent_ids: raw.parent_ids().collect(),
            time: raw.time().seconds(),
            is_final_stage: has_final_stage_trailer(&raw),
            incidents: incident_trailers(&String::from_utf8_lossy(raw.message_bytes())),
        });
        self.commits.borrow_mut().insert(id, Arc::clone(&info));
        Ok(info)
    }
}
