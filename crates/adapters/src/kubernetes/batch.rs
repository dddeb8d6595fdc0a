//! An optimization for `read`: fetches many objects of one kind with a single list request.
//!
//! A batch never shows that an object is absent. Anything that it misses, even because listing is
//! forbidden, is then requested by name. Secrets are never batched, because that would download
//! Secrets that were not requested.

use std::collections::BTreeMap;

use leeward_core::model::object::ObjectId;
use leeward_core::model::percent::encode_segment;
use leeward_core::redact::Redactor;
use serde_json::Value;

use super::ReadDetail;
use super::listing::{self, ListPage, PAGE_SIZE};
use super::read::ObjectToRead;
use super::transport::{ApiRequest, Transport, run_concurrently};

/// A namespace is listed if at least this many objects of one kind are wanted from it.
const MIN_NAMESPACE_BATCH: usize = 16;
/// All namespaces are listed at once if the smaller groups of a kind add up to this many objects.
const MIN_CLUSTER_BATCH: usize = 48;
/// Paging stops when it would download more than about this many items for each object still
/// missing.
const MAX_ITEMS_PER_WANTED_OBJECT: usize = 8;

/// The objects that one list request should return.
pub(super) struct ReadBatch<'a> {
    /// The URL path of the collection.
    path: String,
    /// The wanted objects, by namespace and name.
    objects: BTreeMap<(&'a str, &'a str), &'a ObjectToRead<'a>>,
}

impl ReadBatch<'_> {
    /// Returns whether the batch has this very request. One for only the metadata of the same
    /// object is a different request.
    pub(super) fn contains(&self, object: &ObjectToRead<'_>) -> bool {
        let Some(namespace) = object.address.namespace.as_deref() else {
            return false;
        };
        let member = self
            .objects
            .get(&(namespace, object.request.id.name.as_str()));
        member.is_some_and(|member| {
            member.request == object.request && member.address.path == object.address.path
        })
    }
}

/// Groups objects into batches. Objects in groups that are too small are left out.
pub(super) fn group<'a>(objects: &'a [ObjectToRead<'a>]) -> Vec<ReadBatch<'a>> {
    // Group by kind and namespace. The path that lists a kind in all namespaces identifies the
    // kind.
    let mut by_namespace: BTreeMap<(&str, &str), ReadBatch<'a>> = BTreeMap::new();
    for object in objects {
        let ObjectToRead { request, address } = object;
        if request.detail != ReadDetail::Whole || request.id.is_secret() {
            continue;
        }
        let Some(namespace) = &address.namespace else {
            continue;
        };

        let entry = by_namespace.entry((&address.all_namespaces_path, namespace));
        let batch = entry.or_insert_with(|| ReadBatch {
            path: address.collection_path().to_owned(),
            objects: BTreeMap::new(),
        });
        batch.objects.insert((namespace, &request.id.name), object);
    }

    // A large group gets its own request. The small groups of a kind are pooled across namespaces.
    let mut batches: Vec<ReadBatch<'a>> = Vec::new();
    let mut cluster_wide: BTreeMap<&str, ReadBatch<'a>> = BTreeMap::new();
    for ((all_namespaces_path, _), batch) in by_namespace {
        if batch.objects.len() >= MIN_NAMESPACE_BATCH {
            batches.push(batch);
        } else {
            let combined = cluster_wide
                .entry(all_namespaces_path)
                .or_insert_with(|| ReadBatch {
                    path: all_namespaces_path.to_owned(),
                    objects: BTreeMap::new(),
                });
            combined.objects.extend(batch.objects);
        }
    }

    batches.extend(
        cluster_wide
            .into_values()
            .filter(|batch| batch.objects.len() >= MIN_CLUSTER_BATCH),
    );
    batches
}

/// Returns the wanted objects that the batches found.
pub(super) async fn read_all(
    transport: &Transport,
    batches: &[ReadBatch<'_>],
) -> BTreeMap<ObjectId, Value> {
    let reads = batches.iter().map(|batch| read_batch(transport, batch));
    run_concurrently(reads)
        .await
        .into_iter()
        .flatten()
        .collect()
}

async fn read_batch(transport: &Transport, batch: &ReadBatch<'_>) -> Vec<(ObjectId, Value)> {
    let mut found_objects = Vec::new();
    let mut continue_token = String::new();
    while let Some(page) = fetch_page(transport, batch, &continue_token).await {
        found_objects.extend(
            page.items
                .into_iter()
                .filter_map(|item| take_if_wanted(item, batch)),
        );
        let missing_count = batch.objects.len().saturating_sub(found_objects.len());

        let is_last_page = page.continue_token.is_empty();
        let is_cheaper_by_name =
            page.remaining_count > PAGE_SIZE + missing_count * MAX_ITEMS_PER_WANTED_OBJECT;
        if is_last_page || missing_count == 0 || is_cheaper_by_name {
            break;
        }

        continue_token = page.continue_token;
    }

    found_objects
}

/// Returns `None` after any error. There are no retries, because reading by name is the fallback.
async fn fetch_page(
    transport: &Transport,
    batch: &ReadBatch<'_>,
    continue_token: &str,
) -> Option<ListPage> {
    // All objects of a batch have the same kind, so any of them can describe the request.
    let ObjectToRead { request, address } = batch.objects.values().next()?;
    let continuation = if continue_token.is_empty() {
        String::new()
    } else {
        format!("&continue={}", encode_segment(continue_token))
    };
    let api_request = ApiRequest {
        allows_retry: false,
        ..ApiRequest::get(format!("{}?limit={PAGE_SIZE}{continuation}", batch.path))
    };
    let response = transport
        .execute(
            &api_request,
            &address.label("list", &request.id, Redactor::default()),
        )
        .await;

    listing::parse_page(response, &request.id.kind, &request.id.api_version()).ok()
}

/// Returns a list item with its id if it is one of the objects of the batch.
fn take_if_wanted(mut item: Value, batch: &ReadBatch<'_>) -> Option<(ObjectId, Value)> {
    let metadata = |name: &str| item["metadata"][name].as_str().unwrap_or_default();
    let ObjectToRead { request, address } = *batch
        .objects
        .get(&(metadata("namespace"), metadata("name")))?;
    let id = request.id.clone();

    let fields = item.as_object_mut()?;
    // Items of built-in kinds omit these fields.
    fields
        .entry("apiVersion")
        .or_insert_with(|| id.api_version().into());
    fields
        .entry("kind")
        .or_insert_with(|| id.kind.as_str().into());

    let object = address.validate_object(item, &id, ReadDetail::Whole).ok()?;
    Some((id, object))
}
