//! Name references: after names and namespaces have changed, the fields that name other objects follow.
//!
//! Runs once, at the root. Which fields name which kinds is in `configuration`; among several objects that
//! had the old name, kind, namespace, prefixes and suffixes decide, and what stays ambiguous is an error.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::collection::Collection;
use super::configuration::Reference;
use super::error::{Result, invalid};
use super::field_spec::{Create, descend};
use super::field_write::{set_scalar, set_text, wrong_kind};
use super::id::{Gvk, Id, NO_NAMESPACE, is_selected};
use super::json::{self, Writing};
use super::node::{Map, Node, Tag};
use super::object::{Object, PREFIXES, SUFFIXES};

/// What is known of an object that may be named.
struct Candidate {
    id: Id,
    /// Its earlier identities, oldest first.
    previous: Vec<Id>,
    /// Its prefixes and suffixes.
    affixes: [Vec<String>; 2],
}

/// All objects, and where to look for one.
#[derive(Default)]
struct Index {
    all: Vec<Candidate>,
    /// The places of the objects that had a name.
    by_name: HashMap<Arc<str>, Vec<usize>>,
    /// The places of the objects that came from a namespace.
    by_origin: HashMap<String, Vec<usize>>,
}

/// Fixes all name references.
pub(super) fn fix(collection: &mut Collection, references: &[Reference]) -> Result<()> {
    let index = Index::new(collection);
    for (me, object) in index.all.iter().zip(&mut collection.objects) {
        let original = &me.original().gvk;
        let namespaces = service_account_namespaces(object)?;
        let role = role_of(&object.node);
        for reference in references {
            for spec in reference.field_specs.iter().filter(|spec| spec.is_for(original)) {
                let role = role.as_ref().filter(|_| spec.path.ends_with(&["roleRef".to_owned(), "name".to_owned()]));
                let search = Search { index: &index, me, namespaces: &namespaces, target: reference.target(), role };
                descend(&mut object.node, &spec.path, Create::Nothing, &mut |node| search.set(node))?;
            }
        }
    }
    Ok(())
}

impl Candidate {
    /// Its first identity.
    fn original(&self) -> &Id {
        self.previous.first().unwrap_or(&self.id)
    }
}

impl Index {
    fn new(collection: &Collection) -> Self {
        let mut index = Self::default();
        for (at, object) in collection.objects.iter().enumerate() {
            let mut previous = object.all_ids();
            previous.pop();
            let list = |key| object.annotation_list(key).into_iter().map(str::to_owned).collect();
            let candidate = Candidate { id: object.id(), previous, affixes: [list(PREFIXES), list(SUFFIXES)] };
            for id in &candidate.previous {
                let places = index.by_name.entry(Arc::clone(&id.name)).or_default();
                if places.last() != Some(&at) {
                    places.push(at);
                }
            }
            let namespace = candidate.original().effective_namespace().to_owned();
            index.by_origin.entry(namespace).or_default().push(at);
            index.all.push(candidate);
        }
        index
    }
}

/// The namespaces of the service accounts that a `RoleBinding` names.
fn service_account_namespaces(object: &Object) -> Result<HashSet<String>> {
    let mut namespaces = HashSet::new();
    if object.kind() != "RoleBinding" {
        return Ok(namespaces);
    }
    let Some(Node::List(subjects)) = object.node.get("subjects") else { return Ok(namespaces) };
    for subject in &subjects.items {
        let Node::Map(map) = subject else { return Err(wrong_kind("a mapping", subject)) };
        let (Some(namespace), Some(kind)) = (map.get("namespace"), map.get("kind")) else { continue };
        let is_account = kind.text() == "ServiceAccount";
        if !is_string(kind) || (is_account && !is_string(namespace)) {
            return Err(invalid("the kind or namespace of a subject is not a string"));
        }
        namespaces.extend(Some(namespace.text().to_owned()).filter(|_| is_account));
    }
    Ok(namespaces)
}

/// Whether a node decodes to a string.
fn is_string(node: &Node) -> bool {
    let is_time = matches!(node, Node::Scalar(scalar) if scalar.tag == Tag::Timestamp);
    !is_time && json::of_node(node, Writing::Skipped).is_ok_and(|data| data.is_string())
}

/// The kind a `roleRef` names.
fn role_of(node: &Node) -> Option<Gvk> {
    let role = node.get("roleRef")?;
    let group = role.get("apiGroup")?;
    let kind = role.get("kind")?;
    Some(Gvk { group: group.text().into(), version: Arc::from(""), kind: kind.text().into() })
}

/// The search for the object that one field names.
struct Search<'a> {
    index: &'a Index,
    /// The object the field is in.
    me: &'a Candidate,
    /// The namespaces of the service accounts it names, beside its own.
    namespaces: &'a HashSet<String>,
    /// The kind that is named.
    target: [&'a str; 3],
    /// The kind in the `roleRef`, if the field is the name in that.
    role: Option<&'a Gvk>,
}

