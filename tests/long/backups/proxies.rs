//! Reads and probes use the proxy of the environment, and never blame the storage for its failures.

use super::certificates::{CA_FILE, healthy_with_tls};
use crate::support::advance::world::World;
use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::http::{Response, Server};
use crate::support::proxy::{BASIC_CREDENTIALS, behind_proxy, start_proxy, with_password};
use crate::support::s3::{FakeS3, dead_endpoint, starts_with};
use crate::support::text::one_line;
use crate::support::two_sites::MANIFEST;
use crate::support::url_backups::Fixture;

#[test]
fn each_scheme_has_its_variable_in_both_cases() {
    let proxy = start_proxy();
    for (mut fixture, variable, ignored, flags) in [
        (
            healthy_with_tls(),
            "HTTPS_PROXY",
            "https_proxy",
            &CA_FILE[..],
        ),
        (healthy_with_tls(), "https_proxy", "HTTP_PROXY", &CA_FILE),
        (Fixture::healthy(), "HTTP_PROXY", "HTTPS_PROXY", &[]),
        (Fixture::healthy(), "http_proxy", "ALL_PROXY", &[]),
    ] {
        fixture.use_proxy(variable, &with_password(&proxy));
        fixture.home.set_env(ignored, &dead_endpoint());

        fixture
            .verify("pxc", &[flags, &["--verbose"]].concat())
            .success();
        let probe = fixture.probe(flags);
        assert_eq!(probe["cause"], "Healthy", "{probe}");
        assert_eq!(probe["proxy"], proxy);
        let text = one_line(&fixture.diagnose(flags).stdout);
        assert!(
            text.contains(&format!("through the proxy {proxy}")),
            "{text}"
        );
    }
}

#[test]
fn loopback_is_reached_directly() {
    let mut fixture = Fixture::healthy();
    fixture.home.set_env("HTTP_PROXY", &dead_endpoint());

    let probe = fixture.probe(&[]);

    assert_eq!(probe["cause"], "Healthy");
    assert_eq!(probe.get("proxy"), None);
    assert!(probe["summary"].as_str().unwrap().ends_with("no proxy"));
}

#[test]
fn a_failing_proxy_is_no_evidence_about_the_storage() {
    let page =
        |status| Server::always(Response::new(status, format!("<p>{BASIC_CREDENTIALS}</p>"))).url();
    let failing = [
        dead_endpoint(),
        Server::always(Response::Disconnect).url(),
        page(403),
        page(404),
        page(503),
    ];
    let mut proxies = failing.map(|url| with_password(&url)).to_vec();
    proxies.push(start_proxy());

    for (mut fixture, variable) in [
        (Fixture::healthy(), "HTTP_PROXY"),
        (healthy_with_tls(), "HTTPS_PROXY"),
    ] {
        for proxy in &proxies {
            fixture.use_proxy(variable, proxy);

            let run = fixture.verify("pxc", &[]);
            assert_eq!(run.code, EXTERNAL, "{run:?}");
            assert!(
                run.stderr
                    .ends_with("hint: export NO_PROXY=\"${NO_PROXY:+$NO_PROXY,}s3.test\"\n"),
                "{run:?}"
            );

            let probe = fixture.probe(&[]);
            assert_eq!(probe["cause"], "CannotTell", "{probe}");
            assert_eq!(probe["proxy_failed"], true);
            assert!(probe.to_string().contains("$NO_PROXY,}s3.test"), "{probe}");
            assert!(!format!("{run:?}{probe}").contains(BASIC_CREDENTIALS));
        }
    }
}

#[test]
fn a_proxy_that_hangs_or_rejects_uploads_is_no_evidence_either() {
    let s3 = FakeS3::start().on(starts_with("PUT"), Response::new(403, "<p>denied</p>"));
    let mut fixture = Fixture::healthy_behind(s3);
    for (proxy, flag) in [
        (Server::always(Response::Stall).url(), "--timeout=1"),
        (start_proxy(), "--write-probe"),
    ] {
        fixture.use_proxy("HTTP_PROXY", &with_password(&proxy));

        let probe = fixture.probe(&[flag]);

        assert_eq!(probe["cause"], "CannotTell", "{probe}");
        assert_eq!(probe["proxy_failed"], true);
    }
}

