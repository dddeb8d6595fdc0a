//! The cases of the data set that Flux, Argo CD or Helm deploys. Each function is named after its
//! folder, whose `NOTE.md` has the expected answer.

use std::time::Duration;

use serde_json::json;

use super::repository::{CONTEXT, CaseRepo};
use super::site::Site;
use crate::support::two_sites::succeeded_backup;
use crate::testbed::gitea::FileTree;
use crate::testbed::pxc_objects;

pub(super) fn mention_counted_as_cluster(site: &Site<'_>) {
    let case = CaseRepo::push(site, "mention-counted-as-cluster");
    case.bootstrap_flux();
    case.assert_fails_over("db/shop", CaseRepo::sync_flux);
}

/// The database of the other operator is only in Git, because its chart is not available.
pub(super) fn warning_about_other_operator(site: &Site<'_>) {
    let case = CaseRepo::push(site, "warning-about-other-operator");
    case.bootstrap_flux();
    case.assert_fails_over("db/shop", CaseRepo::sync_flux);
}

pub(super) fn site_variable_dropped(site: &Site<'_>) {
    let case = CaseRepo::push(site, "site-variable-dropped");
    case.shell("kubectl create configmap site-settings -n flux-system --from-literal SITE=east");
    case.bootstrap_flux();

    let storage = case.assert_fails_over("db/shop", CaseRepo::sync_flux);
    assert_eq!(storage["bucket"], "pxc-b/data/mysql/shop/east");
}

pub(super) fn unused_component(site: &Site<'_>) {
    let case = CaseRepo::push(site, "unused-component");
    case.bootstrap_flux();

    assert!(site.clusters().is_empty());
    case.assert_refused(&["components/mysql", "includes"]);
}

/// Everest's operator is not available. Flux applies its objects under minimal CRDs, and the test
/// creates the cluster with the owner reference.
pub(super) fn everest_not_named(site: &Site<'_>) {
    let case = CaseRepo::push(site, "everest-not-named");
    case.bootstrap_flux();

    let owner = site
        .kubernetes
        .get(&["databasecluster", "shop", "-n", "db"])
        .unwrap();
    let mut cluster = pxc_objects::sample_cluster("db");
    cluster["metadata"]["name"] = "shop".into();
    cluster["metadata"]["ownerReferences"] = json!([{
        "apiVersion": owner["apiVersion"],
        "kind": owner["kind"],
        "name": "shop",
        "uid": owner["metadata"]["uid"],
        "controller": true,
    }]);
    cluster["spec"]["backup"] = json!({
        "storages": {"minio-a": pxc_objects::storage(&site.old_endpoint)},
        "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "minio-a"}],
    });
    site.kubernetes.apply(&cluster.to_string()).unwrap();

    let parts = ["Everest", "db/shop.yaml"];
    case.assert_refused(&parts);
    let report = case.leeward(&format!("check {CONTEXT}")).json();
    assert_eq!(report["clusters"].as_array().unwrap().len(), 1, "{report}");
    for part in parts {
        assert!(report.to_string().contains(part), "no `{part}` in {report}");
    }
}

pub(super) fn storage_in_secret_values(site: &Site<'_>) {
    let case = CaseRepo::push(site, "storage-in-secret-values");
    let s3 = json!({"bucket": "shop", "endpointUrl": site.old_endpoint});
    let values = json!({"backup": {"storages": {"minio-a": {"s3": s3}}}});
    case.shell(&format!(
        "kubectl create secret generic shop-storage -n db --from-literal 'values.yaml={values}'"
    ));
    case.bootstrap_flux();
    site.upgrade_helm_release();
    let original = site.clusters().remove(0);

    let deploy = |case: &CaseRepo<'_>| {
        case.sync_flux();
        site.upgrade_helm_release();
    };
    case.assert_fails_over("db/shop-pxc-db", deploy);

    // A Backup counts only if it is newer than the merge, and both times are in whole seconds.
    std::thread::sleep(Duration::from_secs(1));
    let mut backup = succeeded_backup(&original, "minio-a");
    backup["spec"]["pxcCluster"] = "shop-pxc-db".into();
    pxc_objects::create_backup(&site.kubernetes, &backup);

    for stage in ["failback", "cleanup"] {
        case.leeward(&format!("propose --incident out --stage {stage} {CONTEXT}"))
            .success();
        case.merge(stage);
        deploy(&case);
        site.wait_for_backups_on(&site.old_endpoint);
    }
    assert_eq!(site.clusters()[0]["spec"], original["spec"]);
    assert_eq!(
        case.repository.git(&["diff", "main~3", "main"]).unwrap(),
        ""
    );
}

fn run_install_script(case: &CaseRepo<'_>) {
    case.shell("sh install.sh");
}

pub(super) fn script_counted_twice(site: &Site<'_>) {
    let case = CaseRepo::push(site, "script-counted-twice");
    run_install_script(&case);
    case.assert_fails_over("db/shop-pxc-db", run_install_script);
}

pub(super) fn fragment_taken_for_cluster(site: &Site<'_>) {
    let case = CaseRepo::push(site, "fragment-taken-for-cluster");
    run_install_script(&case);
    case.assert_fails_over("db/shop-pxc-db", run_install_script);

    let diff = case
        .repository
        .git(&["diff", "main~", "main", "db/by-hand"]);
    assert_eq!(diff.unwrap(), "");
}

pub(super) fn vendored_chart(site: &Site<'_>) {
    let case = CaseRepo::push(site, "vendored-chart");
    let install =
        |case: &CaseRepo<'_>| case.shell("helm upgrade --install shop ./charts/pxc-db -n db");
    install(&case);
    case.assert_refused(&["helmValues", "charts/pxc-db/values"]);

    let config = "\
version: 1
helmValues:
  - {file: charts/pxc-db/values.yaml, release: shop, namespace: db, chartVersion: 1.18.0}
";
    let files = FileTree::from([("leeward.yaml".to_owned(), config.to_owned())]);
    case.repository.push(&files, "Name the release").unwrap();
    case.assert_fails_over("db/shop-pxc-db", install);
}

pub(super) fn recursive_parent_in_script(site: &Site<'_>) {
    let case = CaseRepo::push(site, "recursive-parent-in-script");
    run_install_script(&case);
    case.follow("application root -n argocd");
    case.sync_argo();
    case.assert_fails_over("db/shop-pxc-db", CaseRepo::sync_argo);
}
