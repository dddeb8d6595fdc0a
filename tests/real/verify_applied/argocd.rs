//! Tests the `applied` check with Argo CD: old revisions, and syncs that are partial, running,
//! rejected or never start.
//!
//! Each folder of the repository has its own `Application`, which the test brings into one of these
//! states. "Our commit" is the one that `verify` looks for. It changes the size of each cluster.

use leeward_core::verify::{ArgoApplication, ControllerState, Outcome};
use serde_json::{Value, json};

use super::{
    ExpectedCheck, NEW_SIZE, OLD_SIZE, check_commit_applied, cluster_files, endless_hook,
    expect_result,
};
use crate::controllers::config_map_files;
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy, application};
use crate::testbed::flux::deployer_name;
use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::{Testbed, pxc_objects};

/// The name of the test's repository.
const NAME: &str = "applied-argo";
/// The annotation that makes Argo CD ignore an `Application`.
const SKIP_RECONCILE: &str = "argocd.argoproj.io/skip-reconcile";
/// The annotation that limits the paths whose changes refresh an `Application`.
const GENERATE_PATHS: &str = "argocd.argoproj.io/manifest-generate-paths";
const FOLDERS: [&str; 10] = [
    "normal",
    // Uses server-side apply.
    "server",
    // Has the annotation `GENERATE_PATHS`.
    "paths",
    // These two sync only one of their objects.
    "only-cluster",
    "only-configmap",
    // Has a hook that never finishes.
    "running",
    // Has an invalid cluster size, which the API server rejects.
    "refused",
    // Syncs only a commit after ours.
    "later",
    // Never syncs our commit.
    "unsynced",
    // Has the annotation `SKIP_RECONCILE`.
    "skipped",
];
/// The folder of a multi-source `Application`, whose first source is another repository.
const MULTI_SOURCE: &str = "several";
/// Expected before Argo CD has seen our commit.
const BEFORE_REFRESH: ExpectedCheck<'_> =
    ("normal", Outcome::Waiting, "which does not have the change");
/// Expected after a refresh without a sync.
const AFTER_REFRESH: [ExpectedCheck<'_>; 2] = [
    (
        "unsynced",
        Outcome::Failed,
        "and it does not sync by itself",
    ),
    ("skipped", Outcome::Failed, "is skipped (`skip-reconcile`)"),
];
/// Expected after a sync of our commit.
const AFTER_SYNC: [ExpectedCheck<'_>; 7] = [
    ("normal", Outcome::Passed, " synced "),
    ("server", Outcome::Passed, " synced "),
    ("paths", Outcome::Passed, " synced "),
    ("only-cluster", Outcome::Passed, " synced "),
    ("only-configmap", Outcome::Failed, "is OutOfSync at"),
    ("running", Outcome::Waiting, " syncs "),
    ("refused", Outcome::Failed, "does not apply"),
];

pub(crate) fn passes_only_if_argo_cd_applied_the_commit(testbed: &Testbed) {
    pxc_objects::install_crds(testbed.kubernetes());

    let argo = testbed.argo();
    let repository = testbed.gitea().create_repository(NAME).unwrap();
    for folder in FOLDERS.into_iter().chain([MULTI_SOURCE]) {
        testbed
            .kubernetes()
            .create_namespace(&format!("{NAME}-{folder}"))
            .unwrap();
    }

    let first_commit = repository
        .push(&repository_files(OLD_SIZE), "first")
        .unwrap();
    argo.deploy(&FOLDERS.map(|folder| folder_application(&repository, folder)))
        .unwrap();
    argo.sync(&repository, &first_commit).unwrap();

    // Without its label, the testbed no longer waits for this Application.
    let skip_patch = json!({"metadata": {"annotations": {SKIP_RECONCILE: "true"}, "labels": null}});
    patch_application(testbed, "skipped", &skip_patch);

    let our_commit = repository
        .push(&repository_files(NEW_SIZE), "ours")
        .unwrap();
    let expect = |case: ExpectedCheck<'_>| {
        let (folder, _, _) = case;
        expect_result(case, || {
            check_folder(testbed, &repository, &our_commit, folder)
        });
    };
    expect(BEFORE_REFRESH);

    argo.refresh_status(&repository).unwrap();
    AFTER_REFRESH.into_iter().for_each(expect);
    for (folder, _, _) in AFTER_SYNC {
        sync(testbed, folder, &our_commit);
    }
    AFTER_SYNC.into_iter().for_each(expect);

    // Edit a synced object by hand.
    let edit_args = [
        "patch",
        "-n",
        &format!("{NAME}-server"),
        "configmap",
        "beside",
        "--type=merge",
        "-p",
        r#"{"data":{"size":"0"}}"#,
    ];

    testbed.kubernetes().kubectl(&edit_args).unwrap();
    expect(("server", Outcome::Passed, ", but is OutOfSync again"));

    sync_multi_source(testbed, &repository, &our_commit);
    expect((MULTI_SOURCE, Outcome::Passed, &our_commit[..7]));

    // Add an unrelated commit. All Applications see it, and one that skipped our commit syncs it.
    let later_commit = repository
        .push(
            &[("README.md".to_owned(), "theirs".to_owned())].into(),
            "theirs",
        )
        .unwrap();
    argo.refresh_status(&repository).unwrap();
    sync(testbed, "later", &later_commit);
    expect(("later", Outcome::Passed, &later_commit[..7]));

    // These two compare with the later commit, but their last sync is still ours.
    for folder in ["normal", "paths"] {
        expect((folder, Outcome::Passed, " synced "));
        let status = &live_application(testbed, folder).unwrap()["status"];
        let revisions = [
            &status["sync"]["revision"],
            &status["operationState"]["syncResult"]["revision"],
        ];

        assert_eq!(
            revisions,
            [&json!(later_commit), &json!(our_commit)],
            "{folder}"
        );
    }
}

