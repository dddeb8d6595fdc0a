//! Runs a whole incident with Argo CD, which renders an umbrella chart from the Git repository.
//!
//! A parent `Application` deploys the folder `apps`, which has two `Applications` of that chart.
//! Both clusters are named `db`. The one in the second namespace is not selected, and must not
//! change.

use serde_json::{Value, json};

use super::{backup_values, paused_pitr, prepare, to_yaml};
use crate::incident::environment::IncidentEnv;
use crate::incident::stages::StagedIncident;
use crate::support::helm_chart;
use crate::testbed::Testbed;
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy, application};
use crate::testbed::flux::deployer_name;
use crate::testbed::gitea::FileTree;
use crate::testbed::operator::CLUSTER;

const CHART: &str = "charts/shop";
/// The key of the database's values in the umbrella chart.
const ALIAS: &str = "mysql";

pub(crate) fn failover_and_failback_change_only_one_application(testbed: &Testbed) {
    let env = prepare(testbed, ["helm-argo-a", "helm-argo-b"]);
    let kubernetes = &env.pxc.operator.kubernetes;
    // The operator does not watch this namespace.
    let other_namespace = format!("{}-other", env.pxc.namespace);
    kubernetes.create_namespace(&other_namespace).unwrap();

    let first_commit = env.push_first_commit(repository_files(&env, &other_namespace));
    let parent = automated_application(&env, "apps");
    testbed.operator_argo().deploy(&[parent]).unwrap();
    sync(&env, &first_commit);

    let mut incident = StagedIncident::begin(env, sync);
    let revision = incident.merge_protect();
    // Argo CD has not refreshed yet, so it reports both Applications as Synced.
    incident.unsuccessful_verdict();
    assert_eq!(incident.live_settings(), incident.original);

    sync(&incident.env, &revision);
    let test_backup = incident.verify_protect(&paused_pitr());
    incident.resume();
    incident.fail_back();
    incident.clean_up(&test_backup);

    let other = kubernetes
        .get(&["pxc", CLUSTER, "-n", &other_namespace])
        .unwrap();
    assert_eq!(other["metadata"]["generation"], 1, "{other:#}");
}

/// Waits until the parent has applied `revision`, and then until its `Applications` are in sync.
pub(super) fn sync(env: &IncidentEnv<'_>, revision: &str) {
    let argo = env.testbed.operator_argo();
    let results = argo.sync(&env.repository, revision).unwrap();
    assert!(results.values().all(Result::is_ok), "{results:?}");
    argo.wait_until_synced(&env.repository).unwrap();
}

/// Returns the chart, a values file for each cluster, and the `Applications`.
fn repository_files(env: &IncidentEnv<'_>, other_namespace: &str) -> FileTree {
    let backup = backup_values(env);
    let mut other_backup = backup.clone();
    for storage in other_backup["storages"]
        .as_object_mut()
        .unwrap()
        .values_mut()
    {
        let bucket = &mut storage["s3"]["bucket"];
        *bucket = json!(format!("other-{}", bucket.as_str().unwrap()));
    }

    let mut files: FileTree = helm_chart::umbrella_files(CHART, Some(ALIAS))
        .into_iter()
        .collect();
    let mut add = |path: String, document: Value| files.insert(path, to_yaml(&[document]));
    add(
        format!("{CHART}/values.yaml"),
        json!({ALIAS: {"fullnameOverride": CLUSTER}}),
    );
    add(
        "argocd/apps.yaml".to_owned(),
        automated_application(env, "apps"),
    );
    add(
        "apps/kustomization.yaml".to_owned(),
        json!({"resources": ["eu.yaml", "us.yaml"]}),
    );

    for (site, namespace, backup) in [
        ("eu", env.pxc.namespace.as_str(), backup),
        ("us", other_namespace, other_backup),
    ] {
        let values_file = format!("values-{site}.yaml");
        let mut child = automated_application(env, CHART);
        child["metadata"]["name"] = json!(deployer_name(&env.repository.name, site));
        child["spec"]["destination"]["namespace"] = json!(namespace);
        // Argo CD removes zero values from an Application, which would keep the parent OutOfSync.
        child["spec"]["syncPolicy"] = json!({"automated": {"prune": true}});
        child["spec"]["source"]["helm"] =
            json!({"releaseName": "shop", "valueFiles": [values_file]});

        add(format!("apps/{site}.yaml"), child);
        add(
            format!("{CHART}/{values_file}"),
            json!({ALIAS: {"backup": backup}}),
        );
    }

    files
}

fn automated_application(env: &IncidentEnv<'_>, folder: &str) -> Value {
    application(
        &env.repository,
        folder,
        ArgoApplyMode::ClientSide,
        ArgoSyncPolicy::Automated,
    )
}
