//! Breaks the connection to the API server during a preview.
//!
//! Each object that was not read must be reported with an error, and never as "no difference".

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::thread;

use serde_json::{Value, json};

use super::environment::{PreviewEnv, PreviewOutput};
use super::repository::{ChangeRepo, controller_objects, deployed_files};
use super::tcp_proxy::{AtLimit, LimitedProxy};
use crate::support::exit_code::EXTERNAL;
use crate::testbed::Testbed;

const NAMESPACE: &str = "ending-server";
/// Few enough objects that leeward reads each with a GET instead of one LIST.
const OBJECT_COUNT: usize = 12;
/// The connection is cut after 0, 1, 2 and 3 quarters of the response bytes.
const PARTS: usize = 4;

/// Returns `ConfigMaps` that hold `value`. Each is large enough to span several packets.
fn objects(value: &str) -> Vec<Value> {
    let labels = json!({
        "kustomize.toolkit.fluxcd.io/name": NAMESPACE,
        "kustomize.toolkit.fluxcd.io/namespace": NAMESPACE,
    });
    let config_map = |index: usize| {
        json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": format!("m{index}"), "namespace": NAMESPACE, "labels": labels},
            "data": {"word": value, "long": "x".repeat(9_000)},
        })
    };
    (0..OBJECT_COUNT).map(config_map).collect()
}

/// The result of an undisturbed preview.
struct PreviewBaseline {
    code: i32,
    objects: BTreeMap<String, Value>,
}

impl PreviewBaseline {
    fn from_output(output: &PreviewOutput) -> Self {
        Self {
            code: output.code,
            objects: objects_by_name(&parse_report(output)),
        }
    }
}

/// Writes a kubeconfig that connects through the proxy.
fn kubeconfig(env: &PreviewEnv, proxy: &LimitedProxy) -> PathBuf {
    let server = json!(format!("https://127.0.0.1:{}", proxy.port));
    env.kubeconfig("through-proxy", &[("/clusters/0/cluster/server", server)])
}

fn preview_through(
    env: &PreviewEnv,
    proxy: &LimitedProxy,
    change: &ChangeRepo,
    flags: &[&str],
) -> PreviewOutput {
    env.preview_as(&kubeconfig(env, proxy), change, flags)
}

fn parse_report(output: &PreviewOutput) -> Value {
    serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{}", output.transcript()))
}

fn objects_by_name(report: &Value) -> BTreeMap<String, Value> {
    let objects = report["roots"][0]["objects"].as_array().unwrap().iter();
    objects
        .map(|object| {
            (
                object["id"]["name"].as_str().unwrap().to_owned(),
                object.clone(),
            )
        })
        .collect()
}

/// Asserts that each object either matches the baseline or has a connection error. Returns the
/// number of errors.
fn count_connection_errors(output: &PreviewOutput, baseline: &PreviewBaseline) -> usize {
    let report = parse_report(output);
    let reported = objects_by_name(&report);
    assert_eq!(reported.len(), OBJECT_COUNT, "{}", output.transcript());

    let differs = |(name, object): &(&String, &Value)| **object != baseline.objects[*name];
    let unread_objects: Vec<&Value> = reported
        .iter()
        .filter(differs)
        .map(|(_, object)| object)
        .collect();

    for object in &unread_objects {
        assert_eq!(object["trouble"]["reason"], "unreachable", "{object}");
        let message = object["trouble"]["fact"].as_str().unwrap();
        assert!(
            message.contains("the connection") && message.contains("https://127.0.0.1:"),
            "{message}"
        );

        // If only the dry run failed, the object was read and still has a prediction.
        // All objects have the same action, so `m0` stands for any of them.
        let expected = if object["basis"] == "predicted" {
            &baseline.objects["m0"]["action"]
        } else {
            &json!("cannot-tell")
        };
        assert_eq!(object["action"], *expected, "{object}");
    }

    // The cut can also hit the request for the Flux objects that deploy the folder.
    let flux_objects_were_read = report["roots"][0]["trouble"].is_null();
    let expected_code = if unread_objects.is_empty() && flux_objects_were_read {
        baseline.code
    } else {
        EXTERNAL
    };
    assert_eq!(output.code, expected_code, "{}", output.transcript());

    unread_objects.len()
}

