//! Definitions of a cluster in many languages, and the files that only resemble them.

use serde_json::json;

use super::*;
use crate::support::live_sites::LiveSites;

#[test]
fn a_definition_is_named_with_its_tool() {
    let nested = indent(&indent(&manifest()));
    for (file, tool, text) in [
        (
            "db.tf",
            "Terraform file",
            format!("resource \"kubectl_manifest\" \"db\" {{\n  yaml_body = <<Y\n{nested}Y\n}}\n")
                .as_str(),
        ),
        (
            "db.tf",
            "Terraform file",
            "manifest = {\n  kind = \"PerconaXtraDBCluster\"\n  spec = var.spec\n}\n",
        ),
        (
            "db.go",
            "Go program",
            "db := &v1.PerconaXtraDBCluster{\n\tObjectMeta: meta,\n\tSpec: spec,\n}\n",
        ),
        (
            "db.ts",
            "TypeScript program",
            "new PerconaXtraDbCluster(this, 'db', {spec: {crVersion: v}})\n",
        ),
        (
            "db.ts",
            "TypeScript program",
            "new Release('db', {\n  chart: 'pxc-db',\n})\n",
        ),
        (
            "db.py",
            "Python program",
            "KIND = 'PerconaXtraDBCluster'\nbody = dict(kind=KIND, metadata=m, spec=s)\n",
        ),
        (
            "bin/deploy",
            "script",
            &format!("#!/bin/sh\nkubectl apply -f - <<E\n{}E\n", manifest()),
        ),
        (
            "play.yml",
            "Ansible file",
            &format!("- k8s:\n   definition:\n{nested}"),
        ),
        (
            "db.yaml",
            "`Object` in",
            &format!("kind: Object\nspec:\n  manifest:\n{nested}"),
        ),
        (
            "db.yaml",
            "`ConfigMap` in",
            &format!("kind: ConfigMap\ndata:\n  cr: |\n{nested}"),
        ),
        (
            "db.yaml",
            "its `spec` from",
            &format!("secretsName: users\n{VALUES}"),
        ),
        (
            "db.j2",
            "`DatabaseCluster` in",
            "apiVersion: everest.percona.com/v1alpha1\nkind: DatabaseCluster\nspec: {engine: {type: pxc}}\n",
        ),
    ] {
        let repo = TestRepo::with_files([(file, text)]);
        run(&repo, PROPOSE, REFUSED).has(&format!("{tool} `{file}`"));

        configure(&repo, &format!("notClusters: [{file}]"));
        run(&repo, PROPOSE, REFUSED).lacks(file);
    }
}

#[test]
fn a_mention_is_no_cluster() {
    let repo = flux_repo();
    for (file, text) in [
        ("README.md", manifest().as_str()),
        ("patch.yaml", &fragment()),
        ("merge.yaml", &format!("spec:\n{}", indent(VALUES))),
        (
            "ps.yaml",
            &format!("mysql: {{clusterType: async}}\n{VALUES}"),
        ),
        ("mongo.yaml", &format!("replsets: {{}}\n{VALUES}")),
        (
            "wait.sh",
            "kubectl wait PerconaXtraDBCluster/shop\nhelm show values percona/pxc-db\n",
        ),
        (
            "help.sh",
            "echo helm install a percona/pxc-db\n# helm install b percona/pxc-db\n",
        ),
        (
            "read.tf",
            "data \"kubernetes_resource\" \"db\" {\n  kind = \"PerconaXtraDBCluster\"\n  metadata {}\n}\n",
        ),
        (
            "app.jsonnet",
            "{\n  spec: {\n    ignoreDifferences: [\n      {kind: 'PerconaXtraDBCluster'}]}}\n",
        ),
        (
            "watch.py",
            "if item.kind == 'PerconaXtraDBCluster':\n    show(spec=s, metadata=m)\n",
        ),
        ("wait.yml", "- k8s_info:\n    kind: PerconaXtraDBCluster\n"),
        (
            "pg.yaml",
            "apiVersion: everest.percona.com/v1alpha1\nkind: DatabaseCluster\nspec: {engine: {type: postgresql}}\n",
        ),
        ("chart/Chart.yaml", "name: chart\n"),
        (
            "chart/templates/sync.yaml",
            "{{- if .Values.on }}\nspec:\n  healthChecks:\n  - kind: PerconaXtraDBCluster\n{{- end }}\n",
        ),
    ] {
        repo.write(&format!("extras/{file}"), text);
    }
    run(&repo, &format!("{PROPOSE} --details"), 0).lacks("extras/");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_minimal_manifest_is_a_cluster_only_if_something_uses_it() {
    let create = format!("{PROPOSE} --create-kustomization");
    for (file, text) in [
        ("flux.yaml", FLUX),
        ("db/kustomization.yaml", KUSTOMIZATION),
        ("leeward.yaml", "version: 1\ndeployedRoots: [db]\n"),
    ] {
        let repo = TestRepo::with_files([("db/cr.yaml", fragment().as_str())]);
        run(&repo, &create, REFUSED).has("only the patch `db/cr.yaml`");

        repo.write(file, text);
        run(&repo, &create, 0);
        assert_builds_failover(&repo, "db");
    }
}

#[test]
fn a_manual_plan_is_refused_only_on_the_site_where_everest_owns_the_cluster() {
    let live = LiveSites::start("http://127.0.0.1:1");
    let mut cluster = live.apis[0].objects("perconaxtradbclusters").remove(0);
    cluster["metadata"]["ownerReferences"] = json!([{"apiVersion": "everest.percona.com/v1alpha1", "kind": "DatabaseCluster", "name": "db"}]);
    live.apis[0].put(cluster);

    let plan = "plan --manual --cluster shop/db --storage old --to new --context";
    let refused = live.run(&format!("{plan} eu"));
    assert_eq!(refused.code, REFUSED, "{refused:?}");
    Output(refused.stderr).has("`BackupStorage`");
    live.run(&format!("{plan} us")).success();
}
