//! The output without `--details`: snapshots of one incident, and a limit on the length for many
//! clusters.

use std::collections::BTreeSet;

use crate::support::repo::{Run, TestRepo};

const PLAN: [&str; 6] = ["plan", "--all", "--storage", "minio-a", "--to", "minio-b"];

/// Runs leeward and formats the command, its output and its exit code like a terminal session.
fn transcript(repo: &TestRepo, line: &str) -> String {
    let args: Vec<&str> = line.split_whitespace().collect();
    let run = repo.leeward(&args);
    let stderr_label = if run.stderr.is_empty() {
        ""
    } else {
        "[stderr]\n"
    };

    format!(
        "$ leeward {line}\n{}{stderr_label}{}[exit code {}]\n",
        run.stdout, run.stderr, run.code
    )
}

#[test]
fn a_failover_from_plan_to_cleanup() {
    let repo = TestRepo::gitops();
    // A proposal names leeward's version, so its commit id changes with every release.
    let commit_id = regex::Regex::new(r"\b[0-9a-f]{7}\b").unwrap();
    let run = |line: &str| {
        commit_id
            .replace_all(&transcript(&repo, line), "[commit]")
            .into_owned()
    };

    insta::assert_snapshot!("plan", run("plan --storage minio-a"));
    insta::assert_snapshot!(
        "protect",
        run("propose --storage minio-a --cluster pxc-a/cluster1")
    );

    repo.fast_forward("leeward/minio-a-1122/protect");
    insta::assert_snapshot!("status", run("status"));
    insta::assert_snapshot!("resume_refused", run("propose --stage resume"));
    insta::assert_snapshot!(
        "resume",
        run("propose --stage resume --confirmed-backup full-1")
    );

    repo.fast_forward("leeward/minio-a-1122/resume");
    insta::assert_snapshot!("cleanup", run("propose --stage cleanup"));
}

#[test]
fn twelve_clusters_fit_in_25_lines_with_all_warnings() {
    let repo = TestRepo::gitops();
    // Add ten clusters to the two of the example repository.
    let root = repo.read("clusters/prod-a/pxc/kustomization.yaml");
    for number in 0..10 {
        let root = root.replace("pxc-a", &format!("pxc-{number}"));
        repo.write(&format!("clusters/c{number}/pxc/kustomization.yaml"), &root);
    }
    // Without any Flux objects, leeward assumes that all twelve folders are deployed.
    repo.git(&["rm", "-qr", "flux"]);
    repo.commit("a fleet");

    let run = repo.leeward(&PLAN);
    let lines = run.stdout.lines().count();
    assert!(run.code == 0 && lines <= 25, "{lines} lines: {run:?}");

    for part in [
        "Fail over backups of 12 clusters from minio-a to minio-b",
        " … and 9 more: daily, weekly → ",
        "\nNext: ",
    ] {
        assert!(run.stdout.contains(part), "{part}: {run:?}");
    }

    let detailed = repo.leeward_details(&PLAN);
    let warning_ids = |run: &Run| {
        let ids = run
            .stdout
            .lines()
            .filter_map(|line| line.strip_prefix("  warning   ")?.split_once(':'));
        ids.map(|(id, _)| id.to_owned()).collect::<BTreeSet<_>>()
    };

    assert_eq!(warning_ids(&run), warning_ids(&detailed));
    assert!(detailed.stdout.lines().count() > 500);

    // `propose` and `status` stay as short.
    for args in [
        &[
            "propose",
            "--all",
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
        ][..],
        &["status"],
    ] {
        let run = repo.leeward(args);
        let lines = run.stdout.lines().count();
        assert!(
            run.code == 0 && lines <= 25 && run.stdout.contains("\nNext: "),
            "{lines} lines: {run:?}"
        );
    }
}
