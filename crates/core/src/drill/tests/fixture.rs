//! The cluster `shop/db`, and its drill at each stage. All times count minutes from its start.

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::drill::objects::{INSTANCE_LABEL, OPERATOR_JOBS};
use crate::drill::*;
use crate::integrity::GtidSet;
use crate::model::cluster::ClusterId;
use crate::model::config::Config;
use crate::model::drill::{CLAIM_NAME, DrillFailure, Fault, NAME, ProvenRestore};
use crate::model::drill_settings::DrillSettings;
use crate::model::observed::{BackupObject, ClusterState};
use crate::model::path::RepoPath;

pub(super) const CLUSTER: &str = "shop/db";
pub(super) const GTIDS: &str = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-30";

pub(super) fn minute(minutes: i64) -> Timestamp {
    "2026-11-22T10:00:00Z".parse::<Timestamp>().unwrap() + SignedDuration::from_mins(minutes)
}

pub(super) fn settings(fields: &str) -> DrillSettings {
    let text = format!("version: 1\ndrill: {{namespace: drills, {fields}}}");
    Config::parse(&text).unwrap().drill().unwrap().clone()
}

pub(super) fn cluster_id(root: &str) -> ClusterId {
    ClusterId {
        root: RepoPath::parse(root).unwrap(),
        namespace: Some("shop".to_owned()),
        name: "db".to_owned(),
    }
}

pub(super) fn production() -> Value {
    let storage = |url: &str, bucket: &str| json!({"type": "s3", "s3": {"endpointUrl": url, "bucket": bucket, "credentialsSecret": "production-key"}});
    json!({
        "metadata": {"namespace": "shop", "name": "db"},
        "spec": {
            "crVersion": "1.20.0",
            "pxc": {
                "size": 3,
                "image": "pxc:8.0",
                "volumeSpec": {"persistentVolumeClaim": {"resources": {"requests": {"storage": "6Gi"}}}},
            },
            "backup": {
                "image": "xtrabackup:8.0",
                "pitr": {"enabled": true, "storageName": "logs"},
                "storages": {
                    "main": storage("http://minio:9000", "pxc/full"),
                    "logs": storage("http://minio:9000", "pxc/logs"),
                    "target": storage("https://dr.example", "pxc/full"),
                },
            },
        },
    })
}

pub(super) fn backup(name: &str, storage: &str, completed: i64) -> BackupObject {
    BackupObject::from_value(&json!({
        "metadata": {"name": name},
        "spec": {"pxcCluster": "db", "storageName": storage},
        "status": {"state": "Succeeded", "completed": minute(completed), "destination": format!("s3://pxc/full/{name}")},
    }))
}

pub(super) fn select(cluster: &Value) -> Result<DrillSource, DrillFailure> {
    DrillSource::select(
        &ClusterState::from_value(cluster),
        &[backup("nightly", "main", -600)],
        None,
        &settings(""),
    )
}

/// Returns a complete backup whose binlogs continue it until minute -1.
pub(super) fn evidence() -> BackupEvidence {
    let restorability = json!({
        "finished_at": minute(-600),
        "data": {"state": "complete", "chunks": 1, "bytes": 1, "checksums_verified": 1, "deep": false},
        "binlogs": [{"storage": "logs", "active": true, "state": "continuous", "transactions": 20, "until": minute(-1)}],
        "pitr_refused": false,
    });
    BackupEvidence {
        restorability: serde_json::from_value(restorability).unwrap(),
        transactions: Some(GtidSet::parse(GTIDS).unwrap()),
        needs_keyring: false,
    }
}

pub(super) fn plan(cluster: &Value) -> DrillPlan {
    DrillPlan::new(select(cluster).unwrap(), &evidence()).unwrap()
}

pub(super) fn summarize(failure: &DrillFailure) -> (&str, Fault) {
    (&failure.cause, failure.fault)
}

