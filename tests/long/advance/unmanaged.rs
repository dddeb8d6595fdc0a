//! `advance` and `check` with a cluster `shop/db` that is in Git on `eu`, and from another tool on
//! `us`.

use serde_json::{Value, json};

use crate::support::advance::world::World;
use crate::support::http::Response;
use crate::support::json::merge_patch;
use crate::support::kube_api::pxc_path;
use crate::support::kube_api::responses::failure;
use crate::support::repo::TestRepo;
use crate::support::stored_sites::operator_pod;
use crate::support::two_sites::{CLUSTER, flux_kustomization, separate_sites};

const CLUSTERS: &str = "perconaxtradbclusters";
const TEMPLATE: &str = "ansible/db.yaml.j2";

/// Returns a world in which `check` passes, because it may take the stored data on trust.
fn start_without_keys(edit: impl FnOnce(&TestRepo)) -> World {
    let world = World::healthy_with(|repo| {
        edit(repo);
        repo.append("leeward.yaml", "readSecrets: false\n");
    });
    for site in &world.sites {
        site.api.put(operator_pod("1.20.0"));
    }
    world
}

fn start() -> World {
    let world = start_without_keys(|_| {});
    change(&world, |repo| {
        repo.git(&["rm", "-q", "-r", "us"]);
        repo.replace("leeward.yaml", "'us:shop/db'", "shop/db");
    });
    edit_live(&world, |cluster| {
        cluster["metadata"]["uid"] = "1234abcd".into();
        cluster["metadata"]["managedFields"] =
            json!([{"manager": "ansible", "fieldsV1": {"f:spec": {"f:backup": {}}}}]);
    });
    world
}

fn change(world: &World, edit: impl FnOnce(&TestRepo)) {
    edit(&world.person);
    world.person.commit("Change the sources");
    world.push();
}

fn edit_live(world: &World, edit: impl FnOnce(&mut Value)) {
    world.sites[1]
        .api
        .change(&pxc_path("shop", CLUSTERS, "db"), edit);
}

fn paste(world: &World, change: &Value) {
    edit_live(world, |cluster| {
        merge_patch(cluster, &change["block"]);
    });
}

fn check(world: &mut World, flags: &[&str]) -> Value {
    let args = [&["check", "--format", "json"], flags].concat();
    world.run(&args).success().json()
}

fn contexts(report: &Value) -> Vec<&str> {
    let rows = report["clusters"].as_array().unwrap().iter();
    rows.map(|row| row["context"].as_str().unwrap_or("none"))
        .collect()
}

