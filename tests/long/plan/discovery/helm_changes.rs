//! Changes to Helm values that leeward refuses, and edits that the user makes during an incident.

use super::helm::helm_release;
use super::*;
use crate::support::exit_code::{FOUND, REFUSED, USAGE};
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

    for flags in ["", "--credentials-secret new"] {
        let run = commit_and_run(
            &repo,
            &format!("plan --action rotate --storage old {flags}"),
        );
        assert_output(&run, REFUSED, &["helm-inline-keys"]);
    }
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
    assert_output(
        &plan_failover(&repo),
        REFUSED,
        &["app/values.yaml", "`helmValues`"],
    );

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

#[test]
fn a_password_that_is_part_of_the_name_is_not_masked_in_the_name() {
    let repo = TestRepo::empty();
    let mut values = values();
    values["secrets"] = json!({"passwords": {"root": "wiki"}});
    write_helmfile(&repo, &values);

    let run = commit_and_run(&repo, &format!("plan {FAILOVER} --details"));

    assert_succeeds_without(&run, "***");
}

#[test]
fn a_replaced_line_with_a_secret_is_not_recorded() {
    let repo = TestRepo::empty();
    write_helmfile(&repo, &values());
    // JSON on one line is YAML too, so each edit replaces the line with the secrets.
    let mut values = values();
    values["secrets"] = json!({"passwords": {"root": CANARY}});
    repo.write("v.yaml", &values.to_string());
    merge_failover(&repo);

    let record = repo.git(&["log", "--patch", "--", "v/recovery"]);
    assert!(
        record.contains("values-edit.yaml") && !record.contains(CANARY),
        "{record}"
    );

    for stage in ["failback", "cleanup"] {
        merge_stage_of(&repo, "outage", stage);
    }
    let restored: Value = serde_yaml::from_str(&repo.read("v.yaml")).unwrap();
    assert_eq!(restored, values);
}

/// Merges a stage of the release that [`write_helmfile`] has. A cleanup finds no Backup.
fn merge_stage_of(repo: &TestRepo, incident: &str, stage: &str) {
    let mut command = format!("propose --incident {incident} --stage {stage} --confirmed-backup b");
    let values: Value = serde_yaml::from_str(&repo.read("v.yaml")).unwrap();
    let mut live = cluster("wiki-pxc-db", &values["backup"]);
    live["spec"]["crVersion"] = "1.20.0".into();
    let api = FakeKubeApi::start(vec![live]);
    if stage == "cleanup" {
        repo.write("../kubeconfig", &api.kubeconfig());
        command.push_str(" --kubeconfig ../kubeconfig");
    }

    assert_output(&commit_and_run(repo, &command), 0, &[]);
    repo.git(&["merge", "--quiet", &format!("leeward/{incident}/{stage}")]);
}

/// Merges the incident `second`, which moves the backups on from `new` to `third`.
fn merge_second_failover(repo: &TestRepo) {
    let second = FAILOVER.replace("new", "third").replace("old", "new");
    let propose = format!("propose {second} --incident second");
    let an_hour_later = [("LEEWARD_NOW", "2026-11-22T11:00:00Z")];
    let run = repo.leeward_with_env(&propose.split(' ').collect::<Vec<_>>(), &an_hour_later);
    assert_output(&run, 0, &[]);
    repo.git(&["merge", "--quiet", "leeward/second/protect"]);
}

#[test]
fn two_incidents_in_one_values_file_end_with_the_original_text() {
    let repo = TestRepo::empty();
    write_helmfile(&repo, &values());
    let original = format!("# Production\n{}", repo.read("v.yaml"));
    repo.write("v.yaml", &original);
    let scheduled_storage = || {
        let mut values: Value = serde_yaml::from_str(&repo.read("v.yaml")).unwrap();
        values["backup"]["schedule"][0]["storageName"].take()
    };
    merge_failover(&repo);

    merge_second_failover(&repo);
    assert_eq!(scheduled_storage(), "third");

    let early = commit_and_run(
        &repo,
        "plan --incident outage --stage cleanup --confirmed-backup b",
    );
    assert_output(&early, REFUSED, &["`second` builds on incident `outage`"]);

    for (incident, storage) in [("second", "new"), ("outage", "old")] {
        for stage in ["failback", "cleanup"] {
            merge_stage_of(&repo, incident, stage);
            assert_eq!(scheduled_storage(), storage, "{incident} {stage}");
            assert_succeeds_without(&commit_and_run(&repo, "status"), "without effect");
        }
    }
    assert_eq!(repo.read("v.yaml"), original);
}

