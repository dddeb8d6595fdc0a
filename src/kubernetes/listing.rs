//! Objects of a kind that nobody knows by name: all that a namespace, or the cluster, holds of them, page by page.
//! Must never list Secrets, never hand on half a list as a whole one, and never take a kind that may not be read for one
//! that is not served.

use futures_util::{StreamExt as _, stream};
use serde_json::Value;

use super::Cluster;
use super::answer::{self, Label, Reply, no_api_server};
use super::discovery::Resource;
use super::locate;
use super::wire::{Call, IN_FLIGHT, Turns, Wire};
use crate::model::live::{Reason, Scope, Trouble};
use crate::model::object::{ObjectId, api_version};
use crate::model::percent::segment;

/// How many objects one answer holds.
pub(super) const PAGE: usize = 500;
/// How often a list is begun again whose rest the server no longer knows.
const BEGINNINGS: usize = 3;

/// Which objects.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Listing {
    /// API group, empty for core kinds.
    pub group: String,
    /// API version without the group.
    pub version: String,
    /// Kind.
    pub kind: String,
    /// The namespace that holds them; all where it is `None`.
    pub namespace: Option<String>,
    /// What their labels say, as `kubectl --selector` takes it.
    pub selector: Option<String>,
    /// What their fields say, as `kubectl --field-selector` takes it.
    pub fields: Option<String>,
}

/// The objects of a list, or why they are not known.
pub type Listed = Result<Vec<Value>, Trouble>;

/// One answer.
pub(super) struct Page {
    pub(super) items: Vec<Value>,
    /// What asks for the next answer; empty after the last.
    pub(super) next: String,
    /// How many objects follow, where the server says it.
    pub(super) left: usize,
}

impl Listing {
    /// Returns every object of a group, a version and a kind in a namespace.
    pub fn within((group, version, kind): (&str, &str, &str), namespace: &str) -> Self {
        Self {
            group: group.to_owned(),
            version: version.to_owned(),
            kind: kind.to_owned(),
            namespace: Some(namespace.to_owned()),
            ..Self::default()
        }
    }

    /// Returns the identity that its objects share, without a name.
    fn id(&self) -> ObjectId {
        let Self { group, version, kind, namespace, .. } = self.clone();
        ObjectId { group, version, kind, namespace, name: String::new() }
    }
}

/// Reads every list, each with its own result.
pub(super) async fn all(cluster: &Cluster, listings: &[Listing]) -> Vec<Listed> {
    let ids: Vec<ObjectId> = listings.iter().map(Listing::id).collect();
    cluster.discovery.learn(&cluster.wire, ids.iter()).await;
    let turns = Turns::of(listings.len());
    let reads = listings.iter().zip(&ids).map(|(listing, id)| turns.take(one(cluster, listing, id)));
    let read: Vec<(Listed, bool)> = stream::iter(reads).buffered(IN_FLIGHT).collect().await;
    let doubtful = ids.iter().zip(&read).filter(|(_, (_, is_doubtful))| *is_doubtful).map(|(id, _)| id.api_version());
    cluster.discovery.ask(&cluster.wire, doubtful).await;
    let settle = |(id, (objects, is_doubtful)): (&ObjectId, (Listed, bool))| match objects {
        Err(_) if is_doubtful && matches!(cluster.discovery.resource(id), Ok(None)) => Err(locate::not_served(id)),
        // A 404 counts as absent only if discovery confirms it.
        Err(trouble) if is_doubtful && trouble.reason == Reason::Absent => {
            Err(Trouble { reason: Reason::CannotTell, ..trouble })
        }
        objects => objects,
    };
    ids.iter().zip(read).map(settle).collect()
}

