//! Forwards connections to a Service through the API server, as `kubectl port-forward` does.
//!
//! The local end is a Unix socket in a private folder. So other users of the machine cannot connect,
//! and a client keeps the Service's host name and port for TLS and signatures.
//!
//! If the Service has no ready pod or lacks the port, the storage is down. If it does not exist,
//! has no selector, or refuses or breaks the forward, leeward cannot tell.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use futures_util::future::{Either, select};
use futures_util::{StreamExt as _, stream};
use kube::api::Portforwarder;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::percent::encode_segment;
use leeward_core::model::port_forward::{Backend, BackendError, ServicePort, SiteAccess};
use leeward_core::redact::{Resolved, secret_filter};
use serde_json::Value;
use tempfile::TempDir;
use tokio::io::copy_bidirectional_with_sizes;
use tokio::net::{UnixListener, UnixStream};
use tokio::runtime::Runtime;
use tokio::sync::oneshot;

use super::request_label::RequestLabel;
use super::response::ApiResponse;
use super::transport::{ApiRequest, Transport};
use super::{KubeOptions, access, is_in_pod};
use crate::errors::to_external_failure;
use crate::threads::memo::Memo;

const BUFFER_BYTES: usize = 64 * 1024;
/// How long a failure is reused, so that a check of many backups asks and waits only once.
const FAILURE_LIFETIME: Duration = Duration::from_secs(5);

/// What a command has learned about reaching Services: its connections for port forwards, and the
/// names that this machine looks up too slowly. Clones share it.
#[derive(Clone, Default)]
pub struct PortForwards {
    sites: Arc<Memo<SiteAccess, Result<Site, ForwardError>>>,
    /// The servers, as `host:port`, whose DNS lookup has timed out.
    slow_lookups: Arc<Mutex<BTreeSet<String>>>,
}

/// The reason why no port is forwarded.
#[derive(Debug, Clone)]
pub(crate) enum ForwardError {
    /// The site has no such Service.
    Absent(String),
    /// The Service has no ready pod or lacks the port, so the pods of the site cannot connect to it
    /// either.
    Outage(String),
    /// The forward was refused or has failed, which says nothing about the Service.
    Failed(RequestError),
}

/// A socket whose connections lead to a Service. It closes when it is dropped.
pub(crate) struct PortForward {
    /// The Service and its context, for messages.
    description: String,
    socket: PathBuf,
    last_error: Arc<Mutex<Option<ForwardError>>>,
    _folder: TempDir,
    _stop: oneshot::Sender<()>,
}

/// The connection to one API server, which all forwards to it share.
struct Site {
    /// `None` only during `drop`.
    runtime: Option<Runtime>,
    transport: Transport,
    /// `None` for the service account of a pod.
    context: Option<String>,
    last_attempts: Mutex<BTreeMap<ServicePort, Attempt>>,
}

/// An attempt to connect to a Service.
struct Attempt {
    backend: Result<Backend, ForwardError>,
    ended: Instant,
}

impl PortForwards {
    pub(crate) fn is_lookup_slow(&self, server: &str) -> bool {
        lock(&self.slow_lookups).contains(server)
    }

    pub(crate) fn record_slow_lookup(&self, server: String) {
        lock(&self.slow_lookups).insert(server);
    }

    /// Tests that a port can be forwarded, and then accepts connections on a thread of its own.
    pub(crate) fn open(
        &self,
        access: &SiteAccess,
        service: &ServicePort,
        timeout: Duration,
    ) -> Result<PortForward, ForwardError> {
        let (sender, receiver) = mpsc::channel();
        let sites = Arc::clone(&self.sites);
        let access = access.clone();
        let service = service.clone();

        // The caller may be inside another runtime, where this one cannot block.
        thread::spawn(move || {
            let site = sites.get_or_init(access.clone(), || Site::connect(&access));
            match &*site {
                Ok(site) => site
                    .runtime()
                    .block_on(site.serve(&service, timeout, sender)),
                Err(error) => drop(sender.send(Err(error.clone()))),
            }
        });
        receiver.recv().expect("the thread always answers")
    }
}

impl PortForward {
    pub(crate) fn description(&self) -> &str {
        &self.description
    }

    pub(crate) fn socket(&self) -> &Path {
        &self.socket
    }

    /// Returns why the last connection has failed. The client of the socket only sees it close.
    pub(crate) fn last_error(&self) -> Option<ForwardError> {
        lock(&self.last_error).clone()
    }
}

