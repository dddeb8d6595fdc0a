//! Applies the generated `CronJob` on site `eu`, and runs its command with its service account.

use serde_json::Value;

use super::MAX_ROUNDS;
use super::environment::TwoSiteEnv;
use super::pod::CronJobPods;
use super::sites::BUCKET;
use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::support::readiness::problems;
use crate::testbed::pushgateway::Pushgateway;
use crate::testbed::sandbox::free_port;

/// Fails back the site of the `CronJobs`, and provokes the alerts that a failed job raises.
pub(super) fn fail_back_and_alert(env: &mut TwoSiteEnv<'_>) {
    let gateway = Pushgateway::start(env.testbed, "cronjob-pushgateway");
    let mut jobs = deploy(env, &gateway);
    assert_rights(env);

    // The backups are on the only target, so a second outage would have no recovery.
    let report = jobs.check(FOUND);
    assert_eq!(
        report["clusters"].as_array().unwrap().len(),
        1,
        "{report:#}"
    );
    assert_eq!(
        problems(&report["clusters"][0]),
        ["target-missing"],
        "{report:#}"
    );
    let number = propose_failback(env, &jobs);

    env.storage_a.stop();
    jobs.advance(FOUND);
    // The backups work on the target, so the person is not needed at once.
    gateway
        .alerts()
        .assert_firing("1m", &[("LeewardCannotFailOver", 1)]);
    gateway.alerts().assert_firing(
        "65m",
        &[("LeewardCannotFailOver", 1), ("LeewardNeedsPerson", 1)],
    );
    env.storage_a.restart().unwrap();
    assert_eq!(env.merge_and_apply(number), "failback");

    let api_port = std::mem::replace(&mut jobs.api_port, free_port());
    jobs.advance(EXTERNAL);
    jobs.check(EXTERNAL);
    gateway.alerts().assert_firing(
        "25m",
        &[
            ("LeewardAdvanceCannotTell", 1),
            ("LeewardCannotTell", 1),
            ("LeewardNothingChecked", 1),
        ],
    );
    jobs.api_port = api_port;

    let backups = format!("it/{BUCKET}/eu/full");
    env.storage_a
        .mc(&["rm", "--recursive", "--force", &backups])
        .unwrap();
    jobs.check(FOUND);
    gateway
        .alerts()
        .assert_firing("1m", &[("LeewardCannotRestore", 1)]);
}

fn assert_rights(env: &TwoSiteEnv<'_>) {
    let kubernetes = &env.eu.pxc.operator.kubernetes;
    let home = env.account_namespace();
    let namespace = env.eu.pxc.namespace.as_str();
    let user = format!("--as=system:serviceaccount:{home}:leeward-advance");
    let is_allowed = |request: &str| {
        let mut args = vec!["auth", "can-i", "--quiet", &user, "--namespace", namespace];
        args.extend(request.split(' '));
        kubernetes.kubectl(&args).is_ok()
    };
    assert!(is_allowed("get secret/minio-keys") && is_allowed("create pxc-backup"));
    for request in [
        "list secrets",
        "get secret/other",
        "delete pxc-backup",
        "patch pxc",
    ] {
        assert!(!is_allowed(request), "{request}");
    }
}

fn deploy<'a>(env: &TwoSiteEnv<'a>, gateway: &Pushgateway<'_>) -> CronJobPods<'a> {
    let home = env.account_namespace();
    env.run_script(&format!(
        "rm .gitea/workflows/leeward*.yml && leeward init --cronjob leeward:test &&
         kubectl --context eu label namespace {home} pod-security.kubernetes.io/warn=restricted &&
         kubectl --context eu apply --kustomize .leeward/cronjob/eu --warnings-as-errors &&
         leeward rbac --script | LEEWARD_CHECK_SECONDS=0 LEEWARD_PUSHGATEWAY={} sh &&
         kubectl --context us delete cronjobs --all --namespace {home}",
        gateway.url()
    ));
    CronJobPods::take(env.testbed, &env.testbed.operator().kubernetes, &home)
}

/// Repeats `advance` until it has opened a pull request, and returns its number.
fn propose_failback(env: &TwoSiteEnv<'_>, jobs: &CronJobPods<'_>) -> u64 {
    let mut report = Value::Null;
    for _ in 0..MAX_ROUNDS {
        report = jobs.advance(SUCCESS);
        assert_eq!(report["clusters"][1]["reason"], "other-site", "{report:#}");
        if let Some(number) = report["clusters"][0]["pull_request"]["number"].as_u64() {
            return number;
        }
        env.run_pods();
    }
    panic!("no failback was proposed: {report:#}");
}
