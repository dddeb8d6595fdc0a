//! The Kubernetes objects and pod logs of the database cluster `pxc/cluster1` during a storage
//! outage.
//!
//! A test starts from [`LiveCluster::during_outage`], edits the fields that it cares about, and
//! serves the result with [`LiveCluster::start_api`].

use serde_json::{Value, json};

use crate::support::http::Response;
use crate::support::kube_api::responses::{
    discovery_routes, failure, object_list, object_not_found, plain_text,
};
use crate::support::kube_api::{FakeKubeApi, Route};

/// The log of each failed backup pod. It includes a secret that leeward must not print.
pub(crate) const BACKUP_LOG: &str = "\
+ aws s3 ls s3://pxc-a/
Could not connect to the endpoint URL: \"https://minio.a.example:9000/pxc-a?list-type=2\"
+ export AWS_SECRET_ACCESS_KEY=sesame-street
xbcloud: Probe failed. Please check your credentials and endpoint settings.
";
pub(crate) const COLLECTOR_LOG: &str = "2026/11/22 09:58:10 ERROR: new collector: new storage manager: failed to check if bucket exists: Head \"https://minio.a.example:9000/pxc-a/\": dial tcp 10.2.0.14:9000: connect: connection refused\n";
pub(crate) const COLLECTOR_POD: &str = "cluster1-pitr-7d9c-abcde";
pub(crate) const FAILED_BACKUP: &str = "cron-cluster1-minio-a-20261122300-372f8";

#[derive(Debug, Clone)]
pub(crate) struct LiveCluster {
    /// The `PerconaXtraDBCluster`, or `null` if it does not exist.
    pub(crate) cluster: Value,
    pub(crate) backups: Vec<Value>,
    pub(crate) jobs: Vec<Value>,
    pub(crate) backup_pods: Vec<Value>,
    /// The pods of the binlog collector.
    pub(crate) collector_pods: Vec<Value>,
    /// The pods of the operator, in the namespace `operators`.
    pub(crate) operator_pods: Vec<Value>,
    /// Events of type `Warning`.
    pub(crate) events: Vec<Value>,
    pub(crate) claims: Vec<Value>,
    pub(crate) restores: Vec<Value>,
    /// The lock that keeps backups from running in parallel.
    pub(crate) lease: Option<Value>,
    pub(crate) logs: Vec<ContainerLog>,
    /// Routes that take precedence over those for the fields above.
    pub(crate) overrides: Vec<Route>,
}

#[derive(Debug, Clone)]
pub(crate) struct ContainerLog {
    pub(crate) pod: String,
    pub(crate) container: String,
    pub(crate) text: String,
}

impl ContainerLog {
    pub(crate) fn new(pod: &str, container: &str, text: &str) -> Self {
        Self {
            pod: pod.to_owned(),
            container: container.to_owned(),
            text: text.to_owned(),
        }
    }

    /// Returns the URLs under which leeward may request this log.
    fn urls(&self) -> [String; 3] {
        let Self { pod, container, .. } = self;
        let url = |namespace: &str, query: &str| {
            format!(
                "/api/v1/namespaces/{namespace}/pods/{pod}/log?container={container}{query}&tailLines=20000"
            )
        };

        [
            url("pxc", ""),
            url("pxc", "&previous=true"),
            url("operators", ""),
        ]
    }
}

pub(crate) const BACKUPS_URL: &str =
    "/apis/pxc.percona.com/v1/namespaces/pxc/perconaxtradbclusterbackups?limit=500";
pub(crate) const CLUSTER_URL: &str =
    "/apis/pxc.percona.com/v1/namespaces/pxc/perconaxtradbclusters/cluster1";
pub(crate) const EVENTS_URL: &str =
    "/api/v1/namespaces/pxc/events?limit=500&fieldSelector=type%21%3DNormal";
const LEASE_URL: &str =
    "/apis/coordination.k8s.io/v1/namespaces/pxc/leases/pxc-cluster1-backup-lock";
const CLAIMS_URL: &str = "/api/v1/namespaces/pxc/persistentvolumeclaims?limit=500";
pub(crate) const ALL_CLUSTERS_URL: &str =
    "/apis/pxc.percona.com/v1/perconaxtradbclusters?limit=500";
const RESTORES_URL: &str =
    "/apis/pxc.percona.com/v1/namespaces/pxc/perconaxtradbclusterrestores?limit=500";
const JOBS_URL: &str = "/apis/batch/v1/namespaces/pxc/jobs?limit=500";
const PODS_URL: &str = "/api/v1/namespaces/pxc/pods?limit=500";

