//! Lists the objects of a kind, following pagination.
//!
//! An incomplete list is an error, and a forbidden kind is never reported as not served. Secrets
//! are never listed.
//!
//! The URLs of common kinds are assumed. API discovery runs for them only after an error that could
//! mean that the server does not have the kind.

use futures_util::{StreamExt as _, stream};
use leeward_core::model::live::{ErrorReason, RequestError, ResourceScope};
use leeward_core::model::object::{ObjectId, api_version};
use leeward_core::model::percent::encode_segment;
use serde_json::Value;

use super::api_server::ApiServer;
use super::discovery::ServedResource;
use super::locate;
use super::request_label::RequestLabel;
use super::response::{self, ApiResponse, not_an_api_server};
use super::transport::{ApiRequest, ConnectionLimiter, MAX_IN_FLIGHT, Transport};

pub(super) const PAGE_SIZE: usize = 500;
/// How often a list is started if its continue token keeps expiring.
const MAX_ATTEMPTS: usize = 3;

/// Selects the objects to list.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct ListRequest {
    /// API group, empty for core kinds.
    pub group: String,
    /// API version without the group.
    pub version: String,
    pub kind: String,
    /// `None` selects all namespaces.
    pub namespace: Option<String>,
    /// A label selector, as for `kubectl --selector`.
    pub label_selector: Option<String>,
    /// A field selector, as for `kubectl --field-selector`.
    pub field_selector: Option<String>,
}

pub type ListResult = Result<Vec<Value>, RequestError>;

pub(super) struct ListPage {
    pub(super) items: Vec<Value>,
    /// Empty on the last page.
    pub(super) continue_token: String,
    /// The server's `remainingItemCount`, or 0 if it sent none.
    pub(super) remaining_count: usize,
}

struct ListOutcome {
    result: ListResult,
    /// Whether the error may mean that the kind is not served.
    needs_discovery: bool,
}

impl ListRequest {
    /// Selects all objects of a kind in a namespace.
    pub fn in_namespace(group: &str, version: &str, kind: &str, namespace: &str) -> Self {
        Self {
            group: group.to_owned(),
            version: version.to_owned(),
            kind: kind.to_owned(),
            namespace: Some(namespace.to_owned()),
            ..Self::default()
        }
    }

    /// Returns an id with an empty name, for looking up the kind.
    fn id(&self) -> ObjectId {
        let Self {
            group,
            version,
            kind,
            namespace,
            ..
        } = self.clone();

        ObjectId {
            group,
            version,
            kind,
            namespace,
            name: String::new(),
        }
    }
}

/// Runs the requests concurrently and returns their results in the same order.
pub(super) async fn list_all(server: &ApiServer, requests: &[ListRequest]) -> Vec<ListResult> {
    let ids: Vec<ObjectId> = requests.iter().map(ListRequest::id).collect();
    server
        .discovery
        .fetch_unknown(&server.transport, ids.iter())
        .await;

    let limiter = ConnectionLimiter::new(requests.len());
    let reads = requests
        .iter()
        .zip(&ids)
        .map(|(request, id)| limiter.run(list_one(server, request, id)));
    let outcomes: Vec<ListOutcome> = stream::iter(reads).buffered(MAX_IN_FLIGHT).collect().await;

    let doubtful_outcomes = ids
        .iter()
        .zip(&outcomes)
        .filter(|(_, outcome)| outcome.needs_discovery);
    server
        .discovery
        .fetch(
            &server.transport,
            doubtful_outcomes.map(|(id, _)| id.api_version()),
        )
        .await;

    ids.iter()
        .zip(outcomes)
        .map(|(id, outcome)| check_against_discovery(server, id, outcome))
        .collect()
}

/// Reports a kind as absent only if discovery confirms that it is not served.
fn check_against_discovery(server: &ApiServer, id: &ObjectId, outcome: ListOutcome) -> ListResult {
    if !outcome.needs_discovery {
        return outcome.result;
    }

    match outcome.result {
        Err(_) if matches!(server.discovery.resource(id), Ok(None)) => Err(locate::not_served(id)),
        // The list gave a 404, but discovery does not confirm it.
        Err(error) if error.reason == ErrorReason::Absent => Err(RequestError {
            reason: ErrorReason::CannotTell,
            ..error
        }),
        result => result,
    }
}

