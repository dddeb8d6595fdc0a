//! Updates references to renamed objects, such as a `secretRef` to a Secret that got a prefix or a
//! hash suffix.
//!
//! This runs once for the top-level kustomization. `configuration` lists the fields that hold
//! references. If several objects had the old name, they are narrowed down by kind, namespace,
//! prefixes and suffixes. A tie is an error.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::collection::ObjectCollection;
use super::configuration::NameReference;
use super::error::{Result, invalid};
use super::field_spec::{CreateMode, descend};
use super::field_write::{set_scalar, set_text, wrong_kind};
use super::id::{Gvk, Id, NO_NAMESPACE, is_selected};
use super::json::{self, RoundTrip};
use super::node::{Map, Node, Tag};
use super::object::{Object, PREFIXES, SUFFIXES};

/// An object that a reference may point to.
struct ReferenceCandidate {
    id: Id,
    /// Its earlier identities, oldest first.
    previous: Vec<Id>,
    /// The name prefixes and suffixes that it got, innermost first.
    prefixes: Vec<String>,
    suffixes: Vec<String>,
}

/// All objects of the build, with lookup tables.
#[derive(Default)]
struct CandidateIndex {
    all: Vec<ReferenceCandidate>,
    /// Indices into `all` by previous name.
    by_previous_name: HashMap<Arc<str>, Vec<usize>>,
    /// Indices into `all` by original namespace.
    by_original_namespace: HashMap<String, Vec<usize>>,
}

pub(super) fn update_references(
    collection: &mut ObjectCollection,
    references: &[NameReference],
) -> Result<()> {
    let index = CandidateIndex::new(collection);
    for (referrer, object) in index.all.iter().zip(collection.objects_mut()) {
        let original_gvk = &referrer.original().gvk;
        let subject_namespaces = service_account_namespaces(object)?;
        let role_ref_gvk = role_ref_kind(&object.node);
        for reference in references {
            for spec in reference
                .field_specs
                .iter()
                .filter(|spec| spec.applies_to(original_gvk))
            {
                let is_role_name = spec
                    .path
                    .ends_with(&["roleRef".to_owned(), "name".to_owned()]);
                let resolver = ReferenceResolver {
                    index: &index,
                    referrer,
                    subject_namespaces: &subject_namespaces,
                    target_gvk: reference.target_gvk(),
                    role_ref_gvk: role_ref_gvk.as_ref().filter(|_| is_role_name),
                };

                descend(
                    &mut object.node,
                    &spec.path,
                    CreateMode::Nothing,
                    &mut |node| resolver.update_field(node),
                )?;
            }
        }
    }

    Ok(())
}

impl ReferenceCandidate {
    fn original(&self) -> &Id {
        self.previous.first().unwrap_or(&self.id)
    }
}

impl CandidateIndex {
    fn new(collection: &ObjectCollection) -> Self {
        let mut index = Self::default();
        for (position, object) in collection.objects().iter().enumerate() {
            let mut previous = object.all_ids();
            // The last id is the current one.
            previous.pop();
            let list = |key| {
                object
                    .annotation_list(key)
                    .into_iter()
                    .map(str::to_owned)
                    .collect()
            };

            let candidate = ReferenceCandidate {
                id: object.id(),
                previous,
                prefixes: list(PREFIXES),
                suffixes: list(SUFFIXES),
            };
            for id in &candidate.previous {
                let indices = index
                    .by_previous_name
                    .entry(Arc::clone(&id.name))
                    .or_default();
                if indices.last() != Some(&position) {
                    indices.push(position);
                }
            }

            let namespace = candidate.original().effective_namespace().to_owned();
            index
                .by_original_namespace
                .entry(namespace)
                .or_default()
                .push(position);
            index.all.push(candidate);
        }

        index
    }
}

