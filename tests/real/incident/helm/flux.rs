//! Runs incidents with a Flux `HelmRelease`.
//!
//! The real controllers of Flux apply the `HelmRelease`, fetch its chart and release it. The storages
//! and the schedules come from a `ConfigMap`, and the other values from `spec.values`.

use serde_json::{Value, json};

use super::{backup_values, find_check, paused_pitr, prepare, to_yaml};
use crate::incident::environment::IncidentEnv;
use crate::incident::stages::StagedIncident;
use crate::support::helm_chart;
use crate::support::http::Server;
use crate::testbed::flux::{HelmController, wait_for_release};
use crate::testbed::operator::CLUSTER;
use crate::testbed::{Testbed, chart_repository};

/// The name of the `HelmRelease` and of its Helm release.
const RELEASE: &str = "shop";
/// While the cluster has this label, an upgrade that turns point-in-time recovery off fails.
const FAILURE_LABEL: &str = "fails_upgrade";

/// The processes that run for as long as the release is tested.
struct ReleaseServices {
    controller: HelmController,
    _charts: Server,
}

/// Installs the release, takes a backup, and stops the first storage.
fn begin<'a>(
    testbed: &'a Testbed,
    storage_names: [&'static str; 2],
) -> (StagedIncident<'a>, ReleaseServices) {
    let env = prepare(testbed, storage_names);
    let namespace = &env.pxc.namespace;
    let folder = testbed.folder(&format!("charts-{namespace}"));
    let charts = chart_repository::serve(testbed, folder, &[helm_chart::folder()]);
    let controller = HelmController::start(&env.pxc.operator.kubernetes, namespace).unwrap();

    env.deploy_with_flux(&to_yaml(&manifests(&env, &charts.url())));
    wait_for(&env, "Ready");

    let services = ReleaseServices {
        controller,
        _charts: charts,
    };
    (StagedIncident::begin(env, deploy), services)
}

pub(crate) fn helm_takes_over_a_direct_change(testbed: &Testbed) {
    let (mut incident, _services) = begin(testbed, ["helm-patch-a", "helm-patch-b"]);
    let env = &incident.env;

    let script = incident.run_direct_script();
    let patched = incident.live_settings();

    // kustomize-controller neither resumes the release nor gives it the merged values.
    let revision = incident.merge_protect();
    env.reconcile(&revision);
    let suspended = live_release(env);
    assert_eq!(suspended["spec"]["suspend"], true);
    assert_eq!(
        suspended["spec"]["values"]["backup"]["pitr"]["enabled"],
        true
    );

    // Resuming is the last step, and has to wait for the new values.
    let (earlier_steps, resume) = script.rsplit_once("\n# kubectl").unwrap();
    incident.run_later_steps(earlier_steps);
    env.reconcile(&revision);
    let updated = live_release(env);
    assert_eq!(updated["spec"]["suspend"], true);
    assert_eq!(
        updated["spec"]["values"]["backup"]["pitr"]["enabled"],
        false
    );

    // Drift detection would have undone the patch by now, if the release were not suspended.
    assert_eq!(incident.live_settings(), patched);

    incident.run_later_steps(&format!("# kubectl{resume}"));
    let released = wait_for(env, "Ready");
    let latest = &released["status"]["history"][0];
    assert_eq!(latest["version"], 2, "{released:#}");
    assert_eq!(incident.live_settings(), patched);

    // Helm has to own the patched fields, or it could neither change nor remove them.
    let test_backup = incident.verify_protect(&paused_pitr());
    incident.resume();
    incident.fail_back();
    incident.clean_up(&test_backup);
}

