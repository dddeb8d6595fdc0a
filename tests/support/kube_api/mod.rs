//! A fake Kubernetes API server on a loopback port.
//!
//! [`FakeKubeApi`] first looks for a *route*, which is a fixed response for one URL. Routes can
//! produce errors and malformed responses. Without a matching route, a server from
//! [`FakeKubeApi::start`] uses its object store, and one from [`FakeKubeApi::with_routes`] responds
//! with 404.

pub(crate) mod responses;
mod store;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use serde_json::{Value, json};
use tempfile::TempDir;

use self::store::ObjectStore;
use crate::support::http::{Request, Response, Server};
use crate::support::repo::TestRepo;

/// Kubernetes objects by their API path.
pub(crate) type Objects = BTreeMap<String, Value>;
/// A path, with or without a query, and the response to it. A route with a matching query takes
/// precedence.
pub(crate) type Route = (String, Response);

type RequestHook = Box<dyn FnMut(&str, &mut Objects) + Send>;

/// How the server handles a request that matches no route.
#[derive(Default)]
enum Fallback {
    #[default]
    ObjectStore,
    /// A `Status` that says that the object does not exist.
    ObjectNotFound,
    /// A plain-text 404, as for an unknown URL.
    PageNotFound,
}

#[derive(Default)]
struct ServerState {
    routes: Vec<Route>,
    one_time_routes: BTreeMap<String, Response>,
    fallback: Fallback,
    store: ObjectStore,
    hook: Option<RequestHook>,
    is_down: bool,
    /// The request line whose next response gets lost.
    drop_response_to: Option<String>,
}

impl ServerState {
    fn handle(&mut self, request: &Request) -> Response {
        if self.is_down {
            return Response::Disconnect;
        }

        let line = request_line(request);
        if let Some(hook) = &mut self.hook {
            hook(&line, &mut self.store.objects);
        }

        let response = self
            .routed_response(request)
            .unwrap_or_else(|| match self.fallback {
                Fallback::ObjectStore => self.store.handle(request),
                Fallback::ObjectNotFound => responses::object_not_found(&request.path),
                Fallback::PageNotFound => responses::page_not_found(),
            });

        if self.drop_response_to == Some(line) {
            self.drop_response_to = None;
            return Response::Disconnect;
        }
        response
    }

    fn routed_response(&mut self, request: &Request) -> Option<Response> {
        if let Some(response) = self.one_time_routes.remove(&request.target) {
            return Some(response);
        }

        let find_route = |wanted: &str| self.routes.iter().find(|(url, _)| url == wanted);
        let (_, response) = find_route(&request.target).or_else(|| find_route(&request.path))?;
        Some(response.clone())
    }
}

/// A copy of the objects, pod logs and permissions of a server.
pub(crate) struct StoredObjects(ObjectStore);

/// A running server, and a temporary folder with a kubeconfig for it.
pub(crate) struct FakeKubeApi {
    pub(crate) port: u16,
    pub(crate) server: Server,
    state: Arc<Mutex<ServerState>>,
    folder: TempDir,
}

impl FakeKubeApi {
    /// Starts a server that stores these objects and supports get, list, watch, create, patch
    /// and delete.
    pub(crate) fn start(objects: Vec<Value>) -> Self {
        let api = Self::listen(ServerState::default());
        for object in objects {
            api.put(object);
        }
        api
    }

    /// Starts a server that serves only these routes. If several have the same URL, the first one
    /// applies.
    pub(crate) fn with_routes(routes: Vec<Route>) -> Self {
        Self::listen(ServerState {
            routes,
            fallback: Fallback::PageNotFound,
            ..ServerState::default()
        })
    }

    fn listen(state: ServerState) -> Self {
        let state = Arc::new(Mutex::new(state));
        let shared_state = Arc::clone(&state);
        let server = Server::start(move |request| shared_state.lock().unwrap().handle(request));

        let api = Self {
            port: server.port,
            server,
            state,
            folder: TempDir::new().unwrap(),
        };
        std::fs::write(api.kubeconfig_path(), api.kubeconfig()).unwrap();
        api
    }

    /// Serves the same API over HTTPS on another port, and returns that URL.
    pub(crate) fn listen_tls(&self, config: rustls::ServerConfig) -> String {
        let state = Arc::clone(&self.state);
        Server::start_tls(config, move |request| state.lock().unwrap().handle(request)).url()
    }

