//! Finds out which steps of the setup are done. A step that cannot be checked counts as open.

use std::collections::BTreeSet;
use std::path::Path;

use leeward_adapters::kubernetes::{KubeOptions, ReadDetail, ReadRequest};
use leeward_adapters::threads::parallel;
use leeward_core::model::object::ObjectId;
use leeward_core::report::{FileOutcome, InitFile};
use leeward_core::setup::Program;
use leeward_kustomize::files::Files as _;
use serde_json::Value;

use super::contexts::ContextSearch;
use super::subject::SetupSubject;

/// How far the files of `init` have come on their way to the base branch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FileProgress {
    Uncommitted,
    Unmerged,
    Merged,
}

pub(super) struct SetupProgress<'a> {
    pub(super) repository: &'a SetupSubject<'a>,
    pub(super) search: &'a ContextSearch,
    pub(super) top: &'a Path,
    pub(super) files: &'a [InitFile],
}

impl SetupProgress<'_> {
    pub(super) fn files(&self) -> FileProgress {
        let is_in_base = |file: &InitFile| {
            let committed = self.repository.base.tree().ok()?.read(&file.path).ok()?;
            Some(*committed == *std::fs::read(self.top.join(&file.path)).ok()?)
        };
        let git = self.repository.git;
        if self
            .files
            .iter()
            .any(|file| git.has_uncommitted_changes(&file.path))
        {
            FileProgress::Uncommitted
        } else if self.files.iter().all(|file| is_in_base(file) == Some(true)) {
            FileProgress::Merged
        } else {
            FileProgress::Unmerged
        }
    }

    /// Returns an object from each of `contexts`, or `None` unless all of them have it.
    pub(super) fn read_from_sites(
        &self,
        id: &ObjectId,
        contexts: BTreeSet<&str>,
    ) -> Option<Vec<Value>> {
        if !self.may_be_done() || contexts.is_empty() {
            return None;
        }

        let sites = self.repository.sites;
        let access = &self.search.access;
        let results = parallel::map(&Vec::from_iter(contexts), |context| {
            let access = KubeOptions {
                context: Some((*context).to_owned()),
                ..access.clone()
            };
            let request = ReadRequest {
                id: id.clone(),
                detail: ReadDetail::Whole,
            };
            let client = sites.connect(&access).ok()?;
            client.read(&[request]).get(id)?.found().cloned()
        });
        results.into_iter().collect()
    }

    pub(super) fn is_uploaded(&self, program: &Program) -> bool {
        let timeout = self.search.access.request_timeout;
        self.may_be_done()
            && self
                .repository
                .git
                .open_remote(None, timeout)
                .and_then(|remote| remote.has_reference(&program.reference()))
                .unwrap_or(false)
    }

    /// Returns whether it is worth asking a server if a step is done. It is not if `init` runs
    /// offline, or if this run has written a file, as the first run does.
    fn may_be_done(&self) -> bool {
        let is_kept = |file: &InitFile| file.outcome == FileOutcome::Kept;
        !self.search.is_offline && self.files.iter().all(is_kept)
    }
}
