//! The reads of Git and of storages that the diagnoses of one run have in common.

use super::DiagnoseRequest;
use super::git_history::HistoryCache;
use super::probe::ProbeCache;
use crate::git::Repository;
use crate::workflow::declared_clusters::LazyRepository;
use crate::workflow::forges::is_on_forge;

pub(super) struct SharedReads<'a> {
    pub(super) git: LazyRepository<'a>,
    pub(super) history: HistoryCache,
    /// `None` for a single cluster, whose probe logs may be saved and must all be its own.
    pub(super) probes: Option<ProbeCache>,
    /// Whether a pull request can be opened. Only a live run asks.
    pub(super) is_on_forge: bool,
}

impl<'a> SharedReads<'a> {
    pub(super) fn for_one(request: &'a DiagnoseRequest) -> Self {
        let options = &request.repository;
        Self {
            git: LazyRepository::new(&options.path, options.base.as_deref()),
            history: HistoryCache::default(),
            probes: None,
            is_on_forge: request.live.is_some()
                && Repository::open(&options.path).is_ok_and(|repository| is_on_forge(&repository)),
        }
    }

    pub(super) fn for_several(request: &'a DiagnoseRequest) -> Self {
        let shared = Self::for_one(request);
        Self {
            git: shared.git.preload(),
            probes: Some(ProbeCache::default()),
            ..shared
        }
    }
}