/// Adds what the API server sets.
fn stored(mut object: Value, uid: &str, created: i64) -> Value {
    object["metadata"]["namespace"] = json!("drills");
    object["metadata"]["uid"] = json!(uid);
    object["metadata"]["creationTimestamp"] = json!(minute(created));
    object
}

pub(super) fn pod(job: &str, created: i64, status: &Value) -> Value {
    let metadata = json!({"name": format!("{job}-x"), "labels": {"job-name": job}, "ownerReferences": [{"uid": job}]});
    stored(
        json!({"metadata": metadata, "status": status}),
        "pod",
        created,
    )
}

pub(super) struct Site {
    pub(super) objects: DrillObjects,
    pub(super) queue: Queue,
}

impl Site {
    pub(super) fn empty() -> Self {
        Self {
            objects: DrillObjects::default(),
            queue: Queue {
                clusters: vec![CLUSTER.to_owned()],
                included: [CLUSTER.to_owned()].into(),
                ..Queue::default()
            },
        }
    }

    pub(super) fn with_copy(state: &str) -> Self {
        let mut copy = stored(plan(&production()).source.copy, "copy", 0);
        copy["status"] = json!({"state": state});
        let claim = json!({"metadata": {"name": CLAIM_NAME, "labels": {INSTANCE_LABEL: NAME}}});

        let mut site = Self::empty();
        site.objects.clusters.push(copy);
        site.objects.claims.push(stored(claim, "claim", 0));
        site
    }

    /// The Restore begins in minute 5, and its last Job ends in minute 17.
    pub(super) fn with_restore(state: &str) -> Self {
        let mut site = Self::with_copy("ready");
        let mut restore = stored(
            plan(&production()).build_restore(&site.objects.clusters[0]),
            "restore",
            5,
        );
        restore["status"] = json!({"state": state});
        site.objects.restores.push(restore);

        for (name, end) in OPERATOR_JOBS.into_iter().zip(15..) {
            let job = json!({
                "metadata": {"name": name, "ownerReferences": [{"uid": "restore"}], "finalizers": ["internal.percona.com/keep-job"]},
                "status": {"completionTime": minute(end)},
            });
            site.objects.jobs.push(stored(job, name, 6));
        }
        site
    }

    /// The Job has the one SQL check `orders`.
    pub(super) fn with_verdict(verdict: &str) -> Self {
        let mut site = Self::with_restore("Succeeded");
        let settings = settings("sql: [{name: orders, query: SELECT 1}]");
        let checks = settings.checks_for(&cluster_id("eu"));
        let mut job = build_check_job(
            &site.objects.clusters[0],
            &plan(&production()).expectation,
            &checks,
        );
        job["status"] = json!({"conditions": [{"type": "Complete", "status": "True"}]});
        site.objects.jobs.push(stored(job, NAME, 20));

        let state = json!({"terminated": {"exitCode": 0, "message": verdict}});
        site.objects.pods.push(pod(
            NAME,
            20,
            &json!({"containerStatuses": [{"state": state}]}),
        ));
        site
    }

    pub(super) fn step(&self, now: i64) -> Step<'_> {
        decide(&self.objects, &self.queue, &settings(""), minute(now)).unwrap()
    }

    #[track_caller]
    pub(super) fn result(&self, now: i64) -> Result<ProvenRestore, DrillFailure> {
        match self.step(now) {
            Step::Act(CLUSTER, Action::Record(result)) => result,
            Step::Act(CLUSTER, Action::Diagnose { symptom, .. }) => Err(symptom),
            other => panic!("the drill has not ended: {other:?}"),
        }
    }

    pub(super) fn record(
        &mut self,
        cluster: &str,
        copy: Option<&str>,
        result: Result<ProvenRestore, DrillFailure>,
        now: i64,
    ) {
        let records = &mut self.objects.records;
        let record = records.after_attempt(cluster, copy.map(str::to_owned), result, minute(now));
        records.clusters.insert(cluster.to_owned(), record);
    }
}

pub(super) fn proven() -> ProvenRestore {
    Site::with_verdict("missing:\npassed\n").result(30).unwrap()
}
