//! A plan states an assumed source, and refuses one that the live cluster contradicts.

use serde_json::{Value, json};

use super::{URL, World, applied_by, git_repository, installed_by_helm, live_cluster};
use crate::support::exit_code::REFUSED;
use crate::support::kube_api::responses::failure;
use crate::support::repo::TestRepo;
use crate::support::text::one_line;
use crate::support::two_sites::{CLUSTER, CONFIG, CONTEXTS, NO_CONTEXTS, flux_kustomization};

impl World {
    /// Returns the messages about the source in a plan that is accepted.
    #[track_caller]
    fn assumptions(&self, flags: &[&str]) -> Vec<String> {
        let report = self
            .repo
            .leeward(&[&["plan", "--format", "json"], flags].concat())
            .success()
            .json();
        let findings = report["findings"].as_array().unwrap().iter();
        findings
            .filter(|finding| {
                ["root-unowned", "source-assumed", "controller-assumed"]
                    .iter()
                    .any(|id| finding["id"] == *id)
            })
            .map(|finding| finding["fact"].as_str().unwrap().to_owned())
            .collect()
    }

    #[track_caller]
    fn assert_contradicted(&self, flags: &[&str], reason: &str) {
        let run = self.repo.leeward(&[&["propose"], flags].concat());
        let output = one_line(&format!("{}{}", run.stdout, run.stderr));

        assert_eq!(run.code, REFUSED, "{output}");
        assert!(
            output.contains("source-contradicted") && output.contains(reason),
            "{output}"
        );
        assert_eq!(self.repo.git(&["for-each-ref", "refs/heads/leeward"]), "");
    }

    fn deploy_us_with_argo(&self, source: &Value) {
        self.us.put(json!({
            "apiVersion": "argoproj.io/v1alpha1", "kind": "Application",
            "metadata": {"name": "db", "namespace": "team"},
            "spec": {"source": source},
        }));
        let tracking_id = "team_db:pxc.percona.com/PerconaXtraDBCluster:shop/db";
        self.us.put(live_cluster(
            &json!({"annotations": {"argocd.argoproj.io/tracking-id": tracking_id}}),
        ));
    }
}

#[test]
fn an_assumption_is_stated_until_it_is_declared() {
    let world = World::with_live_flux(NO_CONTEXTS);
    assert_eq!(world.assumptions(&[]).len(), 2);
    assert_eq!(world.assumptions(&["--cluster", "us:shop/db"]).len(), 1);

    world.configure("deployedRoots: [./eu/]\n");
    let assumptions = world.assumptions(&[]);
    assert!(
        assumptions.len() == 1 && assumptions[0].contains("`us`"),
        "{assumptions:?}"
    );
}

#[test]
fn live_controllers_prove_the_folders_that_they_apply() {
    let world = World::with_live_flux(CONTEXTS);
    assert!(world.assumptions(&[]).is_empty());

    world.deploy_us_with_argo(&json!({"repoURL": "git@localhost:platform/infra", "path": "us"}));
    assert!(world.assumptions(&[]).is_empty());

    // Flux builds the kustomizations below a folder that has none.
    world.eu.put(flux_kustomization("db", "./"));
    assert!(world.assumptions(&[]).is_empty());
}

#[test]
fn a_source_that_does_not_deploy_the_live_cluster_is_refused() {
    let everest = json!({"apiVersion": "everest.percona.com/v1alpha1", "kind": "DatabaseCluster", "name": "db"});
    let other_buckets = serde_yaml::from_str(&CLUSTER.replace("pxc/", "other/")).unwrap();

    for (object, reason) in [
        (
            flux_kustomization("db", "./rendered"),
            "applies `./rendered`",
        ),
        (
            git_repository("https://localhost/team/fleet", "main"),
            "team/fleet",
        ),
        (installed_by_helm("db", "db"), "the Helm release `shop/db`"),
        (
            live_cluster(&json!({"ownerReferences": [everest]})),
            "Everest",
        ),
        (other_buckets, "none of the storages"),
    ] {
        let world = World::with_live_flux(CONTEXTS);
        world.us.put(object);

        world.assert_contradicted(&[], reason);
        assert!(world.assumptions(&["--cluster", "eu:shop/db"]).is_empty());
    }
}