#[test]
fn a_refusal_says_what_the_values_lack() {
    let repo = TestRepo::empty();
    write_yaml(&repo, "v.yaml", &json!({"mysql": values()}));
    let entry = json!({"file": "v.yaml", "release": "wiki", "namespace": "db", "key": "pxc-db"});
    write_yaml(
        &repo,
        "leeward.yaml",
        &json!({"version": 1, "helmValues": [entry]}),
    );

    assert_output(
        &plan_failover(&repo),
        REFUSED,
        &["have no `pxc-db.backup.storages`"],
    );
}

#[test]
fn an_incident_without_point_in_time_recovery_has_no_stage_resume() {
    let repo = TestRepo::empty();
    let mut values = values();
    values["backup"]["pitr"] = json!({"enabled": false});
    write_helmfile(&repo, &values);
    merge_failover(&repo);

    let run = commit_and_run(&repo, "plan --stage resume");

    assert_output(&run, USAGE, &["incident `outage` has no stage resume"]);
}

#[test]
fn a_preview_names_changed_values_outside_the_chart() {
    let repo = TestRepo::empty();
    let release = json!({"name": "wiki", "namespace": "db", "chart": "acme/app", "values": ["all.yaml", "v.yaml"]});
    write_yaml(&repo, "helmfile.yaml", &json!({"releases": [release]}));
    write_yaml(&repo, "all.yaml", &json!({"web": {"replicas": 1}}));
    write_yaml(&repo, "v.yaml", &json!({"pxc-db": values()}));
    let base = repo.commit("Install");
    edit(&repo, "all.yaml", "1", "2");

    let run = commit_and_run(&repo, &format!("preview --git-only --base {base}"));

    assert_output(&run, FOUND, &["values-unmodelled", "`web.replicas`"]);
}

#[test]
fn a_cleanup_of_the_second_incident_in_a_values_file_ends_the_first() {
    let repo = TestRepo::empty();
    write_helmfile(&repo, &values());
    merge_failover(&repo);
    merge_second_failover(&repo);
    let read_values = || serde_yaml::from_str::<Value>(&repo.read("v.yaml")).unwrap();
    let storage = read_values()["backup"]["schedule"][0]["storageName"].take();

    for stage in ["resume", "cleanup"] {
        merge_stage_of(&repo, "second", stage);
    }

    assert_eq!(repo.git(&["ls-files"]), "helmfile.yaml\nv.yaml");
    assert_eq!(
        read_values()["backup"]["schedule"][0]["storageName"],
        storage
    );
}

#[test]
fn retention_gets_its_newer_form_only_if_git_shows_the_version() {
    for (version, field) in [("1.15.1", "keep"), ("1.19.0", "retention"), ("*", "keep")] {
        let repo = TestRepo::empty();
        let mut application = helm_application(&json!({"valuesObject": values()}), "eu");
        // Argo CD ignores `path` next to `chart`.
        application["spec"]["source"]["path"] = "charts/pxc-db".into();
        application["spec"]["source"]["targetRevision"] = version.into();
        write_root(&repo, "argocd", &application);
        merge_failover(&repo);

        let patch = repo.read("argocd/recovery/outage/backup-patch.yaml");
        assert_eq!(
            patch.contains("/retention"),
            field == "retention",
            "{version}: {patch}"
        );
    }
}

#[test]
fn the_hint_for_a_missing_target_repeats_no_flag() {
    let repo = repo_with_cluster_in_bucket("orders");

    let run = commit_and_run(&repo, "plan --action failover --credentials-secret new");

    assert_output(&run, USAGE, &["--credentials-secret new", "--endpoint URL"]);
    assert_eq!(output(&run).matches("--credentials-secret").count(), 1);
}
