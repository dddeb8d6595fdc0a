//! Lists the Secrets that Git provides on each side of a change.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::changed_roots::ChangedRoot;
use crate::model::object::Object;

/// The namespace and the name of a Secret.
pub(crate) type SecretName = (Option<String>, String);

/// The Secrets of one root, each with the names of its keys if Git shows them.
type RootSecrets = BTreeMap<SecretName, Option<BTreeSet<String>>>;

/// The Secrets that the changed roots have, or that an operator generates from their objects.
#[derive(Default)]
pub struct DeclaredSecrets {
    /// The Secrets of each root before and after the change.
    roots: Vec<(RootSecrets, RootSecrets)>,
    /// The Secrets of all roots after the change.
    pub(crate) after: BTreeSet<SecretName>,
    /// The Secrets that leave a root, and enter no other.
    leaving: BTreeSet<SecretName>,
}

impl DeclaredSecrets {
    pub fn new(changed: &[ChangedRoot]) -> Self {
        let sides = changed.iter().map(|change| &change.built);
        Self::from_objects(sides.map(|built| (&built.before[..], &built.after[..])))
    }

    /// `roots` has the objects of each root before and after the change.
    pub(crate) fn from_objects<'a>(
        roots: impl Iterator<Item = (&'a [Object], &'a [Object])>,
    ) -> Self {
        let mut secrets = Self::default();
        let mut entering = BTreeSet::new();
        for (before, after) in roots {
            let (before, after) = (list_secrets(before), list_secrets(after));
            secrets.after.extend(after.keys().cloned());
            secrets.leaving.extend(subtract(&before, &after));
            entering.extend(subtract(&after, &before));
            secrets.roots.push((before, after));
        }

        secrets.leaving.retain(|name| !entering.contains(name));
        secrets
    }

    /// Returns whether the root at position `root` has the Secret before the change.
    pub(crate) fn was_in_root(&self, root: usize, name: &SecretName) -> bool {
        (self.roots.get(root)).is_some_and(|(before, _)| before.contains_key(name))
    }

    /// Returns whether the change removes the Secret from Git, as seen from the root at position
    /// `root`. It does not if that root still has the Secret, even if the root of another site
    /// loses a Secret of the same name.
    pub(crate) fn leaves_git(&self, root: usize, name: &SecretName) -> bool {
        let stays = (self.roots.get(root)).is_some_and(|(_, after)| after.contains_key(name));
        self.leaving.contains(name) && !stays
    }

    /// Returns the names of a Secret's keys before and after the change, if the root at position `root`
    /// has it, and Git shows them.
    pub(crate) fn keys(&self, root: usize, name: &SecretName) -> [Option<&BTreeSet<String>>; 2] {
        let Some((before, after)) = self.roots.get(root) else {
            return [None, None];
        };
        // A Secret without any key in Git gets its keys from elsewhere, so treat them as unknown.
        [before, after].map(|secrets| secrets.get(name)?.as_ref().filter(|keys| !keys.is_empty()))
    }
}

fn list_secrets(objects: &[Object]) -> RootSecrets {
    let to_entry = |object: &Object| {
        let name = object.provided_secret_name()?.to_owned();
        Some(((object.id.namespace.clone(), name), list_keys(object)))
    };
    objects.iter().filter_map(to_entry).collect()
}

/// Returns `None` for a Secret whose keys come from outside Git.
fn list_keys(object: &Object) -> Option<BTreeSet<String>> {
    let pointers = match object.id.kind.as_str() {
        "Secret" => ["/data", "/stringData"],
        "SealedSecret" => ["/spec/encryptedData", "/spec/template/data"],
        _ => return None,
    };
    let sections = pointers.map(|pointer| object.value.pointer(pointer).and_then(Value::as_object));
    Some(
        sections
            .into_iter()
            .flatten()
            .flat_map(|section| section.keys().cloned())
            .collect(),
    )
}

fn subtract<'a>(
    secrets: &'a RootSecrets,
    others: &'a RootSecrets,
) -> impl Iterator<Item = SecretName> {
    secrets
        .keys()
        .filter(|name| !others.contains_key(*name))
        .cloned()
}