/// Returns the namespaces of the service accounts among the subjects of a `RoleBinding`.
fn service_account_namespaces(object: &Object) -> Result<HashSet<String>> {
    let mut namespaces = HashSet::new();
    if object.kind() != "RoleBinding" {
        return Ok(namespaces);
    }
    let Some(Node::List(subjects)) = object.node.get("subjects") else {
        return Ok(namespaces);
    };

    for subject in &subjects.items {
        let Node::Map(map) = subject else {
            return Err(wrong_kind("a mapping", subject));
        };
        let (Some(namespace), Some(kind)) = (map.get("namespace"), map.get("kind")) else {
            continue;
        };

        let is_account = kind.text() == "ServiceAccount";
        if !is_string(kind) || (is_account && !is_string(namespace)) {
            return Err(invalid(
                "the kind or namespace of a subject is not a string",
            ));
        }

        if is_account {
            namespaces.insert(namespace.text().to_owned());
        }
    }

    Ok(namespaces)
}

/// Whether a node decodes to a string.
fn is_string(node: &Node) -> bool {
    let is_time = matches!(node, Node::Scalar(scalar) if scalar.tag == Tag::Timestamp);
    !is_time && json::from_node(node, RoundTrip::Skipped).is_ok_and(|data| data.is_string())
}

fn role_ref_kind(node: &Node) -> Option<Gvk> {
    let role = node.get("roleRef")?;
    let group = role.get("apiGroup")?;
    let kind = role.get("kind")?;
    Some(Gvk {
        group: group.text().into(),
        version: Arc::from(""),
        kind: kind.text().into(),
    })
}

/// Resolves and updates the references in one field.
struct ReferenceResolver<'a> {
    index: &'a CandidateIndex,
    /// The object that contains the field.
    referrer: &'a ReferenceCandidate,
    /// The other namespaces that the referrer can refer to, through its service account subjects.
    subject_namespaces: &'a HashSet<String>,
    /// The group, version and kind that the field refers to.
    target_gvk: [&'a str; 3],
    /// The kind in `roleRef`, if the field is `roleRef.name`.
    role_ref_gvk: Option<&'a Gvk>,
}

