//! The `collector` check: is the binlog collector (the PITR Deployment) removed or running, as Git
//! declares?
//!
//! The operator only creates and updates the Deployment while the cluster is ready
//! (docs/internals/operator.md 5, 12.18). The collector exits on any storage error
//! (docs/internals/operator.md 9), so it has to stay up for a while to pass. Crashes before its
//! current run do not count against it.

use jiff::SignedDuration;
use serde_json::Value;

use super::object_status::text_at;
use super::verdict::{Check, CheckName};
use crate::model::backup::Storage;
use crate::model::live::RequestError;
use crate::redact::Resolved;

const SECRET_NAME_POINTER: &str = "/valueFrom/secretKeyRef/name";
/// Log lines that show that the storage responded. Before one appears, a running collector can hang
/// for minutes, because it makes ten attempts without a timeout.
const CONNECTED_LOG_LINES: [&str; 3] = [
    // At startup, from operator 1.17 on.
    "initializing collector",
    // At startup, in older versions.
    "run binlog collector",
    // At each upload. The first letter is left out to match both "Reading" and "reading".
    "eading binlogs from pxc",
];
/// How long the collector has to run to count as stable. This matches the kubelet's first restart
/// delay.
pub const MIN_COLLECTOR_UPTIME: SignedDuration = SignedDuration::from_secs(10);

/// The state of the collector that Git declares.
#[derive(Debug, Clone, Copy)]
pub enum ExpectedCollector<'a> {
    Disabled,
    UploadsTo(&'a Storage),
}

/// The live state of the collector's Deployment.
#[derive(Debug, Clone)]
pub enum CollectorDeployment<'a> {
    Absent,
    Unread(&'a RequestError),
    Found {
        deployment: &'a Value,
        pod: CollectorPod,
    },
}

