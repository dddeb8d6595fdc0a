//! Discovery of the ways in which a chart is installed. leeward changes the values of Percona's
//! chart. For other charts and templates, it names the file to edit.
//!
//! `OLD` is the failed endpoint. The cluster `wiki` comes from a chart, and `orders` is a plain
//! manifest. Each test is named after the way in which it installs the chart.

use super::*;
use crate::support::exit_code::REFUSED;

pub(super) fn helm_release(mut spec: Value) -> Value {
    spec["chart"] = json!({"spec": {"chart": "pxc-db"}});
    object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "wiki", &spec)
}

/// Asserts that leeward points to `file` for the chart that `install` writes with the given values.
/// Checks the chart alone, beside a plain cluster, and on a healthy endpoint, where no warning is
/// due.
#[track_caller]
fn assert_names_values_file(file: &str, install: impl Fn(&TestRepo, &Value)) {
    let repo = TestRepo::empty();
    let hint = format!("`{file}`");
    // The chart is the only cluster, so there is nothing to plan.
    install(&repo, &json!({"backup": backup_settings(OLD, "wiki")}));
    let refusal = plan_failover(&repo);
    assert_output(&refusal, REFUSED, &[&hint]);
    assert_output(&refusal, REFUSED, &["hint: leeward plan", "--context NAME"]);

    // Without arguments, leeward prints an overview of the repository.
    let overview = commit_and_run(&repo, "");
    assert_output(&overview, 0, &[file]);
    assert_succeeds_without(&overview, "No cluster");

    write_root(
        &repo,
        "orders",
        &cluster("orders", &backup_settings(OLD, "orders")),
    );
    assert_output(
        &plan_failover(&repo),
        0,
        &["warning cluster-left-behind", &hint],
    );

    install(&repo, &json!({"backup": backup_settings(HEALTHY, "wiki")}));
    assert_succeeds_without(&plan_failover(&repo), "cluster-left-behind");
}

/// Asserts that a failover changes `file` for the chart that `install` writes with the given values.
/// Checks the chart alone, beside a plain cluster, and on a healthy endpoint.
#[track_caller]
fn assert_changes(file: &str, install: impl Fn(&TestRepo, &Value)) {
    let repo = TestRepo::empty();
    let plan = || {
        commit_and_run(
            &repo,
            &format!("plan {FAILOVER} --create-kustomization --details"),
        )
    };

    install(&repo, &json!({"backup": backup_settings(OLD, "wiki")}));
    assert_output(&plan(), 0, &[file]);

    let orders = cluster("orders", &backup_settings(OLD, "orders"));
    write_root(&repo, "orders", &orders);
    assert_output(&plan(), 0, &[file, "orders/kustomization.yaml"]);
    assert_succeeds_without(&plan(), "cluster-left-behind");

    install(&repo, &json!({"backup": backup_settings(HEALTHY, "wiki")}));
    let command = format!("plan {FAILOVER} --cluster db/orders --details");
    assert_succeeds_without(&commit_and_run(&repo, &command), "cluster-left-behind");
}

#[test]
fn helm_release_with_a_chart_reference_and_a_variable() {
    assert_changes("wiki/kustomization.yaml", |repo, values| {
        let source = json!({"url": "oci://charts.example/pxc-db"});
        write_yaml(
            repo,
            "chart.yaml",
            &object(
                "source.toolkit.fluxcd.io/v1",
                "OCIRepository",
                "mysql",
                &source,
            ),
        );

        let mut release = helm_release(json!({}));
        release["spec"] = json!({
            "chartRef": {"kind": "OCIRepository", "name": "mysql"},
            "values": {"backup": backup_settings("${site}", "wiki")},
        });
        write_root(repo, "wiki", &release);
        // Here `${site}` holds the whole endpoint, and Flux substitutes it into the values.
        let endpoint = values["backup"]["storages"]["old"]["s3"]["endpointUrl"]
            .as_str()
            .unwrap();

        write_yaml(
            repo,
            "sync.yaml",
            &flux_kustomization("wiki", "wiki", site_variable(endpoint)),
        );
    });
}