impl Search<'_> {
    /// Whether an object may be named: a cluster-scoped one, one of the same namespace, a named service account's.
    fn reaches(&self, other: &Id) -> bool {
        let me = &self.me.id;
        me.is_cluster_scoped
            || other.is_cluster_scoped
            || other.effective_namespace() == me.effective_namespace()
            || self.namespaces.contains(&*other.namespace)
    }

    /// The objects that had a name and may be named.
    fn named(&self, name: &str) -> Vec<&Candidate> {
        let places = self.index.by_name.get(name).into_iter().flatten();
        places.map(|&at| &self.index.all[at]).filter(|candidate| self.reaches(&candidate.id)).collect()
    }

    /// Fixes one field: a name, a map with name and namespace, or a list of either.
    fn set(&self, node: &mut Node) -> Result<()> {
        match node {
            _ if node.is_null() => Ok(()),
            Node::Scalar(_) => self.set_name(node),
            Node::Map(map) => self.set_map(map),
            Node::List(list) => list.items.iter_mut().try_for_each(|item| match item {
                _ if item.is_null() => Ok(()),
                Node::Scalar(_) => self.set_name(item),
                Node::Map(map) => self.set_map(map),
                Node::List(_) => Err(wrong_kind("a string or a mapping", item)),
            }),
        }
    }

    /// Fixes a name.
    fn set_name(&self, node: &mut Node) -> Result<()> {
        match self.select(node.text(), self.named(node.text()), |a, b| a.name == b.name)? {
            Some(id) if *id.name != *node.text() => set_scalar(node, &id.name, Tag::None),
            _ => Ok(()),
        }
    }

    /// Fixes name and namespace of a map.
    fn set_map(&self, map: &mut Map) -> Result<()> {
        let Some(name) = map.get("name").map(|node| node.text().to_owned()) else {
            return Err(invalid("a name reference leads to a map without `name`"));
        };
        let mut candidates = self.named(&name);
        if let Some(namespace) = map.get("namespace").map(Node::text) {
            // The objects that came from the namespace are meant, or those that are in it if none came from it.
            let mut origins = self.index.by_origin.get(namespace).into_iter().flatten();
            let is_origin = origins.any(|&at| self.reaches(&self.index.all[at].id));
            candidates.retain(|candidate| {
                let id = if is_origin { candidate.original() } else { &candidate.id };
                namespace != NO_NAMESPACE && id.effective_namespace() == namespace
            });
        }
        let same = |a: &Id, b: &Id| a.name == b.name && a.namespace == b.namespace;
        let Some(id) = self.select(&name, candidates, same)? else { return Ok(()) };
        if *id.name == *name && id.namespace.is_empty() {
            return Ok(());
        }
        set_text(map, "name", &id.name);
        if !id.namespace.is_empty() {
            set_text(map, "namespace", &id.namespace);
        }
        Ok(())
    }

    /// Picks the object that had a name; `same` says whether two candidates may stand for each other.
    fn select<'c>(
        &self,
        name: &str,
        mut left: Vec<&'c Candidate>,
        same: impl Fn(&Id, &Id) -> bool,
    ) -> Result<Option<&'c Id>> {
        left.retain(|candidate| self.is_candidate(candidate, name));
        if left.len() > 1 {
            left.retain(|candidate| same_affixes(candidate, self.me, true));
        }
        if left.len() > 1 {
            left.retain(|candidate| same_affixes(candidate, self.me, false));
        }
        match left.as_slice() {
            [] => Ok(None),
            [first, rest @ ..] if rest.iter().all(|other| same(&first.id, &other.id)) => Ok(Some(&first.id)),
            _ => {
                let me = &self.me.id;
                Err(invalid(format!("several objects may be meant by the name `{name}` in `{me}`")))
            }
        }
    }

    /// Whether an object had the name, is of the kind and lives where the referrer can see it.
    fn is_candidate(&self, candidate: &Candidate, name: &str) -> bool {
        let me = &self.me.id;
        let id = &candidate.id;
        let was = |matches: &dyn Fn(&Id) -> bool| candidate.previous.iter().any(matches);
        was(&|id| *id.name == *name)
            && was(&|id| is_selected(id.gvk.parts(), self.target))
            && self.role.is_none_or(|role| was(&|id| is_selected(id.gvk.parts(), role.parts())))
            && (me.is_cluster_scoped
                || id.is_cluster_scoped
                || &*id.gvk.kind == "ServiceAccount"
                || me.effective_namespace() == id.effective_namespace())
    }
}

/// Whether two objects went through the same prefixes and suffixes at the end; with `lenient`, none fits all.
fn same_affixes(left: &Candidate, right: &Candidate, lenient: bool) -> bool {
    left.affixes.iter().zip(&right.affixes).all(|(left, right)| {
        let is_any = lenient && (left.is_empty() || right.is_empty());
        is_any || same_ending(left, right)
    })
}

/// Whether the shorter list is the end of the longer one; an empty list only fits an empty one.
fn same_ending(left: &[String], right: &[String]) -> bool {
    let (short, long) = if left.len() <= right.len() { (left, right) } else { (right, left) };
    if short.is_empty() { long.is_empty() } else { long.ends_with(short) }
}
