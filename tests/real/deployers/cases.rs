//! Deploys the repositories of [`deployers`]. Each function is named after its repository.

use std::time::Duration;

use serde_json::json;

use super::repository::{CONTEXT, CaseRepo};
use super::site::Site;
use crate::support::two_sites::succeeded_backup;
use crate::support::{deployers, helm_chart};
use crate::testbed::gitea::FileTree;
use crate::testbed::pxc_objects;

pub(super) fn mention_in_terraform(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::mention_in_terraform());
    case.bootstrap_flux();
    case.assert_fails_over("db/shop", CaseRepo::sync_flux);
}

/// The database of the other operator is only in Git, because its chart is not available.
pub(super) fn other_operator(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::other_operator());
    case.bootstrap_flux();
    case.assert_fails_over("db/shop", CaseRepo::sync_flux);
}

pub(super) fn site_variable(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::site_variable());
    case.shell("kubectl create configmap site-settings -n flux-system --from-literal SITE=east");
    case.bootstrap_flux();

    let storage = case.assert_fails_over("db/shop", CaseRepo::sync_flux);
    assert_eq!(storage["bucket"], "pxc-b/db/shop/east");
}

pub(super) fn unused_component(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::unused_component());
    case.bootstrap_flux();

    assert!(site.clusters().is_empty());
    case.assert_refused(&["components/mysql", "includes"]);
}

/// Everest's operator is not available. Flux applies its objects under minimal CRDs, and the test
/// creates the cluster with the owner reference.
pub(super) fn everest(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::everest());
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

    let parts = ["Everest", "db/cr.yaml"];
    case.assert_refused(&parts);
    let report = case.leeward(&format!("check {CONTEXT}")).json();
    assert_eq!(report["clusters"].as_array().unwrap().len(), 1, "{report}");
    for part in parts {
        assert!(report.to_string().contains(part), "no `{part}` in {report}");
    }
}

pub(super) fn storage_in_secret(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::storage_in_secret());
    let s3 = json!({"bucket": "shop", "endpointUrl": site.old_endpoint});
    let values = json!({"backup": {"storages": {"minio-a": {"s3": s3}}}});
    case.shell(&format!(
        "kubectl create secret generic shop-storage -n db --from-literal 'values.yaml={values}'"
    ));
    let charts = json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1",
        "kind": "HelmRepository",
        "metadata": {"name": "percona", "namespace": "db"},
        "spec": {"url": site.charts.url()},
    });
    site.kubernetes.apply(&charts.to_string()).unwrap();
    case.bootstrap_flux();
    site.wait_for_helm_release();
    let original = site.clusters().remove(0);

    let deploy = |case: &CaseRepo<'_>| {
        case.sync_flux();
        site.wait_for_helm_release();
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

pub(super) fn declared_release(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::declared_release());
    run_install_script(&case);
    case.assert_fails_over("db/shop-pxc-db", run_install_script);
}

pub(super) fn unused_patch(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::unused_patch());
    run_install_script(&case);
    case.assert_fails_over("db/shop-pxc-db", run_install_script);

    let diff = case
        .repository
        .git(&["diff", "main~", "main", "db/patches"]);
    assert_eq!(diff.unwrap(), "");
}

pub(super) fn vendored_chart(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::vendored_chart());
    let install =
        |case: &CaseRepo<'_>| case.shell("helm upgrade --install shop ./charts/pxc-db -n db");
    install(&case);
    case.assert_refused(&["helmValues", "charts/pxc-db/values"]);

    let config = format!(
        "\
version: 1
helmValues:
  - {{file: charts/pxc-db/values.yaml, release: shop, namespace: db, chartVersion: {}}}
",
        helm_chart::VERSION
    );
    let files = FileTree::from([("leeward.yaml".to_owned(), config)]);
    case.repository.push(&files, "Name the release").unwrap();
    case.assert_fails_over("db/shop-pxc-db", install);
}

pub(super) fn recursive_application(site: &Site<'_>) {
    let case = CaseRepo::push(site, deployers::recursive_application());
    run_install_script(&case);
    case.follow("application root -n argocd");
    case.sync_argo();
    case.assert_fails_over("db/shop-pxc-db", CaseRepo::sync_argo);
}