#[test]
fn an_application_that_builds_no_kustomization_is_refused_even_for_a_declared_root() {
    let world = World::with_live_flux(CONTEXTS);
    world.configure("deployedRoots: [us]\n");
    world
        .deploy_us_with_argo(&json!({"repoURL": URL, "path": ".", "directory": {"recurse": true}}));

    world.assert_contradicted(&[], "spec.source.directory");
}

#[test]
fn a_declared_root_may_be_part_of_another_repository() {
    let world = World::with_live_flux(CONTEXTS);
    world.us.put(git_repository(
        "https://bot:hunter2@localhost/team/fleet",
        "main",
    ));
    world.configure("deployedRoots: [us]\n");

    let assumption = world.assumptions(&[]).concat();
    assert!(
        assumption.contains("team/fleet") && !assumption.contains("hunter2"),
        "{assumption}"
    );
}

#[test]
fn another_branch_and_an_unreadable_controller_prove_nothing() {
    let world = World::with_live_flux(CONTEXTS);
    world.eu.put(git_repository(URL, "release"));
    world.us.deny("get", "kustomizations");

    let assumptions = world.assumptions(&[]);
    assert!(
        assumptions[0].contains("`release`") && assumptions[1].contains("could not be read"),
        "{assumptions:?}"
    );
}

#[test]
fn a_plain_folder_gets_no_overlay_that_kubectl_would_ignore() {
    let world = World::new(TestRepo::with_files([
        ("db/db.yaml", CLUSTER),
        ("leeward.yaml", CONFIG),
    ]));
    let flags = ["--create-kustomization", "--context", "eu"];
    world.assert_contradicted(&flags, "is not in context `eu`");

    world.eu.put(applied_by("kubectl-client-side-apply"));
    world.assert_contradicted(&flags, "kubectl apply -k");
}

