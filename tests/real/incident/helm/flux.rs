//! Runs a whole incident with a Flux `HelmRelease`, whose first upgrade is rolled back.
//!
//! The real source-controller and kustomize-controller apply the `HelmRelease`. `helm_controller`
//! then runs Helm. The storages and the schedules come from a `ConfigMap`, and the other values from
//! `spec.values`.

use std::path::Path;

use serde_json::{Value, json};

use super::helm_controller::{HelmController, RELEASE};
use super::{HelmIncident, backup_values, find_check, prepare, to_yaml};
use crate::incident::environment::IncidentEnv;
use crate::support::helm_chart;
use crate::testbed::Testbed;
use crate::testbed::operator::CLUSTER;

pub(crate) fn verify_tells_an_upgrade_from_a_rollback(testbed: &Testbed) {
    let env = prepare(testbed, ["helm-flux-a", "helm-flux-b"]);
    let crd = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/real/incident/helm/crd.yaml");
    env.pxc.operator.kubernetes.install_crds(&[&crd]).unwrap();
    env.deploy_with_flux(&to_yaml(&manifests(&env)));
    HelmController::new(&env).upgrade();

    let mut incident = HelmIncident::begin(env, reconcile_and_upgrade);
    incident.env.reconcile(&incident.merge_protect());

    // The HelmRelease is still ready, but for its previous generation.
    let verdict = incident.unsuccessful_verdict();
    let check = find_check(&verdict, "applied");
    assert_eq!(check["outcome"], "waiting", "{verdict:#}");

    // Git has the failover and the Kustomization is ready, but the backups go to A again.
    let controller = HelmController::new(&incident.env);
    controller.upgrade();
    assert_ne!(incident.live_settings(), incident.original);
    controller.roll_back();
    assert_eq!(incident.live_settings(), incident.original);

    let verdict = incident.unsuccessful_verdict();
    let check = find_check(&verdict, "applied");
    assert_eq!(
        (&verdict["verdict"], &check["outcome"]),
        (&json!("failed"), &json!("failed")),
        "{verdict:#}"
    );
    assert!(check.to_string().contains("rolled back"), "{verdict:#}");

    controller.upgrade();
    let test_backup = incident.verify_protect();
    incident.resume();
    incident.fail_back();
    incident.clean_up(&test_backup);
}

fn reconcile_and_upgrade(env: &IncidentEnv<'_>, revision: &str) {
    env.reconcile(revision);
    HelmController::new(env).upgrade();
}

/// Returns the `HelmRepository`, the `ConfigMap` and the `HelmRelease`.
fn manifests(env: &IncidentEnv<'_>) -> [Value; 3] {
    let metadata = |name: &str| json!({"name": name, "namespace": env.pxc.namespace});
    let mut backup = backup_values(env);
    let pitr = backup.as_object_mut().unwrap().remove("pitr");

    // The source is suspended, so that source-controller does not contact the address.
    let source = json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1",
        "kind": "HelmRepository",
        "metadata": metadata("percona"),
        "spec": {"url": helm_chart::REPOSITORY_URL, "suspend": true},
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
    let release = json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": metadata(RELEASE),
        "spec": {
            "interval": "1h",
            "chart": {"spec": chart},
            "upgrade": {"remediation": {"retries": 1}},
            "valuesFrom": [{"kind": "ConfigMap", "name": "shop-values"}],
            "values": {"fullnameOverride": CLUSTER, "backup": {"pitr": pitr}},
        },
    });

    [source, config_map, release]
}
