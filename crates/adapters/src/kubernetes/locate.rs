//! Maps an object id to its URL path, and checks that a response really is the requested object.

use leeward_core::model::live::{ErrorReason, RequestError, ResourceScope};
use leeward_core::model::object::ObjectId;
use leeward_core::model::percent::encode_segment;
use leeward_core::redact::Redactor;
use serde_json::{Map, Value, json};

use super::ReadDetail;
use super::api_server::ApiServer;
use super::discovery::ServedResource;
use super::request_label::RequestLabel;

/// The JSON pointer to the annotation in which `kubectl apply` and Argo CD keep what they last
/// applied. For a Secret, it contains the values.
const LAST_APPLIED: &str =
    "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ObjectAddress {
    /// The resource as RBAC names it, such as `perconaxtradbclusters.pxc.percona.com`.
    pub(super) resource: String,
    /// `None` for a cluster-scoped object.
    pub(super) namespace: Option<String>,
    pub(super) path: String,
    /// The path that lists this kind across all namespaces.
    pub(super) all_namespaces_path: String,
    /// Whether the path comes from leeward's table of common kinds instead of API discovery.
    pub(super) is_assumed: bool,
}

impl ObjectAddress {
    /// Returns the path of the objects of its kind in its namespace.
    pub(super) fn collection_path(&self) -> &str {
        self.path.rsplit_once('/').map_or("", |(parent, _)| parent)
    }

    /// Describes a request for this object, for error messages.
    pub(super) fn label(
        &self,
        verb: &'static str,
        id: &ObjectId,
        redactor: Redactor,
    ) -> RequestLabel {
        let label = RequestLabel::new(verb, self.resource.clone(), self.namespace.clone());
        RequestLabel {
            may_quote_server: !id.is_secret(),
            redactor,
            ..label
        }
    }

    /// Checks that `value` has the kind, version, namespace and name of `id`.
    ///
    /// If only metadata was requested, everything else is removed, including the values in the
    /// last-applied annotation.
    pub(super) fn validate_object(
        &self,
        mut value: Value,
        id: &ObjectId,
        detail: ReadDetail,
    ) -> Result<Value, RequestError> {
        let text = |pointer: &str| {
            value
                .pointer(pointer)
                .and_then(Value::as_str)
                .unwrap_or_default()
        };
        let type_meta = (text("/apiVersion"), text("/kind"));
        // The server sends a metadata-only response under a generic kind.
        let is_metadata_response = detail == ReadDetail::MetadataOnly
            && type_meta == ("meta.k8s.io/v1", "PartialObjectMetadata");
        let has_requested_kind =
            is_metadata_response || type_meta == (id.api_version().as_str(), id.kind.as_str());
        let namespace = self.namespace.as_deref().unwrap_or_default();
        if !has_requested_kind
            || text("/metadata/name") != id.name
            || text("/metadata/namespace") != namespace
        {
            let message = "the answer is another object than the requested one";
            return Err(RequestError::new(ErrorReason::CannotTell, message));
        }

        if detail == ReadDetail::Whole {
            return Ok(value);
        }
        if let Some(Value::String(applied)) = value.pointer_mut(LAST_APPLIED) {
            *applied = mask_secret_values(applied);
        }

        Ok(json!({"apiVersion": id.api_version(), "kind": id.kind, "metadata": value["metadata"]}))
    }
}

/// Masks the values under `data` and `stringData` in a last-applied annotation. If the annotation
/// cannot be parsed, all of it is dropped.
fn mask_secret_values(applied: &str) -> String {
    let Ok(Value::Object(mut object)) = serde_json::from_str(applied) else {
        return String::new();
    };

    for field in ["data", "stringData"] {
        if let Some(Value::Object(values)) = object.get_mut(field) {
            values.values_mut().for_each(|value| *value = "***".into());
        }
    }

    // A nested last-applied annotation could contain the values again.
    if let Some(annotations) = object
        .get_mut("metadata")
        .and_then(|metadata| metadata.get_mut("annotations"))
    {
        *annotations = Value::Object(Map::new());
    }

    Value::Object(object).to_string()
}

/// Returns the address of an object, or `None` if its kind is not served.
pub(super) fn address_of(
    server: &ApiServer,
    id: &ObjectId,
) -> Result<Option<ObjectAddress>, RequestError> {
    if [&id.version, &id.kind, &id.name]
        .into_iter()
        .any(String::is_empty)
    {
        let message = "the object has no `apiVersion`, `kind` or `metadata.name`";
        return Err(RequestError::new(ErrorReason::Rejected, message));
    }

    // In a URL, these names would address something else.
    if [".", ".."].contains(&id.name.as_str()) {
        return Err(RequestError::new(
            ErrorReason::Rejected,
            format!("`{}` is not a valid object name", id.name),
        ));
    }

    let Some(ServedResource {
        plural,
        scope,
        is_assumed,
    }) = server.discovery.resource(id)?
    else {
        return Ok(None);
    };

    let namespace = id
        .namespace
        .clone()
        .filter(|name| scope == ResourceScope::Namespaced && !name.is_empty());
    if scope == ResourceScope::Namespaced && namespace.is_none() {
        let error = RequestError::new(ErrorReason::CannotTell, "its namespace is not known");
        return Err(error.hint("`metadata.namespace` in Git"));
    }

    let path = format!(
        "{}/{}",
        collection_path(id, &plural, namespace.as_deref()),
        encode_segment(&id.name)
    );
    let all_namespaces_path = collection_path(id, &plural, None);

    Ok(Some(ObjectAddress {
        resource: rbac_resource(id, &plural),
        namespace,
        path,
        all_namespaces_path,
        is_assumed,
    }))
}

pub(super) fn not_served(id: &ObjectId) -> RequestError {
    RequestError::new(
        ErrorReason::Absent,
        format!(
            "the API server does not know kind `{}` of `{}`",
            id.kind,
            id.api_version()
        ),
    )
}

/// Returns the path that lists a kind in `namespace`, or in all namespaces.
pub(super) fn collection_path(id: &ObjectId, plural: &str, namespace: Option<&str>) -> String {
    let group_path = if id.group.is_empty() {
        "/api".to_owned()
    } else {
        format!("/apis/{}", encode_segment(&id.group))
    };
    let namespace_path =
        namespace.map_or_default(|name| format!("/namespaces/{}", encode_segment(name)));

    format!(
        "{group_path}/{}{namespace_path}/{}",
        encode_segment(&id.version),
        encode_segment(plural)
    )
}

/// Returns the resource name with its API group, as used in RBAC messages.
pub(super) fn rbac_resource(id: &ObjectId, plural: &str) -> String {
    if id.group.is_empty() {
        plural.to_owned()
    } else {
        format!("{plural}.{}", id.group)
    }
}
