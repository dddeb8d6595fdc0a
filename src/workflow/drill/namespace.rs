//! Reads and writes the drill namespace. No other part of a drill writes.

use std::time::Duration;

use leeward_adapters::kubernetes::{
    ContainerInstance, CreateOutcome, KubeClient, KubeOptions, ListRequest, LogRequest, ReadDetail,
    ReadRequest,
};
use leeward_core::drill::{DrillObjects, Removal};
use leeward_core::failure::{Failure, external};
use leeward_core::model::drill::{DrillRecord, DrillRecords};
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use leeward_core::model::object::{Object, ObjectId, PXC_GROUP, PXC_KIND, RESTORE_KIND};
use serde_json::Value;

use crate::state::Sites;
use crate::state::sites::Connection;

/// How long to wait for the object of another run to appear, after a creation was rejected.
const RACE_DELAY: Duration = Duration::from_secs(1);
const LOG_LINES: u64 = 2000;
const LOG_BYTES: usize = 1 << 20;

pub(super) struct DrillNamespace<'a> {
    connection: Connection,
    name: &'a str,
}

impl<'a> DrillNamespace<'a> {
    pub(super) fn connect(
        sites: &Sites,
        access: &KubeOptions,
        name: &'a str,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            connection: sites.connect(access)?,
            name,
        })
    }

    /// Restarts the time limit, which reading a bucket may have used up.
    pub(super) fn client(&mut self) -> &KubeClient {
        self.connection.restart_time_limit();
        &self.connection
    }

    /// Returns `None` if the namespace is not set up for drills.
    pub(super) fn read(&mut self) -> Result<Option<DrillObjects>, Failure> {
        let Some(config_map) = self
            .get(DrillRecords::object_id(self.name), ReadDetail::Whole)
            .map_err(request_failure)?
        else {
            return Ok(None);
        };
        Ok(Some(DrillObjects {
            records: DrillRecords::from_config_map(&config_map)?,
            jobs: self.list("batch", "Job")?,
            pods: self.list("", "Pod")?,
            claims: self.list("", "PersistentVolumeClaim")?,
            events: self.list("", "Event")?,
            restores: self.list(PXC_GROUP, RESTORE_KIND)?,
            clusters: self.list(PXC_GROUP, PXC_KIND)?,
        }))
    }

    /// Returns whether the API server refuses this account the results of drills.
    pub(super) fn is_denied(&mut self) -> bool {
        let result = self.get(DrillRecords::object_id(self.name), ReadDetail::MetadataOnly);
        result.is_err_and(|error| {
            matches!(
                error.reason,
                ErrorReason::Forbidden | ErrorReason::Unauthorized
            )
        })
    }

    pub(super) fn has_secret(&mut self, name: &str) -> Result<bool, Failure> {
        let id = ObjectId::namespaced("", "v1", "Secret", self.name, name);
        let secret = self.get(id, ReadDetail::MetadataOnly);
        Ok(secret.map_err(request_failure)?.is_some())
    }

    /// Returns the end of each log that may explain a failure.
    pub(super) fn read_failure_logs(
        &mut self,
        objects: &DrillObjects,
    ) -> Vec<Result<String, RequestError>> {
        let mut logs = Vec::new();
        for (pod, container) in objects.suspect_containers() {
            let has_restarted = container.is_running && container.terminated.is_some();
            let request = LogRequest {
                namespace: self.name.to_owned(),
                pod,
                container: container.name,
                instance: if has_restarted {
                    ContainerInstance::Previous
                } else {
                    ContainerInstance::Current
                },
                tail_lines: Some(LOG_LINES),
                limit_bytes: LOG_BYTES,
            };
            let log = self.client().log(&request);
            logs.push(log.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()));
        }
        logs
    }

    /// Returns false if another run has created the object.
    pub(super) fn create(&mut self, manifest: Value) -> Result<bool, RequestError> {
        let Object { id, value } = Object::new(manifest);
        let error = match self.client().create(&id, &value) {
            Ok(outcome) => return Ok(outcome != CreateOutcome::AlreadyExists),
            Err(error) if error.reason == ErrorReason::Rejected => error,
            Err(error) => return Err(error),
        };

        // The namespace's quota allows only one cluster. So if two runs race, the loser is rejected
        // even before the winner's object is stored. Wait briefly, and then check whether the
        // object exists.
        std::thread::sleep(RACE_DELAY);
        let request = ListRequest::in_namespace(&id.group, "v1", &id.kind, self.name);
        let existing = self.client().list(&request)?;
        if existing
            .iter()
            .any(|object| object["metadata"]["name"] == id.name)
        {
            return Ok(false);
        }
        Err(error)
    }

    /// Returns false if another run has changed `records` since they were read.
    pub(super) fn store(
        &mut self,
        records: &DrillRecords,
        cluster: &str,
        record: &DrillRecord,
    ) -> Result<bool, Failure> {
        let id = DrillRecords::object_id(self.name);
        unless_outdated(self.client().patch(&id, &records.to_patch(cluster, record)))
    }

    /// Deletes an object of a drill. If the object has changed since it was read, it stays, and the
    /// next step decides about it again.
    pub(super) fn remove(&mut self, removal: &Removal) -> Result<(), Failure> {
        if let Some(patch) = &removal.release {
            unless_outdated(self.client().patch(&removal.id, patch))?;
        }
        unless_outdated(self.client().delete(&removal.id, &removal.uid))?;
        Ok(())
    }

    fn get(&mut self, id: ObjectId, detail: ReadDetail) -> Result<Option<Value>, RequestError> {
        let mut results = self.client().read(&[ReadRequest { id, detail }]);
        match results.pop_first().expect("each request has a result").1 {
            ReadResult::Found(object) => Ok(Some(object)),
            ReadResult::Absent(_) => Ok(None),
            ReadResult::Unread(error) => Err(error),
        }
    }

    fn list(&mut self, group: &str, kind: &str) -> Result<Vec<Value>, Failure> {
        let request = ListRequest::in_namespace(group, "v1", kind, self.name);
        self.client().list(&request).map_err(request_failure)
    }
}

pub(super) fn request_failure(error: RequestError) -> Failure {
    // Replace the error's own hint. If the user granted the missing right to another account, that
    // account could read the restored data.
    if error.reason == ErrorReason::Forbidden {
        return external(error.message).hint("use the account `leeward-drill`, and check that the output of `rbac` has set it up for `drill.namespace`");
    }
    external(error.message).optional_hint(error.hint)
}

/// Returns whether a write took effect. Losing a race is no error.
fn unless_outdated(result: Result<(), RequestError>) -> Result<bool, Failure> {
    match result {
        Ok(()) => Ok(true),
        Err(error) if matches!(error.reason, ErrorReason::Conflict | ErrorReason::Absent) => {
            Ok(false)
        }
        Err(error) => Err(request_failure(error)),
    }
}
