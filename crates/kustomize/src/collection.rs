//! The objects of a build in load order, like kustomize's `ResMap`. No two of them may have the
//! same id.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::error::{BuildError, Result, invalid, over_limit};
use super::id::Id;
use super::object::Object;

/// Objects in load order.
#[derive(Debug, Default)]
pub(super) struct ObjectCollection {
    pub(super) objects: Vec<Object>,
    /// Indices into `objects` by current or previous name, to avoid a scan for each new object.
    /// Valid only while objects are appended. After other changes, call `rebuild_index`.
    names: HashMap<Arc<str>, Vec<usize>>,
}

impl ObjectCollection {
    pub(super) fn rebuild_index(&mut self) {
        self.names.clear();
        for object in std::mem::take(&mut self.objects) {
            self.push(object);
        }
    }

    fn push(&mut self, object: Object) {
        let index = self.objects.len();
        for id in object.all_ids() {
            let indices = self.names.entry(id.name).or_default();
            // Several ids of an object can have the same name. List the object only once.
            if indices.last() != Some(&index) {
                indices.push(index);
            }
        }
        self.objects.push(object);
    }

    /// Appends objects. Fails on a duplicate id, or if the total exceeds `limit`.
    pub(super) fn append(&mut self, objects: Vec<Object>, limit: usize) -> Result<()> {
        if self.objects.len() + objects.len() > limit {
            return Err(over_limit(format!("{limit} objects")));
        }

        for object in objects {
            let id = object.id();
            if self
                .find_by_name(&id.name)
                .any(|index| self.objects[index].id().equals(&id))
            {
                return Err(duplicate_error(&object));
            }
            self.push(object);
        }

        Ok(())
    }

    /// Returns the indices of the objects with this current or previous name.
    fn find_by_name(&self, name: &str) -> impl Iterator<Item = usize> {
        self.names.get(name).into_iter().flatten().copied()
    }

    /// Returns the indices of the objects with this current or previous id. Requires a valid name
    /// index.
    pub(super) fn find_indexed_by_id(&self, id: &Id) -> Vec<usize> {
        self.find_by_name(&id.name)
            .filter(|index| {
                self.objects[*index]
                    .all_ids()
                    .iter()
                    .any(|other| id.equals(other))
            })
            .collect()
    }

    /// Returns the indices of the objects with a current or previous id that `matches` accepts.
    pub(super) fn matching_any_id(&self, matches: impl Fn(&Id) -> bool) -> Vec<usize> {
        (0..self.objects.len())
            .filter(|index| self.objects[*index].all_ids().iter().any(&matches))
            .collect()
    }

    /// Fails when two objects have the same identity.
    pub(super) fn check_unique(&self) -> Result<()> {
        let mut seen = HashSet::with_capacity(self.objects.len());
        for object in &self.objects {
            let is_new = seen.insert(object.id().key());
            if !is_new {
                return Err(duplicate_error(object));
            }
        }
        Ok(())
    }

    /// Drops objects that have become empty.
    pub(super) fn drop_empty(&mut self) {
        self.objects.retain(|object| !object.node.is_empty());
    }

    /// Returns the index of the only object with this current or previous id.
    /// It scans all objects, so it also works while the name index is out of date.
    pub(super) fn find_by_id(&self, id: &Id) -> Result<usize> {
        match self.matching_any_id(|other| id.equals(other)).as_slice() {
            [index] => Ok(*index),
            [] => Err(invalid(format!("no object matches `{id}`"))),
            _ => Err(invalid(format!("several objects match `{id}`"))),
        }
    }
}

fn duplicate_error(object: &Object) -> BuildError {
    invalid(format!("`{}` is there twice", object.id()))
}
