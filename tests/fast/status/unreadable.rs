//! Tests `leeward status` with broken incident files, branches and builds. It must report each
//! problem and still list the other incidents.
//!
//! The fixture has a merged failover of `pxc-a/cluster1`. `OVERLAY` is the folder that it added,
//! with a patch and an `incident.yaml`.

use crate::support::exit_code::REFUSED;
use crate::support::repo::TestRepo;
use crate::support::status::{
    OVERLAY, PROTECT_BRANCH, StatusRow, assert_status, repo_with_merged_proposal, status_rows,
};

#[test]
fn an_invalid_incident_file_is_reported_as_unreadable() {
    let repo = repo_with_merged_proposal();
    repo.replace(
        &format!("{OVERLAY}/incident.yaml"),
        "stage: \"protect\"",
        "stage: \"later\"",
    );
    repo.commit("odd stage");
    let message = format!("`{OVERLAY}/incident.yaml` cannot be read: ");

    for flags in [
        &[][..],
        &["--cluster", "pxc-a/cluster1"],
        &["--cluster", "clusters/prod-a/pxc:pxc-a/cluster1"],
    ] {
        let rows = status_rows(&repo, flags, REFUSED);
        assert_eq!(rows.len(), 1, "{flags:?} {rows:?}");
        assert_eq!(rows[0].state.as_str(), "unreadable", "{flags:?} {rows:?}");
        assert!(rows[0].message.starts_with(&message), "{rows:?}");
    }

    assert_eq!(status_rows(&repo, &["--cluster", "pxc-b/cluster1"], 0), []);

    // A readable copy on a proposal branch neither hides the problem nor adds a row.
    let create_resume_branch = [
        "switch",
        "-q",
        "-c",
        "leeward/minio-a-1122/resume",
        PROTECT_BRANCH,
    ];
    repo.git(&create_resume_branch);
    repo.replace(
        &format!("{OVERLAY}/incident.yaml"),
        "stage: \"protect\"",
        "stage: \"resume\"",
    );
    repo.commit("proposed");
    repo.git(&["switch", "-q", "main"]);

    assert_eq!(status_rows(&repo, &[], REFUSED).len(), 1);
}

#[test]
fn an_overlay_with_a_missing_empty_or_foreign_incident_file_is_unreadable() {
    let missing = "it is missing or empty, but its overlay is still there";
    // `None` deletes the file. An empty `reason` accepts any explanation.
    for (text, reason) in [
        (None, missing),
        (Some(""), missing),
        (Some("\n"), missing),
        (Some("hello: world\n"), ""),
        (
            Some("apiVersion: leeward/v2\nkind: Incident\nid: minio-a-1122\n"),
            "written by a newer leeward",
        ),
    ] {
        let repo = repo_with_merged_proposal();
        let file = format!("{OVERLAY}/incident.yaml");
        match text {
            Some(text) => repo.write(&file, text),
            None => std::fs::remove_file(repo.path().join(&file)).unwrap(),
        }

        repo.commit("by hand");
        for has_branch in [true, false] {
            if !has_branch {
                repo.git(&["branch", "-q", "-D", PROTECT_BRANCH]);
            }

            let rows = status_rows(&repo, &[], REFUSED);
            assert_eq!(rows.len(), 1, "{text:?} {rows:?}");
            assert_eq!(rows[0].state.as_str(), "unreadable", "{text:?} {rows:?}");

            let message = format!("`{file}` cannot be read: ");
            assert!(
                rows[0].message.starts_with(&message) && rows[0].message.contains(reason),
                "{text:?} {rows:?}"
            );
            assert_eq!(rows[0].next, format!("git log -p -- {file}"));
        }

        // The unreadable file also blocks another proposal for this cluster.
        let second_failover = [
            "propose",
            "--cluster",
            "pxc-a/cluster1",
            "--storage",
            "minio-b-daily",
            "--to",
            "nas",
        ];

        let run = repo.leeward(&second_failover);
        assert_eq!(run.code, REFUSED, "{run:?}");
        assert!(
            run.stderr.contains(&format!("failed to read `{file}`")),
            "{run:?}"
        );
    }
}

#[test]
fn the_incident_of_a_removed_cluster_is_listed_while_its_overlay_exists() {
    let repo = repo_with_merged_proposal();
    repo.write(
        "clusters/prod-a/pxc/kustomization.yaml",
        "kind: Kustomization\nresources: []\n",
    );
    repo.commit("cluster removed");
    let message = "in main since ID; `clusters/prod-a/pxc` no longer has this cluster";
    assert_status(&repo, "cluster-gone", message, "-");

    repo.git(&["rm", "-q", "-r", "clusters/prod-a"]);
    repo.commit("root removed");
    let status = repo.leeward(&["status", "--format", "json"]).json();
    assert_eq!(status["incidents"], serde_json::json!([]));
}

