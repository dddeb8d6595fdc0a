//! `verify` polls until its checks finish. These tests disturb it with outages, timeouts and
//! concurrent changes.
//!
//! The fixture is the incident `minio-a-1122`, a failover of `pxc-a/cluster1` from `minio-a` to
//! `minio-b`, in Git and on a fake API server. A cluster in the state `initializing` keeps `verify`
//! polling. `before_request` lets a test change the server's objects. Tests count polls by a
//! request that each poll sends once.

use std::time::{Duration, Instant};

use serde_json::json;

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::git;
use crate::support::http::{Response, Server};
use crate::support::kube_api::kubeconfig_for;
use crate::support::merged_incident::{
    CLUSTER_PATH, IncidentFixture, KUSTOMIZATION_PATH, SOURCE_PATH, TEST_BACKUP_PATH,
    applied_cluster, flux_kustomization, flux_source,
};
use crate::support::verify::helpers::find_check;

#[test]
fn a_server_that_is_down_from_the_start_ends_the_run() {
    let fixture = IncidentFixture::applied();
    fixture.api.set_down(true);
    let run = fixture.verify(&["--format", "json"]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert_eq!(
        find_check(&run, "applied").outcome,
        "cannot-tell",
        "{run:?}"
    );
}

#[test]
fn a_hanging_server_delays_the_run_by_one_poll_at_most() {
    let fixture = IncidentFixture::applied();
    let hanging_server = Server::always(Response::Stall);
    fixture
        .repo
        .write("../silent", &kubeconfig_for(hanging_server.port, "{}"));

    let started = Instant::now();
    let args = [
        "verify",
        "--kubeconfig",
        "../silent",
        "--wait-timeout",
        "1",
        "--format",
        "json",
    ];

    let run = fixture.repo.leeward(&args);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert_eq!(
        find_check(&run, "applied").outcome,
        "cannot-tell",
        "{run:?}"
    );

    // With this timeout a poll gets at most ten seconds. Without the limit, it would take a minute.
    assert!(
        started.elapsed() < Duration::from_secs(35),
        "{:?}",
        started.elapsed()
    );
}

#[test]
fn polling_continues_after_a_transient_error() {
    let fixture = IncidentFixture::applied();
    fixture.api.change(CLUSTER_PATH, |cluster| {
        cluster["status"]["state"] = "initializing".into();
    });
    let mut list_count = 0;
    fixture.api.before_request(move |line, objects| {
        if line.ends_with("/perconaxtradbclusterbackups") {
            list_count += 1;
        }

        // In the second poll, the response for the collector's Deployment is not a Kubernetes
        // object.
        let path = "/apis/apps/v1/namespaces/pxc-a/deployments/cluster1-pitr";
        if list_count == 2 {
            objects.insert(path.to_owned(), json!("not an object"));
        } else if list_count > 2 {
            objects.remove(path);
            objects.get_mut(CLUSTER_PATH).unwrap()["status"]["state"] = "ready".into();
        }
    });

    let run = fixture.verify(&["--format", "json"]);
    assert_eq!(find_check(&run, "observed").outcome, "passed", "{run:?}");
    assert_eq!(find_check(&run, "collector").outcome, "passed", "{run:?}");
}

#[test]
fn a_timeout_reports_the_check_that_is_still_waiting() {
    let fixture = IncidentFixture::applied();
    fixture.api.change(CLUSTER_PATH, |cluster| {
        cluster["status"]["state"] = "initializing".into();
    });
    let run = fixture.verify(&["--wait-timeout", "2"]);

    // On a busy machine, the first poll may use up the timeout, and then no progress is printed.
    let progress = "observed: the cluster is initializing, observedGeneration 2 = generation\n";
    assert!(
        run.stderr.is_empty() || run.stderr == progress,
        "{}",
        run.stderr
    );
    assert!(
        run.stdout
            .contains("\nwaiting      observed   the cluster is initializing"),
        "{}",
        run.stdout
    );
    assert_eq!(run.code, FOUND);
}

#[test]
fn changes_between_polls_are_picked_up() {
    let fixture = IncidentFixture::proposed();
    let merge = fixture.merge();
    let source = flux_source(&merge);
    let kustomization = flux_kustomization(&merge);
    let cluster = applied_cluster(&fixture.repo, "main");
    // Flux fetches the merge in the second poll, and applies it in the third.
    let mut poll_count = 0;
    fixture.api.before_request(move |line, objects| {
        if line == format!("GET {KUSTOMIZATION_PATH}") {
            poll_count += 1;
            if poll_count == 2 {
                objects.insert(SOURCE_PATH.to_owned(), source.clone());
            } else if poll_count == 3 {
                objects.insert(KUSTOMIZATION_PATH.to_owned(), kustomization.clone());
                objects.insert(CLUSTER_PATH.to_owned(), cluster.clone());
            }
        }
    });

    let run = fixture.verify(&["--format", "json"]);
    // Each progress line starts with the name of the check that is waiting.
    let waiting_checks: Vec<&str> = run
        .stderr
        .lines()
        .map(|line| line.split(':').next().unwrap())
        .collect();

    assert_eq!(find_check(&run, "observed").outcome, "passed", "{run:?}");
    assert_eq!(waiting_checks, vec!["applied", "applied"], "{run:?}");
}

#[test]
fn a_revert_during_the_run_fails_this_run_and_the_next() {
    let fixture = IncidentFixture::applied();
    fixture.api.change(CLUSTER_PATH, |cluster| {
        cluster["status"]["state"] = "initializing".into();
    });
    let repo_path = fixture.repo.path();
    let mut reverted = false;
    fixture.api.before_request(move |line, _| {
        if !reverted && line.ends_with("/perconaxtradbclusterbackups") {
            reverted = true;
            git::run(&repo_path, &["revert", "--no-edit", "-m", "1", "HEAD"]);
        }
    });

    let run = fixture.verify(&["--format", "json"]);
    assert_eq!(run.code, FOUND, "{run:?}");
    assert_eq!(find_check(&run, "merged").outcome, "failed", "{run:?}");

    let again = fixture.verify(&["--format", "json", "--incident", "minio-a-1122"]);
    assert_eq!(again.code, FOUND, "{again:?}");
    assert_eq!(find_check(&again, "merged").outcome, "failed", "{again:?}");
}

#[test]
fn the_next_run_follows_the_backup_of_a_run_that_timed_out() {
    let fixture = IncidentFixture::applied();
    let interrupted = fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    assert_eq!(interrupted.code, FOUND);

    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = json!({"state": "Starting"});
    });
    let run = fixture.verify_once(&["--test-backup"]);
    assert_eq!(find_check(&run, "backup").outcome, "waiting");
    assert_eq!(fixture.api.writes().len(), 1);

    let report = run.json();
    let next = "leeward verify --incident minio-a-1122 --kubeconfig ../kubeconfig --backup leeward-minio-a-1122-1";
    assert_eq!(report["next"], next);
}

