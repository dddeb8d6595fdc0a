//! Settings of Flux and Argo CD objects that decide what is deployed.

use super::*;

#[test]
fn names_the_field_that_adds_a_cluster_as_a_component() {
    let repo = TestRepo::empty();
    write(
        &repo,
        "mysql/cluster.yaml",
        &cluster("orders-${site}", &backup(OLD, "orders")),
    );
    let component = json!({"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component", "resources": ["cluster.yaml"]});
    write(&repo, "mysql/kustomization.yaml", &component);
    write_root(&repo, "app", &object("v1", "Service", "web", &json!({})));
    let mut spec = site_variable("eu");
    spec["components"] = json!(["../mysql"]);
    write(&repo, "sync.yaml", &flux_kustomization("app", "app", spec));

    assert_output(
        &plan(&repo),
        3,
        &[
            "`db/orders-eu`",
            "move `spec.components[0]` from `sync.yaml`",
        ],
    );

    write(
        &repo,
        "sync.yaml",
        &flux_kustomization("app", "app", site_variable("eu")),
    );
    write(
        &repo,
        "app/kustomization.yaml",
        &json!({"resources": ["object.yaml"], "components": ["../mysql"]}),
    );

    assert_output(&plan(&repo), 0, &["db/orders-eu"]);
}

#[test]
fn warns_about_the_revision_of_the_deploying_site_only() {
    let repo = repository("orders");
    let follow = |site: &str, reference: Value| {
        let spec = json!({"url": "https://git.example/infra", "ref": reference});
        let source = object(
            "source.toolkit.fluxcd.io/v1",
            "GitRepository",
            "flux-system",
            &spec,
        );
        write(&repo, &format!("{site}/source.yaml"), &source);
    };

    write(
        &repo,
        "eu/orders.yaml",
        &flux_kustomization("orders", "orders", json!({})),
    );
    follow("eu", json!({"branch": "main"}));
    follow("us", json!({"branch": "stable"}));

    assert_succeeds_without(&plan(&repo), "owner-follows-other");

    follow("eu", json!({"branch": "main", "tag": "v3"}));
    assert_output(&plan(&repo), 0, &["follows the tag `v3`"]);

    write(
        &repo,
        "eu/orders.yaml",
        &application(
            "orders",
            &json!({"path": "orders", "targetRevision": "stable"}),
            "eu",
        ),
    );

    assert_output(&plan(&repo), 0, &["follows `stable`"]);
    repo.git(&["branch", "stable"]);
    assert_succeeds_without(
        &run(&repo, &format!("plan {FAILOVER} --base stable")),
        "owner-follows-other",
    );
}

#[test]
fn reads_variables_from_the_patches_that_select_the_owner() {
    let repo = repository("orders-${site}");
    write_root(
        &repo,
        "apps",
        &flux_kustomization(
            "orders",
            "orders",
            json!({"postBuild": {"substitute": {"tier": "gold"}}}),
        ),
    );

    let patches =
        |name: &str| json!([patch(name, "/spec/postBuild/substitute/site", &json!("eu"))]);

    write(
        &repo,
        "sync.yaml",
        &flux_kustomization("apps", "apps", json!({"patches": patches("orders")})),
    );
    assert_succeeds_without(&plan(&repo), "variable-unset");

    write(
        &repo,
        "sync.yaml",
        &flux_kustomization("apps", "apps", json!({"patches": patches("other")})),
    );
    assert!(output(&plan(&repo)).contains("variable-unset"));

    write(
        &repo,
        "apps/kustomization.yaml",
        &json!({"resources": ["object.yaml"], "patches": patches("orders")}),
    );
    assert_succeeds_without(&plan(&repo), "variable-unset");
}

#[test]
fn reports_only_settings_that_can_select_a_cluster() {
    let repo = repository("orders");
    for (kind, is_reported) in [
        ("Deployment", false),
        ("(Job|CronJob)", false),
        ("Percona.*", true),
    ] {
        let mut entry = patch("orders", "/spec/replicas", &json!(1));
        entry["target"]["kind"] = json!(kind);
        let kustomization = flux_kustomization(
            "orders",
            "orders",
            json!({"patches": [entry], "images": [{"name": "web", "newTag": "2"}]}),
        );
        let mut application = application("orders", &json!({"path": "orders"}), "eu");
        application["spec"]["ignoreDifferences"] =
            json!([{"group": "*", "kind": kind, "jsonPointers": ["/spec/replicas"]}]);

        for owner in [kustomization, application] {
            write(&repo, "sync.yaml", &owner);
            let run = plan(&repo);
            assert_eq!(
                (run.code, output(&run).contains("controller-transform")),
                (0, is_reported),
                "{owner}"
            );
        }
    }
}
