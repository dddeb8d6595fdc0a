//! The objects of a build in load order, like kustomize's `ResMap`. No two of them may have the
//! same id.

use std::cell::OnceCell;
use std::collections::HashSet;

use super::error::{BuildError, Result, invalid, over_limit};
use super::id::Id;
use super::index::ObjectIndex;
use super::object::Object;

/// Objects in load order.
///
/// A root can have one component for each of its objects. The collection tracks what has changed,
/// so that a component that patches one object does not have to visit the others.
#[derive(Debug, Default)]
pub(super) struct ObjectCollection {
    objects: Vec<Object>,
    /// Built on first use.
    index: OnceCell<ObjectIndex>,
    may_have_duplicates: bool,
    may_have_empty_objects: bool,
}

impl ObjectCollection {
    pub(super) fn objects(&self) -> &[Object] {
        &self.objects
    }

    pub(super) fn into_objects(self) -> Vec<Object> {
        self.objects
    }

    /// Gives access to all objects and discards the index. To change few objects, use
    /// [`Self::edit`].
    pub(super) fn objects_mut(&mut self) -> &mut Vec<Object> {
        self.index.take();
        self.may_have_duplicates = true;
        self.may_have_empty_objects = true;
        &mut self.objects
    }

    /// Changes one object and updates the index.
    pub(super) fn edit<T>(&mut self, position: usize, change: impl FnOnce(&mut Object) -> T) -> T {
        let object = &mut self.objects[position];
        let old_id = object.id();
        let result = change(object);

        self.may_have_duplicates |= !object.id().equals(&old_id);
        self.may_have_empty_objects |= object.node.is_empty();
        if let Some(index) = self.index.get_mut() {
            index.add(position, object);
        }
        result
    }

    /// Appends objects. Fails on a duplicate id, or if the total exceeds `limit`.
    pub(super) fn append(&mut self, objects: Vec<Object>, limit: usize) -> Result<()> {
        if self.objects.len() + objects.len() > limit {
            return Err(over_limit(format!("{limit} objects")));
        }

        for object in objects {
            let id = object.id();
            let candidates = self.candidates(Some(&id.name), Some(id.effective_namespace()));
            if (candidates.into_iter()).any(|position| self.objects[position].id().equals(&id)) {
                return Err(duplicate_error(&object));
            }

            self.may_have_empty_objects |= object.node.is_empty();
            if let Some(index) = self.index.get_mut() {
                index.add(self.objects.len(), &object);
            }
            self.objects.push(object);
        }

        Ok(())
    }

    /// Returns the positions of at least those objects that have, or had, this name and effective
    /// namespace, in ascending order. `None` matches any.
    pub(super) fn candidates(&self, name: Option<&str>, namespace: Option<&str>) -> Vec<usize> {
        let index = self.index.get_or_init(|| ObjectIndex::new(&self.objects));
        index
            .candidates(name, namespace)
            .unwrap_or_else(|| (0..self.objects.len()).collect())
    }

    /// Returns the positions of the objects with this current or previous id.
    pub(super) fn find_all_by_id(&self, id: &Id) -> Vec<usize> {
        let mut positions = self.candidates(Some(&id.name), Some(id.effective_namespace()));
        positions.retain(|position| {
            let ids = self.objects[*position].all_ids();
            ids.iter().any(|other| id.equals(other))
        });
        positions
    }

    /// Returns the positions of the objects with a current or previous id that `matches` accepts.
    pub(super) fn matching_any_id(&self, matches: impl Fn(&Id) -> bool) -> Vec<usize> {
        (0..self.objects.len())
            .filter(|index| self.objects[*index].all_ids().iter().any(&matches))
            .collect()
    }

    /// Fails when two objects have the same identity.
    pub(super) fn check_unique(&mut self) -> Result<()> {
        if !self.may_have_duplicates {
            return Ok(());
        }

        let mut seen = HashSet::with_capacity(self.objects.len());
        for object in &self.objects {
            let is_new = seen.insert(object.id().key());
            if !is_new {
                return Err(duplicate_error(object));
            }
        }
        self.may_have_duplicates = false;
        Ok(())
    }

    pub(super) fn has_empty_object(&self) -> bool {
        self.may_have_empty_objects && self.objects.iter().any(|object| object.node.is_empty())
    }

    /// Drops objects that have become empty.
    pub(super) fn drop_empty(&mut self) {
        if self.has_empty_object() {
            self.objects.retain(|object| !object.node.is_empty());
            self.index.take();
        }
        self.may_have_empty_objects = false;
    }

    /// Returns the position of the only object with this current or previous id.
    pub(super) fn find_by_id(&self, id: &Id) -> Result<usize> {
        match self.find_all_by_id(id).as_slice() {
            [position] => Ok(*position),
            [] => Err(invalid(format!("no object matches `{id}`"))),
            _ => Err(invalid(format!("several objects match `{id}`"))),
        }
    }
}

fn duplicate_error(object: &Object) -> BuildError {
    invalid(format!("`{}` is there twice", object.id()))
}
