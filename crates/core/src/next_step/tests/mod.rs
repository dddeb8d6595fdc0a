//! Tests of the choice of the next step, and of its command.

mod by_hand;
mod command;
mod diagnose;
mod status;
mod verify;

use std::path::Path;

use super::Invocation;
use crate::model::incident::{Action, Incident, Stage};

const INCIDENT: &str = r#"
apiVersion: leeward/v1
kind: Incident
id: "outage"
stage: "protect"
action: "failover"
cause: {name: "", reason: ""}
opened_at: "2026-11-22T10:00:00Z"
cluster: {root: "eu", namespace: "pxc", name: "db", crVersion: ""}
from: {storages: ["minio-a"], endpoint: "minio.a.example:9000"}
to: {target: "minio-b", storages: ["minio-b"], binlogs: "minio-b-binlogs"}
schedules: [{was: "daily", now: "daily-x", storage_was: "minio-a", retention_was: null}]
pitr: {was_enabled: true, storage_was: "minio-a"}
confirmed_backup: null
"#;

fn incident(action: Action, stage: Stage) -> Incident {
    Incident {
        stage,
        action,
        ..Incident::parse(INCIDENT).unwrap()
    }
}

fn invocation() -> Invocation<'static> {
    Invocation::new(Path::new("."), None)
}
