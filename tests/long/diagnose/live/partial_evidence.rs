//! If a part of the cluster cannot be read, `diagnose` lists it as unchecked and never treats it as
//! absent. The JSON report has that list in `site.unseen`.
//!
//! `LiveCluster::during_outage` has an unreachable storage `minio-a`, a failed nightly backup, and
//! a crashing binlog collector (the container `pitr`).

use std::time::{Duration, Instant};

use serde_json::Value;

use crate::support::diagnose::live::{cause_name, diagnose_with_api, field, finding_ids};
use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::http::{Response, closed_port};
use crate::support::kube_api::responses::failure;
use crate::support::kube_api::{FakeKubeApi, kubeconfig_for};
use crate::support::live_cluster::{
    ALL_CLUSTERS_URL, BACKUP_LOG, BACKUPS_URL, CLUSTER_URL, EVENTS_URL, FAILED_BACKUP, LiveCluster,
    backup_lease, job_urls, pod_urls,
};

#[test]
fn each_missing_permission_is_named_and_the_remaining_evidence_decides() {
    let live = LiveCluster::during_outage();
    let grant_hint = |verb: &str, resource: &str| {
        format!("grant verb `{verb}` on `{resource}` in namespace `pxc`")
    };
    // Each case has the forbidden verb and resource, the URLs that return 403, and the expected
    // cause.
    let cases = [
        (
            "get",
            "perconaxtradbclusters.pxc.percona.com",
            vec![CLUSTER_URL.to_owned()],
            "EndpointUnreachable",
        ),
        (
            "list",
            "perconaxtradbclusterbackups.pxc.percona.com",
            vec![BACKUPS_URL.to_owned()],
            "EndpointUnreachable",
        ),
        ("list", "jobs.batch", job_urls(), "EndpointUnreachable"),
        ("list", "pods", pod_urls(), "CannotTell"),
        ("get", "pods/log", live.log_urls(), "CannotTell"),
        (
            "list",
            "events",
            vec![EVENTS_URL.to_owned()],
            "EndpointUnreachable",
        ),
    ];

    for (verb, resource, paths, expected_cause) in &cases {
        let restricted = live.clone().forbid(verb, resource, paths);
        let run = restricted.diagnose_json();
        assert_eq!(cause_name(&run), *expected_cause, "{resource}: {run:?}");
        assert_eq!(
            run.code,
            if *expected_cause == "CannotTell" {
                EXTERNAL
            } else {
                0
            },
            "{resource}"
        );

        let unseen = field(&run, "/site/unseen");
        let names_permission = |line: &&Value| {
            line["reason"] == "forbidden" && line["hint"] == grant_hint(verb, resource).as_str()
        };
        let mentions = unseen
            .as_array()
            .unwrap()
            .iter()
            .filter(names_permission)
            .count();

        assert!(mentions > 0, "{resource}: {unseen}");

        let text = restricted.diagnose(&[]).stdout;
        assert!(
            text.contains("  unchecked ") && text.contains(&grant_hint(verb, resource)),
            "{text}"
        );
    }

    let mut all_forbidden = live;
    for (verb, resource, paths, _) in &cases {
        all_forbidden = all_forbidden.forbid(verb, resource, paths);
    }

    let run = all_forbidden.diagnose(&[]);
    assert!(
        run.code == EXTERNAL && run.stdout.starts_with("CannotTell: "),
        "{run:?}"
    );

    // Without the list of pods, leeward requests no log and so cannot notice that permission.
    for (verb, resource, ..) in cases
        .iter()
        .filter(|(_, resource, ..)| *resource != "pods/log")
    {
        assert!(
            run.stdout.contains(&grant_hint(verb, resource)),
            "{resource}: {}",
            run.stdout
        );
    }
}