#[test]
fn a_values_file_is_named_by_its_path_until_a_site_shows_its_release() {
    let world = World::with_lone_values();
    let text = world.repo.leeward(&["plan"]).success().stdout;
    assert!(
        text.contains("the cluster of prod/values.yaml") && !text.contains("prod-pxc-db"),
        "{text}"
    );

    world.assert_contradicted(&["--context", "eu"], "no live cluster has its storages");

    world.eu.put(installed_by_helm("orders", "orders-pxc-db"));
    let text = world
        .repo
        .leeward(&["plan", "--context", "eu"])
        .success()
        .stdout;
    assert!(text.contains(r#"release: "orders""#), "{text}");

    world.eu.put(installed_by_helm("wiki", "wiki-pxc-db"));
    world.assert_contradicted(&["--context", "eu"], "`shop/wiki-pxc-db`");
}

#[test]
fn a_deployed_overlay_may_be_inside_an_excluded_base() {
    let repo = TestRepo::with_files([
        ("shared/cluster.yaml", CLUSTER),
        ("shared/kustomization.yaml", "resources: [cluster.yaml]\n"),
        (
            "shared/prod/kustomization.yaml",
            "resources: [../cluster.yaml]\n",
        ),
        ("leeward.yaml", CONFIG),
    ]);
    repo.append(
        "leeward.yaml",
        "loadRestrictor: none\ndeployedRoots: [shared/prod]\nnotClusters: [shared]\n",
    );
    repo.commit("Declare the deployed folder");

    let plan = repo
        .leeward(&["plan", "--all", "--format", "json"])
        .success()
        .json();

    let clusters = plan["clusters"].as_array().unwrap();
    assert_eq!(clusters.len(), 1, "{plan:#}");
    assert!(clusters[0].to_string().contains("shared/prod"), "{plan:#}");
}

#[test]
fn the_load_restrictor_of_an_unmerged_file_applies() {
    let repo = TestRepo::with_files([
        ("cluster.yaml", CLUSTER),
        ("prod/kustomization.yaml", "resources: [../cluster.yaml]\n"),
        ("leeward.yaml", CONFIG),
    ]);
    let plan = ["plan", "--config", "leeward.yaml"];
    assert_eq!(repo.leeward(&plan).code, REFUSED);

    repo.append("leeward.yaml", "loadRestrictor: none\n");

    repo.leeward(&plan).success();
}

#[test]
fn a_path_cannot_be_both_deployed_and_no_cluster() {
    let world = World::with_live_flux(NO_CONTEXTS);
    world.configure("deployedRoots: [sites/eu]\nnotClusters: [sites/eu]\n");

    let run = world.repo.leeward(&["plan"]);
    assert!(
        run.code == REFUSED && run.stderr.contains("`notClusters` excludes it"),
        "{run:?}"
    );
}

#[test]
fn a_script_that_bypasses_the_kustomization_is_named() {
    let world = World::new(TestRepo::with_files([
        ("db/db.yaml", CLUSTER),
        ("db/kustomization.yaml", "resources: [db.yaml]\n"),
        ("deploy.sh", "kubectl apply -f db/db.yaml\n"),
        ("leeward.yaml", CONFIG),
    ]));
    world.configure("deployedRoots: [db]\n");
    assert!(world.assumptions(&[]).concat().contains("`deploy.sh`"));

    world.eu.put(applied_by("kubectl"));
    world.assert_contradicted(&["--context", "eu"], "kubectl apply -k");
}

#[test]
fn the_manual_plan_of_a_refusal_does_not_name_the_wrong_source() {
    let world = World::with_live_flux(CONTEXTS);
    world.us.put(installed_by_helm("db", "db"));
    let refused = world.repo.leeward(&["propose", "--format", "json"]).json();
    let hint = refused["clusters"][1]["findings"][0]["hint"]
        .as_str()
        .unwrap();

    let args: Vec<&str> = hint
        .split(' ')
        .skip(1)
        .chain(["--format", "json"])
        .collect();
    let manual = world.repo.leeward(&args).success().json();

    assert_eq!(manual["manual"][0]["files"], json!([]), "{manual:#}");
}

#[test]
fn a_stale_copy_of_a_folder_is_refused() {
    let world = World::with_live_flux(CONTEXTS);
    world
        .repo
        .write("eu-old/kustomization.yaml", "resources: [../base]\n");
    world.repo.commit("Keep a copy");
    world.assert_contradicted(
        &["--cluster", "eu-old:shop/db", "--context", "eu"],
        "is `eu:shop/db`",
    );

    world.configure("  'eu-old:shop/db': {context: eu}\n");
    world.assert_contradicted(&[], "is `eu:shop/db`");
}

#[test]
fn a_declared_release_that_does_not_exist_is_refused() {
    let world = World::with_lone_values();
    world.eu.put(installed_by_helm("orders", "orders-pxc-db"));
    world.configure("helmValues: [{file: prod/values.yaml, release: wrong, namespace: shop}]\n");

    world.assert_contradicted(&["--context", "eu"], "`shop/wrong-pxc-db` is not in");
}

#[test]
fn a_failed_search_for_the_release_is_stated() {
    let world = World::with_lone_values();
    world.eu.server.intercept(|request| {
        let is_list = request.path.ends_with("perconaxtradbclusters");
        is_list.then(|| failure(403, "Forbidden", "forbidden"))
    });

    let run = world.repo.leeward(&["plan", "--context", "eu"]).success();
    assert!(
        one_line(&run.stdout).contains("the live clusters were not listed"),
        "{run:?}"
    );
}