impl Site {
    fn connect(access: &SiteAccess) -> Result<Self, ForwardError> {
        let options = KubeOptions {
            context: access.context.clone(),
            kubeconfig: access.kubeconfig.clone(),
            ..KubeOptions::default()
        };
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| failed(format!("cannot start a runtime: {error}")))?;
        let connection = access::connect(&options, &runtime).map_err(|error| {
            let failure = to_external_failure(&error);
            let error = RequestError::new(ErrorReason::CannotTell, failure.message);
            ForwardError::Failed(error.optional_hint(failure.hint))
        })?;

        if let Some(context) = &connection.context {
            secret_filter().declare_context(context);
        }
        let mut transport = connection.transport;
        // A forward can last for hours, so each attempt has its own limit instead.
        transport.set_time_limit(Duration::MAX);
        Ok(Self {
            context: connection.context,
            runtime: Some(runtime),
            transport,
            last_attempts: Mutex::default(),
        })
    }

    fn runtime(&self) -> &Runtime {
        self.runtime
            .as_ref()
            .expect("only `drop` takes the runtime")
    }

    /// Sends the forward to `sender`, and relays its connections until it is dropped.
    async fn serve(
        &self,
        service: &ServicePort,
        timeout: Duration,
        sender: mpsc::Sender<Result<PortForward, ForwardError>>,
    ) {
        let (stop, stopped) = oneshot::channel();
        let (forward, listener) = match self.listen(service, timeout, stop).await {
            Ok(listening) => listening,
            Err(error) => return drop(sender.send(Err(error))),
        };
        let last_error = Arc::clone(&forward.last_error);
        drop(sender.send(Ok(forward)));

        let connections = stream::unfold(listener, async |listener| {
            let (local, _) = listener.accept().await.ok()?;
            Some((local, listener))
        });
        let relay = async |mut local: UnixStream| {
            // Store the error before `local` is dropped, so that the client finds it in
            // `last_error` when the connection closes.
            if let Err(error) = self.relay(service, timeout, &mut local).await {
                *lock(&last_error) = Some(error);
            }
        };
        select(pin!(connections.for_each_concurrent(None, relay)), stopped).await;
    }

    async fn listen(
        &self,
        service: &ServicePort,
        timeout: Duration,
        stop: oneshot::Sender<()>,
    ) -> Result<(PortForward, UnixListener), ForwardError> {
        if self.known_backend(service)?.is_none() {
            drop(self.connect_to(service, timeout).await?);
        }

        let no_socket = |error| failed(format!("cannot create a temporary socket: {error}"));
        let folder = tempfile::Builder::new()
            .permissions(Permissions::from_mode(0o700))
            .tempdir()
            .map_err(no_socket)?;
        let socket = folder.path().join("s");
        let listener = UnixListener::bind(&socket).map_err(no_socket)?;

        let description = self.describe(service);
        tracing::warn!(
            "forwarded a port to {description}, because this machine cannot resolve its name"
        );
        let forward = PortForward {
            description,
            socket,
            last_error: Arc::default(),
            _folder: folder,
            _stop: stop,
        };
        Ok((forward, listener))
    }

    /// Copies the bytes of one connection until either side closes it.
    async fn relay(
        &self,
        service: &ServicePort,
        timeout: Duration,
        local: &mut UnixStream,
    ) -> Result<(), ForwardError> {
        let (mut forwarder, port) = self.connect_to(service, timeout).await?;
        let mut remote = forwarder.take_stream(port).expect("the port is forwarded");
        let kubelet_error = forwarder.take_error(port).expect("the port is forwarded");

        let copy = copy_bidirectional_with_sizes(local, &mut remote, BUFFER_BYTES, BUFFER_BYTES);
        match select(pin!(kubelet_error), pin!(copy)).await {
            Either::Left((Some(message), _)) => {
                tracing::debug!("the kubelet ends a port forward: {message}");
                lock(&self.last_attempts).remove(service);
                Err(failed(format!(
                    "the kubelet cannot connect to port {port} of the pod"
                )))
            }
            // The pod has closed the connection, and its last bytes may still be in the buffer.
            Either::Left((None, copy)) => {
                drop(copy.await);
                Ok(())
            }
            Either::Right(_) => Ok(()),
        }
    }

    /// Opens a connection to a pod of the Service, and returns it with the pod's port.
    async fn connect_to(
        &self,
        service: &ServicePort,
        timeout: Duration,
    ) -> Result<(Portforwarder, u16), ForwardError> {
        let known = self.known_backend(service)?;
        let attempt = async {
            // If the known pod fails, another one may have replaced it.
            if let Some(backend) = known
                && let Ok(forwarder) = self.forward_to(service, &backend).await
            {
                return Ok((forwarder, backend));
            }
            let backend = self.find_backend(service).await?;
            Ok((self.forward_to(service, &backend).await?, backend))
        };
        let result = tokio::time::timeout(timeout, attempt)
            .await
            .unwrap_or_else(|_| Err(failed("the API server did not answer in time".to_owned())));

        let backend = match &result {
            Ok((_, backend)) => Ok(backend.clone()),
            Err(error) => Err(error.clone()),
        };
        let ended = Instant::now();
        lock(&self.last_attempts).insert(service.clone(), Attempt { backend, ended });
        result.map(|(forwarder, backend)| (forwarder, backend.port))
    }

    /// Returns the pod that took the last connection, or the error of a recent attempt.
    fn known_backend(&self, service: &ServicePort) -> Result<Option<Backend>, ForwardError> {
        let attempts = lock(&self.last_attempts);
        let Some(attempt) = attempts.get(service) else {
            return Ok(None);
        };
        match &attempt.backend {
            Ok(backend) => Ok(Some(backend.clone())),
            Err(error) if attempt.ended.elapsed() < FAILURE_LIFETIME => Err(error.clone()),
            Err(_) => Ok(None),
        }
    }

    async fn find_backend(&self, service: &ServicePort) -> Result<Backend, ForwardError> {
        let no_backend = |error: BackendError| {
            if error.is_outage() {
                ForwardError::Outage(format!("{} {error}", self.describe(service)))
            } else {
                failed(format!("it {error}"))
            }
        };

        let path = format!("services/{}", service.name);
        let object = self.get(service, "get", "services", &path).await?;
        let selector = ServicePort::pod_selector(&object).map_err(no_backend)?;

        let path = format!("pods?labelSelector={}", encode_segment(&selector));
        let list = self.get(service, "list", "pods", &path).await?;
        let pods = list["items"]
            .as_array()
            .ok_or_else(|| failed("the API server returned no list of pods".to_owned()))?;
        service.select_backend(&object, pods).map_err(no_backend)
    }

    /// Reads `path` in the namespace of the Service.
    async fn get(
        &self,
        service: &ServicePort,
        verb: &'static str,
        resource: &str,
        path: &str,
    ) -> Result<Value, ForwardError> {
        let namespace = &service.namespace;
        let request = ApiRequest::get(format!("/api/v1/namespaces/{namespace}/{path}"));
        let label = RequestLabel::new(verb, resource.to_owned(), Some(namespace.clone()));

        match self.transport.execute(&request, &label).await {
            ApiResponse::Value(value) => Ok(value),
            ApiResponse::NotFound(_) | ApiResponse::Bare404 => Err(ForwardError::Absent(format!(
                "there is no {}",
                self.describe(service)
            ))),
            ApiResponse::Error(error) => Err(from_request_error(error, namespace)),
        }
    }

    async fn forward_to(
        &self,
        service: &ServicePort,
        backend: &Backend,
    ) -> Result<Portforwarder, ForwardError> {
        let namespace = &service.namespace;
        let forwarder = self.transport.forward_port(namespace, backend).await;
        forwarder.map_err(|error| from_request_error(error, namespace))
    }

    fn describe(&self, service: &ServicePort) -> String {
        match &self.context {
            Some(context) => format!("{service} in context `{context}`"),
            None => service.to_string(),
        }
    }
}

impl Drop for Site {
    /// Does not wait for the runtime's threads, because a credential plugin may hang on one.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn failed(message: String) -> ForwardError {
    ForwardError::Failed(RequestError::new(ErrorReason::CannotTell, message))
}

/// Converts the error of a request, and hides the namespace if it may come from a Secret. If a
/// permission is missing, the hint lists all that a port forward needs, so that the user has to ask
/// for them only once.
fn from_request_error(mut error: RequestError, namespace: &str) -> ForwardError {
    let shown = Resolved::new(namespace).to_string();
    error.message = error
        .message
        .replace(&format!("`{namespace}`"), &format!("`{shown}`"));
    if error.reason == ErrorReason::Forbidden {
        let account = format!(
            "use an account that may `get` `services`, `get` and `list` `pods`, and `get` and `create` \
             `pods/portforward` in namespace `{shown}`"
        );
        error = error.hint(if is_in_pod() {
            format!("if this pod runs in that site, check that the Service exists and that the pod may use DNS; otherwise {account}")
        } else {
            format!("{account}, or run the command in a pod of that site")
        });
    }
    ForwardError::Failed(error)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
