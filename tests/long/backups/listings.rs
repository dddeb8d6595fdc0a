//! Listings are retried, and work in both versions of `ListObjects` and both addressing styles.

use std::sync::mpsc;

use serde_json::json;

use crate::support::exit_code::{EXTERNAL, SUCCESS};
use crate::support::http::{Request, Response};
use crate::support::object_store::ListVersion;
use crate::support::proxy::{behind_proxy, start_proxy, with_password};
use crate::support::s3::{
    EMPTY_LIST, FakeS3, KEY_FILE, repo_with_storages, s3_error, storage_spec, url_contains,
};
use crate::support::stored_backup::{Objects, binlog};
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::SITES;
use crate::support::url_backups::Fixture;

#[test]
fn a_page_is_requested_again_after_a_passing_failure() {
    let fixture = Fixture::healthy();
    let expected = fixture.report("pxc", &[], SUCCESS);

    for failure in [
        s3_error(503, "SlowDown"),
        Response::Disconnect,
        Response::new(200, EMPTY_LIST).cut_in_body(),
    ] {
        for page in ["list-type", "continuation-token"] {
            let mut failure = Some(failure.clone());
            fixture
                .store
                .s3
                .server
                .intercept(move |request| failure.take_if(|_| request.query.contains(page)));

            assert_eq!(
                fixture.report("pxc", &[], SUCCESS)["clusters"],
                expected["clusters"]
            );
        }
    }
}

#[test]
fn a_throttled_download_is_retried_while_others_succeed() {
    let fixture = Fixture::healthy();
    let mut throttled_path = None;
    let mut refusals = 0..3;
    let (sender, throttled) = mpsc::channel();
    fixture.store.s3.server.intercept(move |request| {
        let is_throttled = request.path.ends_with("-gtid-set")
            && *throttled_path.get_or_insert_with(|| request.path.clone()) == request.path
            && refusals.next().is_some();
        sender.send(is_throttled).unwrap();
        is_throttled.then(|| s3_error(429, "SlowDown").with_header("retry-after", "1"))
    });

    fixture.report("pxc", &[], SUCCESS);
    assert_eq!(
        throttled
            .try_iter()
            .filter(|is_throttled| *is_throttled)
            .count(),
        3
    );
}

#[test]
fn a_throttled_listing_is_retried_although_no_other_request_runs() {
    let fixture = Fixture::healthy();
    let mut request_numbers = 1..;
    let (sender, throttled) = mpsc::channel();
    fixture.store.s3.server.intercept(move |_| {
        let is_throttled = matches!(request_numbers.next(), Some(2..=5));
        sender.send(is_throttled).unwrap();
        is_throttled.then(|| s3_error(503, "SlowDown").with_header("retry-after", "0"))
    });

    fixture.report("pxc", &[], SUCCESS);
    assert_eq!(
        throttled
            .try_iter()
            .filter(|is_throttled| *is_throttled)
            .count(),
        4
    );
}

#[test]
fn a_run_retries_only_one_request_to_a_server_that_keeps_failing() {
    let stored = StoredSites::start();
    for site in SITES {
        for (name, time) in [("a", "06:00"), ("b", "07:00"), ("c", "08:00")] {
            stored.site(site).add_backup(name, time, 100);
        }
    }
    let s3 = &stored.site("eu").old.s3;
    s3.set_response(s3_error(503, "SlowDown"));

    let run = stored.leeward(&[
        "backups",
        "--verify",
        "--read-secrets",
        "--cluster",
        "eu:db",
    ]);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert_eq!(s3.count_requests(url_contains("-full")), 3 + 2);
}

#[test]
fn a_server_with_only_v1_gives_the_same_result() {
    let fixture = Fixture::healthy();
    // Pages end with subfolders, and the binlogs need more than one page.
    fixture.put(
        (0..25)
            .map(|number| (format!("a{number}/x"), vec![1]))
            .collect::<Objects>(),
    );
    fixture.put(binlog("binlogs", "2026-11-22T09:55:00Z", "251-260"));
    let expected = fixture.report("pxc", &[], SUCCESS);

    for has_next_marker in [true, false] {
        for rejection in [
            None,
            Some(s3_error(501, "NotImplemented")),
            Some(s3_error(400, "InvalidArgument")),
        ] {
            fixture
                .store
                .set_list_version(ListVersion::V1 { has_next_marker });
            fixture
                .store
                .s3
                .server
                .intercept(move |request| request.parameter("list-type").and(rejection.clone()));

            assert_eq!(
                fixture.report("pxc", &[], SUCCESS)["clusters"],
                expected["clusters"]
            );
            assert_eq!(fixture.probe(&[])["cause"], "Healthy");
        }
    }
}

