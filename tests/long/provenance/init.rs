//! `init` records what the sites prove, and asks about the rest.

use serde_json::{Value, json};

use super::{World, applied_by, installed_by_helm};
use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::{CLUSTER, CONTEXTS, NO_CONTEXTS, TwoSites};

impl World {
    fn without_config(self) -> Self {
        self.repo.git(&["rm", "-q", "leeward.yaml"]);
        self.repo.commit("Remove the settings");
        self
    }

    fn settings(&self) -> Value {
        serde_yaml::from_str(&self.repo.read("leeward.yaml")).unwrap()
    }

    /// `script` gives leeward a pseudo-terminal.
    fn init_on_terminal(&self, answers: &[&str]) -> String {
        let input = answers.join("\\n");
        let line = format!("printf '{input}\\n' | script -qec 'leeward init --offline' /dev/null");
        Run::from_command(&mut self.repo.shell_command(&line))
            .success()
            .stdout
    }
}

#[test]
fn live_controllers_settle_the_sources_and_contexts_of_identical_clusters() {
    let world = World::with_live_flux(NO_CONTEXTS).without_config();

    let report = world
        .repo
        .leeward(&["init", "--format", "json"])
        .success()
        .json();

    assert_eq!(world.settings()["deployedRoots"], json!(["eu", "us"]));
    for (index, site) in ["eu", "us"].into_iter().enumerate() {
        assert_eq!(report["clusters"][index]["context"], site);
        assert_eq!(report["clusters"][index]["source"], "live");
        assert_eq!(report["sources"][index]["state"], "proven");
    }
}

#[test]
fn the_live_release_of_a_values_file_is_recorded() {
    let world = World::with_lone_values().without_config();
    world.us.put(installed_by_helm("orders", "orders-pxc-db"));

    world.repo.leeward(&["init"]).success();

    let settings = world.settings();
    let entry = json!({"file": "prod/values.yaml", "release": "orders", "namespace": "shop", "chartVersion": "1.20.0"});
    assert_eq!(settings["helmValues"], json!([entry]));
    assert_eq!(
        settings["clusters"]["prod/values:shop/orders-pxc-db"]["context"],
        "us"
    );
}

#[test]
fn no_name_is_recorded_if_releases_on_two_sites_fit() {
    let world = World::with_lone_values().without_config();
    world.eu.put(installed_by_helm("wiki", "wiki-pxc-db"));
    world.us.put(installed_by_helm("orders", "orders-pxc-db"));

    let report = world
        .repo
        .leeward(&["init", "--format", "json"])
        .success()
        .json();

    assert_eq!(report["sources"][0]["state"], "assumed");
    assert_eq!(world.settings()["helmValues"], Value::Null);
    assert_eq!(world.settings()["clusters"], json!({}));
}

#[test]
fn without_a_terminal_an_existing_file_is_kept_and_its_entries_are_printed() {
    let world = World::with_live_flux(CONTEXTS);

    let run = world.repo.leeward(&["init"]).success();

    assert!(
        run.stdout.contains(r#"deployedRoots: ["eu", "us"]"#),
        "{run:?}"
    );
    assert_eq!(world.repo.git(&["status", "--short"]), "");
}

#[test]
fn a_cluster_that_is_not_deployed_yet_gets_the_remedy_for_that() {
    let world = World::new(TwoSites::new(CONTEXTS).repo);

    let report = world
        .repo
        .leeward(&["init", "--format", "json"])
        .success()
        .json();

    assert_eq!(report["sources"][0]["state"], "contradicted");
    let text = report.to_string();
    assert!(text.contains("deploy the cluster first"), "{report:#}");
    assert!(!text.contains("assumed files"), "{report:#}");
}

#[test]
fn answers_are_added_to_an_existing_file_and_are_not_asked_again() {
    let world = World::with_live_flux("# Ask the DBAs.\nreviewers: [dba]\n");
    let before = world.repo.read("leeward.yaml");

    world.init_on_terminal(&["perhaps", "y", "n"]);

    assert!(world.repo.read("leeward.yaml").starts_with(&before));
    assert_eq!(world.settings()["deployedRoots"], json!(["eu"]));
    assert_eq!(world.settings()["notClusters"], json!(["us"]));
    let second_run = world.init_on_terminal(&[]);
    assert!(
        !second_run.contains("y = yes") && !second_run.contains("us:shop/db"),
        "{second_run}"
    );
}

#[test]
fn the_release_of_a_values_file_is_asked_until_it_is_valid() {
    let world = World::with_lone_values();

    let output = world.init_on_terminal(&["y", "orders", "shop/Not Valid", "shop/orders"]);

    assert!(
        output.contains("prod/values:shop/orders-pxc-db"),
        "{output}"
    );
    assert_eq!(world.settings()["helmValues"][0]["release"], "orders");
}

#[test]
fn a_site_is_watched_although_leeward_can_change_none_of_its_clusters() {
    let world = World::new(TestRepo::with_files([(
        "roles/db/cluster.yaml.j2",
        CLUSTER,
    )]));
    world.us.put(applied_by("OpenAPI-Generator"));

    Run::from_command(&mut world.repo.shell_command("leeward init")).success();

    assert_eq!(
        world.settings()["clusters"],
        json!({"shop/db": {"context": "us"}})
    );
    let roles = world
        .repo
        .leeward(&["rbac", "--account", "advance"])
        .success();
    assert!(roles.stdout.contains("perconaxtradbclusters"), "{roles:?}");
}
