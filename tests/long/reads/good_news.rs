//! Fails, forbids and empties each read that good news about a cluster needs.
//!
//! `sweep` breaks every request, but cannot know which of them a claim rests on.

use leeward_adapters::forge::ForgeKind;
use serde_json::Value;

use super::estate::Estate;
use super::layouts::Layout;
use crate::support::http::{Request, Response, Server};
use crate::support::kube_api::responses::{failure, object_list, object_not_found};
use crate::support::s3::{EMPTY_LIST, s3_error};
use crate::support::stored_backup::BackupFiles;
use crate::support::stored_sites::StoredSites;
use crate::support::verify::stored_incident::StoredIncident;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Service {
    Kubernetes,
    Storage,
}

/// A service, and a part of the requests that belong to the read.
type Read = (Service, &'static str);

const CLUSTER: Read = (Service::Kubernetes, "/perconaxtradbclusters");
const BACKUPS: Read = (Service::Kubernetes, "/perconaxtradbclusterbackups");
const KEY: Read = (Service::Kubernetes, "/secrets/");
const OWNER: Read = (Service::Kubernetes, "/kustomizations");
const COLLECTOR: Read = (Service::Kubernetes, "/deployments");
const PODS: Read = (Service::Kubernetes, "/pods");
const DATA: Read = (Service::Storage, "-full");
const BINLOGS: Read = (Service::Storage, "%2Fbinlogs");
/// An empty answer to these two is good news.
const RESTORES: Read = (Service::Kubernetes, "/perconaxtradbclusterrestores");
const LIFECYCLE_RULES: Read = (Service::Storage, "lifecycle");

#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    Error,
    Forbidden,
    Empty,
}

impl Fault {
    fn respond(self, (service, part): Read, request: &Request) -> Response {
        match (self, service) {
            (Self::Error, Service::Storage) => s3_error(500, "InternalError"),
            (Self::Forbidden, Service::Storage) => s3_error(403, "AccessDenied"),
            (Self::Empty, Service::Storage) => Response::new(200, EMPTY_LIST),
            (Self::Error, _) => failure(500, "InternalError", "the disk is on fire"),
            (Self::Forbidden, _) => failure(403, "Forbidden", "the account is locked"),
            (Self::Empty, _) if request.path.ends_with(part) => {
                object_list("pxc.percona.com/v1", "List", &[])
            }
            (Self::Empty, _) => object_not_found(&request.path),
        }
    }
}

/// Asserts that `gives_good_news` holds with working servers, and with no fault in any of `reads`.
fn assert_sweep(
    api: &Server,
    storage: &Server,
    reads: &[Read],
    gives_good_news: impl Fn() -> bool,
) {
    assert!(gives_good_news());

    let mut violations = Vec::new();
    for &read in reads {
        let (service, part) = read;
        let server = match service {
            Service::Kubernetes => api,
            Service::Storage => storage,
        };
        for fault in [Fault::Error, Fault::Forbidden, Fault::Empty] {
            if fault == Fault::Empty && [RESTORES, LIFECYCLE_RULES].contains(&read) {
                continue;
            }
            server.intercept(move |request| {
                let is_broken = request.target.contains(part);
                is_broken.then(|| fault.respond(read, request))
            });

            if gives_good_news() {
                violations.push((part, fault));
            }
            server.intercept(|_| None);
        }
    }
    assert_eq!(violations, []);
}

/// Sweeps a command for the site `us`, which has no incident.
fn assert_needs(command: &[&str], reads: &[Read], is_good_news: fn(&Value) -> bool) {
    let estate = Estate::healthy([Layout::Manifest; 2], ForgeKind::Gitea);
    let args = [command, &["--context", "us"]].concat();
    let site = estate.stored.site("us");
    assert_sweep(&site.api.server, &site.old.s3.server, reads, || {
        is_good_news(&estate.run(&args).json())
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn check() {
    let reads = [
        CLUSTER,
        BACKUPS,
        KEY,
        DATA,
        BINLOGS,
        RESTORES,
        LIFECYCLE_RULES,
    ];
    assert_needs(&["check"], &reads, |report| {
        let answer = &report["clusters"][0]["restore"];
        answer == "ready" || answer == "not-checked"
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn advance() {
    let reads = [CLUSTER, BACKUPS, KEY, DATA, BINLOGS, RESTORES];
    assert_needs(&["advance", "--dry-run"], &reads, |report| {
        let verdict = &report["protection"][0]["state"];
        verdict == "protected" || verdict == "reported"
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn backups_verify() {
    let reads = [CLUSTER, BACKUPS, KEY, DATA, BINLOGS];
    assert_needs(&["backups", "--verify"], &reads, |report| {
        report["clusters"][0]["verdict"] == "passed"
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn diagnose() {
    assert_needs(
        &["diagnose", "--cluster=us:shop/db"],
        &[CLUSTER, BACKUPS, KEY, DATA],
        |report| report["cause"] == "Healthy" && report["confidence"] == "certain",
    );
}

#[test]
fn verify() {
    let incident = StoredIncident::resumed();
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    incident.add_binlog("10:19", "90-120");

    let (api, storage) = (&incident.fixture.api.server, &incident.new.s3.server);
    let reads = [OWNER, CLUSTER, BACKUPS, KEY, COLLECTOR, PODS, DATA, BINLOGS];
    assert_sweep(api, storage, &reads, || incident.verify(&[]).code == 0);
}

#[test]
fn status() {
    let stored = StoredSites::resumed();
    let site = stored.site("us");
    site.add_backup("first", "10:30", 100);
    site.add_binlog("11:40", "90-390");

    let args = [
        "status",
        "--cluster=us:shop/db",
        "--read-secrets",
        "--format=json",
    ];
    let reads = [CLUSTER, BACKUPS, KEY, DATA, BINLOGS];
    assert_sweep(&site.api.server, &stored.new.s3.server, &reads, || {
        let report = stored.leeward_at("2026-11-22T12:00:00Z", &args).json();
        let point = &report["incidents"][0]["clock"]["restorable"];
        point["checked"] == true && point["by_binlogs"] == true
    });
}