/// The state of the collector's newest pod.
#[derive(Debug, Clone, PartialEq)]
pub enum CollectorPod {
    /// The Deployment has no pod, or its pods were not looked at.
    None,
    Unread(RequestError),
    /// The pod is not running. Holds the cause, if one is known.
    Down(Option<CollectorFailure>),
    Up {
        uptime: SignedDuration,
        /// The error that ended the container's previous run.
        previous_failure: Option<CollectorFailure>,
        /// Whether the log shows a response from the storage, or the error from reading the log.
        reached_storage: Result<bool, RequestError>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CollectorFailure {
    pub message: String,
    /// Whether a restart is certain to fail too.
    pub is_permanent: bool,
}

/// Returns whether the log of a collector shows that its storage responded.
pub fn has_reached_storage(log: &[u8]) -> bool {
    let log = String::from_utf8_lossy(log);
    CONNECTED_LOG_LINES.iter().any(|line| log.contains(line))
}

/// Runs the check. `name` is the name of the Deployment.
pub fn check_collector(
    name: &str,
    expected: ExpectedCollector<'_>,
    collector: &CollectorDeployment<'_>,
) -> Check {
    let passed = |message: String| Check::passed(CheckName::Collector, message);
    let waiting = |message: String| Check::waiting(CheckName::Collector, message);
    match (collector, expected) {
        (CollectorDeployment::Unread(error), _) => {
            Check::unread(CheckName::Collector, &format!("Deployment `{name}`"), error)
        }
        (CollectorDeployment::Absent, ExpectedCollector::Disabled) => {
            passed(format!("`{name}` is gone: point-in-time recovery is off"))
        }
        (CollectorDeployment::Absent, ExpectedCollector::UploadsTo(_)) => waiting(format!(
            "`{name}` does not exist yet: the operator creates it once the cluster is ready"
        )),
        (CollectorDeployment::Found { .. }, ExpectedCollector::Disabled) => {
            waiting(format!("`{name}` still runs, although Git turns it off"))
        }
        (CollectorDeployment::Found { deployment, pod }, ExpectedCollector::UploadsTo(storage)) => {
            if let Some(message) = outdated_setting(deployment, storage) {
                return waiting(format!("`{name}` {message}"));
            }
            match rollout_problem(deployment) {
                Some(problem) => check_unavailable(name, problem, pod),
                None => check_available(name, storage, pod),
            }
        }
    }
}

/// Explains why a correctly configured Deployment is not available.
fn check_unavailable(name: &str, problem: &str, pod: &CollectorPod) -> Check {
    let waiting = |message: String| Check::waiting(CheckName::Collector, message);
    match pod {
        CollectorPod::Down(Some(failure)) if failure.is_permanent => Check::failed(
            CheckName::Collector,
            format!("`{name}`: {}", failure.message),
        ),
        CollectorPod::Down(Some(failure))
        | CollectorPod::Up {
            previous_failure: Some(failure),
            ..
        } => waiting(format!("`{name}`: {}", failure.message)),
        CollectorPod::Unread(error) => {
            let check = waiting(format!(
                "`{name}` {problem}; why was not read: {}",
                error.message
            ));
            check.optional_hint(error.hint.as_ref())
        }
        CollectorPod::None
        | CollectorPod::Down(None)
        | CollectorPod::Up {
            previous_failure: None,
            ..
        } => waiting(format!("`{name}` {problem}")),
    }
}

/// Passes once the pod has run long enough and has reached its storage.
fn check_available(name: &str, storage: &Storage, pod: &CollectorPod) -> Check {
    let waiting = |message: String| Check::waiting(CheckName::Collector, message);
    match pod {
        CollectorPod::Up {
            uptime,
            reached_storage,
            ..
        } if *uptime >= MIN_COLLECTOR_UPTIME => match reached_storage {
            Ok(true) => Check::passed(
                CheckName::Collector,
                format!("`{name}` runs and uploads to `{}`", storage.name),
            ),
            Ok(false) => waiting(format!(
                "`{name}` has been running for {} s, but `{}` has not answered it yet",
                uptime.as_secs(),
                storage.name
            )),
            Err(error) => Check::unread(
                CheckName::Collector,
                &format!("`{name}` runs; its log"),
                error,
            ),
        },
        CollectorPod::Up {
            uptime,
            previous_failure,
            ..
        } => {
            let seconds = uptime.as_secs().max(0);
            let min_seconds = MIN_COLLECTOR_UPTIME.as_secs();
            let status = match previous_failure {
                Some(failure) => {
                    format!("`{name}`: {}; it has been running again", failure.message)
                }
                None => format!("`{name}` has been running"),
            };

            waiting(format!(
                "{status} for {seconds} s; it has to run for {min_seconds} s, because it stops if \
                 its storage refuses it"
            ))
        }
        // The Deployment's status lags behind its pod. `check_unavailable` decides once it catches
        // up.
        CollectorPod::Down(Some(failure)) => waiting(format!("`{name}`: {}", failure.message)),
        CollectorPod::Down(None) => waiting(format!("`{name}` has a pod that is not running yet")),
        CollectorPod::None => waiting(format!(
            "`{name}` is available, but none of its pods is listed"
        )),
        CollectorPod::Unread(error) => {
            let subject = format!("`{name}` is available; its pod");
            Check::unread(CheckName::Collector, &subject, error)
        }
    }
}

/// Describes the first environment variable of the Deployment that does not match `storage`.
fn outdated_setting(deployment: &Value, storage: &Storage) -> Option<String> {
    // Only the variables of S3 storages are known.
    if storage.kind() != "s3" {
        return None;
    }

    let containers = deployment
        .pointer("/spec/template/spec/containers")
        .and_then(Value::as_array);
    let variables = containers
        .into_iter()
        .flatten()
        .filter_map(|container| container["env"].as_array())
        .flatten();
    let env_field = |name: &str, pointer: &str| {
        let found = variables.clone().find(|variable| variable["name"] == name);
        found.map_or_default(|variable| text_at(variable, pointer))
    };

    let live_secret = env_field("ACCESS_KEY_ID", SECRET_NAME_POINTER);
    let secret = storage.credentials_secret().unwrap_or_default();
    if live_secret != secret {
        let [live_secret, secret] = [live_secret, secret].map(Resolved::new);
        return Some(format!(
            "still reads Secret `{live_secret}`, not `{secret}`"
        ));
    }

    let (url, bucket) = storage.url_and_bucket();
    let normalize = |url: &str| url.trim_end_matches('/').to_ascii_lowercase();
    if normalize(env_field("ENDPOINT", "/value")) != normalize(url.unwrap_or_default()) {
        return Some("still uploads to another endpoint".to_owned());
    }

    // The operator ignores `s3.prefix` for the collector (docs/internals/operator.md 12.1), so only
    // `bucket` is compared.
    let live_bucket = env_field("S3_BUCKET_URL", "/value");
    let bucket = bucket.unwrap_or_default();
    let is_same = live_bucket.trim_end_matches('/') == bucket.trim_end_matches('/');
    let [live_bucket, bucket] = [live_bucket, bucket].map(|path| storage.resolved(path));
    (!is_same).then(|| format!("still uploads to `{live_bucket}`, not to `{bucket}`"))
}

/// Describes why the rollout is incomplete, or returns `None` if it is complete.
fn rollout_problem(deployment: &Value) -> Option<&'static str> {
    let count = |pointer: &str| {
        deployment
            .pointer(pointer)
            .and_then(Value::as_i64)
            .unwrap_or_default()
    };
    let expected = deployment
        .pointer("/spec/replicas")
        .and_then(Value::as_i64)
        .unwrap_or(1);
    if count("/status/observedGeneration") < count("/metadata/generation") {
        return Some("is not rolled out yet");
    }

    let updated = count("/status/updatedReplicas");
    let available = count("/status/availableReplicas");
    let has_old_pods = count("/status/replicas") > updated;
    if updated < expected || has_old_pods {
        return Some("is being rolled out");
    }

    (available < expected).then_some("has no ready pod")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::live::ErrorReason;
    use crate::verify::Outcome;

    const BUCKET: &str = "b/pxc/binlogs";
    const ENDPOINT: &str = "https://minio.b.example:9000";

    // The number of available replicas.
    const AVAILABLE: u32 = 1;
    const UNAVAILABLE: u32 = 0;

    fn deployment(secret: &str, endpoint: &str, bucket: &str, ready: u32) -> Value {
        let env = json!([
            {"name": "ACCESS_KEY_ID", "valueFrom": {"secretKeyRef": {"name": secret, "key": "AWS_ACCESS_KEY_ID"}}},
            {"name": "ENDPOINT", "value": endpoint}, {"name": "S3_BUCKET_URL", "value": bucket},
        ]);
        json!({
            "metadata": {"name": "c1-pitr", "generation": 3},
            "spec": {"replicas": 1, "template": {"spec": {"containers": [{"name": "pitr", "env": env}]}}},
            "status": {"observedGeneration": 3, "replicas": 1, "updatedReplicas": 1, "availableReplicas": ready},
        })
    }

    /// Checks a collector that should upload to `minio-b-binlogs`.
    fn run_check(collector: &CollectorDeployment<'_>) -> (Outcome, String) {
        let s3 = json!({"bucket": BUCKET, "endpointUrl": ENDPOINT, "credentialsSecret": "keys-b"});
        let storage = Storage {
            name: "minio-b-binlogs".to_owned(),
            value: json!({"type": "s3", "s3": s3}),
        };
        let check = check_collector("c1-pitr", ExpectedCollector::UploadsTo(&storage), collector);
        (check.outcome, check.message)
    }

    /// Checks a correctly configured Deployment with `ready` available replicas.
    fn check_with_pod(ready: u32, pod: CollectorPod) -> (Outcome, String) {
        run_check(&CollectorDeployment::Found {
            deployment: &deployment("keys-b", ENDPOINT, BUCKET, ready),
            pod,
        })
    }

    fn running_for(seconds: i64, previous_failure: Option<CollectorFailure>) -> CollectorPod {
        CollectorPod::Up {
            uptime: SignedDuration::from_secs(seconds),
            previous_failure,
            reached_storage: Ok(true),
        }
    }

    fn permanent_failure() -> CollectorFailure {
        CollectorFailure {
            message: "pod x: the key may not write".to_owned(),
            is_permanent: true,
        }
    }

    fn transient_failure() -> CollectorFailure {
        CollectorFailure {
            is_permanent: false,
            ..permanent_failure()
        }
    }

    #[test]
    fn a_disabled_collector_passes_once_it_is_removed() {
        let run_check = |state: &CollectorDeployment<'_>| {
            let check = check_collector("c1-pitr", ExpectedCollector::Disabled, state);
            (check.outcome, check.message)
        };
        let off = "`c1-pitr` is gone: point-in-time recovery is off".to_owned();
        assert_eq!(
            run_check(&CollectorDeployment::Absent),
            (Outcome::Passed, off)
        );

        let still = "`c1-pitr` still runs, although Git turns it off".to_owned();
        assert_eq!(
            run_check(&CollectorDeployment::Found {
                deployment: &json!({}),
                pod: CollectorPod::None
            }),
            (Outcome::Waiting, still)
        );
    }

