//! Runs the script of `plan --direct`, which suspends the GitOps controller and patches the live
//! cluster.
//!
//! Here a parent `Kustomization` or `Application` deploys the suspended object, and must not undo
//! the suspension.
//!
//! A cluster starts with 3 nodes, and the merged proposal sets 5. So its size shows whether the
//! controller has resumed.

use std::process::Output;
use std::time::Duration;

use serde_json::{Value, json};

use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy, application};
use crate::testbed::flux::kustomization;
use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::process::search_path;
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, program, pxc_objects};

/// Runs a script with the real `kubectl` and `leeward`.
fn run_script(testbed: &Testbed, repository: &GiteaRepo<'_>, script: &str) -> Output {
    let programs = [
        program::path("kubectl").unwrap(),
        env!("CARGO_BIN_EXE_leeward").into(),
    ];
    let folders = programs
        .iter()
        .map(|program| program.parent().unwrap().to_owned());
    let path = std::env::join_paths(folders.chain(std::env::split_paths(&search_path()))).unwrap();

    let mut shell = testbed.command("sh");
    shell.args(["-c", script]).current_dir(repository.folder());
    shell
        .env("PATH", path)
        .env("KUBECONFIG", testbed.kubernetes().kubeconfig())
        .output()
        .unwrap()
}

fn run_successfully(testbed: &Testbed, repository: &GiteaRepo<'_>, script: &str) -> String {
    let output = run_script(testbed, repository, script);
    assert!(output.status.success(), "{script}\n{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Runs the script's commented-out commands that start with `program`. They are the steps for after
/// the outage.
fn run_later_steps(testbed: &Testbed, repository: &GiteaRepo<'_>, script: &str, program: &str) {
    let comments = script.lines().filter_map(|line| line.strip_prefix("# "));
    let commands: Vec<_> = comments.filter(|line| line.starts_with(program)).collect();
    assert!(!commands.is_empty(), "{script}");

    run_successfully(testbed, repository, &commands.join(" && "));
}

/// Proposes the change as the script says, merges it with a new cluster size, and returns the
/// revision.
fn merge_proposal(
    testbed: &Testbed,
    repository: &GiteaRepo<'_>,
    script: &str,
    namespaces: &[&str],
) -> String {
    repository.git(&["config", "user.name", "Pat"]).unwrap();
    repository
        .git(&["config", "user.email", "pat@example.org"])
        .unwrap();
    run_later_steps(testbed, repository, script, "leeward ");

    let branch = repository
        .git(&["for-each-ref", "--format=%(refname)", "refs/heads/leeward"])
        .unwrap();
    repository.git(&["merge", "--ff-only", &branch]).unwrap();

    let files = namespaces
        .iter()
        .map(|name| (format!("{name}/db.yaml"), cluster_manifest(name, 5)));
    repository.push(&files.collect(), "scale").unwrap()
}

fn cluster_manifest(namespace: &str, size: u8) -> String {
    let mut cluster = pxc_objects::sample_cluster(namespace);
    cluster["spec"]["pxc"]["size"] = size.into();
    cluster["spec"]["backup"]["storages"]["minio"]["s3"]["bucket"] = namespace.into();
    // A short name would be another Service in each namespace.
    cluster["spec"]["backup"]["storages"]["minio"]["s3"]["endpointUrl"] =
        "http://minio.storage.svc".into();
    cluster["spec"]["backup"]["schedule"] =
        json!([{"name": "daily", "schedule": "0 3 * * *", "keep": 3, "storageName": "minio"}]);

    cluster.to_string()
}

/// Creates the namespaces with the target's Secret, and returns a folder with a cluster for each.
fn create_clusters(testbed: &Testbed, namespaces: &[&str]) -> FileTree {
    let target = json!({
        "type": "s3",
        "endpoint": "https://new.example",
        "bucket": "new",
        "region": "us-east-1",
        "credentialsSecret": "new",
    });
    let mut files = FileTree::from([(
        "leeward.yaml".to_owned(),
        json!({"version": 1, "targets": {"new": target}}).to_string(),
    )]);

    for namespace in namespaces {
        testbed.kubernetes().create_namespace(namespace).unwrap();
        let secret = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": "new", "namespace": namespace},
            "stringData": {"AWS_ACCESS_KEY_ID": "sesame-id", "AWS_SECRET_ACCESS_KEY": "sesame-key"},
        });
        testbed.kubernetes().apply(&secret.to_string()).unwrap();
        files.insert(
            format!("{namespace}/db.yaml"),
            cluster_manifest(namespace, 3),
        );
        files.insert(
            format!("{namespace}/kustomization.yaml"),
            "resources:\n- db.yaml\n".to_owned(),
        );
    }

    files
}