#[test]
fn forbidden_backups_are_not_treated_as_absent() {
    let mut live = LiveCluster::during_outage().forbid(
        "list",
        "perconaxtradbclusterbackups.pxc.percona.com",
        &[BACKUPS_URL.to_owned()],
    );
    let run = live.diagnose_json();
    assert_eq!(field(&run, "/clock/0/newest_backup"), Value::Null);

    let text = live.diagnose(&[]).stdout;
    assert!(
        !text.contains("no good one") && !text.contains("no backup succeeded"),
        "{text}"
    );

    // The Backup that holds the lock may exist, so the Lease must not be reported as leaked.
    live.cluster["spec"]["backup"]["allowParallel"] = false.into();
    live.lease = Some(backup_lease("one-uid-one"));
    assert!(!finding_ids(&live).contains(&"lease-leaked".to_owned()));
}

#[test]
fn an_unreachable_api_server_is_reported_once_and_gives_no_cause() {
    let api = FakeKubeApi::with_routes(Vec::new());
    let port = closed_port();
    std::fs::write(api.kubeconfig_path(), kubeconfig_for(port, "{}")).unwrap();

    let run = diagnose_with_api(&api, &["--cluster", "pxc/cluster1"]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(
        run.stdout
            .starts_with("CannotTell: the evidence names no cause\n"),
        "{run:?}"
    );
    assert_eq!(run.stdout.matches("`http://").count(), 1, "{run:?}");

    let without_namespace = diagnose_with_api(&api, &["--cluster", "cluster1"]);
    let expected = format!(
        "error: failed to find the cluster\ncaused by: `http://127.0.0.1:{port}` refuses the connection\nhint: --cluster NAMESPACE/NAME\n"
    );
    assert_eq!(
        (
            without_namespace.code,
            without_namespace.stdout.as_str(),
            without_namespace.error_text()
        ),
        (EXTERNAL, "", expected.as_str())
    );
}

#[test]
fn a_failed_listing_suggests_a_cluster_unless_the_credentials_are_refused() {
    let select_cluster = "--cluster NAMESPACE/NAME";
    let log_in = "log in again, then: kubectl auth whoami";
    for (response, hint) in [
        (failure(403, "Forbidden", "forbidden"), select_cluster),
        (Response::Disconnect, select_cluster),
        (failure(401, "Unauthorized", "Unauthorized"), log_in),
    ] {
        let api = FakeKubeApi::with_routes(vec![(ALL_CLUSTERS_URL.to_owned(), response)]);

        let run = diagnose_with_api(&api, &[]);

        assert_eq!(run.code, EXTERNAL, "{run:?}");
        assert!(run.stderr.contains(&format!("hint: {hint}\n")), "{run:?}");
    }
}

#[test]
fn a_hanging_api_server_does_not_delay_the_report_beyond_the_timeout() {
    let stalled = |paths: &[String]| {
        paths
            .iter()
            .fold(LiveCluster::during_outage(), |live, path| {
                live.with_route(path, Response::Stall)
            })
    };
    let started = Instant::now();

    // One request may use four of the ten seconds, which leaves enough for the others even on a
    // busy machine.
    let run = stalled(&job_urls()).diagnose(&["--timeout", "10"]);
    assert!(
        run.code == 0 && run.stdout.contains("Jobs of backups: "),
        "{run:?}"
    );

    let all_urls: Vec<String> = job_urls()
        .into_iter()
        .chain(pod_urls())
        .chain([CLUSTER_URL, BACKUPS_URL, EVENTS_URL].map(str::to_owned))
        .collect();
    let run = stalled(&all_urls).diagnose(&["--timeout", "3"]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");

    // The limit is generous. It only has to detect a request without any timeout.
    assert!(
        started.elapsed() < Duration::from_mins(1),
        "{:?}",
        started.elapsed()
    );
}

#[test]
fn a_server_error_is_listed_and_the_remaining_evidence_decides() {
    let broken = |path: &str| {
        LiveCluster::during_outage().with_route(path, failure(500, "InternalError", "etcd is away"))
    };
    for path in [CLUSTER_URL, BACKUPS_URL, EVENTS_URL] {
        let run = broken(path).diagnose_json();
        assert_eq!(cause_name(&run), "EndpointUnreachable", "{path}");
        assert_eq!(
            field(&run, "/site/unseen/0/fact"),
            "the API server failed (500): etcd is away",
            "{path}"
        );
    }
}

#[test]
fn a_truncated_log_is_used_and_reported_as_incomplete() {
    let live = LiveCluster::during_outage();
    let truncated = format!(
        "HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\ncontent-length: 9999\r\n\r\n{BACKUP_LOG}"
    );
    let path = live.log_urls().remove(0);
    let run = live
        .with_route(&path, Response::Raw(truncated.into()))
        .diagnose_json();
    assert_eq!(cause_name(&run), "EndpointUnreachable");

    let subject =
        format!("the rest of the log of pod xb-{FAILED_BACKUP}-aaaaa, container xtrabackup");
    let unseen = field(&run, "/site/unseen");
    let line = unseen
        .as_array()
        .unwrap()
        .iter()
        .find(|line| line["what"] == subject.as_str())
        .unwrap()
        .clone();

    assert_eq!(line["reason"], "unreachable");
}

#[test]
fn the_selection_must_name_one_existing_cluster_and_storage() {
    let mut live = LiveCluster::during_outage();
    live.cluster = Value::Null;
    let run = live.diagnose(&[]);
    let expected =
        "error: there is no PerconaXtraDBCluster `pxc/cluster1`\nhint: --cluster NAMESPACE/NAME\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.error_text()),
        (REFUSED, "", expected)
    );

    let api = LiveCluster::during_outage().start_api();
    let run = diagnose_with_api(&api, &["--cluster", "root:other"]);
    let expected = "error: there is no cluster `other`; there are `pxc/cluster1`\nhint: --cluster NAMESPACE/NAME\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.error_text()),
        (REFUSED, "", expected)
    );

    // The only cluster is found by its bare name, with a folder in front, or without the flag.
    for flags in [
        &["--cluster", "cluster1"][..],
        &["--cluster", "clusters/prod:pxc/cluster1"],
        &[],
    ] {
        let run = diagnose_with_api(&api, &[flags, &["--format", "json"]].concat());
        assert_eq!(cause_name(&run), "EndpointUnreachable", "{flags:?}");
    }

    let run = diagnose_with_api(&api, &["--cluster", "a,b"]);
    assert_eq!(
        (run.code, run.error_text()),
        (
            REFUSED,
            "error: only one cluster can be diagnosed at a time\nhint: --cluster NAMESPACE/NAME\n"
        )
    );

    let run = LiveCluster::during_outage().diagnose(&["--storage", "nas"]);
    let expected = "error: `pxc/cluster1` has no storage `nas`; it has `minio-a`, `minio-a-binlogs`, `minio-b`\nhint: --storage NAME\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.error_text()),
        (REFUSED, "", expected)
    );
}

#[test]
fn a_log_at_the_line_limit_is_reported_as_incomplete() {
    let mut live = LiveCluster::during_outage();
    // With two lines of the real log, this is exactly the limit of 20,000 lines.
    live.logs[0].text = "successfully uploaded chunk: x\n".repeat(19_998)
        + BACKUP_LOG.lines().next().unwrap()
        + "\n"
        + BACKUP_LOG.lines().nth(1).unwrap()
        + "\n";
    let run = live.diagnose_json();
    assert_eq!(cause_name(&run), "EndpointUnreachable");

    let unseen = field(&run, "/site/unseen");
    let subject =
        format!("the start of the log of pod xb-{FAILED_BACKUP}-aaaaa, container xtrabackup");
    let line = unseen
        .as_array()
        .unwrap()
        .iter()
        .find(|line| line["what"] == subject.as_str())
        .unwrap();

    assert_eq!(line["reason"], "not-asked");
    assert_eq!(line["fact"], "the last 20000 lines of a log are read");
}
