//! Finds and reads a `PerconaXtraDBCluster` on an API server. An ambiguous name is an error.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use leeward_adapters::kubernetes::{KubeClient, ListRequest, ReadDetail, ReadRequest};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::model::drill::source_of;
use leeward_core::model::live::{ReadResult, RequestError};
use leeward_core::model::object::{BACKUP_KIND, ObjectId, PXC_GROUP, PXC_KIND};
use leeward_core::model::observed::{BackupObject, ClusterState, Meta};
use leeward_core::model::selector::Selector;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use serde_json::Value;

#[derive(Clone)]
pub(crate) struct NamespacedName {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

/// Resolves a `[ROOT:][NAMESPACE/]NAME` selector. Without a selector, the API server has to have
/// exactly one cluster. `ROOT` names a folder in Git, so it is ignored here.
///
/// # Errors
/// Refuses several selectors, and a selector without a namespace that does not match exactly one
/// cluster.
pub(crate) fn find(client: &KubeClient, selectors: &[String]) -> anyhow::Result<NamespacedName> {
    let selector = match selectors {
        [] => None,
        [only] => Some(Selector::new(only).without_root),
        _ => {
            return Err(refused("only one cluster can be diagnosed at a time")
                .hint(cluster_hint())
                .into());
        }
    };

    // The namespace `-` means that Git does not specify one.
    let selector = selector.map(|name| name.strip_prefix("-/").unwrap_or(name));
    if let Some((namespace, name)) = selector.and_then(|selector| selector.split_once('/')) {
        return Ok(NamespacedName {
            namespace: namespace.to_owned(),
            name: name.to_owned(),
        });
    }

    let clusters = list_clusters(client).context("failed to find the cluster")?;
    let matching: Vec<_> = clusters
        .iter()
        .filter(|cluster| selector.is_none_or(|name| cluster.name == name))
        .cloned()
        .collect();
    let message = match (matching.as_slice(), selector) {
        ([only], _) => return Ok(only.clone()),
        ([], Some(name)) => format!(
            "there is no cluster `{name}`{}",
            describe_clusters(&clusters)
        ),
        ([], None) => "there is no cluster".to_owned(),
        (several, _) => format!("several clusters match{}", describe_clusters(several)),
    };

    Err(refused(message).hint(cluster_hint()).into())
}

/// The Backups of each namespace, or the reason why they were not listed.
type BackupLists<'a, T> = BTreeMap<&'a str, Result<T, RequestError>>;

/// Reads clusters, and lists the Backups of each namespace once, all at the same time.
pub(super) fn read_with_backups<'a, T>(
    client: &KubeClient,
    clusters: &[ReadRequest],
    namespaces: impl IntoIterator<Item = &'a str>,
    parse: impl Fn(&[Value]) -> T,
) -> (BTreeMap<ObjectId, ReadResult>, BackupLists<'a, T>) {
    let namespaces = BTreeSet::from_iter(namespaces);
    let to_request = |namespace| ListRequest::in_namespace(PXC_GROUP, "v1", BACKUP_KIND, namespace);
    let requests: Vec<_> = namespaces.iter().copied().map(to_request).collect();

    let (readings, lists) = client.read_and_list(clusters, &requests);
    let parsed = lists.into_iter().map(|list| Ok(parse(&list?)));
    (readings, namespaces.into_iter().zip(parsed).collect())
}

/// Reads a cluster and all Backups in its namespace. Returns `None` if the cluster does not exist.
pub(crate) fn read(
    client: &KubeClient,
    namespace: &str,
    name: &str,
) -> anyhow::Result<Option<(ClusterState, Vec<BackupObject>)>> {
    let requests = [cluster_request(namespace, name)];
    let (readings, lists) = read_with_backups(client, &requests, [namespace], <[Value]>::to_vec);
    let to_failure =
        |error: &RequestError| external(&error.message).optional_hint(error.hint.clone());
    let state = match readings.values().next() {
        Some(ReadResult::Found(value)) => ClusterState::from_value(value),
        Some(ReadResult::Unread(error)) => {
            return Err(to_failure(error)).context("failed to read the cluster");
        }
        Some(ReadResult::Absent(_)) | None => return Ok(None),
    };

    let backups = lists[namespace]
        .as_ref()
        .map_err(to_failure)
        .context("failed to list the Backups")?;
    let backups = BackupObject::from_namespace_list(backups, &state.cr_version);
    Ok(Some((state, backups)))
}

/// Returns the error for a cluster that does not exist. It names the existing clusters, if they can
/// be listed.
pub(crate) fn not_found_error(client: &KubeClient, namespace: &str, name: &str) -> Failure {
    let clusters = list_clusters(client).unwrap_or_default();
    refused(format!(
        "there is no {PXC_KIND} `{namespace}/{name}`{}",
        describe_clusters(&clusters)
    ))
    .hint(cluster_hint())
}

pub(super) fn cluster_hint() -> Hint {
    Hint::flag(Flag::CLUSTER, placeholder("NAMESPACE/NAME"))
}

/// Returns the cluster objects of all namespaces.
pub(crate) fn list_objects(client: &KubeClient) -> Result<Vec<Value>, RequestError> {
    list_in(client, [None])
}

/// Returns the cluster objects of `namespaces`, where `None` selects all. Every search for clusters
/// uses this list. It omits the copy of a drill, which is temporary and has no backups.
pub(super) fn list_in<'a>(
    client: &KubeClient,
    namespaces: impl IntoIterator<Item = Option<&'a str>>,
) -> Result<Vec<Value>, RequestError> {
    let to_request = |namespace: Option<&str>| ListRequest {
        namespace: namespace.map(str::to_owned),
        ..ListRequest::in_namespace(PXC_GROUP, "v1", PXC_KIND, "")
    };
    let requests: Vec<ListRequest> = namespaces.into_iter().map(to_request).collect();

    let mut objects = Vec::new();
    for list in client.list_all(&requests) {
        objects.extend(list?);
    }
    objects.retain(|object| source_of(object).is_none());
    Ok(objects)
}

/// Like [`list_objects`], for a command whose user can name a cluster instead.
pub(crate) fn list_candidates(client: &KubeClient) -> Result<Vec<Value>, Failure> {
    list_objects(client).map_err(|error| external(error.message).hint(cluster_hint()))
}

pub(crate) fn list_clusters(client: &KubeClient) -> Result<Vec<NamespacedName>, Failure> {
    let objects = list_candidates(client)?;
    let to_name = |object| {
        let meta = Meta::from_object(object);
        NamespacedName {
            namespace: meta.namespace,
            name: meta.name,
        }
    };
    Ok(objects.iter().map(to_name).collect())
}

/// Formats clusters as the end of an error message.
fn describe_clusters(clusters: &[NamespacedName]) -> String {
    let names: Vec<String> = clusters
        .iter()
        .map(|cluster| format!("`{}/{}`", cluster.namespace, cluster.name))
        .collect();
    if names.is_empty() {
        String::new()
    } else {
        format!("; there are {}", names.join(", "))
    }
}

pub(crate) fn cluster_request(namespace: &str, name: &str) -> ReadRequest {
    ReadRequest {
        id: ObjectId::namespaced(PXC_GROUP, "v1", PXC_KIND, namespace, name),
        detail: ReadDetail::Whole,
    }
}
