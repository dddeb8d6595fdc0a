//! The Kubernetes adapter: reads, lists and watches objects, streams logs, forwards ports, and runs
//! server-side dry runs.
//!
//! Every read has one of three results: the object, a confirmed absence, or an error (see
//! [`leeward_core::model::live`]). A failed read is never reported as an absence. Only the `write` module
//! changes the cluster.
//!
//! This is the only module that uses `kube`. Its public methods block; async code stays inside.

mod access;
mod api_server;
mod batch;
mod config_error;
mod discovery;
mod dry_run;
mod forbidden;
mod known_kinds;
mod kubeconfig;
mod listing;
mod locate;
mod log;
mod port_forward;
mod read;
mod read_request;
mod request_label;
mod response;
mod send_error;
mod token;
mod transport;
mod watch;
mod write;

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join;
use leeward_core::failure::external;
use leeward_core::model::live::{ReadResult, RequestError, ResourceScope};
use leeward_core::model::object::ObjectId;
use leeward_core::model::port_forward::SiteAccess;
use leeward_core::redact::trace_sources;
use serde_json::Value;
use tokio::runtime::Runtime;

pub use access::{KubeOptions, is_in_pod};
use api_server::ApiServer;
use discovery::DiscoveryCache;
pub(crate) use discovery::OpenApiDocuments;
pub use dry_run::DryRunRequest;
pub use listing::{ListRequest, ListResult};
pub use log::{ContainerInstance, LogRequest};
pub use port_forward::PortForwards;
pub(crate) use port_forward::{ForwardError, PortForward};
pub use read_request::{ReadDetail, ReadRequest};
pub use watch::WatchedObject;
pub use write::CreateOutcome;

/// A blocking client for one API server.
pub struct KubeClient {
    /// `None` only during `drop`.
    runtime: Option<Runtime>,
    server: ApiServer,
    /// The context and the server, for messages.
    description: String,
    context: Option<String>,
    site: SiteAccess,
    forwards: PortForwards,
}

impl KubeClient {
    /// Creates a client from the kubeconfig or the pod's service account. Sends no request.
    pub fn connect(options: &KubeOptions) -> anyhow::Result<Self> {
        let no_runtime = |error| external(format!("no runtime for the cluster: {error}"));
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(no_runtime)?;
        match access::connect(options, &runtime) {
            Ok(access::Connection {
                transport,
                description,
                context,
            }) => Ok(Self {
                runtime: Some(runtime),
                server: ApiServer {
                    transport,
                    discovery: DiscoveryCache::default(),
                },
                description,
                context,
                site: options.site(),
                forwards: PortForwards::default(),
            }),
            Err(error) => {
                // As in `drop`: a credential plugin may still hang.
                runtime.shutdown_background();
                Err(error)
            }
        }
    }

    /// Restarts the time limit, for callers that do other work between connecting and reading.
    pub fn restart_time_limit(&mut self) {
        self.server.transport.restart_time_limit();
    }

    /// Sets the time limit for all further requests together, and starts it.
    pub fn set_time_limit(&mut self, time_limit: Duration) {
        self.server.transport.set_time_limit(time_limit);
    }

    pub fn time_limit(&self) -> Duration {
        self.server.transport.time_limit
    }

    /// Returns the kubeconfig context, or `None` for the service account of a pod.
    pub fn context(&self) -> Option<&str> {
        self.context.as_deref()
    }

    /// Makes the client use the port forwards of the whole command.
    pub fn share_forwards(&mut self, forwards: &PortForwards) {
        self.forwards = forwards.clone();
    }

    /// Returns the port forwards through which the storages of this site are reached.
    pub fn forwards(&self) -> &PortForwards {
        &self.forwards
    }

    pub fn site(&self) -> &SiteAccess {
        &self.site
    }

    /// Returns the context and the server, without credentials.
    pub fn describe(&self) -> String {
        self.description.clone()
    }

    /// Returns the scope of each object's kind, or `None` if discovery failed or the kind is not
    /// served.
    pub fn scopes(&self, ids: &[ObjectId]) -> BTreeMap<ObjectId, Option<ResourceScope>> {
        self.block_on(
            self.server
                .discovery
                .fetch_unknown(&self.server.transport, ids.iter()),
        );
        self.cached_scopes(ids)
    }

    /// Like [`Self::scopes`], but sends no request.
    pub fn cached_scopes(&self, ids: &[ObjectId]) -> BTreeMap<ObjectId, Option<ResourceScope>> {
        let scope = |id: &ObjectId| Some(self.server.discovery.resource(id).ok()??.scope);
        ids.iter().map(|id| (id.clone(), scope(id))).collect()
    }

    /// Reads every object, each with its own result.
    pub fn read(&self, reads: &[ReadRequest]) -> BTreeMap<ObjectId, ReadResult> {
        let results = self.block_on(read::read_all(&self.server, reads));
        self.read_owners(results.values().filter_map(ReadResult::found));
        results
    }

    /// Reads objects and OpenAPI v3 documents at the same time.
    pub fn read_with_schemas(
        &self,
        reads: &[ReadRequest],
        api_versions: &[String],
    ) -> (BTreeMap<ObjectId, ReadResult>, OpenApiDocuments) {
        self.block_on(join(
            read::read_all(&self.server, reads),
            discovery::fetch_openapi_documents(&self.server.transport, api_versions),
        ))
    }

