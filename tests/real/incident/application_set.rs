//! Runs incidents of clusters that an ApplicationSet deploys.
//!
//! The real ApplicationSet controller generates an `Application` for each folder in `apps`. leeward
//! has only the rights that the manual gives.

use serde_json::{Value, json};

use super::environment::{DAILY, IncidentEnv};
use super::stages::StagedIncident;
use crate::support::exit_code::FOUND;
use crate::testbed::Testbed;
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy, application};
use crate::testbed::gitea::FileTree;
use crate::testbed::operator::{CLUSTER, START_TIMEOUT};
use crate::testbed::s3_server::S3Options;
use crate::testbed::wait::wait_until;

/// The number of folders in `apps`.
const APPLICATIONS: usize = 2;

/// The namespace of the cluster is only in the template.
pub(crate) fn a_generated_application_goes_from_failover_to_cleanup(testbed: &Testbed) {
    let storages = ["generated-a", "generated-b"];
    let mut env = IncidentEnv::prepare(testbed, storages, S3Options::default(), &DAILY, &json!({}));
    let kubernetes = &env.pxc.operator.kubernetes;
    kubernetes.create_namespace(&web_namespace(&env)).unwrap();
    let argo = testbed.operator_argo();
    let _controller = argo.start_application_set_controller().unwrap();

    let first_commit = env.push_first_commit(repository_files(&env));
    argo.deploy(&[application_set(&env)]).unwrap();
    sync(&env, &first_commit);
    env.use_documented_rights();

    let mut incident = StagedIncident::begin(env, preview_and_sync);
    let revision = incident.merge_protect();
    // Argo CD has not refreshed yet, so it reports the previous commit as Synced.
    incident.unsuccessful_verdict();
    assert_eq!(incident.live_settings(), incident.original);

    preview_and_sync(&incident.env, &revision);
    let mut paused_pitr = incident.original["pitr"].clone();
    paused_pitr["enabled"] = json!(false);
    paused_pitr["storageName"] = json!("minio-b-binlogs");
    let test_backup = incident.verify_protect(&paused_pitr);
    incident.resume();
    incident.fail_back();
    incident.clean_up(&test_backup);
}

/// leeward does not evaluate the template, so only the API server shows the owners.
pub(crate) fn a_live_application_shows_what_a_template_function_yields(testbed: &Testbed) {
    let storages = ["function-a", "function-b"];
    let mut env = IncidentEnv::prepare(testbed, storages, S3Options::default(), &DAILY, &json!({}));
    let kubernetes = &env.pxc.operator.kubernetes;
    kubernetes.create_namespace(&web_namespace(&env)).unwrap();
    let argo = testbed.operator_argo();
    let _controller = argo.start_application_set_controller().unwrap();

    let set = application_set(&env)
        .to_string()
        .replace("{{path}}", "{{.path.path | lower}}")
        .replace("{{path.basename}}", "{{.path.basename | lower}}");
    let mut set: Value = serde_json::from_str(&set).unwrap();
    set["spec"]["goTemplate"] = json!(true);
    let mut files = repository_files(&env);
    files.insert("argocd/apps.yaml".to_owned(), set.to_string());
    let cluster_file = format!("apps/{}/cluster.yaml", env.pxc.namespace);
    files.insert(cluster_file, env.pxc.manifest.to_string());

    let first_commit = env.push_first_commit(files);
    argo.deploy(&[set]).unwrap();
    sync(&env, &first_commit);
    env.use_documented_rights();

    let incident = StagedIncident::begin(env, preview_and_sync);
    let revision = incident.merge_protect();
    preview_and_sync(&incident.env, &revision);
}

/// Previews a merge commit before Argo CD has seen it, and asserts that the cluster then has the
/// predicted values.
fn preview_and_sync(env: &IncidentEnv<'_>, revision: &str) {
    let base = format!("{revision}~");
    let report = env.run_json(&["preview", "--base", &base, "--head", revision], FOUND);
    let summary = &report["summary"];
    let counts = ["change", "create", "delete", "cannot_tell"].map(|action| &summary[action]);
    assert_eq!(counts, [1, 0, 0, 0], "{report:#}");

    let root = &report["roots"][0];
    let namespace = env.pxc.namespace.as_str();
    assert_eq!(root["owner"], format!("Application argocd/{namespace}"));
    let mut objects = root["objects"].as_array().unwrap().iter();
    let cluster = objects.find(|object| object["action"] == "change").unwrap();
    assert_eq!(
        [&cluster["id"]["namespace"], &cluster["id"]["name"]],
        [namespace, CLUSTER]
    );
    assert_eq!(cluster["drift"], json!([]), "{report:#}");
    assert_eq!(cluster["effective"], cluster["intended"], "{report:#}");

    sync(env, revision);
    let live = env.pxc.wait_until_reconciled();
    for change in cluster["effective"].as_array().unwrap() {
        let pointer = change["pointer"].as_str().unwrap();
        assert_eq!(live.pointer(pointer), change.get("after"), "{pointer}");
    }
}

/// Waits until there is an `Application` for each folder, and each has applied `revision`.
fn sync(env: &IncidentEnv<'_>, revision: &str) {
    let argo = env.testbed.operator_argo();
    wait_until(START_TIMEOUT, || match argo.list(&env.repository)?.len() {
        APPLICATIONS => Ok(()),
        count => Err(format!("{count} Applications")),
    })
    .unwrap();

    let results = argo.sync(&env.repository, revision).unwrap();
    assert!(results.values().all(Result::is_ok), "{results:?}");
}

/// Returns the ApplicationSet and its folders. No manifest in them has a namespace.
fn repository_files(env: &IncidentEnv<'_>) -> FileTree {
    let mut cluster = env.pxc.manifest.clone();
    let metadata = cluster["metadata"].as_object_mut().unwrap();
    metadata.remove("namespace").unwrap();
    let settings = json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "settings"},
        "data": {"value": "one"},
    });

    let shop = format!("apps/{}", env.pxc.namespace);
    let web = format!("apps/{}", web_namespace(env));
    [
        ("argocd/apps.yaml".to_owned(), application_set(env)),
        (
            format!("{shop}/kustomization.yaml"),
            json!({"resources": ["cluster.yaml", "settings.yaml"]}),
        ),
        (format!("{shop}/cluster.yaml"), cluster),
        (format!("{shop}/settings.yaml"), settings.clone()),
        (
            format!("{web}/kustomization.yaml"),
            json!({"resources": ["settings.yaml"]}),
        ),
        (format!("{web}/settings.yaml"), settings),
    ]
    .map(|(path, document)| (path, serde_yaml::to_string(&document).unwrap()))
    .into()
}

fn application_set(env: &IncidentEnv<'_>) -> Value {
    let repository = &env.repository;
    let mode = ArgoApplyMode::ClientSide;
    let mut template = application(repository, "{{path}}", mode, ArgoSyncPolicy::SelfHealed);
    template["spec"]["destination"]["namespace"] = json!("{{path.basename}}");
    let git = json!({
        "repoURL": repository.url(),
        "revision": "main",
        "directories": [{"path": "apps/*"}],
    });

    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ApplicationSet",
        "metadata": {"name": repository.name, "namespace": "argocd"},
        "spec": {
            "generators": [{"git": git}],
            "template": {
                "metadata": {"name": "{{path.basename}}", "labels": template["metadata"]["labels"]},
                "spec": template["spec"],
            },
        },
    })
}

/// Returns the namespace of the folder without a cluster.
fn web_namespace(env: &IncidentEnv<'_>) -> String {
    format!("{}-web", env.pxc.namespace)
}
