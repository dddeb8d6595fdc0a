//! Reads of objects: those that one list gives, then each other object by itself, then the namespaces of those not there.
//! Must never let one object's trouble hide another, and never call an object absent that an API server did not.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join;
use kube::core::response::StatusDetails;

use super::answer::{Reply, no_api_server};
use super::locate::{self, Located};
use super::wire::{Call, Turns, Wire, together};
use super::{Cluster, How, Wanted, lists};
use crate::model::live::{Absence, Reading, Reason, Trouble};
use crate::model::object::ObjectId;
use crate::model::percent::segment;
use crate::redact::Redactor;

/// What asks for metadata alone.
const METADATA: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

/// One object that was read.
struct Read<'a> {
    wanted: &'a Wanted,
    /// Where it was looked for.
    located: Option<Located>,
    reading: Reading,
    /// Whether the reading can mean that its kind does not live where it was looked for.
    is_doubtful: bool,
}

/// Reads every object.
pub(super) async fn all(cluster: &Cluster, wanted: &[Wanted]) -> BTreeMap<ObjectId, Reading> {
    cluster.discovery.learn(&cluster.wire, wanted.iter().map(|wanted| &wanted.id)).await;
    let (doubtful, mut read): (Vec<Read>, Vec<Read>) =
        round(cluster, wanted).await.into_iter().partition(|read| read.is_doubtful);
    read.extend(again(cluster, doubtful).await);
    let gone = missing_namespaces(&cluster.wire, &read).await;
    let settled = read.into_iter().map(|read| match read.absent_in() {
        Some(namespace) if gone.contains(namespace) => (read.wanted.id.clone(), Reading::Absent(Absence::Namespace)),
        _ => (read.wanted.id.clone(), read.reading),
    });
    settled.collect()
}

/// Returns where an object is, or what is said of it where that is nowhere.
fn place<'a>(cluster: &Cluster, wanted: &'a Wanted) -> Result<(&'a Wanted, Located), Box<Read<'a>>> {
    let reading = match locate::object(cluster, &wanted.id) {
        Ok(Some(located)) => return Ok((wanted, located)),
        Ok(None) => Reading::Absent(Absence::Kind),
        Err(trouble) => Reading::Unread(trouble),
    };
    Err(Box::new(Read { wanted, located: None, reading, is_doubtful: false }))
}

/// Reads every object once: many of a kind together, what that does not find by name.
async fn round<'a>(cluster: &Cluster, wanted: &'a [Wanted]) -> Vec<Read<'a>> {
    let mut read = Vec::new();
    let mut placed = Vec::new();
    for wanted in wanted {
        match place(cluster, wanted) {
            Ok(one) => placed.push(one),
            Err(nowhere) => read.push(*nowhere),
        }
    }
    let lists = lists::of(placed.iter().map(|(wanted, located)| (*wanted, located)));
    let (listed, single): (Vec<_>, Vec<_>) =
        placed.iter().cloned().partition(|(wanted, located)| lists.iter().any(|list| list.holds(wanted, located)));
    let (mut found, named) = join(lists::all(&cluster.wire, &lists), by_name(&cluster.wire, single)).await;
    read.extend(named);
    let mut left = Vec::new();
    for (wanted, located) in listed {
        match found.remove(&wanted.id).map(Reading::Found) {
            Some(reading) => read.push(Read { wanted, located: Some(located), reading, is_doubtful: false }),
            None => left.push((wanted, located)),
        }
    }
    read.extend(by_name(&cluster.wire, left).await);
    read
}

/// Reads objects one by one.
async fn by_name<'a>(wire: &Wire, placed: Vec<(&'a Wanted, Located)>) -> Vec<Read<'a>> {
    let turns = Turns::of(placed.len());
    together(placed.into_iter().map(|(wanted, located)| turns.take(get(wire, wanted, located)))).await
}

/// Reads objects of which an answer leaves open whether their kind is served, and where: now the server is asked that.
async fn again<'a>(cluster: &Cluster, doubtful: Vec<Read<'a>>) -> Vec<Read<'a>> {
    cluster.discovery.ask(&cluster.wire, doubtful.iter().map(|read| read.wanted.id.api_version())).await;
    let mut read = Vec::new();
    let mut moved = Vec::new();
    for before in doubtful {
        match place(cluster, before.wanted) {
            Ok(now) if before.located.as_ref().is_some_and(|known| known.path != now.1.path) => moved.push(now),
            Err(absent) if matches!(absent.reading, Reading::Absent(_)) => read.push(*absent),
            _ => read.push(before),
        }
    }
    read.extend(by_name(&cluster.wire, moved).await);
    read
}

/// Asks for one object.
async fn get<'a>(wire: &Wire, wanted: &'a Wanted, located: Located) -> Read<'a> {
    let accept = if wanted.how == How::MetadataOnly { METADATA } else { "application/json" };
    let call = Call { accept, ..Call::get(located.path.as_str()) };
    let unread = Reading::Unread;
    let (reading, is_doubtful) = match wire.ask(&call, &located.label("get", &wanted.id, Redactor::default())).await {
        Reply::Value(value) => {
            (located.claim(value, &wanted.id, wanted.how).map_or_else(unread, Reading::Found), false)
        }
        Reply::Missing(details) => match absent(&details, &wanted.id, &located) {
            Ok(absence) => (Reading::Absent(absence), false),
            Err(trouble) => (unread(trouble), true),
        },
        Reply::NotServed => (unread(no_api_server()), true),
        // Who may do nothing with a kind is told so before anybody looks whether it is served.
        Reply::Trouble(trouble) => {
            let is_forbidden = trouble.reason == Reason::Forbidden;
            (unread(trouble), is_forbidden)
        }
    };
    let is_doubtful = is_doubtful && located.is_guess;
    Read { wanted, located: Some(located), reading, is_doubtful }
}

impl Read<'_> {
    /// Returns the namespace in which the object itself is not there.
    fn absent_in(&self) -> Option<&String> {
        let is_absent = matches!(self.reading, Reading::Absent(Absence::Object));
        self.located.as_ref().filter(|_| is_absent)?.namespace.as_ref()
    }
}

/// Returns what is not there, by the details of a 404.
pub(super) fn absent(details: &StatusDetails, id: &ObjectId, located: &Located) -> Result<Absence, Trouble> {
    let plural = located.resource.split('.').next().unwrap_or_default();
    if details.kind == plural && details.name == id.name && details.group == id.group {
        return Ok(Absence::Object);
    }
    if details.kind == "namespaces" && details.group.is_empty() && Some(&details.name) == located.namespace.as_ref() {
        return Ok(Absence::Namespace);
    }
    Err(Trouble::new(Reason::CannotTell, "the API server reports that something else is missing, not the object"))
}

/// Returns the namespaces that are not there, of those in which an object was not; who may not ask does not learn it.
async fn missing_namespaces(wire: &Wire, read: &[Read<'_>]) -> BTreeSet<String> {
    let names: BTreeSet<&String> = read.iter().filter_map(Read::absent_in).collect();
    let asks = names.into_iter().map(|name| async move {
        let reply = wire.read(&format!("/api/v1/namespaces/{}", segment(name))).await;
        let is_gone = matches!(reply, Reply::Missing(details) if details.kind == "namespaces" && details.name == *name);
        is_gone.then(|| name.clone())
    });
    together(asks).await.into_iter().flatten().collect()
}