    /// Returns all objects of a kind in a namespace or in the cluster.
    pub fn list(&self, request: &ListRequest) -> ListResult {
        self.list_all(std::slice::from_ref(request)).remove(0)
    }

    /// Runs list requests concurrently and returns their results in the same order.
    pub fn list_all(&self, requests: &[ListRequest]) -> Vec<ListResult> {
        let lists = self.block_on(listing::list_all(&self.server, requests));
        self.read_owners(lists.iter().flatten().flatten());
        lists
    }

    /// Reads objects by name and lists at the same time.
    pub fn read_and_list(
        &self,
        reads: &[ReadRequest],
        lists: &[ListRequest],
    ) -> (BTreeMap<ObjectId, ReadResult>, Vec<ListResult>) {
        let (results, lists) = self.block_on(join(
            read::read_all(&self.server, reads),
            listing::list_all(&self.server, lists),
        ));
        let listed = lists.iter().flatten().flatten();
        self.read_owners(results.values().filter_map(ReadResult::found).chain(listed));
        (results, lists)
    }

    /// Reads the live owners of the clusters among `objects`, if Git does not show where their
    /// settings come from. The secret filter hides such settings until an owner shows that they are
    /// public. If an owner cannot be read, the settings stay hidden.
    fn read_owners<'a>(&self, objects: impl Iterator<Item = &'a Value>) {
        trace_sources(objects, |ids| {
            let to_request = |id: &ObjectId| ReadRequest {
                id: id.clone(),
                detail: ReadDetail::Whole,
            };
            let requests: Vec<ReadRequest> = ids.iter().map(to_request).collect();
            let results = self.block_on(read::read_all(&self.server, &requests));
            (results.into_iter())
                .filter_map(|(id, result)| Some((id, result.found()?.clone())))
                .collect()
        });
    }

    /// Returns the last `limit_bytes` bytes of a log.
    pub fn log(&self, request: &LogRequest) -> Result<Vec<u8>, RequestError> {
        self.block_on(log::read_tail(&self.server.transport, request))
    }

    /// Streams logs concurrently. `on_chunk` receives the index of the request and the next bytes
    /// of its log. If a result is an error, the chunks already delivered are only the start of that
    /// log.
    pub fn stream_logs(
        &self,
        requests: &[LogRequest],
        on_chunk: &mut dyn FnMut(usize, &[u8]),
    ) -> Vec<Result<(), RequestError>> {
        self.block_on(log::stream_all(&self.server.transport, requests, on_chunk))
    }

    /// Returns each object as server-side apply would store it, without changing the cluster.
    pub fn dry_run(
        &self,
        requests: &[DryRunRequest],
    ) -> BTreeMap<ObjectId, Result<Value, RequestError>> {
        self.block_on(dry_run::apply_all(&self.server, requests))
    }

    /// Reads the OpenAPI v3 documents of API versions (`pxc.percona.com/v1`, `v1`).
    pub fn openapi_documents(&self, api_versions: &[String]) -> OpenApiDocuments {
        self.block_on(discovery::fetch_openapi_documents(
            &self.server.transport,
            api_versions,
        ))
    }

    /// Blocks until one of the objects changes, or for `max_wait`. Without permission to watch, it
    /// waits the full time.
    pub fn wait_for_change(&self, watched: &[WatchedObject], max_wait: Duration) {
        self.block_on(watch::wait_for_change(&self.server, watched, max_wait));
    }

    /// Creates an object unless one with its name exists.
    ///
    /// # Errors
    /// Fails if the request does. After a broken connection, the object may have been created
    /// anyway.
    pub fn create(&self, id: &ObjectId, object: &Value) -> Result<CreateOutcome, RequestError> {
        self.block_on(write::create(&self.server, id, object))
    }

    /// Sets one annotation of an object.
    ///
    /// # Errors
    /// Fails if the object does not exist or the request fails.
    pub fn annotate(&self, id: &ObjectId, name: &str, value: &str) -> Result<(), RequestError> {
        self.patch(
            id,
            &serde_json::json!({"metadata": {"annotations": {name: value}}}),
        )
    }

    /// Applies a merge patch. A `resourceVersion` in it that is outdated causes a conflict.
    pub fn patch(&self, id: &ObjectId, patch: &Value) -> Result<(), RequestError> {
        self.block_on(write::patch(&self.server, id, patch))
    }

    /// Deletes the object with this `uid`, if it exists. An object with the same name but another
    /// UID causes a conflict.
    pub fn delete(&self, id: &ObjectId, uid: &str) -> Result<(), RequestError> {
        self.block_on(write::delete(&self.server, id, uid))
    }

    /// Returns the number of requests sent so far, including retries.
    pub fn request_count(&self) -> usize {
        self.server.transport.request_count()
    }

    fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime
            .as_ref()
            .expect("the runtime is there until the drop")
            .block_on(future)
    }
}

impl Drop for KubeClient {
    fn drop(&mut self) {
        // A normal drop would wait for a DNS lookup or a credential plugin that hangs.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
