//! Checks the behaviour of Flux and Argo CD that other tests rely on: applying commits, and undoing
//! manual edits.
//!
//! Each folder of a repository is deployed to the namespace of the same name.

use std::time::Duration;

use serde_json::json;

use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy};
use crate::testbed::gitea::FileTree;
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, pxc_objects};

/// Returns the files of a kustomization with the `ConfigMap` `from-git`, whose entry `key` holds
/// `value`.
pub(crate) fn config_map_files(folder: &str, namespace: &str, value: &str) -> FileTree {
    let map = json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "from-git", "namespace": namespace},
        "data": {"key": value},
    });
    let kustomization = json!({"resources": ["map.yaml"]});
    [("map.yaml", map), ("kustomization.yaml", kustomization)]
        .map(|(name, text)| (format!("{folder}/{name}"), text.to_string()))
        .into()
}

/// Returns the live value of the `ConfigMap` that [`config_map_files`] defines.
fn live_value(testbed: &Testbed, namespace: &str) -> String {
    testbed
        .kubernetes()
        .get(&["configmap", "from-git", "-n", namespace])
        .unwrap()["data"]["key"]
        .as_str()
        .unwrap()
        .to_owned()
}

/// Sets that value to `edited`, as a user would with `kubectl`.
fn edit_live_value(testbed: &Testbed, namespace: &str) {
    let patch = r#"{"data":{"key":"edited"}}"#;
    testbed
        .kubernetes()
        .kubectl(&[
            "patch",
            "configmap",
            "from-git",
            "-n",
            namespace,
            "-p",
            patch,
        ])
        .unwrap();
}

pub(crate) fn flux_applies_valid_folders_and_reports_a_broken_one(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    let flux = testbed.flux();
    let repository = testbed.gitea().create_repository("flux").unwrap();
    let folders = ["flux-a", "flux-b", "flux-broken"];
    for folder in folders {
        kubernetes.create_namespace(folder).unwrap();
    }

    let mut files: FileTree = folders
        .iter()
        .flat_map(|folder| config_map_files(folder, folder, "one"))
        .collect();
    files.insert(
        "flux-broken/map.yaml".to_owned(),
        "kind: ConfigMap\n".to_owned(),
    );
    let first_commit = repository.push(&files, "before").unwrap();

    flux.deploy_folders(&repository, &folders, &json!({}))
        .unwrap();
    let applied = flux.reconcile(&repository, &first_commit).unwrap();
    let build_error = applied["flux-broken"].as_ref().unwrap_err();
    assert!(
        build_error.contains("kustomize build failed"),
        "{build_error}"
    );
    assert_eq!((&applied["flux-a"], &applied["flux-b"]), (&Ok(()), &Ok(())));

    // Flux undoes a manual edit.
    edit_live_value(testbed, "flux-a");

    flux.reconcile(&repository, &first_commit).unwrap();
    assert_eq!(live_value(testbed, "flux-a"), "one");

    let second_commit = repository
        .push(&config_map_files("flux-b", "flux-b", "two"), "after")
        .unwrap();
    flux.reconcile(&repository, &second_commit).unwrap();
    assert_eq!(
        (live_value(testbed, "flux-a"), live_value(testbed, "flux-b")),
        ("one".to_owned(), "two".to_owned())
    );
}

pub(crate) fn argo_cd_syncs_in_both_apply_modes_and_self_heals(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    let argo = testbed.argo();
    let repository = testbed.gitea().create_repository("argo").unwrap();
    let folders = ["argo-client", "argo-server", "argo-healed"];
    let [client_side, server_side, self_healed] = folders;
    for folder in folders {
        kubernetes.create_namespace(folder).unwrap();
    }

    let files: FileTree = folders
        .iter()
        .flat_map(|folder| config_map_files(folder, folder, "one"))
        .collect();
    let first_commit = repository.push(&files, "before").unwrap();

    argo.deploy_folders(
        &repository,
        &[client_side],
        ArgoApplyMode::ClientSide,
        ArgoSyncPolicy::Manual,
    )
    .unwrap();
    argo.deploy_folders(
        &repository,
        &[server_side],
        ArgoApplyMode::ServerSide,
        ArgoSyncPolicy::Manual,
    )
    .unwrap();

    argo.deploy_folders(
        &repository,
        &[self_healed],
        ArgoApplyMode::ClientSide,
        ArgoSyncPolicy::SelfHealed,
    )
    .unwrap();
    let synced = argo.sync(&repository, &first_commit).unwrap();

    assert_eq!(
        synced,
        folders.map(|folder| (folder.to_owned(), Ok(()))).into()
    );

    let second_commit = repository
        .push(
            &config_map_files("argo-server", "argo-server", "two"),
            "after",
        )
        .unwrap();
    let sync_status = argo.refresh_status(&repository).unwrap();
    let statuses = folders.map(|folder| sync_status[folder].as_str());
    assert_eq!(statuses, ["Synced", "OutOfSync", "Synced"]);
    argo.sync(&repository, &second_commit).unwrap();
    let values = folders.map(|folder| live_value(testbed, folder));
    assert_eq!(values, ["one", "two", "one"]);

    // Only the Application with self-healing undoes a manual edit.
    for folder in [client_side, self_healed] {
        edit_live_value(testbed, folder);
    }

    let healed = wait_until(Duration::from_secs(30), || {
        match live_value(testbed, self_healed).as_str() {
            "one" => Ok(()),
            other => Err(other.to_owned()),
        }
    });

    assert_eq!(healed, Ok(()));
    assert_eq!(live_value(testbed, client_side), "edited");
}