#[test]
fn an_invalid_proxy_url_is_not_shown() {
    let mut fixture = Fixture::healthy();
    for (url, problem) in [
        ("http://u:sesame 1@127.0.0.1:1", "`http_proxy` is not a URL"),
        (
            "http://localhost:1/sesame@127.0.0.1:1",
            "`http_proxy` is not a URL",
        ),
        (
            "socks5://u:sesame@127.0.0.1:1",
            "not a valid `http` or `https` URL",
        ),
    ] {
        fixture.use_proxy("http_proxy", url);

        let run = fixture.verify("pxc", &[]);

        assert_eq!(run.code, REFUSED);
        assert!(run.stderr.contains(problem), "{run:?}");
        assert_eq!(fixture.probe(&[])["proxy_failed"], true);
    }
}

#[test]
fn a_certificate_is_judged_through_the_tunnel() {
    let mut fixture = healthy_with_tls();
    fixture.use_proxy("HTTPS_PROXY", &with_password(&start_proxy()));

    let probe = fixture.probe(&[]);

    assert_eq!(probe["cause"], "TlsUnknownCa");
    assert!(probe.to_string().contains("certificate until"), "{probe}");
}

/// Returns two sites with a good backup, whose storages only a proxy reaches.
fn world_behind_proxy() -> World {
    let mut world = World::without_backups(|repo| {
        for file in [MANIFEST, "leeward.yaml"] {
            repo.write(file, &behind_proxy(&repo.read(file)));
        }
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    run_backups(&mut world, None);
    world
}

fn run_backups(world: &mut World, error: Option<&str>) {
    world.pass_minutes(1);
    for site in &world.sites {
        site.schedule_backup(world.now);
        site.run_backups(world.now, |_| error.map(str::to_owned));
    }
    world.pass_minutes(1);
}

/// Git ignores `HTTP_PROXY` in upper case, so only the storages are behind it.
fn set_proxy(world: &mut World, proxy: &str) {
    world
        .hosted
        .local
        .set_env("HTTP_PROXY", &with_password(proxy));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_dead_proxy_neither_causes_nor_prevents_a_failover() {
    let mut world = world_behind_proxy();
    run_backups(&mut world, Some("the backup has failed\n"));
    for proxy in [
        dead_endpoint(),
        Server::always(Response::new(503, "")).url(),
    ] {
        set_proxy(&mut world, &proxy);

        let report = world.run(&["advance", "--format", "json"]).stdout;

        assert!(world.pulls().is_empty(), "{report}");
        assert!(report.contains("probe-through-proxy"), "{report}");
        assert!(!report.contains("sesame"), "{report}");
    }

    let url = behind_proxy(&world.old.url());
    run_backups(
        &mut world,
        Some(&format!(
            "Could not connect to the endpoint URL: \"{url}/pxc\"\n"
        )),
    );
    world.advance().assert_reasons(["approval"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn check_and_advance_name_the_proxy() {
    let mut world = world_behind_proxy();
    run_backups(&mut world, Some("the backup has failed\n"));
    for (proxy, state) in [(start_proxy(), "ready"), (dead_endpoint(), "cannot-tell")] {
        set_proxy(&mut world, &proxy);

        let report = world.run(&["check", "--format", "json"]).json();
        let checks = report["clusters"][0]["checks"].as_array().unwrap();
        let storage = checks
            .iter()
            .find(|result| result["check"] == "storage")
            .unwrap();
        assert_eq!(storage["state"], state, "{storage}");
        assert_eq!(storage["proxy"], proxy);

        for command in ["check", "advance"] {
            let text = one_line(&world.run(&[command, "--details"]).stdout);
            assert!(text.contains(&format!("the proxy {proxy}")), "{text}");
        }
    }
}
