//! Git does not show who deploys the cluster. The labels and annotations that the real tools write
//! prove or contradict its source.

use serde_json::{Value, json};

use super::repository::{CONTEXT, CaseRepo, has_finding};
use super::site::Site;
use crate::support::deployers;
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy};
use crate::testbed::gitea::FileTree;

/// Pushes the kustomization `db` with the cluster `db/shop`, and nothing that deploys it.
fn push_unowned_root<'a>(site: &'a Site<'a>) -> CaseRepo<'a> {
    let mut files = deployers::flux(&deployers::manifest(), &[]);
    files.remove("flux/sync.yaml");
    let case = CaseRepo::push(site, files);

    let offline = case.run_failover("plan").success();
    assert!(has_finding(&offline, "root-unowned"), "{}", offline.json());
    case
}

/// Pushes `db/values.yaml`, and nothing that names its release.
fn push_values_file<'a>(site: &'a Site<'a>) -> CaseRepo<'a> {
    let files = FileTree::from([("db/values.yaml".to_owned(), deployers::VALUES.to_owned())]);
    CaseRepo::push(site, files)
}

pub(super) fn a_live_kustomization_proves_the_source(site: &Site<'_>) {
    let case = push_unowned_root(site);
    site.flux
        .deploy_folders(&case.repository, &["db"], &json!({}))
        .unwrap();
    case.sync_flux();

    case.assert_fails_over("db/shop", CaseRepo::sync_flux);
}

pub(super) fn a_live_application_proves_the_source(site: &Site<'_>) {
    let case = push_unowned_root(site);
    site.argo
        .deploy_folders(
            &case.repository,
            &["db"],
            ArgoApplyMode::ClientSide,
            ArgoSyncPolicy::Manual,
        )
        .unwrap();
    case.sync_argo();

    case.assert_fails_over("db/shop", CaseRepo::sync_argo);
}

pub(super) fn a_kustomization_of_another_folder_contradicts_the_source(site: &Site<'_>) {
    // The folder was renamed in Git, and the live Kustomization still has the old path.
    let case = push_unowned_root(site);
    site.flux
        .deploy_folders(&case.repository, &["db"], &json!({}))
        .unwrap();
    case.sync_flux();
    case.shell("git mv db mysql");
    case.repository
        .push(&FileTree::new(), "Rename the folder")
        .unwrap();

    case.assert_refused(&["source-contradicted"]);
}

pub(super) fn a_helm_release_contradicts_a_kustomization(site: &Site<'_>) {
    // The live cluster has the name, the version and the backup settings of the kustomization.
    push_values_file(site).shell(
        "helm install shop percona/pxc-db -n db -f db/values.yaml \
         --set fullnameOverride=shop,crVersion=1.19.0",
    );

    push_unowned_root(site).assert_refused(&["source-contradicted", "Helm"]);
}

pub(super) fn init_names_the_release_of_a_values_file(site: &Site<'_>) {
    let case = push_values_file(site);
    let install = |case: &CaseRepo<'_>| {
        case.shell(
            "helm upgrade --install orders percona/pxc-db --version 1.18.0 -n db -f db/values.yaml",
        );
    };
    install(&case);

    case.leeward(&format!("init {CONTEXT}")).success();
    let text = std::fs::read_to_string(case.repository.folder().join("leeward.yaml")).unwrap();
    let config: Value = serde_yaml::from_str(&text).unwrap();
    for (field, value) in [
        ("file", "db/values.yaml"),
        ("release", "orders"),
        ("namespace", "db"),
    ] {
        assert_eq!(config["helmValues"][0][field], value, "{text}");
    }

    case.repository
        .push(&FileTree::new(), "Add leeward.yaml")
        .unwrap();
    case.assert_fails_over("db/orders-pxc-db", install);
}
