//! Tests leeward against real components that run as plain processes: Kubernetes, Flux, Argo CD,
//! Gitea, S3 servers, MySQL and the PXC operator. The tests in [`node`] also run real pods.
//!
//! Run them with `tests/real/run`, which installs the programs and isolates the network. A plain
//! `cargo test` leaves them out. To add a test, write a function that takes a `&Testbed` and list it
//! in [`groups`].

mod accounts;
mod advance;
mod argocd_recovery;
mod backup_retry;
mod backups;
mod check;
mod controllers;
mod copy_binlogs;
mod copy_damage;
mod copy_manifests;
mod copy_script;
mod copy_services;
mod copy_site;
mod copy_two_sites;
mod deployers;
mod diagnose_cluster;
mod direct;
mod fidelity;
mod generated_files;
mod gitlab_ci;
mod groups;
mod guards;
mod harness;
mod helm_charts;
mod incident;
mod key_delivery;
mod keys;
mod moved_objects;
mod node;
mod parallel;
mod preview;
mod pull_request;
mod remote_bases;
mod replay;
mod requirement;
mod restore;
mod s3_clients;
mod sites;
mod smoke;
mod storage;
mod stores;
#[path = "../support/mod.rs"]
mod support;
mod testbed;
mod verify_applied;
mod verify_failures;

fn main() -> std::process::ExitCode {
    harness::run(groups::GROUPS)
}
