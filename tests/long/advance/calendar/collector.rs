//! The binlog collector, as section 9 of `docs/internals/operator.md` describes it.

use jiff::Timestamp;
use serde_json::json;

use super::minutes;
use super::storage::{Location, Storages};
use crate::support::kube_api::FakeKubeApi;
use crate::support::merged_incident::{collector_deployment, collector_pod, running_since};

/// The time until the kubelet restarts a crashed container.
const BACKOFF_MINUTES: i64 = 3;

pub(super) struct Collector {
    pub(super) location: Location,
    /// The log of the container, while it is in a crash loop.
    pub(super) error: Option<String>,
    created_at: Timestamp,
    /// When the container last started or crashed.
    changed_at: Timestamp,
    restarts: u32,
}

impl Collector {
    pub(super) fn start(location: Location, now: Timestamp) -> Self {
        Self {
            location,
            error: None,
            created_at: now,
            changed_at: now,
            restarts: 0,
        }
    }

    pub(super) fn work(&mut self, storages: &Storages, now: Timestamp) {
        let error = storages.get(self.location.server).collector_error();
        let has_changed = match self.error {
            Some(_) => now >= self.changed_at + minutes(BACKOFF_MINUTES),
            None => error.is_some(),
        };
        if has_changed {
            self.error = error;
            self.changed_at = now;
            self.restarts += 1;
        }
    }

    /// Stores the Deployment and its pod.
    pub(super) fn publish(&self, api: &FakeKubeApi, cluster: &str) {
        let (state, log) = match &self.error {
            Some(error) => (
                json!({"waiting": {"reason": "CrashLoopBackOff"}}),
                format!("ERROR: {error}"),
            ),
            None => (
                running_since(&self.changed_at.to_string()),
                "initializing collector".to_owned(),
            ),
        };
        let labels =
            json!({"app.kubernetes.io/component": "pitr", "app.kubernetes.io/instance": cluster});

        let mut deployment = collector_deployment(&self.location.s3, self.error.is_none().into());
        deployment["metadata"]["name"] = format!("{cluster}-pitr").into();
        deployment["spec"]["selector"]["matchLabels"] = labels.clone();
        let name = format!("{cluster}-pitr-1");
        let mut pod = collector_pod(&name, self.restarts, &state);
        if let Some(last_exit) = pod.pointer_mut("/status/containerStatuses/0/lastState/terminated")
        {
            last_exit["finishedAt"] = json!(self.changed_at);
        }

        for mut object in [deployment, pod] {
            object["metadata"]["namespace"] = "shop".into();
            object["metadata"]["labels"] = labels.clone();
            object["metadata"]["creationTimestamp"] = json!(self.created_at);
            api.put(object);
        }
        api.set_pod_log(
            &name,
            &format!("{} {log}\n", self.changed_at.strftime("%Y/%m/%d %T")),
        );
    }
}