    #[test]
    fn waits_until_the_deployment_matches_the_storage() {
        let not_created =
            "`c1-pitr` does not exist yet: the operator creates it once the cluster is ready"
                .to_owned();
        assert_eq!(
            run_check(&CollectorDeployment::Absent),
            (Outcome::Waiting, not_created)
        );

        let good = deployment(
            "keys-b",
            "https://MINIO.b.example:9000/",
            "b/pxc/binlogs/",
            AVAILABLE,
        );
        let runs = (
            Outcome::Passed,
            "`c1-pitr` runs and uploads to `minio-b-binlogs`".to_owned(),
        );

        assert_eq!(
            run_check(&CollectorDeployment::Found {
                deployment: &good,
                pod: running_for(10, None)
            }),
            runs
        );

        for ((secret, endpoint, bucket), message) in [
            (
                ("keys-a", ENDPOINT, BUCKET),
                "`c1-pitr` still reads Secret `keys-a`, not `keys-b`",
            ),
            (
                ("keys-b", "https://minio.a.example:9000", BUCKET),
                "`c1-pitr` still uploads to another endpoint",
            ),
            (
                ("keys-b", ENDPOINT, "b/other"),
                "`c1-pitr` still uploads to `b/other`, not to `b/pxc/binlogs`",
            ),
        ] {
            for pod in [
                running_for(600, None),
                CollectorPod::Down(Some(permanent_failure())),
            ] {
                let state = run_check(&CollectorDeployment::Found {
                    deployment: &deployment(secret, endpoint, bucket, AVAILABLE),
                    pod,
                });
                assert_eq!(state, (Outcome::Waiting, message.to_owned()));
            }
        }

        let without_variables =
            json!({"spec": {"template": {"spec": {"containers": [{"name": "pitr"}]}}}});
        assert_eq!(
            run_check(&CollectorDeployment::Found {
                deployment: &without_variables,
                pod: running_for(600, None)
            })
            .0,
            Outcome::Waiting,
            "missing variables must not pass"
        );
    }