/// Reads one list; returns it, and whether that can mean that the kind is not served.
async fn one(cluster: &Cluster, listing: &Listing, id: &ObjectId) -> (Listed, bool) {
    if id.is_secret() {
        let fact = "Secrets are never listed: each is asked for by its name";
        return (Err(Trouble::new(Reason::NotAsked, fact)), false);
    }
    let Resource { plural, scope, is_guess } = match cluster.discovery.resource(id) {
        Ok(Some(found)) => found,
        Ok(None) => return (Err(locate::not_served(id)), false),
        Err(trouble) => return (Err(trouble), false),
    };
    let namespace = listing.namespace.clone().filter(|_| scope == Scope::Namespaced);
    let path = locate::place(id, &plural, namespace.as_deref());
    let label = Label::read("list", locate::resource(id, &plural), namespace);
    let objects = whole(&cluster.wire, listing, &path, &label).await;
    let reason = objects.as_ref().err().map(|trouble| trouble.reason);
    (objects, reason == Some(Reason::Absent) || is_guess && reason == Some(Reason::Forbidden))
}

/// Reads all pages of a list.
async fn whole(wire: &Wire, listing: &Listing, path: &str, label: &Label) -> Listed {
    let Listing { kind, selector, fields, .. } = listing;
    let version = api_version(&listing.group, &listing.version);
    let parameter = |name: &str, value: &str| format!("&{name}={}", segment(value));
    let narrowed = selector.iter().map(|text| parameter("labelSelector", text));
    let narrowed: String = narrowed.chain(fields.iter().map(|text| parameter("fieldSelector", text))).collect();
    let mut objects = Vec::new();
    let mut next = String::new();
    let mut beginnings = 1;
    loop {
        let more = if next.is_empty() { String::new() } else { parameter("continue", &next) };
        let answer = wire.send(&Call::get(format!("{path}?limit={PAGE}{narrowed}{more}"))).await?;
        // The server forgets the rest of a list after some minutes.
        if answer.code == 410 && !next.is_empty() && beginnings < BEGINNINGS {
            (objects, next, beginnings) = (Vec::new(), String::new(), beginnings + 1);
            continue;
        }
        let page = page(answer::read(&answer, label), kind, &version)?;
        for item in page.items {
            objects.push(known(item, listing, &version).ok_or_else(|| no_list(kind))?);
        }
        if page.next.is_empty() {
            return Ok(objects);
        }
        next = page.next;
    }
}

/// Returns an answer as a page of a list, where it is one.
pub(super) fn page(reply: Reply, kind: &str, version: &str) -> Result<Page, Trouble> {
    let mut value = match reply {
        Reply::Missing(_) | Reply::NotServed => return Err(Trouble { reason: Reason::Absent, ..no_api_server() }),
        Reply::Trouble(trouble) => return Err(trouble),
        Reply::Value(value) => value,
    };
    let is_list = value["kind"] == format!("{kind}List").as_str() && value["apiVersion"] == version;
    // An answer that is a text or a list has no fields to be taken. No objects may be written as null.
    let items = match value.get_mut("items").map(Value::take).unwrap_or_default() {
        Value::Array(items) if is_list => items,
        Value::Null if is_list => Vec::new(),
        _ => return Err(no_list(kind)),
    };
    let metadata = &value["metadata"];
    let left = metadata["remainingItemCount"].as_u64().and_then(|left| usize::try_from(left).ok()).unwrap_or(0);
    Ok(Page { items, next: metadata["continue"].as_str().unwrap_or_default().to_owned(), left })
}

/// Returns that an answer is something else than a list of a kind.
fn no_list(kind: &str) -> Trouble {
    Trouble::new(Reason::CannotTell, format!("the answer is not a list of `{kind}`"))
}

/// Returns an item with the kind that Kubernetes says once for all; `None` where it is no object of the list.
fn known(mut item: Value, listing: &Listing, version: &str) -> Option<Value> {
    let namespace = item["metadata"]["namespace"].as_str();
    let is_there = listing.namespace.as_deref().is_none_or(|wanted| namespace.is_none_or(|found| found == wanted));
    let fields = item.as_object_mut().filter(|_| is_there)?;
    let mut is = |field: &str, text: &str| *fields.entry(field).or_insert_with(|| text.into()) == text;
    (is("apiVersion", version) && is("kind", &listing.kind)).then_some(item)
}
