//! The only writes there are: one object that is made, one annotation that is set, each because somebody asked for it.
//! Must never overwrite what is there, and never send a write twice: who does not know whether it came through looks.

use serde_json::{Value, json};

use super::answer::{self, Reply, no_api_server};
use super::dry_run::missing_namespace;
use super::locate::{self, Located};
use super::read::absent;
use super::wire::Call;
use super::{Cluster, How};
use crate::model::live::{Absence, Reason, Trouble};
use crate::model::object::ObjectId;
use crate::redact::Redactor;

/// As whom objects are written.
const MANAGER: &str = "leeward";

/// What became of an object that was to be made.
#[derive(Debug, Clone, PartialEq)]
pub enum Created {
    /// It was made: as the API server has it.
    Now(Value),
    /// One of its name was there already, and is as it was.
    Before,
}

/// Makes an object.
pub(super) async fn create(cluster: &Cluster, id: &ObjectId, object: &Value) -> Result<Created, Trouble> {
    let located = located(cluster, id).await?;
    let path = format!("{}?fieldManager={MANAGER}", located.place_path());
    let call = Call { is_repeated: false, ..Call::send("POST", path, "application/json", object) };
    let answer = cluster.wire.send(&call).await?;
    let status: Option<Value> = serde_json::from_slice(&answer.body).ok().filter(|_| answer.code == 409);
    if status.is_some_and(|status| status["kind"] == "Status" && status["reason"] == "AlreadyExists") {
        return Ok(Created::Before);
    }
    match answer::read(&answer, &located.label("create", id, Redactor::sent(object))) {
        Reply::Value(value) => located.claim(value, id, How::Whole).map(Created::Now),
        Reply::Trouble(trouble) => Err(trouble),
        Reply::NotServed => Err(no_api_server()),
        Reply::Missing(details) => Err(match absent(&details, id, &located)? {
            Absence::Namespace => missing_namespace(located.namespace.as_deref().unwrap_or_default()),
            Absence::Object | Absence::Kind => Trouble::new(Reason::CannotTell, "it was deleted while it was created"),
        }),
    }
}

/// Sets one annotation.
pub(super) async fn annotate(cluster: &Cluster, id: &ObjectId, name: &str, value: &str) -> Result<(), Trouble> {
    let located = located(cluster, id).await?;
    let path = format!("{}?fieldManager={MANAGER}", located.path);
    let fields = json!({"metadata": {"annotations": {name: value}}});
    let call = Call { is_repeated: false, ..Call::send("PATCH", path, "application/merge-patch+json", &fields) };
    match cluster.wire.ask(&call, &located.label("patch", id, Redactor::default())).await {
        Reply::Value(_) => Ok(()),
        Reply::Trouble(trouble) => Err(trouble),
        Reply::NotServed => Err(no_api_server()),
        Reply::Missing(_) => Err(Trouble::new(Reason::Absent, format!("`{id}` does not exist"))),
    }
}

/// Returns where the object lives. Asks the server even for kinds that leeward knows: a write should not rely on a guess.
async fn located(cluster: &Cluster, id: &ObjectId) -> Result<Located, Trouble> {
    cluster.discovery.ask(&cluster.wire, [id.api_version()].into_iter()).await;
    locate::object(cluster, id)?.ok_or_else(|| locate::not_served(id))
}
