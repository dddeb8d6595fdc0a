//! Parsed files, shared by the builds of one run: a fleet's common bases are parsed once.
//!
//! Keyed by git blob id, so an entry never grows old. Files without an id are not kept.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use super::budget::Budget;
use super::error::{BuildError, Result};
use super::kustomization::{self, Kustomization};
use super::load::Loaded;
use super::read::{self, Trees};

/// A parsed blob, or why it does not parse, and the nodes it cost.
type Parsed<T> = (Result<Arc<T>>, usize);
/// A table of parsed blobs.
type Table<T> = Mutex<HashMap<[u8; 20], Parsed<T>>>;

/// The shared cache of parsed blobs.
#[derive(Debug, Default)]
pub struct Cache {
    /// Files read as objects.
    trees: Table<Trees>,
    kustomizations: Table<Kustomization>,
}

impl Cache {
    /// Returns an empty cache.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the objects of a file.
    pub(super) fn trees(&self, loaded: &Loaded, budget: &Budget<'_>) -> Result<Arc<Trees>> {
        fetch(&self.trees, loaded, budget, read::trees).map_err(|error| error.at(&loaded.path))
    }

    pub(super) fn kustomization(&self, loaded: &Loaded, budget: &Budget<'_>) -> Result<Arc<Kustomization>> {
        fetch(&self.kustomizations, loaded, budget, kustomization::read).map_err(|error| error.at(&loaded.path))
    }
}

/// Returns what a table has for a file, parsed first if it is not there. What is known costs what parsing it cost, so that
/// a build meets its limit at the same place whatever was built before.
fn fetch<T>(
    table: &Table<T>,
    loaded: &Loaded,
    budget: &Budget<'_>,
    parse: fn(&[u8], &Budget<'_>) -> Result<T>,
) -> Result<Arc<T>> {
    let Some(id) = loaded.id else { return parse(&loaded.bytes, budget).map(Arc::new) };
    // A panic elsewhere leaves the table as it was: entries are written whole.
    let known = table.lock().unwrap_or_else(PoisonError::into_inner).get(&id).cloned();
    if let Some((known, cost)) = known {
        budget.take(cost)?;
        return known;
    }
    let before = budget.used();
    let parsed = parse(&loaded.bytes, budget).map(Arc::new);
    // A limit is met by a build, not by a file: another build may have room for it.
    if !matches!(parsed, Err(BuildError::Limit { .. })) {
        let cost = budget.used() - before;
        table.lock().unwrap_or_else(PoisonError::into_inner).insert(id, (parsed.clone(), cost));
    }
    parsed
}
