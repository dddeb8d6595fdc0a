//! Fails, forbids and empties each read that good news about the site `us` needs.
//!
//! `sweep` breaks every request, but cannot know which of them a claim rests on.

use leeward_adapters::forge::ForgeKind;
use serde_json::Value;

use super::estate::Estate;
use super::layouts::Layout;
use crate::support::http::{Request, Response};
use crate::support::kube_api::responses::{failure, object_list, object_not_found};
use crate::support::s3::{EMPTY_LIST, s3_error};

/// The name of a server, and a part of the requests that belong to the read.
type Read = (&'static str, &'static str);

const CLUSTER: Read = ("us", "/perconaxtradbclusters");
const BACKUPS: Read = ("us", "/perconaxtradbclusterbackups");
const KEY: Read = ("us", "/secrets/keys");
const DATA: Read = ("old", "prefix=us%2Ffull%2Fdb-");
const BINLOGS: Read = ("old", "prefix=us%2Fbinlogs");
/// An empty answer to these two is good news.
const RESTORES: Read = ("us", "/perconaxtradbclusterrestores");
const LIFECYCLE_RULES: Read = ("old", "lifecycle");

#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    Error,
    Forbidden,
    Empty,
}

impl Fault {
    fn respond(self, server: &str, request: &Request) -> Response {
        match (self, server) {
            (Self::Error, "old") => s3_error(500, "InternalError"),
            (Self::Forbidden, "old") => s3_error(403, "AccessDenied"),
            (Self::Empty, "old") => Response::new(200, EMPTY_LIST),
            (Self::Error, _) => failure(500, "InternalError", "the disk is on fire"),
            (Self::Forbidden, _) => failure(403, "Forbidden", "the account is locked"),
            (Self::Empty, _)
                if request.path.ends_with("/db") || request.path.ends_with("/keys") =>
            {
                object_not_found(&request.path)
            }
            (Self::Empty, _) => object_list("pxc.percona.com/v1", "List", &[]),
        }
    }
}

fn assert_needs(command: &[&str], reads: &[Read], is_good_news: fn(&Value) -> bool) {
    let estate = Estate::healthy([Layout::Manifest; 2], ForgeKind::Gitea);
    let args = [command, &["--context", "us"]].concat();
    let healthy = estate.run(&args);
    assert!(is_good_news(&healthy.json()), "{healthy:?}");

    let mut violations = Vec::new();
    for &read in reads {
        let (name, part) = read;
        let (_, server) = estate
            .servers()
            .into_iter()
            .find(|(other, _)| *other == name)
            .unwrap();
        for fault in [Fault::Error, Fault::Forbidden, Fault::Empty] {
            if fault == Fault::Empty && [RESTORES, LIFECYCLE_RULES].contains(&read) {
                continue;
            }
            server.intercept(move |request| {
                let is_broken = request.target.contains(part);
                is_broken.then(|| fault.respond(name, request))
            });

            if is_good_news(&estate.run(&args).json()) {
                violations.push((part, fault));
            }
            server.intercept(|_| None);
        }
    }
    assert_eq!(violations, []);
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
