//! What the API server serves: per API version the resource and the scope of each kind, one request each, and none for
//! kinds that are `known` until something speaks against it; and the schema that it publishes of a version.
//! Must never take a version that could not be read for one that is not served.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::answer::Reply;
use super::known;
use super::wire::{Wire, together};
use crate::model::live::{Reason, Scope, Trouble};
use crate::model::object::ObjectId;
use crate::model::percent::segment;

/// OpenAPI v3 documents by API version.
pub type Documents = BTreeMap<String, Result<Value, Trouble>>;

/// How a kind is served.
#[derive(Debug, Clone)]
pub(super) struct Resource {
    /// Its name in paths.
    pub(super) plural: String,
    /// Where its objects live.
    pub(super) scope: Scope,
    /// Whether this was assumed instead of asking the server.
    pub(super) is_guess: bool,
}

/// The kinds of a version; `None` where the version is not served.
type Kinds = Option<BTreeMap<String, Resource>>;

/// What the server said so far.
#[derive(Debug, Default)]
pub(super) struct Discovery {
    /// By `apiVersion`; what could not be read is asked again the next time.
    known: RefCell<BTreeMap<String, Result<Kinds, Trouble>>>,
}

impl Discovery {
    /// Reads the versions of the objects of which not even a guess can be made, as far as they were not read before.
    pub(super) async fn learn(&self, wire: &Wire, ids: impl Iterator<Item = &ObjectId>) {
        self.ask(wire, ids.filter(|id| known::resource(id).is_none()).map(ObjectId::api_version)).await;
    }

    /// Reads versions that were not read before.
    pub(super) async fn ask(&self, wire: &Wire, versions: impl Iterator<Item = String>) {
        let mut versions: BTreeSet<String> = versions.collect();
        versions.retain(|version| !self.known.borrow().get(version).is_some_and(Result::is_ok));
        let reads = versions.into_iter().map(|version| async move {
            let kinds = version_kinds(wire, &version).await;
            (version, kinds)
        });
        let read = together(reads).await;
        self.known.borrow_mut().extend(read);
    }

    /// Returns how a kind is served, as the server said, else as it is known; `None` where it is not.
    pub(super) fn resource(&self, id: &ObjectId) -> Result<Option<Resource>, Trouble> {
        match (self.known.borrow().get(&id.api_version()), known::resource(id)) {
            (Some(Ok(kinds)), _) => Ok(kinds.as_ref().and_then(|kinds| kinds.get(&id.kind)).cloned()),
            (_, Some(guess)) => Ok(Some(guess)),
            (Some(Err(trouble)), None) => Err(trouble.clone()),
            (None, None) => Err(Trouble::new(Reason::CannotTell, "the kinds of its API version were not read")),
        }
    }
}

/// Reads the kinds of a version.
async fn version_kinds(wire: &Wire, version: &str) -> Result<Kinds, Trouble> {
    let top = if version.contains('/') { "/apis" } else { "/api" };
    match wire.read(&format!("{top}/{version}")).await {
        Reply::Value(list) => kinds(&list, version).map(Some),
        Reply::Trouble(trouble) => Err(trouble),
        // Here API servers answer with bare text, as anybody could: the list of groups has to agree.
        Reply::Missing(_) | Reply::NotServed => not_served(wire, top, version).await.map(|()| None),
    }
}

/// Returns the kinds that a list of resources names.
fn kinds(list: &Value, named: &str) -> Result<BTreeMap<String, Resource>, Trouble> {
    let is_list = list["kind"] == "APIResourceList" && list["groupVersion"] == named;
    let Some(resources) = list["resources"].as_array().filter(|_| is_list) else {
        return Err(Trouble::new(Reason::CannotTell, format!("the answer is not a list of the kinds of `{named}`")));
    };
    let one = |resource: &Value| {
        let plural = resource["name"].as_str().filter(|name| !name.contains('/'))?.to_owned();
        let scope = if resource["namespaced"].as_bool()? { Scope::Namespaced } else { Scope::Cluster };
        Some((resource["kind"].as_str()?.to_owned(), Resource { plural, scope, is_guess: false }))
    };
    Ok(resources.iter().filter_map(one).collect())
}

/// Asks the list of groups, or of the versions of the core, whether a version is really not served.
async fn not_served(wire: &Wire, top: &str, version: &str) -> Result<(), Trouble> {
    let (kind, field) = if top == "/api" { ("APIVersions", "versions") } else { ("APIGroupList", "groups") };
    let list = wire.read(top).await.value("the answer is not from an API server")?;
    let is_served = |entry: &Value| {
        let mut versions = entry["versions"].as_array().into_iter().flatten();
        entry == version || versions.any(|known| known["groupVersion"] == version)
    };
    match list[field].as_array().filter(|_| list["kind"] == kind) {
        Some(entries) if !entries.iter().any(is_served) => Ok(()),
        _ => {
            let fact = format!("the server says both that it serves `{version}` and that it does not");
            Err(Trouble::new(Reason::CannotTell, fact))
        }
    }
}

/// Reads the OpenAPI v3 documents of API versions.
pub(super) async fn documents(wire: &Wire, versions: &[String]) -> Documents {
    let reads = versions.iter().map(|version| async { (version.clone(), document(wire, version).await) });
    together(reads).await.into_iter().collect()
}

/// Reads the document of one version.
async fn document(wire: &Wire, version: &str) -> Result<Value, Trouble> {
    let path = match version.split_once('/') {
        Some((group, version)) => format!("/openapi/v3/apis/{}/{}", segment(group), segment(version)),
        None => format!("/openapi/v3/api/{}", segment(version)),
    };
    let missing = format!("the API server publishes no schema of `{version}`");
    let document = wire.read(&path).await.value(&missing)?;
    if document["openapi"].as_str().is_some_and(|version| version.starts_with("3.")) {
        return Ok(document);
    }
    Err(Trouble::new(Reason::CannotTell, format!("the schema of `{version}` is not an OpenAPI v3 document")))
}