#[test]
fn a_listing_that_cannot_be_completed_is_an_error() {
    const OBJECT: &str = "<Contents><Key>a</Key><Size>1</Size></Contents>";
    let pages: [fn(usize) -> String; 4] = [
        |_| String::new(),
        |_| OBJECT.to_owned(),
        |count| format!("<NextMarker>{}</NextMarker>", count % 3),
        |count| format!("<NextContinuationToken>{count}</NextContinuationToken>{OBJECT}"),
    ];
    for page in pages {
        let mut count = 0;
        let fixture = Fixture::healthy_behind(FakeS3::start().with_rule(move |_| {
            count += 1;
            let body = format!(
                "<ListBucketResult><IsTruncated>true</IsTruncated>{}</ListBucketResult>",
                page(count)
            );
            Some(Response::new(200, body))
        }));

        let run = fixture.verify("pxc", &[]);

        assert_eq!(run.code, EXTERNAL, "{run:?}");
        assert!(fixture.store.s3.request_lines().len() <= 4);
    }
}

fn is_path_style(request: &Request) -> bool {
    request.header("host").unwrap().starts_with("s3.test")
}

#[test]
fn a_server_that_refuses_path_style_gets_the_bucket_in_the_host_name() {
    for code in ["AccessDenied", "SecondLevelDomainForbidden"] {
        let mut fixture =
            Fixture::healthy_behind(FakeS3::start().on(is_path_style, s3_error(403, code)));
        fixture.use_proxy("HTTP_PROXY", &with_password(&start_proxy()));

        fixture.verify("pxc", &[]).assert_clean_exit();
        assert_eq!(fixture.store.s3.count_requests(is_path_style), 1);
        assert_eq!(fixture.probe(&[])["cause"], "Healthy");
    }
}

#[test]
fn a_denial_stays_a_denial_whatever_the_other_style_returns() {
    for other in [
        s3_error(403, "SignatureDoesNotMatch"),
        s3_error(404, "NoSuchBucket"),
        Response::new(200, "<ListAllMyBucketsResult/>"),
        Response::Disconnect,
    ] {
        let s3 = FakeS3::start().on(is_path_style, s3_error(403, "AccessDenied"));
        let mut fixture = Fixture::healthy_behind(s3.on(|_| true, other));
        fixture.use_proxy("HTTP_PROXY", &with_password(&start_proxy()));

        let run = fixture.verify("pxc", &[]);

        assert!(
            run.stderr
                .contains("(403 AccessDenied: m)\nhint: allow `s3:ListBucket`"),
            "{run:?}"
        );
        assert_eq!(fixture.probe(&[])["cause"], "AccessDenied");
    }
}

#[test]
fn force_path_style_allows_no_other_style() {
    let s3 = FakeS3::start().on(is_path_style, s3_error(403, "AccessDenied"));
    for (is_forced, cause) in [(true, "AccessDenied"), (false, "Healthy")] {
        let mut storage = storage_spec(&behind_proxy(&s3.endpoint()), "keys");
        storage["s3"]["forcePathStyle"] = is_forced.into();
        let mut repo = repo_with_storages(&json!({"a": storage}));
        repo.set_env("HTTP_PROXY", &with_password(&start_proxy()));

        repo.write("../key.env", KEY_FILE);

        let run = repo.leeward(&[
            "diagnose",
            "--cluster=db",
            "--storage=a",
            "--credentials=../key.env",
            "--format=json",
        ]);

        assert_eq!(run.json()["places"][0]["cause"], cause, "{run:?}");
        assert_eq!(s3.server.requests().iter().all(is_path_style), is_forced);
    }
}

#[test]
fn binlogs_that_cannot_be_read_do_not_count_as_absent() {
    for part in ["-gtid-set", "prefix=binlogs"] {
        let fixture = Fixture::healthy();
        fixture.store.s3.server.intercept(move |request| {
            url_contains(part)(request).then(|| s3_error(403, "AccessDenied"))
        });

        let report = fixture.report("pxc", &[], EXTERNAL);

        let binlogs = &report["clusters"][0]["backups"][0]["restorability"]["binlogs"];
        assert_eq!(binlogs[0]["state"], "not-checked", "{report:#}");
    }
}
