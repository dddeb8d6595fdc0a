//! Changes to Helm values that leeward refuses, and edits that the user makes during an incident.

use super::helm::helm_release;
use super::*;
use crate::support::exit_code::REFUSED;
use crate::support::kube_api::FakeKubeApi;

const CANARY: &str = "canary-7f3a9c1e5b";

fn values() -> Value {
    json!({"backup": backup_settings(OLD, "wiki")})
}

/// Returns values with a password, and a key on the failed storage.
fn values_with_secrets() -> Value {
    let mut values = values();
    values["secrets"] = json!({"passwords": {"root": CANARY}});

    let s3 = values["backup"]["storages"]["old"]["s3"]
        .as_object_mut()
        .unwrap();
    s3.remove("credentialsSecret");
    s3.insert(
        "credentialsAccessKey".to_owned(),
        format!("{CANARY}-id").into(),
    );
    s3.insert(
        "credentialsSecretKey".to_owned(),
        format!("{CANARY}-key").into(),
    );
    values
}

fn helm_application(helm: &Value, server: &str) -> Value {
    let source = json!({"chart": "pxc-db", "targetRevision": "1.19.0", "helm": helm});
    application("wiki", &source, server)
}

fn write_helmfile(repo: &TestRepo, values: &Value) {
    let release =
        json!({"name": "wiki", "namespace": "db", "chart": "percona/pxc-db", "values": ["v.yaml"]});
    write_yaml(repo, "helmfile.yaml", &json!({"releases": [release]}));
    write_yaml(repo, "v.yaml", values);
}

/// Proposes stage protect of the incident `outage`, and merges it.
fn merge_failover(repo: &TestRepo) {
    let run = commit_and_run(repo, &format!("propose {FAILOVER} --incident outage"));
    assert_output(&run, 0, &[]);
    repo.git(&["merge", "--quiet", "leeward/outage/protect"]);
}

fn edit(repo: &TestRepo, file: &str, old: &str, new: &str) {
    let text = repo.read(file);
    assert!(text.contains(old), "{text}");
    repo.write(file, &text.replacen(old, new, 1));
}

#[test]
fn unsafe_settings_of_a_helm_release_are_refused() {
    let patch = "- {op: replace, path: /spec/backup/pitr/enabled, value: true}";
    for (field, setting, finding) in [
        (
            "upgrade",
            json!({"remediation": {"strategy": "uninstall"}}),
            "helm-uninstall",
        ),
        (
            "upgrade",
            json!({"preserveValues": true}),
            "helm-preserve-values",
        ),
        (
            "postRenderers",
            json!([{"kustomize": {"patches": [{"patch": patch}]}}]),
            "helm-values-overridden",
        ),
        (
            "valuesFrom",
            json!([{"kind": "Secret", "name": "s", "targetPath": "backup.pitr.enabled"}]),
            "helm-values-overridden",
        ),
    ] {
        let repo = TestRepo::empty();
        write_root(
            &repo,
            "wiki",
            &helm_release(json!({"values": values(), field: setting})),
        );
        assert_output(&plan_failover(&repo), REFUSED, &[finding]);
    }
}

#[test]
fn a_parameter_that_overrides_the_backup_values_is_refused() {
    let repo = TestRepo::empty();
    let parameters = json!([{"name": "backup.schedule[0].storageName", "value": "old"}]);
    let helm = json!({"valuesObject": values(), "parameters": parameters});
    write_root(&repo, "argocd", &helm_application(&helm, "eu"));

    assert_output(&plan_failover(&repo), REFUSED, &["helm-values-overridden"]);
}

#[test]
fn a_key_in_the_values_is_not_rotated() {
    let repo = TestRepo::empty();
    write_root(
        &repo,
        "wiki",
        &helm_release(json!({"values": values_with_secrets()})),
    );

    let run = commit_and_run(
        &repo,
        "plan --action rotate --storage old --credentials-secret new",
    );
    assert_output(&run, REFUSED, &["helm-inline-keys"]);
}

#[test]
fn secrets_in_the_values_reach_neither_the_output_nor_a_new_file() {
    let values = values_with_secrets();
    let text = serde_yaml::to_string(&values).unwrap();

    for (form, code) in [("flux", 0), ("file", 0), ("text", REFUSED)] {
        let repo = TestRepo::empty();
        match form {
            "flux" => write_root(&repo, "wiki", &helm_release(json!({"values": values}))),
            "file" => write_helmfile(&repo, &values),
            _ => write_root(
                &repo,
                "argocd",
                &helm_application(&json!({"values": text}), "eu"),
            ),
        }

        for command in [
            "plan --details",
            "plan --format json",
            "plan --format markdown",
            "propose",
        ] {
            let run = commit_and_run(&repo, &format!("{command} {FAILOVER} --incident outage"));
            assert_output(&run, code, &[]);
            assert!(
                !format!("{}{}", run.stdout, run.stderr).contains(CANARY),
                "{command}: {}",
                run.stdout
            );
        }

        let history = repo.git(&["log", "--patch", "--unified=0", "--all", "--not", "HEAD"]);
        assert!(!history.contains(CANARY), "{history}");
    }
}

#[test]
fn clusters_with_the_same_name_in_one_folder_get_a_root_each() {
    let repo = TestRepo::empty();
    for site in ["eu", "us"] {
        let values = json!({"backup": backup_settings(OLD, site)});
        let helm = json!({"releaseName": "wiki", "valuesObject": values});
        let mut application = helm_application(&helm, site);
        application["metadata"]["name"] = format!("wiki-{site}").into();
        write_yaml(&repo, &format!("argocd/{site}.yaml"), &application);
    }
    write_yaml(
        &repo,
        "argocd/kustomization.yaml",
        &json!({"resources": ["eu.yaml", "us.yaml"]}),
    );

    let run = commit_and_run(
        &repo,
        &format!("propose {FAILOVER} --incident outage --cluster argocd/eu:db/wiki-pxc-db"),
    );
    assert_output(&run, 0, &["cluster-left-behind", "argocd/us"]);

    let changed = repo.git(&[
        "diff",
        "--name-only",
        "--diff-filter=M",
        "HEAD",
        "leeward/outage/protect",
    ]);
    assert_eq!(changed.trim(), "argocd/eu.yaml");
}

