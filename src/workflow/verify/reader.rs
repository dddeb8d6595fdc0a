//! Reads the Kubernetes API during one poll of `verify`. Each read has its own result, so one
//! missing permission does not hide the other objects. The reader also collects the objects to
//! watch and the errors that call for a retry.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::kubernetes::{
    ContainerInstance, KubeClient, ListRequest, LogRequest, ReadDetail, ReadRequest, WatchedObject,
};
use leeward_core::model::live::{ErrorReason, LiveData, ReadResult, RequestError};
use leeward_core::model::object::{ObjectId, PXC_GROUP};
use leeward_core::model::observed::PodState;
use leeward_core::verify::{FailingPod, PodHealth, explain_crash};
use serde_json::Value;

const LOG_TAIL_LINES: u64 = 4000;
const MAX_LOG_BYTES: usize = 1 << 20;

pub(super) struct PollReader<'a> {
    pub(super) client: &'a KubeClient,
    /// The namespace of the database cluster.
    pub(super) namespace: &'a str,
    /// The objects that were read so far.
    pub(super) cache: LiveData,
    /// The objects that were read for all clusters of the site.
    pub(super) prefetched: Option<&'a BTreeMap<ObjectId, ReadResult>>,
    /// The objects whose change should start the next poll.
    pub(super) watched: Vec<WatchedObject>,
    recorded_error: Option<RequestError>,
}

impl<'a> PollReader<'a> {
    pub(super) fn new(client: &'a KubeClient, namespace: &'a str) -> Self {
        Self {
            client,
            namespace,
            cache: LiveData::default(),
            prefetched: None,
            watched: Vec::new(),
            recorded_error: None,
        }
    }

    /// Returns the id of an object with API version `v1` in the cluster's namespace.
    pub(super) fn object_id(&self, group: &str, kind: &str, name: &str) -> ObjectId {
        ObjectId::namespaced(group, "v1", kind, self.namespace, name)
    }

    /// Reads the objects that are not in the cache yet.
    pub(super) fn load(&mut self, ids: impl IntoIterator<Item = ObjectId>, detail: ReadDetail) {
        let uncached: BTreeSet<ObjectId> = ids
            .into_iter()
            .filter(|id| !self.cache.objects.contains_key(id))
            .collect();
        let mut requests = Vec::new();
        for id in uncached {
            if let Some(result) = self.prefetched.and_then(|objects| objects.get(&id)) {
                self.cache.objects.insert(id, result.clone());
            } else {
                requests.push(ReadRequest { id, detail });
            }
        }
        self.cache.objects.extend(self.client.read(&requests));
    }

    pub(super) fn get(&mut self, id: &ObjectId) -> ReadResult {
        self.load([id.clone()], ReadDetail::Whole);
        self.cache.objects[id].clone()
    }

    /// Reads an object without using or updating the cache.
    pub(super) fn get_uncached(&self, id: &ObjectId) -> ReadResult {
        Self::new(self.client, self.namespace).get(id)
    }

    /// Lists the objects of one of the operator's kinds.
    pub(super) fn list_custom_resources(&mut self, kind: &str) -> Result<Vec<Value>, RequestError> {
        let listing = ListRequest::in_namespace(PXC_GROUP, "v1", kind, self.namespace);
        self.client
            .list(&listing)
            .inspect_err(|error| self.record_error(error))
    }

    /// Lists the pods that match a label selector, newest first.
    pub(super) fn list_pods(&self, selector: String) -> Result<Vec<PodState>, RequestError> {
        let listing = ListRequest {
            label_selector: Some(selector),
            ..ListRequest::in_namespace("", "v1", "Pod", self.namespace)
        };
        let mut pods: Vec<PodState> = self
            .client
            .list(&listing)?
            .iter()
            .map(PodState::from_value)
            .collect();

        pods.sort_by_key(|pod| Reverse(pod.meta.created_at));
        Ok(pods)
    }

    pub(super) fn read_log_tail(
        &self,
        pod: &PodState,
        container: &str,
        instance: ContainerInstance,
    ) -> Result<Vec<u8>, RequestError> {
        self.client.log(&LogRequest {
            namespace: pod.meta.namespace.clone(),
            pod: pod.meta.name.clone(),
            container: container.to_owned(),
            instance,
            tail_lines: Some(LOG_TAIL_LINES),
            limit_bytes: MAX_LOG_BYTES,
        })
    }

    /// Returns why a pod is failing, or `None` if it looks healthy.
    pub(super) fn read_pod_failure(&self, pod: &PodState, container: &str) -> Option<FailingPod> {
        match PodHealth::from_status(pod, container) {
            PodHealth::Healthy => None,
            PodHealth::CannotStart(failure) => Some(failure),
            PodHealth::Crashed {
                is_restarting: true,
            } => Some(self.read_crash(pod, container, ContainerInstance::Previous)),
            PodHealth::Crashed {
                is_restarting: false,
            } => Some(self.read_crash(pod, container, ContainerInstance::Current)),
        }
    }

    pub(super) fn read_crash(
        &self,
        pod: &PodState,
        container: &str,
        instance: ContainerInstance,
    ) -> FailingPod {
        explain_crash(
            pod,
            container,
            instance == ContainerInstance::Previous,
            self.read_log_tail(pod, container, instance),
        )
    }

    pub(super) fn watch(&mut self, id: &ObjectId, object: &Value) {
        self.watched.extend(WatchedObject::from_object(id, object));
    }

    /// Watches an object of the cache, if it exists.
    pub(super) fn watch_cached(&mut self, id: &ObjectId) {
        if let Some(ReadResult::Found(object)) = self.cache.objects.get(id) {
            self.watched.extend(WatchedObject::from_object(id, object));
        }
    }

    /// Keeps the first transient error, so that the poll is repeated. Errors of cached reads count
    /// automatically.
    pub(super) fn record_error(&mut self, error: &RequestError) {
        if is_transient(error) && self.recorded_error.is_none() {
            self.recorded_error = Some(error.clone());
        }
    }

    pub(super) fn first_transient_error(&self) -> Option<&RequestError> {
        self.recorded_error
            .as_ref()
            .or_else(|| self.cache.objects.values().find_map(transient_error))
    }

    /// Returns whether the API server responded to any cached read, even with "forbidden".
    pub(super) fn has_response(&self) -> bool {
        self.cache
            .objects
            .values()
            .any(|result| transient_error(result).is_none())
    }
}

/// Returns whether the same request may succeed in a later poll.
pub(super) fn is_transient(error: &RequestError) -> bool {
    matches!(
        error.reason,
        ErrorReason::Unreachable | ErrorReason::TimedOut | ErrorReason::CannotTell
    )
}

fn transient_error(result: &ReadResult) -> Option<&RequestError> {
    match result {
        ReadResult::Unread(error) if is_transient(error) => Some(error),
        _ => None,
    }
}