pub(crate) fn reports_unread_objects_when_the_connection_is_cut(testbed: &Testbed) {
    let env = testbed.preview_env();
    let change = prepare_change(env);
    // Git changes `old` to `new`. The cluster either needs that change or has it already.
    for (live_value, action) in [("old", "change"), ("new", "unchanged")] {
        env.deploy(&objects(live_value));
        for dry_run in [&[][..], &["--server-dry-run"]] {
            let unlimited = LimitedProxy::start(env.port(), usize::MAX, AtLimit::Cut);
            let baseline = PreviewBaseline::from_output(&preview_through(
                env,
                &unlimited,
                &change,
                &[&["--format", "json"], dry_run].concat(),
            ));
            assert!(
                baseline
                    .objects
                    .values()
                    .all(|object| object["action"] == action),
                "{:?}",
                baseline.objects
            );
            assert_cuts_are_reported(env, &change, dry_run, &baseline, unlimited.response_bytes());
        }
    }
}

/// Cuts the connection at several points within `total_bytes`, and checks each report.
fn assert_cuts_are_reported(
    env: &PreviewEnv,
    change: &ChangeRepo,
    dry_run: &[&str],
    baseline: &PreviewBaseline,
    total_bytes: usize,
) {
    let proxy_cutting_at =
        |part: usize| LimitedProxy::start(env.port(), total_bytes * part / PARTS, AtLimit::Cut);
    let cut_after = |part: usize| {
        count_connection_errors(
            &preview_through(
                env,
                &proxy_cutting_at(part),
                change,
                &[&["--format", "json"], dry_run].concat(),
            ),
            baseline,
        )
    };
    let error_counts: Vec<usize> = (0..PARTS).map(cut_after).collect();

    let text_output = preview_through(
        env,
        &proxy_cutting_at(PARTS / 2),
        change,
        &[&["--format", "text"], dry_run].concat(),
    );
    assert_eq!(text_output.code, EXTERNAL, "{}", text_output.transcript());
    assert!(
        !text_output.stdout.contains("no difference"),
        "{}",
        text_output.transcript()
    );

    // The number of TLS handshakes varies between runs, so only the early cuts are certain to lose
    // an object.
    assert!(
        error_counts[..=PARTS / 2].iter().all(|count| *count > 0),
        "{dry_run:?}: {error_counts:?} of {OBJECT_COUNT}"
    );
    assert_eq!(
        error_counts[0], OBJECT_COUNT,
        "{dry_run:?}: {error_counts:?}"
    );
}

pub(crate) fn reports_unread_objects_when_the_server_stops(_: &Testbed) {
    let mut env = PreviewEnv::start().unwrap();
    let change = prepare_change(&env);
    env.deploy(&objects("old"));
    let unlimited = LimitedProxy::start(env.port(), usize::MAX, AtLimit::Hold);
    let baseline = PreviewBaseline::from_output(&preview_through(
        &env,
        &unlimited,
        &change,
        &["--format", "json"],
    ));

    // Hold back the second half of the responses, and stop the server meanwhile.
    let proxy = LimitedProxy::start(env.port(), unlimited.response_bytes() / 2, AtLimit::Hold);
    let mut command = env.command(&kubeconfig(&env, &proxy), &change, &["--format", "json"]);
    let running = thread::spawn(move || command.output().unwrap());
    assert!(
        proxy.wait_until_held(),
        "the responses did not reach the limit"
    );
    env.kubernetes.stop_api_server();
    proxy.discard_held();

    let output = running.join().unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let code = output.status.code().unwrap();
    let output = PreviewOutput {
        code,
        stdout: text(&output.stdout),
        stderr: text(&output.stderr),
    };
    let count = count_connection_errors(&output, &baseline);
    assert!(count > 0, "{}", output.transcript());

    // With the server down from the start, every object has an error.
    let server_down = env.preview(&change, &["--format", "json", "--server-dry-run"]);
    assert_eq!(
        count_connection_errors(&server_down, &baseline),
        OBJECT_COUNT
    );
}

/// Creates the namespace and the Flux objects, and returns a repository that changes every
/// `ConfigMap`.
fn prepare_change(env: &PreviewEnv) -> ChangeRepo {
    env.kubernetes.create_namespace(NAMESPACE).unwrap();
    env.deploy(&controller_objects("flux", NAMESPACE));
    let tree = |value: &str| deployed_files("flux", NAMESPACE, &objects(value));
    ChangeRepo::new(env.folder(NAMESPACE), &tree("old"), &tree("new"))
}
