//! The commands other than `advance`, for the Helm releases of [`super::helm`].

use serde_json::{Value, json};

use super::helm::install_with_helm;
use crate::support::advance::world::World;
use crate::support::exit_code::{FOUND, SUCCESS};
use crate::support::json::merge_json;
use crate::support::repo::Run;
use crate::support::text::one_line;

fn run(world: &mut World, line: &str) -> Run {
    world.run(&line.split(' ').collect::<Vec<_>>())
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn reconcile_asks_the_helm_release_to_sync() {
    let mut world = World::healthy_with(install_with_helm);
    world.start_outage();
    world.advance();
    world.merge(&world.only_open_pull());
    world.sites[1].api.server.clear_requests();

    let verify = run(
        &mut world,
        "verify --cluster eu:shop/db --reconcile --wait-timeout 0",
    );

    assert_eq!(verify.code, FOUND, "{verify:?}");
    let [eu, us] = &world.sites;
    let release = eu.api.objects("helmreleases").remove(0);
    let annotations = &release["metadata"]["annotations"];
    assert!(
        annotations["reconcile.fluxcd.io/requestedAt"].is_string(),
        "{verify:?}"
    );
    assert_eq!(us.api.writes(), [""; 0]);
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn a_pasted_block_gives_the_cluster_of_a_merged_proposal() {
    let mut world = World::healthy_with(install_with_helm);
    let failover =
        "--cluster us/values:shop/db --storage old --to new --incident outage --context us";

    let plan = run(
        &mut world,
        &format!("plan {failover} --manual --format json"),
    );
    let change = plan.success().json()["manual"][0].take();
    assert_eq!(change["files"], json!(["us/values.yaml"]));
    let mut values: Value = serde_yaml::from_str(&world.person.read("us/values.yaml")).unwrap();
    merge_json(&mut values, &change["block"]);
    let mut pasted = world.render_chart(&values.to_string())["spec"]["backup"].take();

    run(&mut world, &format!("propose {failover} --pr")).success();
    world.merge_and_apply();

    // A change by hand records the incident in an annotation.
    let old = pasted["storages"]["old"].as_object_mut().unwrap();
    assert!(old.remove("annotations").is_some());
    assert_eq!(pasted, world.sites[1].backup_spec());
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn init_finds_the_site_of_each_release_and_rbac_covers_it() {
    let world = World::healthy_with(|repo| {
        install_with_helm(repo);
        repo.replace("us/values.yaml", "bucket: pxc/full", "bucket: pxc/us");
    });
    let repo = &world.hosted.local;
    repo.append("leeward.yaml", "readSecrets: true\n");
    let config = repo.read("leeward.yaml");

    // A helmfile names the release, so that `init` needs no `helmValues`.
    let release = json!({"name": "db", "namespace": "shop", "chart": "percona/pxc-db", "values": ["values.yaml"]});
    repo.write("us/helmfile.yaml", &format!("releases: [{release}]"));
    repo.git(&["rm", "-qf", "leeward.yaml"]);
    repo.commit("Remove the configuration");
    repo.git(&["update-ref", "refs/remotes/origin/main", "HEAD"]);

    let init = repo.leeward(&["init", "--format", "json"]).success().json();
    let clusters = init["clusters"].as_array().unwrap().iter();
    let contexts = clusters.map(|row| json!([row["cluster"], row["context"], row["source"]]));
    assert_eq!(
        contexts.collect::<Value>(),
        json!([
            ["eu:shop/db", "eu", "live"],
            ["us/values:shop/db", "us", "live"]
        ]),
        "{init:#}"
    );

    repo.write("leeward.yaml", &config);
    for site in ["eu", "us"] {
        let rbac = repo.leeward(&["rbac", "--context", site, "--account", "advance"]);
        assert_eq!(rbac.code, SUCCESS, "{rbac:?}");

        let objects = leeward_core::model::yaml::parse_documents(&rbac.stdout).unwrap();
        let in_shop = objects
            .iter()
            .filter(|role| role["metadata"]["namespace"] == "shop");
        let mut rules = in_shop
            .filter_map(|role| role["rules"].as_array())
            .flatten();
        assert!(
            rules.any(|rule| rule["resourceNames"] == json!(["keys"])),
            "{rbac:?}"
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn status_tells_that_a_merged_stage_has_not_reached_the_cluster() {
    let mut world = World::healthy_with(install_with_helm);
    let mut merge = |storage: &str, target: &str| {
        let endpoint = format!(
            "--endpoint https://{target}.example --bucket b --region r --credentials-secret keys"
        );
        let flags =
            format!("--cluster us/values:shop/db --storage {storage} --to {target} {endpoint}");
        world.apply();
        run(
            &mut world,
            &format!("propose {flags} --incident {storage} --pr"),
        )
        .success();
        world.merge(&world.only_open_pull());
    };
    merge("old", "second");
    merge("second", "third");

    let has_note = |world: &mut World| {
        one_line(&run(world, "status --context us").stdout).contains("the cluster does not have it")
    };
    assert!(has_note(&mut world));
    let report = run(&mut world, "status --context us --format json").json();
    let incidents = report["incidents"].as_array().unwrap().iter();
    let ahead = incidents.map(|incident| incident["live"]["is_ahead"].clone());
    assert_eq!(
        ahead.collect::<Value>(),
        json!([false, false]),
        "{report:#}"
    );

    world.apply();
    assert!(!has_note(&mut world));
}
