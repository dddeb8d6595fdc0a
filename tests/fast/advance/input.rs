//! The selection of sites, and runs that cannot read what they need.

use std::process::Stdio;

use serde_json::Value;

use crate::support::advance::world::World;
use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::forge::fake::endpoints;
use crate::support::http::{Request, Response, closed_port};
use crate::support::kube_api::kubeconfig_for;
use crate::support::kube_api::responses::failure;
use crate::support::live_cluster::ALL_CLUSTERS_URL;
use crate::support::repo::Run;
use crate::support::two_sites::{CONTEXTS, merge_kubeconfigs};

/// Returns whether a request asks for the values of a Secret, and not only for its metadata.
fn reads_secret_data(request: &Request) -> bool {
    let accept = request.header("accept").unwrap_or_default();
    request.path.contains("/secrets/") && !accept.contains("PartialObjectMetadata")
}

/// Returns the first finding with this id.
fn find_finding<'a>(report: &'a Value, id: &str) -> &'a Value {
    let mut findings = report["findings"].as_array().unwrap().iter();
    let finding = findings.find(|finding| finding["id"] == id);
    finding.unwrap_or_else(|| panic!("no `{id}` in {report}"))
}

#[test]
fn a_context_limits_the_run_to_its_site() {
    let mut world = World::in_outage();

    let report = world.advance_with(&["--context", "us"]);
    report.assert_reasons(["other-site", "approval"]);
    world.merge_and_apply();
    assert_eq!(world.sites[0].scheduled_storage(), "old");
    assert_eq!(world.sites[1].scheduled_storage(), "new");
}

#[test]
fn an_unknown_context_is_refused() {
    let mut world = World::in_outage();

    let run = world.run(&["advance", "--context", "asia"]);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(run.stderr.contains("asia"), "{run:?}");
    assert!(world.pulls().is_empty());
}