pub(crate) fn argo_cd_diffs_a_local_checkout(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    let argo = testbed.argo();
    let repository = testbed.gitea().create_repository("differs").unwrap();
    kubernetes.create_namespace("differs").unwrap();
    let first_commit = repository
        .push(&config_map_files("differs", "differs", "one"), "before")
        .unwrap();
    argo.deploy_folders(
        &repository,
        &["differs"],
        ArgoApplyMode::ClientSide,
        ArgoSyncPolicy::Manual,
    )
    .unwrap();

    argo.sync(&repository, &first_commit).unwrap();

    // `argocd-server` may see the sync a moment later.
    let no_diff = wait_until(Duration::from_secs(30), || {
        match argo.diff(&repository, "differs", repository.folder())? {
            text if text.is_empty() => Ok(()),
            text => Err(text),
        }
    });
    no_diff.unwrap();
    std::fs::write(
        repository.folder().join("differs/map.yaml"),
        config_map_files("differs", "differs", "two")["differs/map.yaml"].as_bytes(),
    )
    .unwrap();
    let difference = argo
        .diff(&repository, "differs", repository.folder())
        .unwrap();
    let changed_lines: Vec<&str> = difference
        .lines()
        .filter(|line| line.starts_with(['<', '>']))
        .collect();

    assert_eq!(changed_lines, ["<   key: one", ">   key: two"]);
}

pub(crate) fn flux_removes_a_manually_added_storage_and_argo_cd_keeps_it(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    pxc_objects::install_crds(kubernetes);

    let repository = testbed.gitea().create_repository("added").unwrap();
    let folders = ["added-flux", "added-client", "added-server"];
    let [flux_folder, argo_client_side, argo_server_side] = folders;
    let clusters_of_size = |size: u8| -> FileTree {
        let folder_files = |folder: &str| {
            let mut sample = pxc_objects::sample_cluster(folder);
            sample["spec"]["pxc"]["size"] = json!(size);
            let kustomization = json!({"resources": ["db.yaml"]});
            [("db.yaml", sample), ("kustomization.yaml", kustomization)]
                .map(|(name, text)| (format!("{folder}/{name}"), text.to_string()))
        };
        folders.into_iter().flat_map(folder_files).collect()
    };

    for folder in folders {
        kubernetes.create_namespace(folder).unwrap();
    }

    let first_commit = repository.push(&clusters_of_size(3), "before").unwrap();
    testbed
        .flux()
        .deploy_folders(&repository, &[flux_folder], &json!({}))
        .unwrap();
    testbed
        .argo()
        .deploy_folders(
            &repository,
            &[argo_client_side],
            ArgoApplyMode::ClientSide,
            ArgoSyncPolicy::Manual,
        )
        .unwrap();

    testbed
        .argo()
        .deploy_folders(
            &repository,
            &[argo_server_side],
            ArgoApplyMode::ServerSide,
            ArgoSyncPolicy::Manual,
        )
        .unwrap();

    testbed
        .flux()
        .reconcile(&repository, &first_commit)
        .unwrap();
    testbed.argo().sync(&repository, &first_commit).unwrap();

    let add_storage = json!({
        "spec": {"backup": {"storages": {"second": pxc_objects::storage("http://second")}}},
    })
    .to_string();
    for folder in folders {
        kubernetes
            .kubectl(&[
                "patch",
                "pxc",
                "db",
                "-n",
                folder,
                "--type=merge",
                "-p",
                &add_storage,
            ])
            .unwrap();
    }

    // An unrelated change, the cluster's size, makes each controller apply the object again.
    let second_commit = repository.push(&clusters_of_size(5), "after").unwrap();
    testbed
        .flux()
        .reconcile(&repository, &second_commit)
        .unwrap();
    testbed.argo().sync(&repository, &second_commit).unwrap();
    let keeps_added_storage = |folder: &str| {
        let live = kubernetes.get(&["pxc", "db", "-n", folder]).unwrap();
        assert_eq!(live["spec"]["pxc"]["size"], 5);
        live["spec"]["backup"]["storages"].get("second").is_some()
    };
    assert!(!keeps_added_storage(flux_folder));
    assert!(keeps_added_storage(argo_client_side));
    assert!(keeps_added_storage(argo_server_side));
}
