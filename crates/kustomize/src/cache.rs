//! Caches parsed files across builds, so that a base that many kustomizations include is parsed
//! once.
//!
//! The key is the Git blob id, so entries never become stale. Files without an id are not cached.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use super::budget::NodeBudget;
use super::error::{BuildError, Result};
use super::kustomization::{self, KustomizationFile};
use super::load::LoadedFile;
use super::resource_file::{self, ParsedResources};

/// The result of parsing a blob, and the number of nodes that it took from the budget.
type CacheEntry<T> = (Result<Arc<T>>, usize);
/// A table of parsed blobs.
type CacheTable<T> = Mutex<HashMap<[u8; 20], CacheEntry<T>>>;

/// The shared cache of parsed blobs.
#[derive(Debug, Default)]
pub struct Cache {
    /// Files read as objects.
    resources: CacheTable<ParsedResources>,
    kustomizations: CacheTable<KustomizationFile>,
}

impl Cache {
    /// Returns an empty cache.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the objects of a file.
    pub(super) fn resources(
        &self,
        loaded: &LoadedFile,
        budget: &NodeBudget<'_>,
    ) -> Result<Arc<ParsedResources>> {
        get_or_parse(
            &self.resources,
            loaded,
            budget,
            resource_file::parse_resources,
        )
        .map_err(|error| error.in_file(&loaded.path))
    }

    pub(super) fn kustomization(
        &self,
        loaded: &LoadedFile,
        budget: &NodeBudget<'_>,
    ) -> Result<Arc<KustomizationFile>> {
        get_or_parse(&self.kustomizations, loaded, budget, kustomization::read)
            .map_err(|error| error.in_file(&loaded.path))
    }
}

/// Returns the cached result for a file, or parses it. A cache hit takes the same budget as
/// parsing, so whether a build exceeds its limit does not depend on earlier builds.
fn get_or_parse<T>(
    table: &CacheTable<T>,
    loaded: &LoadedFile,
    budget: &NodeBudget<'_>,
    parse: fn(&[u8], &NodeBudget<'_>) -> Result<T>,
) -> Result<Arc<T>> {
    let Some(id) = loaded.id else {
        return parse(&loaded.bytes, budget).map(Arc::new);
    };

    // A poisoned lock is safe to use, because each entry is inserted in one step.
    let cached = table
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .get(&id)
        .cloned();
    if let Some((cached, cost)) = cached {
        budget.take(cost)?;
        return cached;
    }

    let before = budget.used();
    let parsed = parse(&loaded.bytes, budget).map(Arc::new);
    // Limit errors are not cached, because another build may have enough budget left.
    if !matches!(parsed, Err(BuildError::Limit { .. })) {
        let cost = budget.used() - before;
        table
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(id, (parsed.clone(), cost));
    }

    parsed
}