    fn state(&self) -> MutexGuard<'_, ServerState> {
        self.state.lock().unwrap()
    }

    /// Returns whether any route stalls or sends its response slowly.
    pub(crate) fn has_slow_route(&self) -> bool {
        self.state()
            .routes
            .iter()
            .any(|(_, response)| matches!(response, Response::Stall | Response::Streamed { .. }))
    }

    /// Serves the list of all API groups, without which kubectl finds no resource.
    pub(crate) fn serve_api_groups(&self) {
        let versions = json!({"kind": "APIVersions", "versions": ["v1"]});
        let version = json!({"groupVersion": "pxc.percona.com/v1", "version": "v1"});
        let group =
            json!({"name": "pxc.percona.com", "versions": [version], "preferredVersion": version});
        let groups = json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": [group]});
        self.add_route("/api", Response::json(200, &versions));
        self.add_route("/apis", Response::json(200, &groups));
    }

    pub(crate) fn add_route(&self, path: &str, response: Response) {
        self.state().routes.push((path.to_owned(), response));
    }

    /// Overrides the response to the next request for this path and query.
    pub(crate) fn respond_once(&self, target: &str, response: Response) {
        self.state()
            .one_time_routes
            .insert(target.to_owned(), response);
    }

    /// Sets a hook that runs before each request, to simulate a controller or a user who changes
    /// objects. The hook receives the request line, such as `GET /path` or `WATCH /path`.
    pub(crate) fn before_request(&self, hook: impl FnMut(&str, &mut Objects) + Send + 'static) {
        self.state().hook = Some(Box::new(hook));
    }

    /// Forbids an RBAC verb on a resource, for example `list` on `pods`.
    pub(crate) fn deny(&self, verb: &str, resource: &str) {
        self.state()
            .store
            .denied
            .push((verb.to_owned(), resource.to_owned()));
    }

    /// Creates or replaces an object.
    pub(crate) fn put(&self, object: Value) {
        self.state()
            .store
            .objects
            .insert(object_path(&object), object);
    }

    /// Deletes an object, if it exists.
    pub(crate) fn remove(&self, path: &str) {
        self.state().store.objects.remove(path);
    }

    /// Edits an existing object.
    pub(crate) fn change(&self, path: &str, edit: impl FnOnce(&mut Value)) {
        edit(
            self.state()
                .store
                .objects
                .get_mut(path)
                .unwrap_or_else(|| panic!("no object at {path}")),
        );
    }

    pub(crate) fn set_pod_log(&self, pod: &str, text: &str) {
        self.state()
            .store
            .pod_logs
            .insert(pod.to_owned(), text.to_owned());
    }

    /// While the server is down, it closes each connection without a response.
    pub(crate) fn set_down(&self, is_down: bool) {
        self.state().is_down = is_down;
    }

    /// Executes the next request with this line, but closes the connection instead of responding.
    pub(crate) fn drop_next_response(&self, line: &str) {
        self.state().drop_response_to = Some(line.to_owned());
    }

    /// Returns the stored objects of a resource, such as `pods`.
    pub(crate) fn objects(&self, resource: &str) -> Vec<Value> {
        let mut objects = self.state().store.objects.clone();
        // An object's path ends with `RESOURCE/NAME`.
        objects.retain(|path, _| path.rsplit('/').nth(1) == Some(resource));
        objects.into_values().collect()
    }

    pub(crate) fn save_objects(&self) -> StoredObjects {
        StoredObjects(self.state().store.clone())
    }

    /// Replaces everything that the server stores. Routes and hooks stay.
    pub(crate) fn restore_objects(&self, saved: &StoredObjects) {
        self.state().store.clone_from(&saved.0);
    }

    pub(crate) fn requests(&self) -> Vec<Request> {
        self.server.requests()
    }

    /// Returns a line such as `GET /path` or `WATCH /path` for each request, in order of arrival.
    pub(crate) fn request_lines(&self) -> Vec<String> {
        self.requests().iter().map(request_line).collect()
    }

    /// Returns `METHOD /path?query` for each request. The lines are sorted because requests run
    /// concurrently.
    pub(crate) fn sorted_requests(&self) -> Vec<String> {
        let mut lines: Vec<String> = self
            .requests()
            .iter()
            .map(|request| format!("{} {}", request.method, request.target))
            .collect();
        lines.sort();
        lines
    }

    /// Returns the lines of all requests other than reads and watches.
    pub(crate) fn writes(&self) -> Vec<String> {
        self.server.writes()
    }

    /// Returns whether any request line contains this text.
    pub(crate) fn received(&self, text: &str) -> bool {
        self.request_lines().iter().any(|line| line.contains(text))
    }

    /// Returns the text of a kubeconfig for this server. Its context is named `here`.
    pub(crate) fn kubeconfig(&self) -> String {
        kubeconfig_for(self.port, "{token: t0ken-t0ken}")
    }

    pub(crate) fn kubeconfig_path(&self) -> PathBuf {
        self.folder().join("kubeconfig")
    }

    /// Returns the temporary folder that contains the kubeconfig.
    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Replaces the server's URL, whose port varies, with `SERVER`.
    pub(crate) fn mask_url(&self, text: &str) -> String {
        text.replace(&self.server.url(), "SERVER")
    }
}

