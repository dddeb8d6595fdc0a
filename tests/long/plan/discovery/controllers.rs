//! Settings of Flux and Argo CD objects that decide what is deployed.
//!
//! Each test writes a small repository and plans a failover away from the endpoint `OLD`. A root is
//! a folder that gets deployed, and its owner is the Flux Kustomization or Argo CD Application that
//! deploys it. The sites `eu` and `us` are separate Kubernetes clusters. Strings such as
//! `variable-unset` are the ids of findings in the output.

use super::*;
use crate::support::data;
use crate::support::exit_code::REFUSED;
use crate::support::repo::copy_dir;

#[test]
fn names_the_field_that_adds_a_cluster_as_a_component() {
    let repo = TestRepo::empty();
    // The Kustomize component `mysql` defines the cluster. The root `app` has only a Service.
    write_yaml(
        &repo,
        "mysql/cluster.yaml",
        &cluster("orders-${site}", &backup_settings(OLD, "orders")),
    );
    let component = json!({
        "apiVersion": "kustomize.config.k8s.io/v1alpha1",
        "kind": "Component",
        "resources": ["cluster.yaml"],
    });
    write_yaml(&repo, "mysql/kustomization.yaml", &component);
    write_root(&repo, "app", &object("v1", "Service", "web", &json!({})));

    // Flux adds the component. `app` has no cluster of its own, so it is not a root.
    let mut spec = site_variable("eu");
    spec["components"] = json!(["../mysql"]);
    write_yaml(&repo, "sync.yaml", &flux_kustomization("app", "app", spec));

    assert_output(
        &plan_failover(&repo),
        REFUSED,
        &[
            "`db/orders-eu`",
            "move `spec.components[0]` from `sync.yaml`",
        ],
    );

    // Follow the hint: list the component in the root's own kustomization.
    write_yaml(
        &repo,
        "sync.yaml",
        &flux_kustomization("app", "app", site_variable("eu")),
    );
    write_yaml(
        &repo,
        "app/kustomization.yaml",
        &json!({"resources": ["object.yaml"], "components": ["../mysql"]}),
    );

    assert_output(&plan_failover(&repo), 0, &["db/orders-eu"]);
}

#[test]
fn a_cluster_that_an_owner_adds_beside_another_is_not_left_behind() {
    let repo = TestRepo::empty();
    let in_bucket = |name: &str| cluster(name, &backup_settings(OLD, name));
    write_root(&repo, "app", &in_bucket("orders"));
    write_yaml(&repo, "mysql/cluster.yaml", &in_bucket("users"));
    let component = json!({
        "apiVersion": "kustomize.config.k8s.io/v1alpha1",
        "kind": "Component",
        "resources": ["cluster.yaml"],
    });
    write_yaml(&repo, "mysql/kustomization.yaml", &component);
    let spec = json!({"components": ["../mysql"]});
    write_yaml(&repo, "sync.yaml", &flux_kustomization("app", "app", spec));

    let run = plan_failover(&repo);

    assert_output(&run, 0, &["db/orders", "db/users"]);
    assert!(!run.stdout.contains("cluster-left-behind"), "{run:?}");
}

#[test]
fn warns_about_the_revision_of_the_deploying_site_only() {
    let repo = repo_with_cluster_in_bucket("orders");
    // Each site has a GitRepository with the same name.
    let set_source_ref = |site: &str, reference: Value| {
        let spec = json!({"url": "https://git.example/infra", "ref": reference});
        let source = object(
            "source.toolkit.fluxcd.io/v1",
            "GitRepository",
            "flux-system",
            &spec,
        );
        write_yaml(&repo, &format!("{site}/source.yaml"), &source);
    };

    // Only `eu` deploys the cluster. It follows `main`, the branch that the plan is based on.
    write_yaml(
        &repo,
        "eu/orders.yaml",
        &flux_kustomization("orders", "orders", json!({})),
    );
    set_source_ref("eu", json!({"branch": "main"}));
    set_source_ref("us", json!({"branch": "stable"}));

    assert_succeeds_without(&plan_failover(&repo), "owner-follows-other");

    // In Flux, a tag takes precedence over a branch.
    set_source_ref("eu", json!({"branch": "main", "tag": "v3"}));
    assert_output(&plan_failover(&repo), 0, &["follows the tag `v3`"]);

    // Replace the owner with an Argo CD Application that follows `stable`.
    write_yaml(
        &repo,
        "eu/orders.yaml",
        &application(
            "orders",
            &json!({"path": "orders", "targetRevision": "stable"}),
            "eu",
        ),
    );

    assert_output(&plan_failover(&repo), 0, &["follows `stable`"]);
    // The warning disappears if the plan is based on that branch too.
    repo.git(&["branch", "stable"]);
    assert_succeeds_without(
        &commit_and_run(&repo, &format!("plan {FAILOVER} --base stable")),
        "owner-follows-other",
    );
}

