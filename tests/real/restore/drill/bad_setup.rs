//! Drills of a good backup in a namespace that is not fit for them.

use std::time::Duration;

use jiff::SignedDuration;
use serde_json::json;

use super::commands::{DrillReport, run};
use super::environment::{DRILL, DrillEnv, HOME, KEY_ON_A, POLICY, US, read_only_statements};
use super::pods::Job;
use crate::support::exit_code::{FOUND, REFUSED};
use crate::testbed::operator::START_TIMEOUT;
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, pxc_objects};

/// Longer than leeward waits for an operator or for room in a quota.
const AFTER_GRACE_PERIOD: SignedDuration = SignedDuration::from_mins(4);
/// The quota controller recalculates each quota every five minutes.
const QUOTA_TIMEOUT: Duration = Duration::from_mins(6);

pub(crate) fn names_each_fault_and_spares_other_clusters(testbed: &Testbed) {
    let mut env = DrillEnv::start(testbed, ["drill-setup-a", "drill-setup-b"]);
    let production = env.production_state();

    refuses_a_missing_secret(&env);
    refuses_a_key_that_lists_only_a_prefix(&env);
    for resource in ["pods", "requests.storage"] {
        fails_for_a_full_quota(&mut env, resource);
    }

    // Site `us` has no default StorageClass.
    env.configure(&json!({"exclude": null, "storageClass": "kwok-volume"}));
    wait_until_quota_counts_clusters(&env);
    for name in ["staging", DRILL] {
        refuses_a_foreign_cluster(&env, name);
    }
    fails_only_on_the_site_without_an_operator(&mut env);
    refuses_the_namespace_of_production(&env);

    env.assert_production_is(&production);
}

fn refuses_a_missing_secret(env: &DrillEnv<'_>) {
    env.kubectl(&["delete", "secret", KEY_ON_A]);
    let report = env.drill_now();
    report.assert_code(REFUSED);
    let message = report.assert_cause(HOME, "secret-missing", "setup");
    assert!(message.contains(KEY_ON_A), "{message}");
    env.check_nothing_left().unwrap();
    env.store_key(KEY_ON_A);
}

fn refuses_a_key_that_lists_only_a_prefix(env: &DrillEnv<'_>) {
    let storage = &env.incident().storage_a;
    let mut statements = read_only_statements();
    statements[0]["Condition"] = json!({"StringLike": {"s3:prefix": ["?*"]}});
    storage.set_policy(POLICY, &statements).unwrap();

    let report = env.drill_now();

    let message = report.assert_cause(HOME, "storage-unreadable", "setup");
    assert!(message.contains("HeadBucket"), "{message}");
    env.check_nothing_left().unwrap();
    storage.set_policy(POLICY, &read_only_statements()).unwrap();
}

fn fails_for_a_full_quota(env: &mut DrillEnv<'_>, resource: &str) {
    let quota = format!("no-{resource}");
    env.kubectl(&["create", "quota", &quota, &format!("--hard={resource}=0")]);
    env.kubectl(&["wait", "quota", &quota, "--for=jsonpath={.status.used}"]);
    env.drill_now();

    let rejected = wait_until(START_TIMEOUT, || {
        let events = json!(env.list(HOME, "/api/v1", "events")).to_string();
        events
            .contains(&format!("exceeded quota: {quota}"))
            .then_some(())
            .ok_or(events)
    });
    rejected.unwrap();
    let report = env.drill(&[]);
    assert!(
        report.site(HOME)["running"].is_object(),
        "{:#}",
        report.json
    );

    let report = finish_after_grace_period(env);
    let message = report.assert_failed("object-rejected", "setup");
    assert!(message.contains(&quota), "{message}");
    env.kubectl(&["delete", "quota", &quota]);
}

/// Waits until site `us` admits clusters. If the quota was created before its controller discovered
/// the CRD, the API server refuses them until the next recalculation.
fn wait_until_quota_counts_clusters(env: &DrillEnv<'_>) {
    let counted = wait_until(QUOTA_TIMEOUT, || {
        let quota = env.site(US).get(&["quota", DRILL, "-n", &env.namespace])?;
        let count = quota["status"]["used"].get("count/perconaxtradbclusters.pxc.percona.com");
        count.map(drop).ok_or_else(|| quota.to_string())
    });
    counted.unwrap();
}

/// This uses the site without an operator, where only leeward could change the cluster.
fn refuses_a_foreign_cluster(env: &DrillEnv<'_>, name: &str) {
    let mut cluster = pxc_objects::sample_cluster(&env.namespace);
    cluster["metadata"]["name"] = name.into();
    let site = env.site(US);
    site.apply(&cluster.to_string()).unwrap();
    let read_objects = || {
        site.get(&["pxc,pxc-restore,configmap", "-n", &env.namespace])
            .unwrap()
    };
    let before = read_objects();

    let mut command = env.drill_command(&["--cluster", &env.cluster_id(US)]);
    let report = DrillReport::parse(&run(command.env("KUBECONFIG", &env.sites.kubeconfig)));
    report.assert_code(REFUSED);
    let message = report.site(US)["error"]["fact"].as_str().unwrap();
    assert!(message.contains(name), "{message}");
    assert_eq!(read_objects(), before);

    site.kubectl(&["delete", "pxc", name, "-n", &env.namespace])
        .unwrap();
}

/// The clusters on both sites have one name, and their drills run at the same time.
fn fails_only_on_the_site_without_an_operator(env: &mut DrillEnv<'_>) {
    env.drill_until(Job::Check);
    let report = finish_after_grace_period(env);
    report.assert_code(FOUND);
    report.assert_cause(US, "namespace-unwatched", "setup");
    assert!(
        report.record(US)["last_success"].is_null(),
        "{:#}",
        report.json
    );
    assert!(
        report.record(HOME)["last_success"].is_object(),
        "{:#}",
        report.json
    );
}

fn refuses_the_namespace_of_production(env: &DrillEnv<'_>) {
    env.configure(&json!({"namespace": env.incident().pxc.namespace}));
    let finished = run(env
        .leeward(DRILL, &["drill"])
        .env("KUBECONFIG", &env.sites.kubeconfig));
    assert_eq!(finished.code, REFUSED, "{finished:#?}");
    assert!(
        finished.stderr.contains(&env.incident().cluster_id()),
        "{finished:#?}"
    );
}

fn finish_after_grace_period(env: &mut DrillEnv<'_>) -> DrillReport {
    env.clock_offset = AFTER_GRACE_PERIOD;
    let report = env.finish_drill();
    env.clock_offset = SignedDuration::ZERO;
    report
}