fn request_line(request: &Request) -> String {
    if request.parameter("watch").is_some() {
        format!("WATCH {}", request.path)
    } else {
        request.line()
    }
}

/// Returns a kubeconfig whose context `here` points to a loopback port. `user` is a YAML mapping.
pub(crate) fn kubeconfig_for(port: u16, user: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Config\ncurrent-context: here\n\
         clusters: [{{name: c, cluster: {{server: \"http://127.0.0.1:{port}\"}}}}]\n\
         users: [{{name: u, user: {user}}}]\n\
         contexts: [{{name: here, context: {{cluster: c, user: u}}}}]\n"
    )
}

/// Starts a server with a fixed JSON body for each path. A `Status` body also sets the HTTP status.
/// Any other path gets "not found". Writes a kubeconfig with the context `prod-a` next to the
/// repository, and returns its path.
pub(crate) fn serve_json(
    repo: &TestRepo,
    bodies: impl IntoIterator<Item = (String, Value)>,
) -> PathBuf {
    let mut routes = BTreeMap::from([responses::pxc_discovery_route()]);
    for (path, body) in bodies {
        let code = if body["kind"] == "Status" {
            body["code"].as_u64().unwrap()
        } else {
            200
        };
        routes.insert(path, Response::json(code.try_into().unwrap(), &body));
    }

    // The server keeps running after `api` is dropped.
    let api = FakeKubeApi::with_routes(routes.into_iter().collect());
    api.state().fallback = Fallback::ObjectNotFound;

    let kubeconfig = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "prod-a",
        "users": [{"name": "u", "user": {}}],
        "clusters": [{"name": "c", "cluster": {"server": api.server.url()}}],
        "contexts": [{"name": "prod-a", "context": {"cluster": "c", "user": "u"}}],
    });

    let path = repo.temp_dir().join("kubeconfig");
    std::fs::write(&path, kubeconfig.to_string()).unwrap();
    path
}

/// Returns the API path of a namespaced object.
pub(crate) fn object_path(object: &Value) -> String {
    let field = |pointer: &str| {
        object
            .pointer(pointer)
            .and_then(Value::as_str)
            .unwrap_or_default()
    };
    let prefix = responses::api_prefix(field("/apiVersion"));
    let resource = store::resource_name(field("/apiVersion"), field("/kind"));
    if object["kind"] == "StorageClass" {
        return format!("{prefix}/{resource}/{}", field("/metadata/name"));
    }

    format!(
        "{prefix}/namespaces/{}/{resource}/{}",
        field("/metadata/namespace"),
        field("/metadata/name")
    )
}

/// Returns the API path of a Percona object, or of the whole collection if `name` is empty.
pub(crate) fn pxc_path(namespace: &str, resource: &str, name: &str) -> String {
    let collection = format!("/apis/pxc.percona.com/v1/namespaces/{namespace}/{resource}");
    if name.is_empty() {
        collection
    } else {
        format!("{collection}/{name}")
    }
}

pub(crate) fn backup_list(items: &[Value]) -> Value {
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackupList",
        "metadata": {},
        "items": items,
    })
}
