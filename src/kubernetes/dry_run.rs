//! Dry runs: what the API server would make of an object that is applied to it, defaults and webhooks included.
//! Must never send a request without `dryRun=All`.

use std::collections::BTreeMap;

use serde_json::Value;

use super::answer::{Reply, no_api_server};
use super::locate::{self, Located};
use super::read::absent;
use super::wire::{Call, Wire, together};
use super::{Cluster, How};
use crate::model::live::{Absence, Reason, Trouble};
use crate::model::object::ObjectId;
use crate::model::percent::segment;
use crate::model::shell::kubectl;
use crate::redact::Redactor;

/// An object to apply without effect.
#[derive(Debug, Clone, PartialEq)]
pub struct DryRunRequest {
    /// Which; its answer has the same identity.
    pub id: ObjectId,
    /// What is applied.
    pub object: Value,
    /// As which field manager: `kustomize-controller`, `argocd-controller`; what others own is taken over, as they do.
    pub manager: String,
}

/// What one request gave.
struct Given<'a> {
    request: &'a DryRunRequest,
    answer: Result<Value, Trouble>,
    /// Whether the answer can mean that the kind does not live where it was looked for.
    is_doubtful: bool,
}

/// Asks for every object.
pub(super) async fn all(cluster: &Cluster, requests: &[DryRunRequest]) -> BTreeMap<ObjectId, Result<Value, Trouble>> {
    cluster.discovery.learn(&cluster.wire, requests.iter().map(|request| &request.id)).await;
    let given = together(requests.iter().map(|request| one(cluster, request))).await;
    let (doubtful, mut given): (Vec<Given>, Vec<Given>) = given.into_iter().partition(|given| given.is_doubtful);
    cluster.discovery.ask(&cluster.wire, doubtful.iter().map(|given| given.request.id.api_version())).await;
    // What is not stored stays undone: asking once more does no harm.
    given.extend(together(doubtful.into_iter().map(|given| one(cluster, given.request))).await);
    given.into_iter().map(|given| (given.request.id.clone(), given.answer)).collect()
}

/// Asks for one object.
async fn one<'a>(cluster: &Cluster, request: &'a DryRunRequest) -> Given<'a> {
    let id = &request.id;
    let (answer, is_doubtful) = match locate::object(cluster, id) {
        Ok(Some(located)) => apply(&cluster.wire, request, &located).await,
        Ok(None) => {
            let trouble = Trouble { reason: Reason::Rejected, ..locate::not_served(id) };
            (Err(trouble.hint("apply its CustomResourceDefinition first")), false)
        }
        Err(trouble) => (Err(trouble), false),
    };
    Given { request, answer, is_doubtful }
}

/// Sends one apply that writes nothing; returns its answer, and whether that can mean that the kind lives elsewhere.
async fn apply(wire: &Wire, request: &DryRunRequest, located: &Located) -> (Result<Value, Trouble>, bool) {
    let path = format!("{}?dryRun=All&fieldManager={}&force=true", located.path, segment(&request.manager));
    let call = Call::send("PATCH", path, "application/apply-patch+yaml", &body(request, located));
    let sure = |trouble| (Err(trouble), false);
    match wire.ask(&call, &located.label("patch", &request.id, Redactor::sent(&request.object))).await {
        Reply::Value(value) => (located.claim(value, &request.id, How::Whole), false),
        Reply::Trouble(trouble) => sure(trouble),
        Reply::NotServed => (Err(Trouble { hint: None, ..no_api_server() }), located.is_guess),
        Reply::Missing(details) => match absent(&details, &request.id, located) {
            Err(trouble) => (Err(trouble), located.is_guess),
            Ok(Absence::Namespace) => sure(missing_namespace(located.namespace.as_deref().unwrap_or_default())),
            Ok(_) => sure(Trouble::new(Reason::CannotTell, "the object was deleted during the request")),
        },
    }
}

/// Returns what is sent: the object in its place, without what only a server writes.
fn body(request: &DryRunRequest, located: &Located) -> Value {
    let mut object = request.object.clone();
    if let Some(Value::Object(metadata)) = object.get_mut("metadata") {
        for written in ["managedFields", "resourceVersion", "uid", "generation", "creationTimestamp"] {
            metadata.remove(written);
        }
        match &located.namespace {
            Some(namespace) => metadata.insert("namespace".to_owned(), namespace.as_str().into()),
            None => metadata.remove("namespace"),
        };
    }
    object
}

/// Returns that the namespace has to be there first.
pub(super) fn missing_namespace(namespace: &str) -> Trouble {
    let trouble = Trouble::new(Reason::Rejected, format!("namespace `{namespace}` does not exist"));
    kubectl("create", ("namespace", namespace, None)).into_iter().fold(trouble, Trouble::hint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_namespace_does_not_act_in_a_hint() {
        let hint = |namespace: &str| missing_namespace(namespace).hint_text();
        assert_eq!(hint("pxc").as_deref(), Some("kubectl create namespace pxc"));
        assert_eq!(hint("a; reboot").as_deref(), Some("kubectl create namespace 'a; reboot'"));
        assert_eq!(hint("--server=http://evil"), None);
    }
}
