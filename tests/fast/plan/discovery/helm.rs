//! leeward cannot change clusters that come from Helm charts or templates. It reports them, names
//! the file to edit, and suggests the command that prints the change.
//!
//! `OLD` is the failed endpoint. The cluster `wiki` comes from a chart, and `orders` is a plain
//! manifest. A test that calls `assert_names_values_file` is named after the way in which it
//! installs the chart.

use super::*;
use crate::support::exit_code::REFUSED;

fn helm_release(mut spec: Value) -> Value {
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

#[test]
fn helm_release_with_a_chart_reference_and_a_variable() {
    assert_names_values_file("wiki/object.yaml", |repo, values| {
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
    assert_names_values_file("settings/wiki.yaml", |repo, values| {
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
    assert_names_values_file("wiki/mine.yaml", |repo, values| {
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
    assert_names_values_file("eu/patch.yaml", |repo, values| {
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
    assert_names_values_file("values/eu.yaml", |repo, values| {
        let source =
            json!({"chart": "pxc-db", "helm": {"valueFiles": ["$git/values/{{site}}.yaml"]}});
        let generator = json!({"list": {"elements": [{"site": "eu"}]}});
        write_yaml(
            repo,
            "set.yaml",
            &application_set(&generator, &application("wiki", &source, "{{site}}")),
        );
        write_yaml(repo, "values/eu.yaml", values);
    });
}

#[test]
fn umbrella_chart_with_an_alias() {
    assert_names_values_file("wiki/eu.yaml", |repo, values| {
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

        write_yaml(
            repo,
            "app.yaml",
            &application(
                "wiki",
                &json!({"path": "wiki", "helm": {"valueFiles": ["eu.yaml"]}}),
                "eu",
            ),
        );
    });
}

#[test]
fn helmfile_and_kustomize_charts() {
    for (file, content) in [
        (
            "helmfile.yaml",
            json!({
                "releases": [{"name": "wiki", "chart": "percona/pxc-db", "values": ["v.yaml"]}],
            }),
        ),
        (
            "kustomization.yaml",
            json!({"helmCharts": [{"name": "pxc-db", "valuesFile": "v.yaml"}]}),
        ),
    ] {
        assert_names_values_file("wiki/v.yaml", |repo, values| {
            write_yaml(repo, &format!("wiki/{file}"), &content);
            write_yaml(repo, "wiki/v.yaml", values);
        });
    }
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
fn values_without_a_release() {
    assert_names_values_file("wiki.yaml", |repo, values| {
        write_yaml(repo, "wiki.yaml", values);
    });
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

    for (flags, code) in [
        ("", REFUSED),
        ("--create-kustomization", 0),
        ("--cluster db/wiki-pxc-db", REFUSED),
    ] {
        assert_output(
            &commit_and_run(&repo, &format!("plan {FAILOVER} {flags}")),
            code,
            &["`db/wiki`", "wiki/object.yaml"],
        );
    }
}
