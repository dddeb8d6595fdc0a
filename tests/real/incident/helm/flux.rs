//! Runs incidents with a Flux `HelmRelease`.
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

/// Installs the release, takes a backup, and stops the first storage.
fn begin<'a>(testbed: &'a Testbed, storage_names: [&'static str; 2]) -> HelmIncident<'a> {
    let env = prepare(testbed, storage_names);
    let crd = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/real/incident/helm/crd.yaml");
    env.pxc.operator.kubernetes.install_crds(&[&crd]).unwrap();
    env.deploy_with_flux(&to_yaml(&manifests(&env)));
    HelmController::new(&env).upgrade();

    HelmIncident::begin(env, reconcile_and_upgrade)
}

pub(crate) fn helm_takes_over_a_direct_change(testbed: &Testbed) {
    let mut incident = begin(testbed, ["helm-patch-a", "helm-patch-b"]);
    let env = &incident.env;
    let controller = HelmController::new(env);

    let script = incident.run_direct_script();
    let patched = incident.live_settings();

    // kustomize-controller neither resumes the release nor gives it the merged values.
    let revision = incident.merge_protect();
    env.reconcile(&revision);
    let suspended = controller.get("helmrelease", RELEASE);
    assert_eq!(suspended["spec"]["suspend"], true);
    assert_eq!(
        suspended["spec"]["values"]["backup"]["pitr"]["enabled"],
        true
    );

    // Resuming is the last step, and has to wait for the new values.
    let (earlier_steps, resume) = script.rsplit_once("\n# kubectl").unwrap();
    incident.run_later_steps(earlier_steps);
    env.reconcile(&revision);
    let updated = controller.get("helmrelease", RELEASE);
    assert_eq!(updated["spec"]["suspend"], true);
    assert_eq!(
        updated["spec"]["values"]["backup"]["pitr"]["enabled"],
        false
    );

    incident.run_later_steps(&format!("# kubectl{resume}"));
    assert_ne!(
        controller.get("helmrelease", RELEASE)["spec"]["suspend"],
        true
    );
    controller.upgrade();
    assert_eq!(incident.live_settings(), patched);

    // Helm has to own the patched fields, or it could neither change nor remove them.
    let test_backup = incident.verify_protect();
    incident.resume();
    incident.fail_back();
    incident.clean_up(&test_backup);
}

pub(crate) fn verify_tells_an_upgrade_from_a_rollback(testbed: &Testbed) {
    let mut incident = begin(testbed, ["helm-flux-a", "helm-flux-b"]);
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