#[test]
fn helm_release_with_a_config_map() {
    assert_changes("wiki/kustomization.yaml", |repo, values| {
        write_root(
            repo,
            "wiki",
            &helm_release(
                json!({"valuesFrom": [{"kind": "ConfigMap", "name": "v", "valuesKey": "k"}]}),
            ),
        );
        let config = json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": "v"},
            "data": {"k": values.to_string()},
        });
        write_yaml(repo, "settings/wiki.yaml", &config);
    });
}

#[test]
fn helm_release_with_a_generated_config_map() {
    assert_changes("wiki/kustomization.yaml", |repo, values| {
        write_root(
            repo,
            "wiki",
            &helm_release(json!({"valuesFrom": [{"kind": "ConfigMap", "name": "v"}]})),
        );
        write_yaml(repo, "wiki/mine.yaml", values);
        let generator = json!({
            "name": "v",
            "files": ["values.yaml=mine.yaml"],
            "options": {"disableNameSuffixHash": true},
        });
        let kustomization = json!({
            "namespace": "db",
            "resources": ["object.yaml"],
            "configMapGenerator": [generator],
        });
        write_yaml(repo, "wiki/kustomization.yaml", &kustomization);
    });
}

#[test]
fn helm_release_with_an_overlay() {
    assert_changes("eu/kustomization.yaml", |repo, values| {
        write_root(
            repo,
            "wiki",
            &helm_release(json!({"values": {"backup": backup_settings(OLD, "base")}})),
        );
        write_yaml(
            repo,
            "eu/patch.yaml",
            &helm_release(json!({"values": values})),
        );

        write_yaml(
            repo,
            "eu/kustomization.yaml",
            &json!({"resources": ["../wiki"], "patches": [{"path": "patch.yaml"}]}),
        );
    });
}

#[test]
fn application_with_inline_values_for_a_fork() {
    assert_names_values_file("wiki.yaml", |repo, values| {
        write_yaml(
            repo,
            "wiki.yaml",
            &application(
                "wiki",
                &json!({"chart": "mysql", "helm": {"values": values.to_string()}}),
                "eu",
            ),
        );
    });
}

#[test]
fn application_set_with_a_values_file() {
    assert_changes("argocd/kustomization.yaml", |repo, values| {
        let source =
            json!({"chart": "pxc-db", "helm": {"valueFiles": ["$git/values/{{site}}.yaml"]}});
        let generator = json!({"list": {"elements": [{"site": "eu"}]}});
        write_root(
            repo,
            "argocd",
            &application_set(&generator, &application("wiki", &source, "{{site}}")),
        );
        write_yaml(repo, "values/eu.yaml", values);
    });
}

#[test]
fn umbrella_chart_with_an_alias() {
    assert_changes("argocd/kustomization.yaml", |repo, values| {
        write_yaml(
            repo,
            "wiki/Chart.yaml",
            &json!({"name": "wiki", "dependencies": [{"name": "pxc-db", "alias": "mysql"}]}),
        );
        write_yaml(
            repo,
            "wiki/values.yaml",
            &json!({"mysql": {"backup": backup_settings(OLD, "default")}}),
        );
        write_yaml(repo, "wiki/eu.yaml", &json!({"mysql": values}));

        write_root(
            repo,
            "argocd",
            &application(
                "wiki",
                &json!({"path": "wiki", "helm": {"valueFiles": ["eu.yaml"]}}),
                "eu",
            ),
        );
    });
}

#[test]
fn helmfile() {
    assert_changes("wiki/v.yaml", |repo, values| {
        let release = json!({"name": "wiki", "namespace": "db", "chart": "percona/pxc-db", "values": ["v.yaml"]});
        write_yaml(repo, "wiki/helmfile.yaml", &json!({"releases": [release]}));
        write_yaml(repo, "wiki/v.yaml", values);
    });
}

#[test]
fn values_file_that_leeward_yaml_names() {
    assert_changes("wiki/prod.yaml", |repo, values| {
        let entry =
            json!({"file": "wiki/prod.yaml", "release": "wiki", "namespace": "db", "key": "a.b"});
        write_yaml(
            repo,
            "leeward.yaml",
            &json!({"version": 1, "helmValues": [entry]}),
        );
        write_yaml(repo, "wiki/prod.yaml", &json!({"a": {"b": values}}));
    });
}