#[test]
fn an_unreadable_file_fails_the_run_but_other_incidents_are_listed() {
    let repo = repo_with_merged_proposal();
    repo.write(
        "clusters/prod-b/pxc/recovery/odd/incident.yaml",
        "apiVersion: leeward/v1\nkind: Incident\nid: 7\n",
    );
    repo.commit("odd");

    let run = repo.leeward(&["status"]);
    assert_eq!(run.code, REFUSED, "{run:?}");
    let message = "`clusters/prod-b/pxc/recovery/odd/incident.yaml` cannot be read: ";
    assert!(
        run.stderr.starts_with(&format!("error: {message}")),
        "{run:?}"
    );
    assert!(
        run.stderr
            .ends_with("hint: git log -- clusters/prod-b/pxc/recovery/odd/incident.yaml\n"),
        "{run:?}"
    );

    assert!(
        run.stdout.contains("\nminio-a-1122  pxc-a/cluster1 ") && run.stdout.contains("\nodd "),
        "{run:?}"
    );

    // With `--repo`, the hint names the repository too.
    let path = repo.path();
    let run = repo.leeward(&["status", "--repo", path.to_str().unwrap()]);
    let hint = format!(
        "hint: git -C {} log -- clusters/prod-b/pxc/recovery/odd/incident.yaml\n",
        path.display()
    );
    assert!(run.stderr.ends_with(&hint), "{run:?}");

    let next = "git log -p -- clusters/prod-b/pxc/recovery/odd/incident.yaml";
    let rows = status_rows(&repo, &[], REFUSED);
    let states: Vec<&str> = rows.iter().map(|row| row.state.as_str()).collect();
    assert_eq!(states, ["unreadable", "in-base"]);
    assert_eq!(rows[0].next, next);
    assert_eq!(
        status_rows(&repo, &["--cluster", "pxc-a/cluster1"], 0).len(),
        1
    );
}

#[test]
fn an_unreadable_branch_is_a_warning_and_other_incidents_are_listed() {
    let repo = repo_with_merged_proposal();
    repo.git(&["switch", "-q", "-c", "leeward/odd/protect"]);
    repo.write(
        "clusters/prod-b/pxc/recovery/odd/incident.yaml",
        "apiVersion: leeward/v1\nkind: Incident\nid: 7\n",
    );
    repo.commit("odd");
    repo.git(&["switch", "-q", "main"]);

    let run = repo.leeward(&["status"]);
    run.assert_clean_exit();
    assert!(
        run.stdout
            .contains("  warning   branch-unreadable: branch `leeward/odd/protect` cannot be read"),
        "{run:?}"
    );
    assert!(
        run.stdout.contains("\nminio-a-1122  pxc-a/cluster1 "),
        "{run:?}"
    );
}

#[test]
fn a_failed_build_is_reported_and_its_incident_is_listed() {
    let repo = repo_with_merged_proposal();
    repo.write(
        "clusters/prod-a/pxc/kustomization.yaml",
        "kind: Kustomization\nresources: [gone.yaml]\n",
    );
    repo.commit("broken");

    let run = repo.leeward(&["status"]);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stderr.starts_with(
            "error: `clusters/prod-a/pxc` does not build, so leeward cannot tell what is in effect there: "
        ),
        "{run:?}"
    );
    assert!(
        run.stdout.contains("\nminio-a-1122  pxc-a/cluster1 "),
        "{run:?}"
    );

    let message = "in main since ID; cannot tell whether it is in effect: `clusters/prod-a/pxc` does not build";
    let expected = StatusRow::new(
        "effect-unknown",
        message,
        "leeward build clusters/prod-a/pxc",
    );

    assert_eq!(status_rows(&repo, &[], REFUSED), [expected]);
}

#[test]
fn refuses_a_missing_repository_or_revision() {
    let repo = TestRepo::gitops();
    let elsewhere = repo.temp_dir().join("elsewhere");
    std::fs::create_dir(&elsewhere).unwrap();

    let run = repo.leeward(&["status", "--repo", elsewhere.to_str().unwrap()]);
    assert_eq!((run.code, run.stdout.as_str()), (REFUSED, ""), "{run:?}");

    let run = repo.leeward(&["status", "--base", "nope"]);
    assert_eq!((run.code, run.stdout.as_str()), (REFUSED, ""), "{run:?}");
    assert!(
        run.stderr
            .starts_with("error: failed to resolve revision `nope`\n"),
        "{run:?}"
    );
}
