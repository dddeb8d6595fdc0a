//! An index of a collection's objects by name and by namespace.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use super::object::Object;

/// The positions of objects, by each of their current and previous ids. Entries are never removed,
/// so callers have to test each candidate.
#[derive(Debug, Default)]
pub(super) struct ObjectIndex {
    by_name: HashMap<Arc<str>, BTreeSet<usize>>,
    by_namespace: HashMap<Arc<str>, BTreeSet<usize>>,
}

impl ObjectIndex {
    pub(super) fn new(objects: &[Object]) -> Self {
        let mut index = Self::default();
        for (position, object) in objects.iter().enumerate() {
            index.add(position, object);
        }
        index
    }

    pub(super) fn add(&mut self, position: usize, object: &Object) {
        for id in object.all_ids() {
            let namespace = id.effective_namespace().into();
            self.by_namespace
                .entry(namespace)
                .or_default()
                .insert(position);
            self.by_name.entry(id.name).or_default().insert(position);
        }
    }

    /// Returns the positions of the objects that may have both the name and the effective
    /// namespace, in ascending order. Returns `None` if neither is given.
    pub(super) fn candidates(
        &self,
        name: Option<&str>,
        namespace: Option<&str>,
    ) -> Option<Vec<usize>> {
        let by_name = name.map(|name| self.by_name.get(name));
        let by_namespace = namespace.map(|namespace| self.by_namespace.get(namespace));
        let smallest = (by_name.into_iter().chain(by_namespace))
            .min_by_key(|positions| positions.map_or(0, BTreeSet::len))?;
        Some(smallest.into_iter().flatten().copied().collect())
    }
}