#[test]
fn kustomize_chart() {
    assert_names_values_file("wiki/v.yaml", |repo, values| {
        let chart = json!({"name": "pxc-db", "valuesFile": "v.yaml"});
        write_yaml(
            repo,
            "wiki/kustomization.yaml",
            &json!({"helmCharts": [chart]}),
        );
        write_yaml(repo, "wiki/v.yaml", values);
    });
}

#[test]
fn application_set_with_one_values_file_for_two_sites() {
    assert_names_values_file("values/all.yaml", |repo, values| {
        let source = json!({"chart": "pxc-db", "helm": {"valueFiles": ["$git/values/all.yaml"]}});
        let generator = json!({"list": {"elements": [{"site": "eu"}, {"site": "us"}]}});
        let set = application_set(&generator, &application("wiki", &source, "{{site}}"));
        write_root(repo, "argocd", &set);
        write_yaml(repo, "values/all.yaml", values);
    });
}

#[test]
fn chart_with_a_cluster_template() {
    assert_names_values_file("wiki/values.yaml", |repo, values| {
        let template = "{{ if true }}\nkind: PerconaXtraDBCluster\nspec:\n  backup: {{ toYaml .Values.backup | nindent 4 }}\n{{ end }}\n";
        repo.write("wiki/Chart.yaml", "name: wiki\n");
        repo.write("wiki/templates/db.yaml", template);
        write_yaml(repo, "wiki/values.yaml", values);
    });
}

#[test]
fn values_without_a_release_count_only_if_selected_or_alone() {
    let repo = TestRepo::empty();
    write_yaml(
        &repo,
        "wiki.yaml",
        &json!({"backup": backup_settings(OLD, "wiki")}),
    );
    let warnings = ["helm-release-assumed", "helm-values-edited"];
    assert_output(&plan_failover(&repo), 0, &warnings);

    write_root(
        &repo,
        "orders",
        &cluster("orders", &backup_settings(OLD, "orders")),
    );
    assert_output(
        &plan_failover(&repo),
        0,
        &["warning cluster-left-behind", "`wiki.yaml`"],
    );

    let selected = commit_and_run(
        &repo,
        &format!("plan {FAILOVER} --cluster wiki:wiki-pxc-db"),
    );
    assert_output(&selected, 0, &warnings);
}

#[test]
fn unreadable_settings_count_as_possibly_affected() {
    let from_secret =
        helm_release(json!({"valuesFrom": [{"kind": "Secret", "name": "values"}]})).to_string();
    let unknown_layout =
        helm_release(json!({"values": {"backup": {"s3": {"config": {"endpointUrl": OLD}}}}}))
            .to_string();
    let valid_yaml_template = cluster("{{ .Release.Name }}", &json!({})).to_string();

    for (file, text) in [
        ("release.yaml", from_secret.as_str()),
        ("release.yaml", &unknown_layout),
        ("chart/templates/db.yaml", &valid_yaml_template),
        (
            "main.tf",
            "resource \"helm_release\" \"wiki\" {\n  chart = \"pxc-db\"\n}\n",
        ),
        ("install.sh", "helm upgrade --install wiki percona/pxc-db\n"),
        (
            "db.yaml.j2",
            "kind: PerconaXtraDBCluster\n{% include 'spec' %}\n",
        ),
        ("db.jsonnet", "{ kind: 'PerconaXtraDBCluster' }\n"),
    ] {
        let repo = TestRepo::empty();
        repo.write("chart/Chart.yaml", "name: chart\n");
        repo.write(file, text);
        assert_output(
            &plan_failover(&repo),
            REFUSED,
            &["leeward cannot change", file],
        );

        write_root(
            &repo,
            "orders",
            &cluster("orders", &backup_settings(OLD, "orders")),
        );
        assert_output(
            &plan_failover(&repo),
            0,
            &["possibly still backing up", file],
        );
    }
}

#[test]
fn a_leftover_manifest_does_not_hide_a_release() {
    let repo = TestRepo::empty();
    write_yaml(
        &repo,
        "attic/cluster.yaml",
        &cluster("orders", &backup_settings(OLD, "orders")),
    );
    write_root(
        &repo,
        "wiki",
        &helm_release(json!({"values": {"backup": backup_settings(OLD, "wiki")}})),
    );

    assert_output(
        &plan_failover(&repo),
        0,
        &["wiki-pxc-db", "attic/cluster.yaml"],
    );
}