#[test]
fn reads_variables_from_the_patches_that_select_the_owner() {
    // The bucket name needs `${site}`, but the owner `orders` defines only `${tier}`. The owner is
    // itself deployed from the folder `apps`, so a patch can add the missing variable.
    let repo = repo_with_cluster_in_bucket("orders-${site}");
    write_root(
        &repo,
        "apps",
        &flux_kustomization(
            "orders",
            "orders",
            json!({"postBuild": {"substitute": {"tier": "gold"}}}),
        ),
    );

    let define_site_in =
        |name: &str| json!([patch(name, "/spec/postBuild/substitute/site", &json!("eu"))]);

    // The parent Flux Kustomization patches the owner.
    write_yaml(
        &repo,
        "sync.yaml",
        &flux_kustomization("apps", "apps", json!({"patches": define_site_in("orders")})),
    );
    assert_succeeds_without(&plan_failover(&repo), "variable-unset");

    // The parent patches another object, so the variable stays unset.
    write_yaml(
        &repo,
        "sync.yaml",
        &flux_kustomization("apps", "apps", json!({"patches": define_site_in("other")})),
    );
    assert!(output(&plan_failover(&repo)).contains("variable-unset"));

    // The kustomization.yaml beside the owner patches it.
    write_yaml(
        &repo,
        "apps/kustomization.yaml",
        &json!({"resources": ["object.yaml"], "patches": define_site_in("orders")}),
    );
    assert_succeeds_without(&plan_failover(&repo), "variable-unset");
}

/// No build shows the effect of Argo CD's `ignoreDifferences`, so a rule is reported if its `kind`
/// pattern matches `PerconaXtraDBCluster`. Flux's `patches` are part of the build.
#[test]
fn reports_only_settings_that_can_select_a_cluster() {
    let repo = repo_with_cluster_in_bucket("orders");
    for (kind_pattern, is_reported) in [
        ("Deployment", false),
        ("(Job|CronJob)", false),
        ("Percona.*", true),
    ] {
        let mut replicas_patch = patch("orders", "/spec/replicas", &json!(1));
        replicas_patch["target"]["kind"] = json!(kind_pattern);
        let kustomization = flux_kustomization(
            "orders",
            "orders",
            json!({"patches": [replicas_patch], "images": [{"name": "web", "newTag": "2"}]}),
        );
        let mut application = application("orders", &json!({"path": "orders"}), "eu");
        application["spec"]["ignoreDifferences"] =
            json!([{"group": "*", "kind": kind_pattern, "jsonPointers": ["/spec/replicas"]}]);

        for (owner, is_reported) in [(kustomization, false), (application, is_reported)] {
            write_yaml(&repo, "sync.yaml", &owner);
            let run = commit_and_run(&repo, &format!("plan {FAILOVER} --details"));
            let has_finding = output(&run).contains("controller-transform");
            assert_eq!(run.code, 0, "{owner}");
            assert_eq!(has_finding, is_reported, "{owner}");
        }
    }
}

#[test_with::path(../shared/data/more-layouts/warnings-about-other-objects)]
#[test]
fn settings_and_folders_of_other_objects_cause_no_warning() {
    let repo = TestRepo::empty();
    copy_dir(
        &data::folder("more-layouts/warnings-about-other-objects"),
        &repo.path(),
    );
    repo.replace(
        "crds/kustomization.yaml",
        "downloads.example",
        "127.0.0.1:1",
    );
    repo.commit("Add the layout");

    let proposal = repo.leeward(&["propose"]).success();
    let branch = repo.git(&["branch", "--list", "--format=%(refname:short)", "leeward/*"]);
    let preview = repo.leeward(&["preview", "--head", &branch, "--git-only"]);
    assert!(proposal.stdout.contains("retention-frozen"), "{proposal:?}");
    for run in [proposal, preview] {
        assert!(!output(&run).contains("warning"), "{run:?}");
    }
}