impl ReferenceResolver<'_> {
    /// Whether the referrer can refer to an object, judging by their namespaces.
    fn can_reach(&self, other: &Id) -> bool {
        let referrer = &self.referrer.id;
        referrer.is_cluster_scoped
            || other.is_cluster_scoped
            || other.effective_namespace() == referrer.effective_namespace()
            || self.subject_namespaces.contains(&*other.namespace)
    }

    /// Returns the reachable objects that previously had this name.
    fn find_by_previous_name(&self, name: &str) -> Vec<&ReferenceCandidate> {
        let indices = self.index.by_previous_name.get(name).into_iter().flatten();
        indices
            .map(|&position| &self.index.all[position])
            .filter(|candidate| self.can_reach(&candidate.id))
            .collect()
    }

    /// Updates a field that holds a name, a map with name and namespace, or a list of either.
    fn update_field(&self, node: &mut Node) -> Result<()> {
        match node {
            _ if node.is_null() => Ok(()),
            Node::Scalar(_) => self.update_name(node),
            Node::Map(map) => self.update_map(map),
            Node::List(list) => list.items.iter_mut().try_for_each(|item| match item {
                _ if item.is_null() => Ok(()),
                Node::Scalar(_) => self.update_name(item),
                Node::Map(map) => self.update_map(map),
                Node::List(_) => Err(wrong_kind("a string or a mapping", item)),
            }),
        }
    }

    fn update_name(&self, node: &mut Node) -> Result<()> {
        match self.select(
            node.text(),
            self.find_by_previous_name(node.text()),
            |a, b| a.name == b.name,
        )? {
            Some(id) if *id.name != *node.text() => set_scalar(node, &id.name, Tag::None),
            _ => Ok(()),
        }
    }

    fn update_map(&self, map: &mut Map) -> Result<()> {
        let Some(name) = map.get("name").map(|node| node.text().to_owned()) else {
            return Err(invalid("a name reference leads to a map without `name`"));
        };

        let mut candidates = self.find_by_previous_name(&name);
        if let Some(namespace) = map.get("namespace").map(Node::text) {
            // Match by original namespace. If no object started in this namespace, match by current
            // namespace.
            let mut origins = self
                .index
                .by_original_namespace
                .get(namespace)
                .into_iter()
                .flatten();
            let is_original_namespace =
                origins.any(|&position| self.can_reach(&self.index.all[position].id));
            candidates.retain(|candidate| {
                let id = if is_original_namespace {
                    candidate.original()
                } else {
                    &candidate.id
                };
                namespace != NO_NAMESPACE && id.effective_namespace() == namespace
            });
        }

        let is_equivalent = |a: &Id, b: &Id| a.name == b.name && a.namespace == b.namespace;
        let Some(id) = self.select(&name, candidates, is_equivalent)? else {
            return Ok(());
        };
        if *id.name == *name && id.namespace.is_empty() {
            return Ok(());
        }

        set_text(map, "name", &id.name);
        if !id.namespace.is_empty() {
            set_text(map, "namespace", &id.namespace);
        }

        Ok(())
    }

    /// Picks the object that `name` refers to. Several matches are fine if `is_equivalent` holds
    /// for them.
    fn select<'c>(
        &self,
        name: &str,
        mut candidates: Vec<&'c ReferenceCandidate>,
        is_equivalent: impl Fn(&Id, &Id) -> bool,
    ) -> Result<Option<&'c Id>> {
        candidates.retain(|candidate| self.is_candidate(candidate, name));
        // Prefer objects that got the same prefixes and suffixes as the referrer, because they went
        // through the same kustomizations. Compare leniently first, and strictly if a tie remains.
        if candidates.len() > 1 {
            candidates
                .retain(|candidate| affixes_match(candidate, self.referrer, same_ending_or_empty));
        }
        if candidates.len() > 1 {
            candidates.retain(|candidate| affixes_match(candidate, self.referrer, same_ending));
        }

        match candidates.as_slice() {
            [] => Ok(None),
            [first, rest @ ..] if rest.iter().all(|other| is_equivalent(&first.id, &other.id)) => {
                Ok(Some(&first.id))
            }
            _ => {
                let referrer = &self.referrer.id;
                Err(invalid(format!(
                    "several objects may be meant by the name `{name}` in `{referrer}`"
                )))
            }
        }
    }

    /// Whether an object previously had the name, has the right kind, and is visible to the
    /// referrer.
    fn is_candidate(&self, candidate: &ReferenceCandidate, name: &str) -> bool {
        let referrer = &self.referrer.id;
        let id = &candidate.id;
        let had_id = |matches: &dyn Fn(&Id) -> bool| candidate.previous.iter().any(matches);
        let had_kind = |gvk: [&str; 3]| had_id(&|previous| is_selected(previous.gvk.parts(), gvk));

        let had_name = had_id(&|previous| *previous.name == *name);
        let fits_role_ref = self.role_ref_gvk.is_none_or(|role| had_kind(role.parts()));
        // `can_reach` admits every object in the namespace of a subject. Of those, only service
        // accounts can be referred to from another namespace.
        let is_visible = referrer.is_cluster_scoped
            || id.is_cluster_scoped
            || &*id.gvk.kind == "ServiceAccount"
            || referrer.effective_namespace() == id.effective_namespace();

        had_name && had_kind(self.target_gvk) && fits_role_ref && is_visible
    }
}

/// Whether `lists_match` accepts both the prefixes and the suffixes of two objects.
fn affixes_match(
    left: &ReferenceCandidate,
    right: &ReferenceCandidate,
    lists_match: fn(&[String], &[String]) -> bool,
) -> bool {
    lists_match(&left.prefixes, &right.prefixes) && lists_match(&left.suffixes, &right.suffixes)
}

fn same_ending_or_empty(left: &[String], right: &[String]) -> bool {
    left.is_empty() || right.is_empty() || same_ending(left, right)
}

/// Whether the shorter list is the end of the longer one; an empty list only fits an empty one.
fn same_ending(left: &[String], right: &[String]) -> bool {
    let (short, long) = if left.len() <= right.len() {
        (left, right)
    } else {
        (right, left)
    };
    if short.is_empty() {
        long.is_empty()
    } else {
        long.ends_with(short)
    }
}