#[track_caller]
fn assert_mentions(value: &impl ToString, parts: &[&str]) {
    let text = value.to_string();
    for part in parts {
        assert!(text.contains(part), "no `{part}` in {text}");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_printed_changes_move_the_backups_and_resume_the_binlogs() {
    let mut world = start();
    change(&world, |repo| repo.write(TEMPLATE, CLUSTER));
    let report = world.advance();
    report.assert_reasons(["no-failure"; 2]);
    assert_eq!(report.warnings(), [""; 0]);

    world.start_outage();
    let report = world.advance();
    report.assert_reasons(["approval", "diagnosis"]);
    let entry = &report.clusters()[1];
    assert_mentions(&entry["message"], &["`ansible`", TEMPLATE]);
    let text = world.advance_text();
    assert_mentions(&text, &["Merge this into", "shop-1234abcd"]);
    let command = format!("{} --format json", entry["hints"][0].as_str().unwrap());
    let plan = world.follow(&command).success().json();
    assert_eq!(plan["manual"][0]["block"], entry["manual"]["block"]);

    paste(&world, &entry["manual"]);
    world.run_schedules();
    let report = world.advance_with(&["--context", "us"]);
    report.assert_reasons(["other-site", "diagnosis"]);
    assert_mentions(&world.run(&["check"]).stdout, &["--stage resume"]);
    let command = format!("{} --format json", report.hints()[0]);
    let plan = world.follow(&command).success().json();

    paste(&world, &plan["manual"][0]);
    assert_eq!(world.sites[1].backup_spec()["pitr"]["enabled"], true);
    world.advance().assert_reasons(["approval", "no-failure"]);
    assert!(world.sites[1].api.writes().is_empty());
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_target_that_is_down_is_not_recommended() {
    let mut world = start();
    world.order_targets(&["new", "spare"]);
    world.new.set_down(true);
    world.start_outage();
    let report = world.advance();
    assert_mentions(&report.clusters()[1]["manual"], &[&world.spare.url()]);

    world.spare.set_down(true);
    let report = world.advance_with(&["--context", "us"]);
    assert!(report.clusters()[1]["manual"].is_null());
    world.follow(&report.hints()[0]).success();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failing_cluster_does_not_end_the_wait_for_the_others() {
    let mut world = start();
    world.start_outage();
    world.advance();
    world.merge(&world.only_open_pull());

    let started = std::time::Instant::now();
    world
        .advance_with(&["--wait", "--wait-timeout", "5"])
        .assert_reasons(["rollout", "diagnosis"]);
    assert!(started.elapsed().as_secs() >= 5);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_schedule_that_stops_needs_a_person() {
    let mut world = start();
    world.pass_minutes(48 * 60);
    let report = world.advance();
    report.assert_reasons(["backup", "diagnosis"]);
    assert_mentions(
        &report.clusters()[1],
        &["no source was found", "--context us"],
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn everest_gets_the_change_in_its_own_objects() {
    let mut world = start();
    edit_live(&world, |cluster| {
        cluster["metadata"]["ownerReferences"] = json!([
            {"apiVersion": "everest.percona.com/v1alpha1", "kind": "DatabaseCluster", "name": "db"},
        ]);
    });
    world.start_outage();

    let report = world.advance();
    let entry = &report.clusters()[1];
    assert!(entry["manual"].is_null());
    assert_mentions(
        &entry["hints"],
        &["BackupStorage", "DatabaseCluster `db`", &world.new.url()],
    );
    let plan = world.follow("leeward plan --manual --cluster shop/db --context us --storage old");
    assert_mentions(&plan.stderr, &["BackupStorage"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn each_cluster_has_one_row_that_flags_select() {
    let mut world = start();
    assert_eq!(contexts(&check(&mut world, &["--context", "eu"])), ["eu"]);
    change(&world, |repo| repo.write(TEMPLATE, CLUSTER));

    let report = check(&mut world, &[]);
    assert_eq!(contexts(&report), ["eu", "us"]);
    assert_mentions(&report["clusters"][1], &["`ansible`", TEMPLATE]);
    for (flags, expected) in [
        (&["--exclude", "us shop/db"][..], "eu"),
        (&["--exclude", TEMPLATE], "eu"),
        (&["--exclude", "eu:shop/db"], "us"),
        (&["--cluster", "us shop/db"], "us"),
        (&["--cluster", "shop/db", "--context", "us"], "us"),
    ] {
        assert_eq!(contexts(&check(&mut world, flags)), [expected], "{flags:?}");
    }
    let run = world.run(&["check", "--exclude", "shop/db"]);
    assert_ne!(run.code, 0, "{run:?}");
    world
        .follow("leeward backups --cluster shop/db --context us")
        .success();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn git_needs_no_cluster_but_a_named_one_has_to_exist() {
    let mut world = start();
    change(&world, |repo| {
        repo.git(&["rm", "-q", "-r", "eu", "base"]);
        repo.replace("leeward.yaml", "  'eu:shop/db': {context: eu}\n", "");
    });
    assert_eq!(contexts(&check(&mut world, &[])), ["us"]);
    assert_eq!(world.advance().reasons(), ["no-failure"]);

    world.sites[1].api.remove(&pxc_path("shop", CLUSTERS, "db"));
    assert_eq!(world.run(&["check"]).code, 1);
    assert_eq!(world.advance().state(), "cannot-tell");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn each_difference_has_its_entry_for_the_configuration() {
    let mut world = start_without_keys(separate_sites);
    change(&world, |repo| {
        for site in ["eu", "us"] {
            repo.write(
                &format!("flux/{site}.yaml"),
                &flux_kustomization(site, site).to_string(),
            );
        }
        repo.write(
            "qa/kustomization.yaml",
            "namePrefix: qa-\nresources:\n  - ../base\n",
        );
    });
    assert_mentions(
        &check(&mut world, &[]),
        &["nothing deploys `qa`", "notClusters"],
    );

    let mut cluster = world.sites[1].cluster();
    cluster["metadata"]["name"] = "qa-db".into();
    world.sites[1].api.put(cluster);
    world.run_schedules();
    let report = check(&mut world, &[]);
    assert_eq!(contexts(&report), ["eu", "us", "us"]);
    assert_mentions(&report, &["deployedRoots"]);
    assert_eq!(world.advance().reasons(), ["no-failure"; 3]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_forbidden_list_is_a_warning_and_a_failed_one_an_error() {
    for (response, code) in [
        (failure(403, "Forbidden", "forbidden"), 0),
        (Response::Disconnect, 4),
    ] {
        let mut world = start_without_keys(separate_sites);
        world.sites[1]
            .api
            .server
            .intercept(move |request| request.path.ends_with(CLUSTERS).then(|| response.clone()));
        for command in ["check", "advance"] {
            let run = world.run(&[command]);
            assert_eq!(run.code, code, "{run:?}");
            assert_mentions(&run.stdout, &["may be missing"]);
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn forbidden_keys_and_backups_of_a_named_cluster_fail_the_check() {
    let mut world = start();
    world.sites[1].api.deny("get", "secrets");
    let run = world.run(&["check", "--context", "us", "--read-secrets"]);
    assert!(
        run.code == 4 && run.stdout.contains("grant `get`"),
        "{run:?}"
    );

    world.sites[1]
        .api
        .deny("list", "perconaxtradbclusterbackups");
    assert_eq!(
        world
            .run(&["check", "--context=us", "--format=json"])
            .json()["clusters"][0]["restore"],
        "cannot-tell"
    );
    let report = world.advance();
    assert_eq!(report.reasons(), ["no-failure"]);
    assert_eq!(report.0["findings"][0]["id"], "cluster-not-watched");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_object_that_two_contexts_show_counts_once() {
    let mut world = start();
    world.sites[0].api.put(world.sites[1].cluster());
    assert_eq!(world.advance().reasons(), ["no-failure"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_namesake_in_git_does_not_hide_that_a_named_cluster_is_gone() {
    let mut world = start();
    world.sites[1].api.remove(&pxc_path("shop", CLUSTERS, "db"));
    assert_mentions(&world.advance().0["findings"], &["not found in context us"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_without_a_good_backup_shares_the_outage_and_needs_a_person_until_it_has_one() {
    let mut world = start();
    edit_live(&world, |cluster| {
        cluster["spec"]["backup"]["pitr"]["enabled"] = false.into();
    });
    let backups = "perconaxtradbclusterbackups";
    for backup in world.sites[1].api.objects(backups) {
        world.sites[1].api.remove(&pxc_path(
            "shop",
            backups,
            backup["metadata"]["name"].as_str().unwrap(),
        ));
    }
    world.start_outage();

    let report = world.advance();
    assert_mentions(&report.clusters()[1]["manual"], &[&world.new.url()]);

    paste(&world, &report.clusters()[1]["manual"]);
    assert_mentions(&world.advance().clusters()[1], &["none has succeeded yet"]);

    world.run_schedules();
    world.advance().assert_reasons(["approval", "no-failure"]);
}