async fn list_one(server: &ApiServer, request: &ListRequest, id: &ObjectId) -> ListOutcome {
    let final_error = |error| ListOutcome {
        result: Err(error),
        needs_discovery: false,
    };
    if id.is_secret() {
        return final_error(RequestError::new(
            ErrorReason::NotRequested,
            "Secrets are never listed: each is asked for by its name",
        ));
    }

    let ServedResource {
        plural,
        scope,
        is_assumed,
    } = match server.discovery.resource(id) {
        Ok(Some(resource)) => resource,
        Ok(None) => return final_error(locate::not_served(id)),
        Err(error) => return final_error(error),
    };

    let namespace = if scope == ResourceScope::Namespaced {
        request.namespace.clone()
    } else {
        None
    };
    let path = locate::collection_path(id, &plural, namespace.as_deref());
    let label = RequestLabel::new("list", locate::rbac_resource(id, &plural), namespace);
    let result = fetch_all_pages(&server.transport, request, &path, &label).await;

    let needs_discovery = match result.as_ref().map_err(|error| error.reason) {
        Err(ErrorReason::Absent) => true,
        // Authorization comes first, so a kind that is not served can also result in a 403.
        Err(ErrorReason::Forbidden) => is_assumed,
        _ => false,
    };
    ListOutcome {
        result,
        needs_discovery,
    }
}

async fn fetch_all_pages(
    transport: &Transport,
    request: &ListRequest,
    path: &str,
    label: &RequestLabel,
) -> ListResult {
    let ListRequest {
        kind,
        label_selector,
        field_selector,
        ..
    } = request;
    let group_version = api_version(&request.group, &request.version);
    let parameter = |name: &str, value: &str| format!("&{name}={}", encode_segment(value));
    let mut selectors = String::new();
    if let Some(selector) = label_selector {
        selectors.push_str(&parameter("labelSelector", selector));
    }
    if let Some(selector) = field_selector {
        selectors.push_str(&parameter("fieldSelector", selector));
    }

    let mut objects = Vec::new();
    let mut continue_token = String::new();
    let mut attempts = 1;
    loop {
        let continuation = if continue_token.is_empty() {
            String::new()
        } else {
            parameter("continue", &continue_token)
        };
        let response = transport
            .send(&ApiRequest::get(format!(
                "{path}?limit={PAGE_SIZE}{selectors}{continuation}"
            )))
            .await?;

        // 410 means that the continue token has expired, so the list has to start again.
        if response.code == 410 && !continue_token.is_empty() && attempts < MAX_ATTEMPTS {
            objects.clear();
            continue_token.clear();
            attempts += 1;
            continue;
        }

        let page = parse_page(response::classify(&response, label), kind, &group_version)?;
        for item in page.items {
            objects.push(
                complete_item(item, request, &group_version).ok_or_else(|| not_a_list(kind))?,
            );
        }
        if page.continue_token.is_empty() {
            return Ok(objects);
        }

        continue_token = page.continue_token;
    }
}

pub(super) fn parse_page(
    response: ApiResponse,
    kind: &str,
    group_version: &str,
) -> Result<ListPage, RequestError> {
    let mut value = match response {
        // `Absent` is provisional here: `check_against_discovery` confirms or withdraws it.
        ApiResponse::NotFound(_) | ApiResponse::Bare404 => {
            return Err(RequestError {
                reason: ErrorReason::Absent,
                ..not_an_api_server()
            });
        }
        ApiResponse::Error(error) => return Err(error),
        ApiResponse::Value(value) => value,
    };

    let is_list =
        value["kind"] == format!("{kind}List").as_str() && value["apiVersion"] == group_version;
    // Mutable indexing would panic if the response is not an object. An empty list may have
    // `items: null`.
    let items = match value.get_mut("items").map_or_default(Value::take) {
        Value::Array(items) if is_list => items,
        Value::Null if is_list => Vec::new(),
        _ => return Err(not_a_list(kind)),
    };
    let metadata = &value["metadata"];
    let remaining_count = metadata["remainingItemCount"]
        .as_u64()
        .and_then(|count| usize::try_from(count).ok())
        .unwrap_or(0);

    Ok(ListPage {
        items,
        continue_token: metadata["continue"].as_str().unwrap_or_default().to_owned(),
        remaining_count,
    })
}

fn not_a_list(kind: &str) -> RequestError {
    RequestError::new(
        ErrorReason::CannotTell,
        format!("the answer is not a list of `{kind}`"),
    )
}

/// Adds `apiVersion` and `kind`, which list items may omit. Returns `None` if the item does not
/// match the request.
fn complete_item(mut item: Value, request: &ListRequest, group_version: &str) -> Option<Value> {
    if let Some(requested_namespace) = request.namespace.as_deref()
        && let Some(item_namespace) = item["metadata"]["namespace"].as_str()
        && item_namespace != requested_namespace
    {
        return None;
    }

    let fields = item.as_object_mut()?;
    for (field, expected) in [
        ("apiVersion", group_version),
        ("kind", request.kind.as_str()),
    ] {
        let value = fields.entry(field).or_insert_with(|| expected.into());
        if *value != expected {
            return None;
        }
    }
    Some(item)
}
