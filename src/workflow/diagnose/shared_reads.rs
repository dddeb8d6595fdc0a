//! The reads of Git and of storages that the diagnoses of one run have in common.

use std::sync::Arc;

use super::DiagnoseRequest;
use super::git_history::HistoryCache;
use crate::git::Repository;
use crate::workflow::RepositoryOptions;
use crate::workflow::declared_clusters::LazyRepository;
use crate::workflow::forges::is_on_forge;
use crate::workflow::probes::ProbeCache;

pub(crate) struct SharedReads<'a> {
    pub(super) git: LazyRepository<'a>,
    pub(super) history: HistoryCache,
    /// `None` for a single cluster, whose probe logs may be saved and must all be its own.
    pub(super) probes: Option<Arc<ProbeCache>>,
    /// Whether a pull request can be opened. Only a live run asks.
    pub(super) is_on_forge: bool,
}

impl<'a> SharedReads<'a> {
    pub(super) fn for_one(request: &'a DiagnoseRequest) -> Self {
        Self::new(&request.repository, request.live.is_some())
    }

    /// Reads Git for the diagnoses of several live clusters.
    pub(crate) fn for_several(options: &'a RepositoryOptions, probes: Arc<ProbeCache>) -> Self {
        let shared = Self::new(options, true);
        Self {
            git: shared.git.preload(),
            probes: Some(probes),
            ..shared
        }
    }

    fn new(options: &'a RepositoryOptions, is_live: bool) -> Self {
        Self {
            git: LazyRepository::new(&options.path, options.base.as_deref()),
            history: HistoryCache::default(),
            probes: None,
            is_on_forge: is_live
                && Repository::open(&options.path).is_ok_and(|repository| is_on_forge(&repository)),
        }
    }
}