/// Waits until each cluster backs up to `storage` and has `size` nodes.
fn assert_clusters(testbed: &Testbed, namespaces: &[&str], storage: &str, size: u8) {
    for namespace in namespaces {
        let result = wait_until(Duration::from_mins(2), || {
            let spec = &testbed.kubernetes().get(&["pxc", "db", "-n", namespace])?["spec"];
            let matches = spec["backup"]["schedule"][0]["storageName"] == storage
                && spec["pxc"]["size"] == size;
            if matches {
                Ok(())
            } else {
                Err(spec.to_string())
            }
        });

        assert_eq!(result, Ok(()), "{namespace}");
    }
}

fn assert_changed_nothing(output: &Output) {
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && errors.contains("print a new one"),
        "{output:?}"
    );
}

/// Prints the script. `bed` is the context in the testbed's kubeconfig.
const PLAN: &str = "leeward plan --storage minio --to new --direct --context bed";

pub(crate) fn a_flux_parent_keeps_the_suspension_until_the_later_steps_lift_it(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    pxc_objects::install_crds(kubernetes);

    // In Git, the Kustomization of `direct-unset` has no `suspend`, and that of `direct-false` has
    // `suspend: false`. That of `direct-unknown` exists only in the cluster.
    let namespaces = ["direct-unset", "direct-false", "direct-unknown"];
    let repository = testbed.gitea().create_repository("direct").unwrap();
    let [unset, mut explicit, not_in_git] =
        namespaces.map(|folder| kustomization(&repository, folder));
    explicit["spec"]["suspend"] = false.into();
    let parent = kustomization(&repository, "parent");

    let mut files = create_clusters(testbed, &namespaces);
    for (name, manifest) in [("unset", &unset), ("false", &explicit), ("self", &parent)] {
        files.insert(format!("parent/{name}.yaml"), manifest.to_string());
    }

    let first_commit = repository.push(&files, "first").unwrap();
    testbed
        .flux()
        .deploy(&repository, &[parent, not_in_git])
        .unwrap();
    assert_clusters(testbed, &namespaces, "minio", 3);

    let reconcile_parent = |revision: &str| {
        assert_eq!(
            testbed.flux().reconcile(&repository, revision).unwrap()["parent"],
            Ok(())
        );
    };
    let children_suspended = || {
        ["direct.direct-unset", "direct.direct-false"].map(|name| {
            kubernetes.get(&["ks", name, "-n", "flux-system"]).unwrap()["spec"]["suspend"] == true
        })
    };

    // Control: the parent undoes a plain `kubectl patch`.
    let plain_suspend = r#"kubectl patch ks direct.direct-unset direct.direct-false -n flux-system --type merge -p '{"spec":{"suspend":true}}'"#;
    run_successfully(testbed, &repository, plain_suspend);
    reconcile_parent(&first_commit);
    assert_eq!(children_suspended(), [false, false]);
    reconcile_parent(&first_commit);

    // A script for a site that deploys another folder changes nothing here.
    let single_cluster_script = run_successfully(
        testbed,
        &repository,
        &format!("{PLAN} --cluster direct-unset/db"),
    );
    let other_site_script = single_cluster_script.replace("=./direct-unset", "=./other-site");
    assert!(
        !run_script(testbed, &repository, &other_site_script)
            .status
            .success()
    );
    assert_eq!(children_suspended(), [false, false]);

    let script = run_successfully(testbed, &repository, PLAN);
    run_successfully(testbed, &repository, &script);
    // The suspension and the patch must survive repeated reconciliations of the parent.
    for _ in 0..2 {
        reconcile_parent(&first_commit);
        assert_eq!(children_suspended(), [true, true]);
        assert_clusters(testbed, &namespaces, "new", 3);
    }

    let merge_commit = merge_proposal(testbed, &repository, &script, &namespaces);
    reconcile_parent(&merge_commit);
    assert_clusters(testbed, &namespaces, "new", 3);

    run_later_steps(testbed, &repository, &script, "kubectl ");
    reconcile_parent(&merge_commit);
    assert_clusters(testbed, &namespaces, "new", 5);

    // A second run suspends nothing.
    let again = run_script(testbed, &repository, &script);
    assert_changed_nothing(&again);
    assert_eq!(children_suspended(), [false, false]);

    // The parent manages its children again.
    run_successfully(testbed, &repository, plain_suspend);
    reconcile_parent(&merge_commit);
    assert_eq!(children_suspended(), [false, false]);
}