/// The selectors for backup Jobs and pods: first for current operator versions, then for old ones.
const BACKUP_SELECTORS: [&str; 2] = [
    "&labelSelector=percona.com%2Fcluster%3Dcluster1",
    "&labelSelector=type%3Dxtrabackup%2Ccluster%3Dcluster1",
];
const COLLECTOR_SELECTOR: &str =
    "&labelSelector=app.kubernetes.io%2Fcomponent%3Dpitr%2Capp.kubernetes.io%2Finstance%3Dcluster1";
const OPERATOR_SELECTOR: &str = "&labelSelector=app.kubernetes.io%2Fcomponent%3Doperator%2Capp.kubernetes.io%2Fname%20in%20%28percona-xtradb-cluster-operator%2Cpxc-operator%29";

/// Returns every URL at which leeward lists Jobs.
pub(crate) fn job_urls() -> Vec<String> {
    BACKUP_SELECTORS
        .iter()
        .map(|labels| format!("{JOBS_URL}{labels}"))
        .collect()
}

/// Returns every URL at which leeward lists pods.
pub(crate) fn pod_urls() -> Vec<String> {
    let in_namespace = BACKUP_SELECTORS
        .into_iter()
        .chain([COLLECTOR_SELECTOR, OPERATOR_SELECTOR])
        .map(|labels| format!("{PODS_URL}{labels}"));
    in_namespace
        .chain([format!("/api/v1/pods?limit=500{OPERATOR_SELECTOR}")])
        .collect()
}

fn storage(host: &str, bucket: &str) -> Value {
    let url = format!("https://{host}:9000");
    json!({
        "type": "s3",
        "s3": {
            "bucket": bucket,
            "endpointUrl": url,
            "credentialsSecret": "keys",
            "region": "us-east-1",
        },
    })
}

/// Returns a Backup of the schedule `daily`. A successful one that starts on the hour takes seven
/// minutes.
pub(crate) fn scheduled_backup(name: &str, storage: &str, created: &str, state: &str) -> Value {
    let mut status = json!({
        "state": state,
        "destination": format!("s3://pxc-a/{name}-full"),
        "storage_type": "s3",
    });
    if state == "Succeeded" {
        // Replace the minutes: `03:00:00` becomes `03:07:00`.
        status["completed"] = created.replace(":00:", ":07:").into();
        status["latestRestorableTime"] = created.replace(":00:", ":30:").into();
    }

    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {
            "name": name,
            "namespace": "pxc",
            "uid": format!("uid-{name}"),
            "creationTimestamp": created,
            "finalizers": ["internal.percona.com/release-lock", "percona.com/delete-backup"],
            "labels": {
                "percona.com/backup-type": "cron",
                "percona.com/backup-ancestor": "1a2b3-daily",
            },
        },
        "spec": {"pxcCluster": "cluster1", "storageName": storage},
        "status": status,
    })
}

pub(crate) fn backup_pod(
    name: &str,
    backup_name: &str,
    created: &str,
    phase: &str,
    container_status: &Value,
) -> Value {
    let mut status = container_status.clone();
    status["name"] = "xtrabackup".into();
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name,
            "namespace": "pxc",
            "creationTimestamp": created,
            "labels": {"percona.com/backup-name": backup_name, "percona.com/cluster": "cluster1"},
        },
        "spec": {
            "containers": [{
                "name": "xtrabackup",
                "env": [{"name": "X", "value": "sesame-street"}],
            }],
        },
        "status": {"phase": phase, "containerStatuses": [status]},
    })
}

/// Returns the status of a container that exited with an error.
pub(crate) fn failed_container(finished_at: &str) -> Value {
    json!({
        "restartCount": 0,
        "state": {"terminated": {"exitCode": 1, "reason": "Error", "finishedAt": finished_at}},
    })
}

pub(crate) fn backup_job(backup_name: &str, failure_reason: Option<&str>) -> Value {
    let conditions: Vec<Value> = failure_reason
        .iter()
        .map(|reason| json!({"type": "Failed", "status": "True", "reason": reason}))
        .collect();
    json!({
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {
            "name": format!("xb-{backup_name}"),
            "namespace": "pxc",
            "creationTimestamp": "2026-11-22T03:00:01Z",
            "labels": {"percona.com/backup-name": backup_name, "percona.com/cluster": "cluster1"},
        },
        "spec": {"backoffLimit": 1},
        "status": {"failed": 2, "conditions": conditions},
    })
}

/// Returns the pod of the binlog collector, with this container status.
pub(crate) fn collector_pod(container_status: &Value) -> Value {
    let mut status = container_status.clone();
    status["name"] = "pitr".into();
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": COLLECTOR_POD,
            "namespace": "pxc",
            "creationTimestamp": "2026-11-01T00:00:00Z",
        },
        "status": {"phase": "Running", "containerStatuses": [status]},
    })
}

