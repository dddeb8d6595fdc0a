//! An identity as a place on the server, its resource, its namespace, its path; and whether an answer is the object that has it.
//! Must never make a path that leads to another object, nor let another object, or half a one, pass for the one asked for.

use serde_json::{Map, Value, json};

use super::answer::Label;
use super::discovery::Resource;
use super::{Cluster, How};
use crate::model::live::{Reason, Scope, Trouble};
use crate::model::object::ObjectId;
use crate::model::percent::segment;
use crate::redact::Redactor;

/// The annotation in which `kubectl apply` and Argo CD keep what they last applied.
const LAST_APPLIED: &str = "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration";

/// Where an object is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Located {
    /// `perconaxtradbclusters.pxc.percona.com`.
    pub(super) resource: String,
    /// Its namespace, where it has one.
    pub(super) namespace: Option<String>,
    /// Its path.
    pub(super) path: String,
    /// The path of all objects of its kind.
    pub(super) kind_path: String,
    /// Whether this was assumed instead of asking the server.
    pub(super) is_guess: bool,
}

impl Located {
    /// Returns the path of the objects of its kind in its namespace.
    pub(super) fn place_path(&self) -> &str {
        self.path.rsplit_once('/').map_or("", |(place, _)| place)
    }

    /// Returns what is asked of its object, for messages.
    pub(super) fn label(&self, verb: &'static str, id: &ObjectId, redactor: Redactor) -> Label {
        let label = Label::read(verb, self.resource.clone(), self.namespace.clone());
        Label { is_quoted: !id.is_secret(), redactor, ..label }
    }

    /// Returns an answer as the object that was asked for: kind, version, namespace and name have to be the same.
    pub(super) fn claim(&self, mut value: Value, id: &ObjectId, how: How) -> Result<Value, Trouble> {
        let text = |pointer: &str| value.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
        let kind = (text("/apiVersion"), text("/kind"));
        let is_kind = kind == (id.api_version().as_str(), id.kind.as_str())
            || how == How::MetadataOnly && kind == ("meta.k8s.io/v1", "PartialObjectMetadata");
        let namespace = self.namespace.as_deref().unwrap_or_default();
        if !is_kind || text("/metadata/name") != id.name || text("/metadata/namespace") != namespace {
            let fact = "the answer is another object than the requested one";
            return Err(Trouble::new(Reason::CannotTell, fact));
        }
        if how == How::Whole {
            return Ok(value);
        }
        if let Some(Value::String(applied)) = value.pointer_mut(LAST_APPLIED) {
            *applied = without_values(applied);
        }
        Ok(json!({"apiVersion": id.api_version(), "kind": id.kind, "metadata": value["metadata"]}))
    }
}

/// Returns an applied object as text, `***` for every value under `data` and `stringData`, and no annotations.
fn without_values(applied: &str) -> String {
    let Ok(Value::Object(mut object)) = serde_json::from_str(applied) else { return String::new() };
    for field in ["data", "stringData"] {
        if let Some(Value::Object(values)) = object.get_mut(field) {
            values.values_mut().for_each(|value| *value = "***".into());
        }
    }
    // An annotation of an annotation could hold the same values once more.
    if let Some(annotations) = object.get_mut("metadata").and_then(|metadata| metadata.get_mut("annotations")) {
        *annotations = Value::Object(Map::new());
    }
    Value::Object(object).to_string()
}

/// Returns where an object is; `None` where its kind is not served.
pub(super) fn object(cluster: &Cluster, id: &ObjectId) -> Result<Option<Located>, Trouble> {
    if [&id.version, &id.kind, &id.name].into_iter().any(String::is_empty) {
        let fact = "the object has no `apiVersion`, `kind` or `metadata.name`";
        return Err(Trouble::new(Reason::Rejected, fact));
    }
    if [".", ".."].contains(&id.name.as_str()) {
        return Err(Trouble::new(Reason::Rejected, format!("`{}` is not a valid object name", id.name)));
    }
    let Some(Resource { plural, scope, is_guess }) = cluster.discovery.resource(id)? else { return Ok(None) };
    let namespace = id.namespace.clone().filter(|name| scope == Scope::Namespaced && !name.is_empty());
    if scope == Scope::Namespaced && namespace.is_none() {
        let trouble = Trouble::new(Reason::CannotTell, "its namespace is not known");
        return Err(trouble.hint("`metadata.namespace` in Git"));
    }
    let path = format!("{}/{}", place(id, &plural, namespace.as_deref()), segment(&id.name));
    let kind_path = place(id, &plural, None);
    Ok(Some(Located { resource: resource(id, &plural), namespace, path, kind_path, is_guess }))
}

/// Returns that the kind of an object is not served.
pub(super) fn not_served(id: &ObjectId) -> Trouble {
    Trouble::new(Reason::Absent, format!("the API server does not know kind `{}` of `{}`", id.kind, id.api_version()))
}

/// Returns the path of the objects of a kind, in a namespace or in all.
pub(super) fn place(id: &ObjectId, plural: &str, namespace: Option<&str>) -> String {
    let top = if id.group.is_empty() { "/api".to_owned() } else { format!("/apis/{}", segment(&id.group)) };
    let place = namespace.map(|name| format!("/namespaces/{}", segment(name))).unwrap_or_default();
    format!("{top}/{}{place}/{}", segment(&id.version), segment(plural))
}

/// Returns a kind as rules of RBAC name it.
pub(super) fn resource(id: &ObjectId, plural: &str) -> String {
    if id.group.is_empty() { plural.to_owned() } else { format!("{plural}.{}", id.group) }
}