    #[test]
    fn passes_only_after_the_current_run_has_lasted_long_enough() {
        let runs = (
            Outcome::Passed,
            "`c1-pitr` runs and uploads to `minio-b-binlogs`".to_owned(),
        );
        assert_eq!(
            check_with_pod(AVAILABLE, running_for(4200, Some(permanent_failure()))),
            runs,
            "an old crash is ignored"
        );

        let waits = |message: &str| (Outcome::Waiting, message.to_owned());
        let young = "`c1-pitr` has been running for 3 s; it has to run for 10 s, because it stops if its storage refuses it";
        assert_eq!(
            check_with_pod(AVAILABLE, running_for(3, None)),
            waits(young)
        );

        let again = "`c1-pitr`: pod x: the key may not write; it has been running again for 3 s; it has to run for 10 s, because it stops if its storage refuses it";
        assert_eq!(
            check_with_pod(AVAILABLE, running_for(3, Some(permanent_failure()))),
            waits(again)
        );
    }

    #[test]
    fn fails_only_for_a_permanent_failure_of_an_unavailable_deployment() {
        let waits = |message: &str| (Outcome::Waiting, message.to_owned());
        assert_eq!(
            check_with_pod(UNAVAILABLE, CollectorPod::Down(Some(permanent_failure()))),
            (
                Outcome::Failed,
                "`c1-pitr`: pod x: the key may not write".to_owned()
            )
        );
        assert_eq!(
            check_with_pod(UNAVAILABLE, CollectorPod::Down(Some(transient_failure()))),
            waits("`c1-pitr`: pod x: the key may not write")
        );
        assert_eq!(
            check_with_pod(AVAILABLE, CollectorPod::Down(Some(permanent_failure()))).0,
            Outcome::Waiting,
            "the Deployment status lags"
        );
        assert_eq!(
            check_with_pod(UNAVAILABLE, running_for(3, None)),
            waits("`c1-pitr` has no ready pod")
        );
        assert_eq!(
            check_with_pod(AVAILABLE, CollectorPod::None),
            waits("`c1-pitr` is available, but none of its pods is listed")
        );
    }

