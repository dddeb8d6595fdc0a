//! `advance` and `check` push their metrics. `tests/real` evaluates the alert rules with them.

use std::collections::BTreeSet;

use crate::support::advance::world::World;
use crate::support::exit_code::{REFUSED, SUCCESS};
use crate::support::http::{Response, Server, closed_port};
use crate::support::repo::Run;
use crate::support::two_sites::TwoSites;

fn run(world: &mut World, gateway: &str, args: &[&str]) -> Run {
    let mut command = world.command(args);
    command.envs([
        ("LEEWARD_PUSHGATEWAY", gateway),
        ("LEEWARD_INTERVAL", "15m"),
    ]);
    let run = Run::from_command(command.arg("--verbose"));
    assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
    run
}

fn with_password(url: &str) -> String {
    url.replace("://", "://ci:sesame@")
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn pushes_the_state_of_each_cluster() {
    let gateway = Server::always(Response::new(200, ""));
    let address = format!("{}/prefix/\n", with_password(&gateway.url()));
    let mut world = World::in_outage();

    run(&mut world, &address, &["advance", "--dry-run"]).success();
    assert!(gateway.requests().is_empty());
    run(&mut world, &address, &["advance"]).success();

    let push = &gateway.requests()[0];
    assert!(
        push.line()
            .starts_with("PUT /prefix/metrics/job/leeward-advance/repository@base64/")
    );
    assert_eq!(push.header("authorization"), Some("Basic Y2k6c2VzYW1l"));
    let metrics = push.text();
    assert!(metrics.contains("leeward_advance_interval_seconds 900\n"));
    for site in ["eu", "us"] {
        let cluster = format!(r#"pxc_cluster="{site}:shop/db",context="{site}""#);
        let line = metrics
            .lines()
            .find(|line| line.contains(&cluster))
            .unwrap();
        assert!(
            line.contains(r#"reason="approval",pull_request="http"#),
            "{line}"
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn each_job_has_its_own_group_and_a_failed_run_keeps_the_last_results() {
    let gateway = Server::always(Response::new(200, ""));
    let mut world = World::healthy();
    let run_jobs = |world: &mut World| {
        gateway.clear_requests();
        for command in ["advance", "check"] {
            run(world, &gateway.url(), &[command]);
            run(world, &gateway.url(), &[command, "--context", "eu"]);
        }
        gateway.request_lines()
    };

    let complete = run_jobs(&mut world);
    assert_eq!(complete.iter().collect::<BTreeSet<_>>().len(), 4);

    world.person.append("leeward.yaml", "unknown: true\n");
    world.person.commit("Break the settings");
    world.push();
    let partial: Vec<_> = complete
        .iter()
        .map(|line| line.replace("PUT ", "POST "))
        .collect();
    assert_eq!(run_jobs(&mut world), partial);
    assert!(
        gateway.requests()[0]
            .text()
            .contains(r#"{state="cannot-tell"} 1"#)
    );
    assert!(
        gateway.requests()[2]
            .text()
            .contains("leeward_checked_clusters 0")
    );
    assert_eq!(run(&mut world, "invalid", &["advance"]).code, REFUSED);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failed_push_does_not_stop_a_rescue() {
    let failing = Server::always(Response::new(503, "sesame"));
    let closed = format!("http://127.0.0.1:{}", closed_port());
    let mut world = World::in_outage();

    for (address, reason) in [
        (with_password(&failing.url()), "503"),
        (with_password(&closed), closed.as_str()),
        ("ci:sesame@gateway".to_owned(), "not a URL"),
        (format!("{closed}/sesame@gateway"), "percent-encoded"),
    ] {
        let run = run(&mut world, &address, &["advance"]);

        assert_eq!(run.code, SUCCESS, "{run:?}");
        let (_, note) = run.stderr.split_once("were not pushed").unwrap();
        assert!(note.contains(reason), "{note}");
        assert_eq!(world.open_pulls().len(), 1);
    }
    assert_eq!(failing.requests().len(), 3);
}

#[test]
fn a_push_follows_the_proxy_rules_of_the_storages() {
    let [gateway, proxy] = [200, 200].map(|status| Server::always(Response::new(status, "")));
    let sites = TwoSites::new("");

    for address in [gateway.url().as_str(), "http://gateway.test"] {
        let variables = [
            ("LEEWARD_PUSHGATEWAY", address),
            ("HTTP_PROXY", &proxy.url()),
            ("NO_PROXY", "other.test"),
        ];
        sites
            .repo
            .leeward_with_env(&["check", "--git-only"], &variables);
    }

    assert_eq!([gateway.requests().len(), proxy.requests().len()], [1, 1]);
}