#[test]
fn a_lost_create_response_does_not_lead_to_a_second_backup() {
    let post = "POST /apis/pxc.percona.com/v1/namespaces/pxc-a/perconaxtradbclusterbackups";
    let fixture_that_loses_the_response = || {
        let fixture = IncidentFixture::applied();
        fixture.api.drop_next_response(post);
        fixture
    };
    // A run without time left reports that it does not know whether the Backup exists.
    let run = fixture_that_loses_the_response().verify_once(&["--test-backup"]);
    let check = find_check(&run, "backup");
    let message = &check.message;

    assert!(
        message.starts_with("`leeward-minio-a-1122-1` may have been created: "),
        "{message}"
    );
    assert!(
        message.ends_with("; another run finds it and does not create a second one"),
        "{message}"
    );

    let next = "leeward verify --incident minio-a-1122 --kubeconfig ../kubeconfig --test-backup";
    check
        .assert_hint("--test-backup")
        .assert_exit_code(EXTERNAL);
    assert_eq!(check.next_command, next);

    // A run with time left finds the Backup in its next poll.
    let fixture = fixture_that_loses_the_response();
    fixture.api.before_request(|_, objects| {
        if let Some(backup) = objects.get_mut(TEST_BACKUP_PATH) {
            backup["status"] = json!({"state": "Running"});
        }
    });
    let run = fixture.verify(&["--test-backup", "--wait-timeout", "8", "--format", "json"]);
    assert_eq!(run.code, FOUND, "{run:?}");
    assert_eq!(find_check(&run, "backup").outcome, "waiting", "{run:?}");
    assert_eq!(fixture.api.writes(), [post]);
}

#[test]
fn polling_works_without_permission_to_watch() {
    let fixture = IncidentFixture::applied();
    for resource in ["perconaxtradbclusters", "kustomizations", "deployments"] {
        fixture.api.deny("watch", resource);
    }

    fixture.api.change(CLUSTER_PATH, |cluster| {
        cluster["status"]["state"] = "initializing".into();
    });
    let mut poll_count = 0;
    fixture.api.before_request(move |line, objects| {
        if line == format!("GET {KUSTOMIZATION_PATH}") {
            poll_count += 1;
        }
        if poll_count == 2 {
            objects.get_mut(CLUSTER_PATH).unwrap()["status"]["state"] = "ready".into();
        }
    });

    let run = fixture.verify(&["--format", "json"]);
    assert_eq!(find_check(&run, "observed").outcome, "passed", "{run:?}");
}
