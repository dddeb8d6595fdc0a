//! Generates the settings of clusters: Secrets, CAs, volumes and versions.

use serde_json::{Value, json};

/// How a storage connects to its server.
#[derive(Debug, Clone, Copy)]
pub(super) enum Connection {
    Plain,
    /// The server `a` or `b`, and the Secret that has its CA.
    Ca(&'static str, &'static str),
    Unverified(&'static str),
}

#[derive(Debug, Clone)]
pub(super) struct Case {
    pub(super) full: Connection,
    pub(super) logs: Connection,
    /// A patch for the cluster's `spec`.
    pub(super) settings: Value,
    /// A patch for `spec.backup`, which follows the backup.
    pub(super) later_settings: Value,
    /// A Secret that is deleted after the backup.
    pub(super) lost_secret: Option<&'static str>,
}

impl Case {
    fn with_settings(settings: Value) -> Self {
        Self {
            full: Connection::Plain,
            logs: Connection::Plain,
            settings,
            later_settings: json!({}),
            lost_secret: None,
        }
    }

    fn with_storage(name: &str, patch: &Value) -> Self {
        Self::with_settings(json!({"backup": {"storages": {name: patch}}}))
    }
}

pub(super) fn certificates() -> Vec<Case> {
    use Connection::{Ca, Plain, Unverified};

    let mut cases = Vec::new();
    for full in [Plain, Ca("a", "ca-a"), Ca("a", "ca-both"), Unverified("a")] {
        for logs in [Ca("a", "ca-a"), Ca("b", "ca-b"), Unverified("b")] {
            let version = ["1.19.0", "1.20.0"][cases.len() % 2];
            cases.push(Case {
                full,
                logs,
                ..Case::with_settings(json!({"crVersion": version}))
            });
        }
    }
    for (storage, verifies) in [("minio-binlogs", json!(true)), ("minio", Value::Null)] {
        cases.push(Case {
            full: Unverified("a"),
            later_settings: json!({"storages": {storage: {"verifyTLS": verifies}}}),
            ..Case::with_settings(json!({}))
        });
    }
    cases
}

pub(super) fn secrets() -> Vec<Case> {
    let no_secret = json!({"s3": {"credentialsSecret": null}});
    let reference = json!({"name": "ca-b", "key": "ca.crt"});
    let variable = json!({"name": "EXTRA", "valueFrom": {"secretKeyRef": reference}});

    let mut cases = vec![
        Case::with_storage("minio", &no_secret),
        Case {
            later_settings: json!({"storages": {"minio-binlogs": no_secret}}),
            ..Case::with_settings(json!({}))
        },
        Case {
            lost_secret: Some("keys"),
            ..Case::with_settings(json!({}))
        },
    ];
    for patch in [
        json!({"containerOptions": {"env": [variable]}}),
        json!({"s3": {"caBundle": reference}}),
    ] {
        for lost_secret in [None, Some("ca-b")] {
            cases.push(Case {
                lost_secret,
                ..Case::with_storage("minio", &patch)
            });
        }
    }
    cases
}

pub(super) fn versions() -> Vec<Case> {
    [
        ("1.17.0", true),
        ("1.18.0", true),
        ("1.18.0", false),
        ("1.20.0", false),
    ]
    .map(|(version, replays)| {
        Case::with_settings(json!({"crVersion": version, "backup": {"pitr": {"enabled": replays}}}))
    })
    .to_vec()
}

pub(super) fn volumes() -> Vec<Case> {
    [
        json!({"emptyDir": {}}),
        json!({"emptyDir": {}, "persistentVolumeClaim": null}),
        json!({"hostPath": {"path": "/data"}, "persistentVolumeClaim": null}),
    ]
    .map(|volume| Case::with_settings(json!({"pxc": {"volumeSpec": volume}})))
    .to_vec()
}