/// Returns the backup lock. The holder is the name of a Backup, followed by its UID.
pub(crate) fn backup_lease(holder: &str) -> Value {
    json!({
        "apiVersion": "coordination.k8s.io/v1",
        "kind": "Lease",
        "metadata": {"name": "pxc-cluster1-backup-lock", "namespace": "pxc"},
        "spec": {"holderIdentity": holder},
    })
}

impl LiveCluster {
    /// The storage `minio-a` is unreachable. Last night's backup has failed, the binlog collector
    /// is crashing, and an old Backup is stuck in deletion.
    pub(crate) fn during_outage() -> Self {
        let pod_names = ["aaaaa", "bbbbb"].map(|suffix| format!("xb-{FAILED_BACKUP}-{suffix}"));
        let crashing = json!({
            "restartCount": 12,
            "state": {
                "waiting": {
                    "reason": "CrashLoopBackOff",
                    "message": "back-off 5m0s restarting failed container=pitr",
                },
            },
            "lastState": {
                "terminated": {
                    "exitCode": 1,
                    "reason": "Error",
                    "finishedAt": "2026-11-22T09:58:10Z",
                },
            },
        });

        let mut being_deleted = scheduled_backup(
            "cron-cluster1-minio-a-20261115300-372f8",
            "minio-a",
            "2026-11-15T03:00:00Z",
            "Succeeded",
        );
        being_deleted["metadata"]["deletionTimestamp"] = "2026-11-21T03:07:30Z".into();

        Self {
            cluster: json!({
                "apiVersion": "pxc.percona.com/v1",
                "kind": "PerconaXtraDBCluster",
                "metadata": {
                    "name": "cluster1",
                    "namespace": "pxc",
                    "generation": 4,
                    "annotations": {
                        "kubectl.kubernetes.io/last-applied-configuration": "{\"password\":\"sesame-street\"}",
                    },
                },
                "spec": {
                    "crVersion": "1.20.0",
                    "pxc": {"image": "percona/percona-xtradb-cluster:8.0.42-33.1"},
                    "backup": {
                        "storages": {
                            "minio-a": storage("minio.a.example", "pxc-a"),
                            "minio-a-binlogs": storage("minio.a.example", "pxc-a/binlogs"),
                            "minio-b": storage("minio.b.example", "pxc-b"),
                        },
                        "schedule": [
                            {"name": "daily", "schedule": "0 3 * * *", "storageName": "minio-a"},
                        ],
                        "pitr": {"enabled": true, "storageName": "minio-a-binlogs"},
                    },
                },
                "status": {
                    "state": "error",
                    "observedGeneration": 4,
                    "message": [
                        "reconcile binlog collector: exec binlog collector pod: container not found",
                    ],
                },
            }),
            backups: vec![
                being_deleted,
                scheduled_backup(
                    "cron-cluster1-minio-a-20261121300-372f8",
                    "minio-a",
                    "2026-11-21T03:00:00Z",
                    "Succeeded",
                ),
                scheduled_backup(FAILED_BACKUP, "minio-a", "2026-11-22T03:00:00Z", "Failed"),
            ],
            jobs: vec![backup_job(FAILED_BACKUP, Some("BackoffLimitExceeded"))],
            backup_pods: vec![
                backup_pod(
                    &pod_names[0],
                    FAILED_BACKUP,
                    "2026-11-22T03:00:02Z",
                    "Failed",
                    &failed_container("2026-11-22T03:01:02Z"),
                ),
                backup_pod(
                    &pod_names[1],
                    FAILED_BACKUP,
                    "2026-11-22T03:01:20Z",
                    "Failed",
                    &failed_container("2026-11-22T03:02:20Z"),
                ),
            ],
            collector_pods: vec![collector_pod(&crashing)],
            operator_pods: Vec::new(),
            events: Vec::new(),
            claims: Vec::new(),
            restores: Vec::new(),
            lease: None,
            logs: vec![
                ContainerLog::new(&pod_names[0], "xtrabackup", BACKUP_LOG),
                ContainerLog::new(&pod_names[1], "xtrabackup", BACKUP_LOG),
                ContainerLog::new(COLLECTOR_POD, "pitr", COLLECTOR_LOG),
            ],
            overrides: Vec::new(),
        }
    }

    /// Makes the binlog collector run and the cluster ready.
    pub(crate) fn set_ready(&mut self) {
        self.collector_pods = vec![collector_pod(
            &json!({"restartCount": 0, "state": {"running": {}}}),
        )];
        self.cluster["status"] = json!({"state": "ready", "observedGeneration": 4});
    }