#[test]
fn the_test_values_of_an_umbrella_chart_are_not_edited() {
    let repo = TestRepo::empty();
    let chart = json!({"name": "app", "dependencies": [{"name": "pxc-db", "version": "1.19.x"}]});
    write_yaml(&repo, "app/Chart.yaml", &chart);
    write_yaml(&repo, "app/values.yaml", &json!({"pxc-db": values()}));
    write_yaml(&repo, "app/test.values.yaml", &json!({"replicas": 1}));
    repo.write(
        "app/templates/_names.tpl",
        "{{ define \"pxc-database.fullname\" }}db{{ end }}",
    );
    assert_output(&plan_failover(&repo), REFUSED, &["app/values.yaml"]);

    let entry = json!({"file": "app/values.yaml", "release": "wiki", "namespace": "db"});
    write_yaml(
        &repo,
        "leeward.yaml",
        &json!({"version": 1, "helmValues": [entry]}),
    );
    let run = commit_and_run(&repo, &format!("propose {FAILOVER} --incident outage"));
    assert_output(&run, 0, &["redefines `pxc-database.fullname`"]);

    let changed = repo.git(&[
        "diff",
        "--name-only",
        "--diff-filter=M",
        "HEAD",
        "leeward/outage/protect",
    ]);
    assert_eq!(changed.trim(), "app/values.yaml");
}

#[test]
fn a_live_cluster_that_differs_from_the_values_is_refused() {
    let repo = TestRepo::empty();
    write_root(&repo, "wiki", &helm_release(json!({"values": values()})));

    for (bucket, version, is_refused) in [
        ("wiki", "1.20.0", false),
        ("other", "1.20.0", true),
        ("wiki", "1.17.0", true),
    ] {
        let mut live = cluster("wiki-pxc-db", &backup_settings(OLD, bucket));
        live["spec"]["crVersion"] = version.into();
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "new", "namespace": "db"}});
        let api = FakeKubeApi::start(vec![live, secret]);
        repo.write("../kubeconfig", &api.kubeconfig());

        let run = commit_and_run(
            &repo,
            &format!("plan {FAILOVER} --kubeconfig ../kubeconfig"),
        );
        if is_refused {
            assert_output(&run, REFUSED, &["helm-live-differs"]);
        } else {
            assert_succeeds_without(&run, "helm-live-differs");
        }
    }
}

#[test]
fn a_redundant_or_mistyped_entry_of_helm_values_blocks_no_release() {
    let repo = TestRepo::empty();
    write_helmfile(&repo, &values());
    let entries = json!([
        {"file": "v.yaml", "release": "wiki", "namespace": "db"},
        {"file": "typo.yaml", "release": "shop", "namespace": "db"},
    ]);
    write_yaml(
        &repo,
        "leeward.yaml",
        &json!({"version": 1, "helmValues": entries}),
    );

    let expected = ["db/wiki-pxc-db", "helm-values-missing", "`typo.yaml`"];
    assert_output(&plan_failover(&repo), 0, &expected);
}

#[test]
fn an_edit_of_copied_schedules_has_to_be_proposed_again() {
    let repo = TestRepo::empty();
    write_root(
        &repo,
        "argocd",
        &helm_application(&json!({"valueFiles": ["$git/v.yaml"]}), "eu"),
    );
    write_yaml(&repo, "v.yaml", &values());
    merge_failover(&repo);
    edit(&repo, "v.yaml", "0 1 * * *", "0 2 * * *");

    assert_output(
        &commit_and_run(&repo, "status"),
        0,
        &["schedules-overridden"],
    );
    let resume = commit_and_run(&repo, "plan --stage resume --confirmed-backup b");
    assert_output(&resume, REFUSED, &["schedules-overridden"]);

    merge_failover(&repo);
    assert!(
        repo.read("argocd/recovery/outage/backup-patch.yaml")
            .contains("0 2 * * *")
    );
}

#[test]
fn a_failback_in_place_keeps_the_users_edits() {
    let repo = TestRepo::empty();
    write_helmfile(&repo, &values());
    let original = repo.read("v.yaml");
    merge_failover(&repo);

    let schedule = "  schedule:\n  - {name: first, schedule: 0 5 * * *, storageName: logs}\n";
    edit(&repo, "v.yaml", "  schedule:\n", schedule);
    let run = commit_and_run(&repo, "propose --stage failback --confirmed-backup b");
    assert_output(&run, 0, &[]);

    let read_schedules =
        |text: &str| serde_yaml::from_str::<Value>(text).unwrap()["backup"]["schedule"].take();
    let result = repo.git(&["show", "leeward/outage/failback:v.yaml"]);
    assert_eq!(
        read_schedules(&result),
        read_schedules(&original.replacen("  schedule:\n", schedule, 1))
    );
}

#[test]
fn an_edit_in_place_is_not_undone_over_a_changed_value() {
    let repo = TestRepo::empty();
    write_helmfile(&repo, &values());
    merge_failover(&repo);
    edit(
        &repo,
        "v.yaml",
        "https://new.example",
        "https://third.example",
    );

    let run = commit_and_run(&repo, "plan --stage failback --confirmed-backup b");
    assert_output(&run, REFUSED, &["was changed after leeward had written it"]);
}