#[test]
fn a_cluster_without_any_context_points_to_the_config() {
    let mut world = World::healthy_with(|repo| {
        let config = repo.read("leeward.yaml");
        repo.write("leeward.yaml", &config.replace(CONTEXTS, ""));
    });
    let path = world.hosted.local.temp_dir().join("kubeconfig");
    let mut kubeconfig: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    kubeconfig["current-context"] = "".into();
    std::fs::write(&path, kubeconfig.to_string()).unwrap();

    let report = world.advance();
    report.assert_reasons(["request-failed"; 2]);
    let hints = report.hints();
    assert!(
        hints[0].contains(r#"{"eu:shop/db": {context: NAME}}"#),
        "{hints:?}"
    );
    assert!(
        hints[1].contains(r#"{"us:shop/db": {context: NAME}}"#),
        "{hints:?}"
    );
}

#[test]
fn the_retry_of_a_dry_run_changes_nothing() {
    let mut world = World::in_outage();
    let kubeconfig = world.hosted.local.temp_dir().join("kubeconfig");
    let elsewhere = kubeconfig.with_extension("moved");
    std::fs::rename(&kubeconfig, &elsewhere).unwrap();

    let hints = world.advance_with(&["--dry-run"]).hints();
    let retry = hints[0].replace("FILE", elsewhere.to_str().unwrap());
    let args: Vec<&str> = retry.split(' ').skip(1).collect();
    let run = world.run(&args).success();

    assert!(run.stdout.starts_with("Not protected:"), "{run:?}");
    assert!(world.pulls().is_empty(), "{retry}");
}

#[test]
fn a_retry_keeps_the_kubeconfig_the_context_and_the_rights() {
    let mut world = World::in_outage();
    let default_path = world.hosted.local.temp_dir().join("kubeconfig");
    let path = default_path.with_extension("other");
    let unreachable = [(); 2].map(|()| kubeconfig_for(closed_port(), "{}"));
    std::fs::write(&path, merge_kubeconfigs(unreachable)).unwrap();

    let run = world.follow(&format!(
        "leeward advance --dry-run --wait --context us --kubeconfig {} --read-secrets",
        path.display()
    ));
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    let retry = run.stdout.split_once("Next:").unwrap().1.trim();

    // Afterwards, only the kubeconfig of the flag exists, and its servers respond.
    std::fs::rename(&default_path, &path).unwrap();
    let run = world.follow(retry);

    assert!(run.stdout.starts_with("Not protected:"), "{run:?}");
    let [eu, us] = &world.sites;
    assert_eq!(eu.api.request_lines(), [""; 0], "{retry}");
    assert!(us.api.requests().iter().any(reads_secret_data), "{retry}");
    assert!(world.pulls().is_empty(), "{retry}");
}

#[test]
fn a_missing_token_fails_even_if_all_is_well() {
    let mut world = World::healthy();
    let mut without_token = |args: &[&str]| {
        let mut command = world.command(args);
        Run::from_output(command.env_remove("GITEA_TOKEN").output().unwrap())
    };

    let run = without_token(&["advance"]);
    assert_ne!(run.code, 0, "{run:?}");
    assert!(run.stderr.contains("GITEA_TOKEN"), "{run:?}");

    let run = without_token(&["advance", "--dry-run"]).success();
    assert!(run.stdout.contains("forge-not-read"), "{run:?}");
}

#[test]
fn a_stale_clone_is_fetched_and_an_unreachable_remote_stops_the_run() {
    let mut world = World::in_outage();
    let advance = |world: &World| {
        let now = world.now.to_string();
        let local = &world.hosted.local;
        local.leeward_with_env(&["advance"], &[("LEEWARD_NOW", &now)])
    };
    advance(&world).success();
    world.merge_and_apply();

    let url = world.hosted.local.git(&["remote", "get-url", "origin"]);
    let set_url = |url: &str| {
        world
            .hosted
            .local
            .git(&["remote", "set-url", "origin", url])
    };
    set_url("http://127.0.0.1:1/team/gitops.git");
    let run = advance(&world);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(run.stderr.contains("failed to fetch"), "{run:?}");
    assert!(run.stdout.starts_with("Not protected:"), "{run:?}");

    set_url(&url);
    let run = advance(&world).success();
    assert!(run.stdout.contains("Started a test backup"), "{run:?}");
}

#[test]
fn a_forge_that_fails_is_not_taken_for_one_without_pull_requests() {
    let mut world = World::with_open_failover();
    let list_pulls = endpoints::list_pulls(world.hosted.forge.kind);
    let forbidden = Response::json(403, r#"{"message": "forbidden"}"#);
    world.hosted.forge.fail_next(&list_pulls, forbidden);

    let contents = world.contents();
    assert_eq!(world.run(&["advance"]).code, EXTERNAL);
    assert_eq!(world.contents(), contents);
}

#[test]
fn a_site_that_cannot_be_listed_gets_the_hint_of_the_request() {
    let mut world = World::healthy();
    // Git now shows no cluster of `us`, so the listing is the first request to that site.
    world
        .person
        .write("us/kustomization.yaml", "resources: []\n");
    world.person.commit("Remove a cluster");
    world.push();
    let expired = failure(401, "Unauthorized", "Unauthorized");
    world.sites[1].api.add_route(ALL_CLUSTERS_URL, expired);

    let report = world.advance_with(&["--context", "us"]);

    let finding = find_finding(&report.0, "context-unread");
    assert_eq!(finding["hint"], "log in again, then: kubectl auth whoami");
}

#[test]
fn a_root_that_does_not_build_is_not_reported_as_healthy() {
    let mut world = World::healthy();
    world
        .person
        .append("us/kustomization.yaml", "  - missing.yaml\n");
    world.person.commit("Break a root");
    world.push();

    let report = world.advance();
    assert_eq!(report.state(), "cannot-tell");
    assert_eq!(report.0["findings"][0]["id"], "root-unbuildable");

    // Only the job of the root's own site fails.
    let state =
        |world: &mut World, site| world.advance_with(&["--context", site]).0["state"].clone();
    assert_eq!(state(&mut world, "us"), "cannot-tell");
    assert_eq!(state(&mut world, "eu"), "idle");

    // The other site is still rescued.
    world.start_outage();
    assert_eq!(world.advance().reasons(), ["approval"]);
}

#[test]
fn settings_come_from_the_base() {
    let mut world = World::healthy_with(|repo| repo.append("leeward.yaml", "reviewers: [dba]\n"));
    world.start_outage();

    let local = &world.hosted.local;
    local.replace("leeward.yaml", "[dba]", "[nobody]\nreadSecrets: true");
    local.commit("Change the settings");
    let now = world.now.to_string();
    local
        .leeward_with_env(&["advance"], &[("LEEWARD_NOW", &now)])
        .success();

    assert_eq!(world.only_open_pull().reviewers, ["dba"]);
    for site in &world.sites {
        assert!(!site.api.requests().iter().any(reads_secret_data));
    }
}

#[test]
fn the_config_can_lift_the_load_restrictor() {
    let mut world = World::healthy();
    let commit = |world: &World, path: &str, text: &str| {
        world.person.write(path, text);
        world.person.commit("Edit a file");
        world.push();
    };
    commit(
        &world,
        "us/kustomization.yaml",
        "resources:\n  - ../base/db.yaml\n",
    );
    world.start_outage();

    let report = world.advance_with(&["--dry-run"]);
    assert_eq!(report.state(), "cannot-tell");
    let hint = report.0["findings"][0]["hint"].as_str().unwrap();
    assert!(hint.contains("`loadRestrictor: none`"), "{hint}");

    let config = world.person.read("leeward.yaml") + "loadRestrictor: none\n";
    commit(&world, "leeward.yaml", &config);
    world.advance().assert_reasons(["approval"; 2]);
    world.merge(&world.only_open_pull());
    world.advance().assert_reasons(["rollout"; 2]);
}

#[test]
fn a_config_that_is_not_pushed_is_refused() {
    let mut world = World::healthy();
    let config = world.person.read("leeward.yaml");
    world.person.git(&["rm", "-q", "leeward.yaml"]);
    world.person.commit("Remove the config");
    world.push();

    let mut command = world.command(&["advance"]);
    let clone = command.get_current_dir().unwrap();
    std::fs::write(clone.join("leeward.yaml"), config).unwrap();
    let run = Run::from_output(command.output().unwrap());
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(run.stderr.contains("is not in `origin/main`"), "{run:?}");
}

#[test]
fn a_mistyped_key_and_a_mistyped_context_point_to_the_config() {
    let mut world = World::healthy_with(|repo| {
        let config = (repo.read("leeward.yaml"))
            .replace("'eu:shop/db'", "'eu:shop/bd'")
            .replace("context: us", "context: usa");
        repo.write("leeward.yaml", &config);
    });

    let report = world.advance();
    let finding = &report.0["findings"][0];
    assert_eq!(finding["id"], "context-ignored");
    assert_eq!(finding["hint"], "write `eu:shop/db`");
    let hints = report.hints();
    let expected = r#"{"us:shop/db": {context: NAME}}"#;
    assert!(
        hints.iter().any(|hint| hint.contains(expected)),
        "{hints:?}"
    );
}

#[test]
fn diagnose_reads_all_sites_if_stdin_is_an_empty_pipe() {
    let mut world = World::in_outage();

    let mut command = world.command(&["diagnose", "--format", "json"]);
    let run = Run::from_output(command.stdin(Stdio::piped()).output().unwrap());
    assert_eq!(
        run.json()["clusters"].as_array().unwrap().len(),
        2,
        "{run:?}"
    );
}

#[test]
fn the_overview_suggests_the_commands_for_all_clusters() {
    let mut world = World::in_outage();
    let overview = world.run(&[]).success().stdout;
    assert!(overview.contains("  leeward diagnose\n"), "{overview}");

    world.advance();
    let overview = world.run(&[]).success().stdout;
    assert!(
        overview.ends_with("\nNext: leeward advance --wait\n"),
        "{overview}"
    );
}