/// Returns all folders, with clusters of `size` nodes.
fn repository_files(size: u8) -> FileTree {
    let folder_files = |folder: &str| {
        let namespace = format!("{NAME}-{folder}");
        let is_our_commit = size == NEW_SIZE;
        let size = if folder == "refused" && is_our_commit {
            json!("many")
        } else {
            json!(size)
        };
        let hook = (folder == "running" && is_our_commit).then(|| endless_hook(&namespace));

        cluster_files(
            folder,
            &namespace,
            &size,
            &hook.into_iter().collect::<Vec<_>>(),
        )
    };

    FOLDERS
        .into_iter()
        .chain([MULTI_SOURCE])
        .flat_map(folder_files)
        .collect()
}

fn folder_application(repository: &GiteaRepo<'_>, folder: &str) -> Value {
    let mode = if folder == "server" {
        ArgoApplyMode::ServerSide
    } else {
        ArgoApplyMode::ClientSide
    };
    let mut application = application(repository, folder, mode, ArgoSyncPolicy::Manual);
    application["metadata"]["annotations"] = if folder == "paths" {
        json!({GENERATE_PATHS: "."})
    } else {
        json!({})
    };

    application
}

/// Creates and syncs the multi-source `Application`. Its status has one revision for each source.
fn sync_multi_source(testbed: &Testbed, repository: &GiteaRepo<'_>, our_commit: &str) {
    let other_repository = testbed
        .gitea()
        .create_repository(&format!("{NAME}-beside"))
        .unwrap();
    let their_commit = other_repository
        .push(
            &config_map_files("beside", &format!("{NAME}-{MULTI_SOURCE}"), "one"),
            "theirs",
        )
        .unwrap();

    let mut application = application(
        repository,
        MULTI_SOURCE,
        ArgoApplyMode::ClientSide,
        ArgoSyncPolicy::Manual,
    );
    let source =
        |url: String, path: &str| json!({"repoURL": url, "path": path, "targetRevision": "main"});
    application["spec"]["sources"] = json!([
        source(other_repository.url(), "beside"),
        source(repository.url(), MULTI_SOURCE)
    ]);
    application["spec"]
        .as_object_mut()
        .unwrap()
        .remove("source");
    // Without its label, the testbed does not refresh or sync this Application.
    application["metadata"]["labels"] = json!({});
    testbed.argo().deploy(&[application]).unwrap();

    patch_application(
        testbed,
        MULTI_SOURCE,
        &json!({"operation": {"sync": {"revisions": [their_commit, our_commit]}}}),
    );
}

/// Starts a sync without waiting for it. Two of the folders sync only one object.
fn sync(testbed: &Testbed, folder: &str, revision: &str) {
    let resource =
        |group: &str, kind: &str, name: &str| json!([{"group": group, "kind": kind, "name": name}]);
    let mut sync = json!({
        "revision": revision,
        "syncOptions": [format!("ServerSideApply={}", folder == "server")],
    });
    match folder {
        "only-configmap" => sync["resources"] = resource("", "ConfigMap", "beside"),
        "only-cluster" => {
            sync["resources"] = resource("pxc.percona.com", "PerconaXtraDBCluster", "db");
        }
        _ => {}
    }

    patch_application(testbed, folder, &json!({"operation": {"sync": sync}}));
}

/// Merges a patch into a folder's `Application`.
fn patch_application(testbed: &Testbed, folder: &str, patch: &Value) {
    let name = deployer_name(NAME, folder);
    let patch = patch.to_string();
    let args = [
        "patch",
        "-n",
        "argocd",
        "application",
        &name,
        "--type=merge",
        "-p",
        &patch,
    ];

    testbed.kubernetes().kubectl(&args).unwrap();
}

fn check_folder(
    testbed: &Testbed,
    repository: &GiteaRepo<'_>,
    our_commit: &str,
    folder: &str,
) -> Result<leeward_core::verify::Check, String> {
    let object = live_application(testbed, folder)?;
    let argo = ArgoApplication {
        object: &object,
        root: folder,
        cluster: "db",
    };

    Ok(check_commit_applied(
        repository,
        our_commit,
        &ControllerState::Argo(argo),
    ))
}

fn live_application(testbed: &Testbed, folder: &str) -> Result<Value, String> {
    let name = deployer_name(NAME, folder);
    testbed.kubernetes().read(&format!(
        "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/{name}"
    ))
}
