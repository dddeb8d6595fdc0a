//! Benchmarks the cleanup of two chained failovers, for 50 and 200 clusters in one root.

use std::path::PathBuf;

use tempfile::TempDir;

use super::fleet::{self, Layout};
use super::merged_incident::{merge_failover, merge_incident};
use super::{git, measure, print_row, write};

pub(super) const SIZES: [usize; 2] = [50, 200];
const RUNS: usize = 3;

/// The flags of a failover away from the target of the first one.
const SECOND_OUTAGE: &str = "--storage minio-b-daily --to minio-c --endpoint https://minio.c.example \
    --bucket pxc --region us-east-1 --credentials-secret minio-c";

pub(super) fn bench_chained_incidents(program: &str) {
    println!("cleanup of two chained incidents in one root; the baseline is the smaller size");
    let mut baseline = None;

    for clusters in SIZES {
        let (_temp_dir, repo) = generate_repo(clusters, program);
        let args = ["plan", "--incident", "second", "--stage", "cleanup"];
        let cleanup = measure(&repo, program, &args, RUNS);

        let name = format!("leeward plan, {clusters} clusters");
        print_row(&name, cleanup, *baseline.get_or_insert(cleanup));
    }
}

pub(super) fn generate_repo(clusters: usize, program: &str) -> (TempDir, PathBuf) {
    let (temp_dir, repo) = fleet::generate_repo(clusters, Layout::OneRoot);

    // With point-in-time recovery, each cluster would need a confirmed backup before the cleanup.
    let path = repo.join("base/pxc/cluster.yaml");
    let manifest = std::fs::read_to_string(&path).unwrap();
    write(
        &path,
        &manifest.replace("pitr:\n      enabled: true", "pitr:\n      enabled: false"),
    );
    git::run(&repo, &["commit", "-q", "-a", "-m", "Stop the binlogs"]);

    merge_failover(&repo, program);
    let flags: Vec<&str> = SECOND_OUTAGE.split(' ').collect();
    merge_incident(&repo, program, "second", &flags);
    (temp_dir, repo)
}