pub(crate) fn an_app_of_apps_keeps_the_suspension_until_the_later_steps_lift_it(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    pxc_objects::install_crds(kubernetes);

    let skip_annotation = "argocd.argoproj.io/skip-reconcile";
    let namespaces = ["apps-unset", "apps-false"];
    let repository = testbed.gitea().create_repository("apps").unwrap();
    let application_for = |folder: &str| {
        application(
            &repository,
            folder,
            ArgoApplyMode::ClientSide,
            ArgoSyncPolicy::SelfHealed,
        )
    };

    // Each child has its own parent. Git sets the annotation of `apps-false`, so its parent would
    // reset it, and the script must suspend that parent too. The other parent keeps running.
    let [running_parent, suspended_parent] = ["running", "suspended"].map(application_for);
    let [mut unset, mut explicit] = namespaces.map(application_for);
    explicit["metadata"]["annotations"][skip_annotation] = "false".into();

    let mut files = create_clusters(testbed, &namespaces);
    files.insert("running/child.yaml".to_owned(), unset.to_string());
    files.insert("suspended/child.yaml".to_owned(), explicit.to_string());
    files.insert(
        "bootstrap/running.yaml".to_owned(),
        running_parent.to_string(),
    );
    files.insert(
        "bootstrap/suspended.yaml".to_owned(),
        suspended_parent.to_string(),
    );
    let first_commit = repository.push(&files, "first").unwrap();
    testbed
        .argo()
        .deploy(&[running_parent, suspended_parent])
        .unwrap();

    assert_clusters(testbed, &namespaces, "minio", 3);
    testbed.argo().sync(&repository, &first_commit).unwrap();

    let script = run_successfully(testbed, &repository, PLAN);
    run_successfully(testbed, &repository, &script);

    // Make the parent that still runs apply its child again.
    unset["metadata"]["labels"]["edited"] = "true".into();
    repository
        .push(
            &FileTree::from([("running/child.yaml".to_owned(), unset.to_string())]),
            "label",
        )
        .unwrap();
    let refresh = "kubectl annotate app -n argocd -l testbed/follows=apps --overwrite argocd.argoproj.io/refresh=hard";
    run_successfully(testbed, &repository, refresh);
    let wait = "kubectl wait app apps.apps-unset -n argocd --for='jsonpath={.metadata.labels.edited}=true' --timeout=120s";
    run_successfully(testbed, &repository, wait);

    for name in ["apps.apps-unset", "apps.apps-false"] {
        let live: Value = kubernetes.get(&["app", name, "-n", "argocd"]).unwrap();
        assert_eq!(
            live["metadata"]["annotations"][skip_annotation], "true",
            "{name}"
        );
    }
    assert_clusters(testbed, &namespaces, "new", 3);

    merge_proposal(testbed, &repository, &script, &namespaces);
    run_later_steps(testbed, &repository, &script, "kubectl ");
    assert_clusters(testbed, &namespaces, "new", 5);
}

pub(crate) fn a_script_whose_reasons_no_longer_hold_changes_nothing(testbed: &Testbed) {
    const NAMESPACE: &str = "direct-again";
    let kubernetes = testbed.kubernetes();
    pxc_objects::install_crds(kubernetes);
    let repository = testbed.gitea().create_repository("again").unwrap();
    repository
        .push(&create_clusters(testbed, &[NAMESPACE]), "first")
        .unwrap();

    let run = |script: &str| run_successfully(testbed, &repository, script);
    let deploy = || kubernetes.apply(&cluster_manifest(NAMESPACE, 3)).unwrap();
    let recreate = || {
        run(&format!(
            "kubectl delete pxc db -n {NAMESPACE} --ignore-not-found"
        ));
        deploy();
    };
    // Git names no controller, so an annotation of the cluster is the suspension.
    let run_and_resume = |script: &str| {
        run(script);
        run_later_steps(testbed, &repository, script, "kubectl ");
    };
    let assert_stops = |script: &str| {
        let read = || kubernetes.get(&["pxc", "db", "-n", NAMESPACE]).unwrap();
        let before = read();
        assert_changed_nothing(&run_script(testbed, &repository, script));
        assert_eq!(read(), before);
    };

    // Without `--context`, leeward reads no cluster, and only the dry run can tell. The patch of a move
    // only adds a storage, so it would apply twice.
    let offline = PLAN.replace(" --context bed", "");
    for plan in [offline.clone(), format!("{offline} --action move")] {
        recreate();
        let script = run(&plan);
        assert!(!script.contains("metadata.uid"), "{script}");
        run_and_resume(&script);
        assert_stops(&script);
    }

    // The context leads to another cluster with the same name and settings.
    recreate();
    let script = run(PLAN);
    recreate();
    assert_stops(&script);

    // The backups have returned to the old storage.
    let script = run(PLAN);
    run_and_resume(&script);
    let mut cluster = kubernetes.get(&["pxc", "db", "-n", NAMESPACE]).unwrap();
    let original: Value = serde_json::from_str(&cluster_manifest(NAMESPACE, 3)).unwrap();
    cluster["spec"] = original["spec"].clone();
    kubernetes
        .kubectl_with_input(&["replace", "-f", "-"], &cluster.to_string())
        .unwrap();
    assert_stops(&script);

    std::fs::write(repository.folder().join("direct.sh"), &script).unwrap();
    let shellcheck = program::path("shellcheck").unwrap();
    run(&format!("{} --shell=sh direct.sh", shellcheck.display()));
}
