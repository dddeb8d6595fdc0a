//! Benchmarks the commands that run while one incident of 100 or 1,000 clusters is merged.

use std::path::Path;
use std::process::{Command, Stdio};

use super::fleet::{Layout, OUTAGE, generate_repo, measure_kubectl};
use super::{git, measure, print_row};

/// The arguments of each command. None may change the repository, because each runs several times.
const COMMANDS: [&[&str]; 1] = [&["status"]];

const LAYOUTS: [(Layout, &str); 2] = [
    (Layout::RootPerCluster, "one root per cluster"),
    (Layout::OneRoot, "all clusters in one root"),
];

/// The number of clusters, and how often each command runs.
pub(super) const SIZES: [(usize, usize); 2] = [(100, 9), (1000, 5)];

pub(super) fn bench_commands(program: &str) {
    for (layout, description) in LAYOUTS {
        println!(
            "one merged incident, {description}; the baseline is kubectl kustomize of one cluster"
        );

        for (clusters, runs) in SIZES {
            let (_temp_dir, repo) = generate_repo(clusters, layout);
            merge_failover(&repo, program);

            let baseline = measure_kubectl(&repo, clusters);
            print_row(
                &format!("kubectl kustomize, one of {clusters}"),
                baseline,
                baseline,
            );
            for args in COMMANDS {
                print_row(
                    &format!("leeward {}, {clusters} clusters", args[0]),
                    measure(&repo, program, args, runs),
                    baseline,
                );
            }
        }
    }
}

/// Proposes a failover of all clusters, and merges it as a forge does.
pub(super) fn merge_failover(repo: &Path, program: &str) {
    merge_incident(repo, program, "outage", &OUTAGE);
}

pub(super) fn merge_incident(repo: &Path, program: &str, incident: &str, flags: &[&str]) {
    git::run(repo, &["config", "user.name", "bench"]);
    git::run(repo, &["config", "user.email", "bench@example.org"]);

    let status = Command::new(program)
        .args(["propose", "--all", "--incident", incident])
        .args(flags)
        .current_dir(repo)
        .stdout(Stdio::null())
        .status()
        .unwrap();
    assert!(status.success(), "propose: {status}");

    let branch = format!("leeward/{incident}/protect");
    git::run(repo, &["merge", "-q", "--no-ff", "--no-edit", &branch]);
    git::run(repo, &["repack", "-q", "-a", "-d"]);
}
