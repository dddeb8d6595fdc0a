//! The objects accumulated so far, in load order, each identity once.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::error::{BuildError, Result, invalid, over_limit};
use super::id::Id;
use super::object::Object;

/// Objects in load order.
#[derive(Debug, Default)]
pub(super) struct Collection {
    pub(super) objects: Vec<Object>,
    /// The places of the objects that have or had a name, as long as objects are only added: spares a walk over all
    /// objects for each one.
    names: HashMap<Arc<str>, Vec<usize>>,
}

impl Collection {
    /// Notes the names of all objects, after transformers have changed them.
    pub(super) fn index(&mut self) {
        self.names.clear();
        for object in std::mem::take(&mut self.objects) {
            self.push(object);
        }
    }

    fn push(&mut self, object: Object) {
        for id in object.all_ids() {
            let places = self.names.entry(id.name).or_default();
            if places.last() != Some(&self.objects.len()) {
                places.push(self.objects.len());
            }
        }
        self.objects.push(object);
    }

    /// Adds objects; an identity that is there already is an error.
    pub(super) fn append(&mut self, objects: Vec<Object>, limit: usize) -> Result<()> {
        if self.objects.len() + objects.len() > limit {
            return Err(over_limit(format!("{limit} objects")));
        }
        for object in objects {
            let id = object.id();
            if self.named(&id.name).any(|at| self.objects[at].id().equals(&id)) {
                return Err(duplicate(&object));
            }
            self.push(object);
        }
        Ok(())
    }

    /// Returns the places of the objects that have or had a name.
    fn named(&self, name: &str) -> impl Iterator<Item = usize> {
        self.names.get(name).into_iter().flatten().copied()
    }

    /// Returns the places of the objects that have or had an identity, as long as objects are only added.
    pub(super) fn with_any_id(&self, id: &Id) -> Vec<usize> {
        self.named(&id.name).filter(|at| self.objects[*at].all_ids().iter().any(|other| id.equals(other))).collect()
    }

    /// Returns the places of the objects that have or had an identity that `matches`.
    pub(super) fn matching_any_id(&self, matches: impl Fn(&Id) -> bool) -> Vec<usize> {
        (0..self.objects.len()).filter(|at| self.objects[*at].all_ids().iter().any(&matches)).collect()
    }

    /// Fails when two objects have the same identity.
    pub(super) fn check_unique(&self) -> Result<()> {
        let mut seen = HashSet::with_capacity(self.objects.len());
        match self.objects.iter().find(|object| !seen.insert(object.id().key())) {
            Some(object) => Err(duplicate(object)),
            None => Ok(()),
        }
    }

    /// Drops objects that have become empty.
    pub(super) fn drop_empty(&mut self) {
        self.objects.retain(|object| !object.node.is_empty());
    }

    /// Returns the one object that has or had an identity.
    pub(super) fn by_id(&self, id: &Id) -> Result<usize> {
        match self.matching_any_id(|other| id.equals(other)).as_slice() {
            [at] => Ok(*at),
            [] => Err(invalid(format!("no object matches `{id}`"))),
            _ => Err(invalid(format!("several objects match `{id}`"))),
        }
    }
}

fn duplicate(object: &Object) -> BuildError {
    invalid(format!("`{}` is there twice", object.id()))
}