    /// Points every storage to this endpoint.
    pub(crate) fn set_endpoint(&mut self, endpoint: &str) {
        for storage in self.cluster["spec"]["backup"]["storages"]
            .as_object_mut()
            .unwrap()
            .values_mut()
        {
            storage["s3"]["endpointUrl"] = endpoint.into();
        }
    }

    /// Removes all backup Jobs, their pods, and the logs of all containers.
    pub(crate) fn clear_jobs_and_logs(&mut self) {
        self.jobs.clear();
        self.backup_pods.clear();
        self.logs.clear();
    }

    /// Adds a running operator pod with this log.
    pub(crate) fn add_operator(&mut self, log: &str) {
        let container = json!({"name": "percona", "restartCount": 0, "state": {"running": {}}});
        self.operator_pods.push(json!({
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": "operator-1", "namespace": "operators"},
            "status": {"phase": "Running", "containerStatuses": [container]},
        }));
        self.logs
            .push(ContainerLog::new("operator-1", "percona", log));
    }

    pub(crate) fn with_route(mut self, path: &str, response: Response) -> Self {
        self.overrides.push((path.to_owned(), response));
        self
    }

    /// Responds to these URLs with the RBAC error for a verb on `RESOURCE.GROUP`.
    pub(crate) fn forbid(mut self, verb: &str, resource: &str, urls: &[String]) -> Self {
        let (plural, group) = resource.split_once('.').unwrap_or((resource, ""));
        let message = format!(
            "{plural} is forbidden: User \"system:serviceaccount:ops:leeward\" cannot {verb} resource \"{plural}\" in API group \"{group}\" in the namespace \"pxc\""
        );
        for url in urls {
            self.overrides
                .push((url.clone(), failure(403, "Forbidden", &message)));
        }
        self
    }

    pub(crate) fn log_urls(&self) -> Vec<String> {
        self.logs.iter().flat_map(ContainerLog::urls).collect()
    }

    pub(crate) fn start_api(&self) -> FakeKubeApi {
        let mut routes = self.overrides.clone();
        routes.extend(self.list_routes());
        routes.push(object_route(CLUSTER_URL, &self.cluster));
        routes.push(object_route(
            LEASE_URL,
            self.lease.as_ref().unwrap_or(&Value::Null),
        ));
        for log in &self.logs {
            routes.extend(log.urls().map(|url| (url, plain_text(200, &log.text))));
        }

        routes.extend(discovery_routes());

        FakeKubeApi::with_routes(routes)
    }

    fn list_routes(&self) -> Vec<Route> {
        let clusters = if self.cluster.is_null() {
            Vec::new()
        } else {
            vec![self.cluster.clone()]
        };
        let [selector, old_selector] = BACKUP_SELECTORS;
        let pod_list = |pods: &[Value]| object_list("v1", "Pod", pods);

        vec![
            (
                ALL_CLUSTERS_URL.to_owned(),
                object_list("pxc.percona.com/v1", "PerconaXtraDBCluster", &clusters),
            ),
            (
                BACKUPS_URL.to_owned(),
                object_list(
                    "pxc.percona.com/v1",
                    "PerconaXtraDBClusterBackup",
                    &self.backups,
                ),
            ),
            (
                RESTORES_URL.to_owned(),
                object_list(
                    "pxc.percona.com/v1",
                    "PerconaXtraDBClusterRestore",
                    &self.restores,
                ),
            ),
            (
                EVENTS_URL.to_owned(),
                object_list("v1", "Event", &self.events),
            ),
            (
                CLAIMS_URL.to_owned(),
                object_list("v1", "PersistentVolumeClaim", &self.claims),
            ),
            (
                format!("{JOBS_URL}{selector}"),
                object_list("batch/v1", "Job", &self.jobs),
            ),
            (
                format!("{JOBS_URL}{old_selector}"),
                object_list("batch/v1", "Job", &[]),
            ),
            (format!("{PODS_URL}{selector}"), pod_list(&self.backup_pods)),
            (format!("{PODS_URL}{old_selector}"), pod_list(&[])),
            (
                format!("{PODS_URL}{COLLECTOR_SELECTOR}"),
                pod_list(&self.collector_pods),
            ),
            (format!("{PODS_URL}{OPERATOR_SELECTOR}"), pod_list(&[])),
            (
                format!("/api/v1/pods?limit=500{OPERATOR_SELECTOR}"),
                pod_list(&self.operator_pods),
            ),
        ]
    }
}

/// Serves an object, or reports it as not found if it is `null`.
fn object_route(path: &str, object: &Value) -> Route {
    let response = if object.is_null() {
        object_not_found(path)
    } else {
        Response::json(200, object)
    };
    (path.to_owned(), response)
}