pub(crate) fn verify_tells_an_upgrade_from_a_rollback(testbed: &Testbed) {
    let (mut incident, services) = begin(testbed, ["helm-flux-a", "helm-flux-b"]);
    let env = &incident.env;
    let namespace = &env.pxc.namespace;
    let label = format!("kubectl label pxc {CLUSTER} -n {namespace} {FAILURE_LABEL}");
    env.pxc.run_shell(&format!("{label}=true"));
    let generation = || env.pxc.wait_until_reconciled()["metadata"]["generation"].as_u64();
    let first_generation = generation().unwrap();

    // The HelmRelease is still ready, but for its previous generation.
    services.controller.while_paused(|| {
        env.reconcile(&incident.merge_protect());
        let verdict = incident.unsuccessful_verdict();
        let check = find_check(&verdict, "applied");
        assert_eq!(check["outcome"], "waiting", "{verdict:#}");
    });

    // Git has the failover and the Kustomization is ready, but the backups go to A again. Both
    // attempts have changed the cluster, and so have their rollbacks.
    wait_for(env, "Stalled");
    assert_eq!(generation(), Some(first_generation + 4));
    assert_eq!(incident.live_settings(), incident.original);

    let verdict = incident.unsuccessful_verdict();
    let check = find_check(&verdict, "applied");
    assert_eq!(
        (&verdict["verdict"], &check["outcome"]),
        (&json!("failed"), &json!("failed")),
        "{verdict:#}"
    );
    assert!(check.to_string().contains("rolled back"), "{verdict:#}");
    let hint = check["hint"].to_string();
    assert!(hint.contains("--reset"), "{verdict:#}");

    // These annotations are what `flux reconcile helmrelease --reset` sets.
    env.pxc.run_shell(&format!("{label}-"));
    env.pxc.run_shell(&format!(
        "kubectl annotate helmrelease {RELEASE} -n {namespace} --field-manager flux-client-side-apply \
         reconcile.fluxcd.io/requestedAt=retry reconcile.fluxcd.io/resetAt=retry"
    ));
    wait_for(env, "Ready");

    let test_backup = incident.verify_protect(&paused_pitr());
    incident.resume();
    incident.fail_back();
    incident.clean_up(&test_backup);
}

fn deploy(env: &IncidentEnv<'_>, revision: &str) {
    env.reconcile(revision);
    wait_for(env, "Ready");
}

/// Waits for a condition of the `HelmRelease`, and returns the object.
#[track_caller]
fn wait_for(env: &IncidentEnv<'_>, condition: &str) -> Value {
    let kubernetes = &env.pxc.operator.kubernetes;
    wait_for_release(kubernetes, &env.pxc.namespace, RELEASE, condition).unwrap()
}

fn live_release(env: &IncidentEnv<'_>) -> Value {
    let get = ["helmrelease", RELEASE, "-n", &env.pxc.namespace];
    env.pxc.operator.kubernetes.get(&get).unwrap()
}

/// Returns the `HelmRepository`, the `ConfigMap` and the `HelmRelease`.
fn manifests(env: &IncidentEnv<'_>, charts_url: &str) -> [Value; 3] {
    let metadata = |name: &str| json!({"name": name, "namespace": env.pxc.namespace});
    let mut backup = backup_values(env);
    let pitr = backup.as_object_mut().unwrap().remove("pitr");

    let source = json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1",
        "kind": "HelmRepository",
        "metadata": metadata("percona"),
        "spec": {"url": charts_url, "interval": "1h"},
    });
    let config_map = json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": metadata("shop-values"),
        "data": {"values.yaml": to_yaml(&[json!({"backup": backup})])},
    });
    let chart = json!({
        "chart": "pxc-db",
        "version": helm_chart::VERSION,
        "sourceRef": {"kind": "HelmRepository", "name": "percona"},
    });
    let fails = format!("has(metadata.labels.{FAILURE_LABEL}) && !spec.backup.pitr.enabled");
    let health_check = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "failed": fails,
        "current": "true",
    });
    let release = json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": metadata(RELEASE),
        "spec": {
            "interval": "5s",
            "driftDetection": {"mode": "enabled"},
            "healthCheckExprs": [health_check],
            "chart": {"spec": chart},
            "upgrade": {"remediation": {"retries": 1}},
            "valuesFrom": [{"kind": "ConfigMap", "name": "shop-values"}],
            "values": {"fullnameOverride": CLUSTER, "backup": {"pitr": pitr}},
        },
    });

    [source, config_map, release]
}