    #[test]
    fn does_not_pass_before_the_storage_responds() {
        let running_pod = |reached_storage| CollectorPod::Up {
            uptime: SignedDuration::from_mins(5),
            previous_failure: None,
            reached_storage,
        };
        let silent =
            "`c1-pitr` has been running for 300 s, but `minio-b-binlogs` has not answered it yet"
                .to_owned();

        assert_eq!(
            check_with_pod(AVAILABLE, running_pod(Ok(false))),
            (Outcome::Waiting, silent)
        );
        let error = RequestError::new(ErrorReason::Forbidden, "`ci` may not");
        let unread = "`c1-pitr` runs; its log was not read: `ci` may not".to_owned();
        assert_eq!(
            check_with_pod(AVAILABLE, running_pod(Err(error))),
            (Outcome::CannotTell, unread)
        );
    }

    #[test]
    fn recognizes_log_lines_that_follow_a_response_from_the_storage() {
        assert!(!has_reached_storage(
            b"2026/11/22 10:00:00 ERROR: new collector: new storage manager: failed to check\n"
        ));
        assert!(!has_reached_storage(b""));

        for line in [
            "initializing collector",
            "run binlog collector",
            "Reading binlogs from pxc with hostname= x",
        ] {
            assert!(
                has_reached_storage(format!("2026/11/22 10:00:00 {line}\n").as_bytes()),
                "{line}"
            );
        }
    }

    #[test]
    fn does_not_pass_if_pods_cannot_be_listed() {
        let error = RequestError::new(ErrorReason::Forbidden, "`ci` may not").hint("grant it");
        let unread = "`c1-pitr` is available; its pod was not read: `ci` may not".to_owned();
        assert_eq!(
            check_with_pod(AVAILABLE, CollectorPod::Unread(error.clone())),
            (Outcome::CannotTell, unread)
        );

        let waits = "`c1-pitr` has no ready pod; why was not read: `ci` may not".to_owned();
        assert_eq!(
            check_with_pod(UNAVAILABLE, CollectorPod::Unread(error)),
            (Outcome::Waiting, waits)
        );
    }
}
