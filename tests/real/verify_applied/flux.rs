//! Tests the `applied` check with Flux: old revisions, suspended objects, and failed builds and
//! health checks.
//!
//! Each folder of the repository has its own `Kustomization`, which the test brings into one of
//! these states. "Our commit" is the one that `verify` looks for. It changes the size of each
//! cluster.

use leeward_core::verify::{Check, ControllerState, FluxKustomization, Outcome};
use serde_json::{Value, json};

use super::{
    ExpectedCheck, NEW_SIZE, OLD_SIZE, check_commit_applied, cluster_files, expect_result,
};
use crate::testbed::flux::{deployer_name, kustomization};
use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::{Testbed, pxc_objects};

/// The name of the test's repository.
const NAME: &str = "applied-flux";
const FOLDERS: [&str; 5] = [
    "normal",
    // Is suspended before our commit.
    "suspended",
    // Our commit makes its build fail.
    "broken",
    // Our commit gives it an object that the API server rejects.
    "refused",
    // Our commit is applied, but fails the health check.
    "unhealthy",
];
/// Expected before Flux has fetched our commit.
const BEFORE_FETCH: ExpectedCheck<'_> = (
    "normal",
    Outcome::Waiting,
    "which does not have the change; its source",
);
/// Expected while the `GitRepository` is suspended.
const SOURCE_SUSPENDED: ExpectedCheck<'_> = ("normal", Outcome::Failed, "is suspended");
/// Expected after Flux has reconciled our commit.
const AFTER_RECONCILE: [ExpectedCheck<'_>; 5] = [
    ("normal", Outcome::Passed, " applied main@sha1:"),
    ("suspended", Outcome::Failed, "is suspended; it applied"),
    ("broken", Outcome::Failed, "BuildFailed"),
    ("refused", Outcome::Failed, "ReconciliationFailed"),
    ("unhealthy", Outcome::Passed, "HealthCheckFailed"),
];

pub(crate) fn passes_only_if_flux_applied_the_commit(testbed: &Testbed) {
    pxc_objects::install_crds(testbed.kubernetes());

    let flux = testbed.flux();
    let repository = testbed.gitea().create_repository(NAME).unwrap();
    for folder in FOLDERS {
        testbed
            .kubernetes()
            .create_namespace(&format!("{NAME}-{folder}"))
            .unwrap();
    }

    let first_commit = repository
        .push(&repository_files(OLD_SIZE), "first")
        .unwrap();
    flux.deploy(
        &repository,
        &FOLDERS.map(|folder| kustomization(&repository, folder)),
    )
    .unwrap();
    flux.reconcile(&repository, &first_commit).unwrap();

    patch_spec(
        testbed,
        "kustomization",
        &deployer_name(NAME, "suspended"),
        &json!({"suspend": true}),
    );

    // This folder gets a Deployment that is applied but never becomes healthy, because there are no
    // nodes.
    patch_spec(
        testbed,
        "kustomization",
        &deployer_name(NAME, "unhealthy"),
        &json!({"wait": true}),
    );

    let our_commit = repository
        .push(&repository_files(NEW_SIZE), "ours")
        .unwrap();
    let expect = |case: ExpectedCheck<'_>| {
        let (folder, _, _) = case;
        expect_result(case, || {
            check_folder(testbed, &repository, &our_commit, folder)
        });
    };
    expect(BEFORE_FETCH);

    patch_spec(testbed, "gitrepository", NAME, &json!({"suspend": true}));
    expect(SOURCE_SUSPENDED);

    patch_spec(testbed, "gitrepository", NAME, &json!({"suspend": false}));
    flux.reconcile(&repository, &our_commit).unwrap();
    AFTER_RECONCILE.into_iter().for_each(expect);

    // Otherwise the next reconciliation would wait for the health check again.
    patch_spec(
        testbed,
        "kustomization",
        &deployer_name(NAME, "unhealthy"),
        &json!({"suspend": true}),
    );

    // Add an unrelated commit, so that ours is an ancestor of the applied revision.
    let later_commit = repository
        .push(
            &[("README.md".to_owned(), "theirs".to_owned())].into(),
            "theirs",
        )
        .unwrap();
    flux.reconcile(&repository, &later_commit).unwrap();
    expect(("normal", Outcome::Passed, &later_commit[..7]));
}

/// Returns all folders, with clusters of `size` nodes.
fn repository_files(size: u8) -> FileTree {
    let folder_files = |folder: &str| {
        let namespace = format!("{NAME}-{folder}");
        let is_our_commit = size == NEW_SIZE;
        let size = if folder == "refused" && is_our_commit {
            // The API server rejects a size that is not a number.
            json!("many")
        } else {
            json!(size)
        };
        let unhealthy = (folder == "unhealthy" && is_our_commit).then(|| deployment(&namespace));
        let mut files = cluster_files(
            folder,
            &namespace,
            &size,
            &unhealthy.into_iter().collect::<Vec<_>>(),
        );

        if folder == "broken" && is_our_commit {
            files.insert(
                "broken/kustomization.yaml".to_owned(),
                "resources: [gone.yaml]\n".to_owned(),
            );
        }

        files
    };

    FOLDERS.into_iter().flat_map(folder_files).collect()
}

/// Returns a Deployment that misses its progress deadline after one second.
fn deployment(namespace: &str) -> Value {
    let labels = json!({"app": "never"});
    let template = json!({
        "metadata": {"labels": labels},
        "spec": {"containers": [{"name": "never", "image": "never"}]},
    });
    json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "never", "namespace": namespace},
        "spec": {
            "selector": {"matchLabels": labels},
            "template": template,
            "progressDeadlineSeconds": 1,
        },
    })
}

/// Merges a patch into the `spec` of a Flux object.
fn patch_spec(testbed: &Testbed, kind: &str, name: &str, spec: &Value) {
    let patch = json!({"spec": spec}).to_string();
    testbed
        .kubernetes()
        .kubectl(&[
            "patch",
            "-n",
            "flux-system",
            kind,
            name,
            "--type=merge",
            "-p",
            &patch,
        ])
        .unwrap();
}

fn check_folder(
    testbed: &Testbed,
    repository: &GiteaRepo<'_>,
    our_commit: &str,
    folder: &str,
) -> Result<Check, String> {
    let read =
        |group: &str, name: &str| testbed.kubernetes().read(&format!("/apis/{group}/{name}"));
    let object = read(
        "kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations",
        &deployer_name(NAME, folder),
    )?;
    let source = read(
        "source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories",
        NAME,
    )?;

    Ok(check_commit_applied(
        repository,
        our_commit,
        &ControllerState::Flux(FluxKustomization {
            object: &object,
            source: Some(&source),
        }),
    ))
}
