//! The `merged` check asks whether the base branch contains the change. It must handle merges,
//! squashes, rebases, reverts and manual edits.
//!
//! The fixture is the incident `minio-a-1122`, a failover of `pxc-a/cluster1` from `minio-a` to
//! `minio-b`, in Git and on a fake API server. In expected output, `OURS` is the proposal's commit
//! and `MERGE` is the merge commit.

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED};
use crate::support::merged_incident::{IncidentFixture, PROTECT_BRANCH};

/// The `merged` check as the text report shows it.
#[derive(Debug, PartialEq)]
struct PrintedCheck {
    exit_code: i32,
    /// The outcome, name and message, with wrapped lines joined.
    line: String,
    hint: String,
}

fn merged_check(fixture: &IncidentFixture) -> PrintedCheck {
    let run = fixture.verify(&["--wait-timeout", "0", "--incident", "minio-a-1122"]);
    assert_eq!(run.stderr, "");

    // `merged` comes right after the summary line. Its continuation lines and its hint are
    // indented.
    let mut lines = run.stdout.lines().skip(1);
    let mut message = lines.next().unwrap_or_default().to_owned();
    let mut hint = String::new();
    for line in lines.take_while(|line| line.starts_with("                        ")) {
        match line.trim().strip_prefix("hint: ") {
            Some(text) => text.clone_into(&mut hint),
            None => message = format!("{message} {}", line.trim()),
        }
    }

    PrintedCheck {
        exit_code: run.code,
        line: message,
        hint,
    }
}

#[test]
fn a_default_run_only_reads_and_its_details_list_every_check() {
    let mut fixture = IncidentFixture::applied();
    fixture.repo.enable_details();
    let run = fixture.verify(&["--wait-timeout", "0"]);
    let expected = "\
5 of 7 checks passed, 2 cannot tell
passed       merged     OURS is in main (merge MERGE)
passed       applied    Flux `Kustomization flux-system/pxc-a` applied main@sha1:MERGE at 10:14:07
passed       intended   the cluster has `spec.backup` as in Git: 6 storages, 3 schedules,
                        point-in-time recovery off
passed       observed   crVersion 1.19.0, observedGeneration 2 = generation, cluster ready
cannot tell  secret     not checked: `pxc-a/minio-b-credentials`
                        hint: --secrets metadata
passed       collector  `cluster1-pitr` is gone: point-in-time recovery is off
cannot tell  backup     no backup was made on `minio-b-daily`, `minio-b-weekly` since the change at
                        2026-11-22T10:00:00Z
                        hint: --test-backup
Next: leeward verify --incident minio-a-1122 --kubeconfig ../kubeconfig --test-backup
";

    assert_eq!(
        (
            run.code,
            fixture.mask_commit_ids(&run.stdout).as_str(),
            run.error_text()
        ),
        (EXTERNAL, expected, "")
    );
    assert_eq!(fixture.api.writes(), Vec::<String>::new());
    // Without `--secrets`, no Secret is requested.
    assert!(!fixture.api.received("/secrets/"));
}

#[test]
fn an_unmerged_change_causes_no_api_request() {
    let fixture = IncidentFixture::proposed();
    let run = fixture.verify(&[]);
    let ours = fixture
        .repo
        .git(&["rev-parse", "--short=7", PROTECT_BRANCH]);
    let expected = format!(
        "\
0 of 1 check passed, 1 waiting
waiting      merged     {ours} of `leeward/minio-a-1122/protect` is not in main, as of the last
                        fetch
                        hint: merge its pull request, then: git fetch
Next: leeward verify --incident minio-a-1122 --kubeconfig ../kubeconfig --fetch
"
    );

    assert_eq!(
        (run.code, run.stdout, run.stderr.as_str()),
        (FOUND, expected, "")
    );
    assert!(!fixture.api.received("GET"));
}

#[test]
fn a_squashed_or_rebased_change_counts_like_a_merged_one() {
    let mut squashed = IncidentFixture::proposed();
    squashed.repo.enable_details();
    squashed
        .repo
        .git(&["merge", "-q", "--squash", PROTECT_BRANCH]);
    squashed.repo.git(&["commit", "-q", "-m", "Failover (#7)"]);
    let id = squashed.repo.git(&["rev-parse", "--short=7", "main"]);
    squashed.repo.git(&["branch", "-q", "-D", PROTECT_BRANCH]);

    assert_eq!(
        merged_check(&squashed).line,
        format!("passed       merged     it is in main since {id}")
    );

    let mut rebased = IncidentFixture::proposed();
    rebased.repo.enable_details();
    rebased.repo.write("docs/other.md", "x\n");
    rebased.repo.commit("another commit");
    rebased.repo.git(&["cherry-pick", PROTECT_BRANCH]);
    let id = rebased.repo.git(&["rev-parse", "--short=7", "main"]);
    rebased.repo.write("docs/other.md", "y\n");
    rebased.repo.commit("and another");

    assert_eq!(
        merged_check(&rebased).line,
        format!("passed       merged     it is in main since {id}")
    );
}

#[test]
fn a_reverted_change_fails_and_names_the_revert() {
    let fixture = IncidentFixture::applied();
    fixture
        .repo
        .git(&["revert", "--no-edit", "-m", "1", "HEAD"]);
    let id = fixture.repo.git(&["rev-parse", "--short=7", "main"]);
    let line = format!(
        "failed       merged     it was in main, but {id} `Revert \"Merge the failover\"` removed it"
    );
    let expected = PrintedCheck {
        exit_code: FOUND,
        line,
        hint: format!("git show {id}"),
    };

    assert_eq!(merged_check(&fixture), expected);

    fixture.repo.git(&["branch", "-q", "-D", PROTECT_BRANCH]);
    assert_eq!(
        merged_check(&fixture),
        expected,
        "the check does not need the branch"
    );
}

#[test]
fn a_reverted_incident_is_suggested_if_none_is_open() {
    let fixture = IncidentFixture::applied();
    fixture
        .repo
        .git(&["revert", "--no-edit", "-m", "1", "HEAD"]);
    let run = fixture.verify(&["--wait-timeout", "0"]);
    let expected = "error: no incident is in the base or on a branch of leeward; these were merged and removed again: `minio-a-1122`\nhint: --incident minio-a-1122\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.error_text()),
        (REFUSED, "", expected)
    );
}

#[test]
fn an_empty_incident_file_is_an_error_and_not_a_revert() {
    let fixture = IncidentFixture::applied();
    let file = "clusters/prod-a/pxc/recovery/minio-a-1122/incident.yaml";
    fixture.repo.write(file, "");
    fixture.repo.commit("emptied");
    let expected = format!(
        "error: `{file}` cannot be read: it is missing or empty, but its overlay is still there\nhint: git log -p -- {file}\n"
    );

    for flags in [
        &["--wait-timeout", "0"][..],
        &["--wait-timeout", "0", "--incident", "minio-a-1122"],
    ] {
        let run = fixture.verify(flags);
        assert_eq!(
            (run.code, run.stdout.as_str(), run.error_text()),
            (REFUSED, "", expected.as_str()),
            "{flags:?}"
        );
    }
}

#[test]
fn the_incident_that_supersedes_another_is_verified() {
    let fixture = IncidentFixture::applied();
    let second_failover = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-b-daily",
        "--to",
        "nas",
    ];

    let run = fixture
        .repo
        .leeward_with_env(&second_failover, &[("LEEWARD_NOW", "2026-11-23T10:00:00Z")]);
    assert_eq!(run.code, 0, "{run:?}");

    fixture.repo.git(&[
        "merge",
        "-q",
        "--ff-only",
        "leeward/minio-b-daily-1123/protect",
    ]);
    let run = fixture.verify_once(&[]);

    assert!(
        run.stdout.contains("\"incident\": \"minio-b-daily-1123\""),
        "{run:?}"
    );

    let run = fixture.verify(&["--wait-timeout", "0", "--incident", "minio-a-1122"]);
    let expected = "error: incident `minio-a-1122` is superseded: `minio-b-daily-1123` moved the backups again\nhint: --incident minio-b-daily-1123\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.error_text()),
        (REFUSED, "", expected)
    );
}

#[test]
fn a_shallow_clone_does_not_guess_the_merge_commit() {
    let mut fixture = IncidentFixture::applied();
    fixture.repo.enable_details();
    for number in 0..3 {
        fixture.repo.write("docs/later.md", &format!("{number}\n"));
        fixture.repo.commit("later");
    }

    let url = format!("file://{}", fixture.repo.path().display());
    let shallow = fixture.repo.temp_dir().join("shallow");
    fixture.repo.git(&[
        "clone",
        "-q",
        "--depth",
        "2",
        &url,
        &shallow.display().to_string(),
    ]);

    let run = fixture.verify(&["--wait-timeout", "0", "--repo", "../shallow"]);
    let first_check = run.stdout.lines().nth(1).unwrap_or_default();
    let expected = "passed       merged     it is in origin/main; this clone does not have the commit that merged it";
    assert_eq!(first_check, expected, "{run:?}");

    // Revert the merge. A fetch of depth 1 then has neither the merge nor the revert.
    fixture
        .repo
        .git(&["revert", "--no-edit", "-m", "1", "HEAD~3"]);
    fixture.repo.write("docs/later.md", "end\n");
    fixture.repo.commit("later");
    fixture.repo.git(&[
        "-C",
        &shallow.display().to_string(),
        "fetch",
        "-q",
        "--depth",
        "1",
    ]);

    let run = fixture.verify(&[
        "--wait-timeout",
        "0",
        "--repo",
        "../shallow",
        "--incident",
        "minio-a-1122",
    ]);

    assert_eq!(
        run.code, REFUSED,
        "the clone has no trace of the incident: {run:?}"
    );
}

#[test]
fn an_overlay_that_the_kustomization_no_longer_includes_fails() {
    let fixture = IncidentFixture::applied();
    let path = "clusters/prod-a/pxc/kustomization.yaml";
    let text = fixture.repo.read(path);
    let kept_lines: Vec<&str> = text
        .lines()
        .filter(|line| !line.contains("components") && !line.contains("recovery/"))
        .collect();
    fixture.repo.write(path, &(kept_lines.join("\n") + "\n"));
    fixture.repo.commit("tidy up");
    let expected = "failed       merged     its files are in main, but `clusters/prod-a/pxc/kustomization.yaml` no longer includes them";
    let hint =
        "leeward propose --incident minio-a-1122 --cluster clusters/prod-a/pxc:pxc-a/cluster1";

    assert_eq!(
        merged_check(&fixture),
        PrintedCheck {
            exit_code: FOUND,
            line: expected.to_owned(),
            hint: hint.to_owned()
        }
    );

    let args: Vec<&str> = hint.split(' ').skip(1).collect();
    let run = fixture.repo.leeward(&args);
    assert_eq!(run.code, 0, "the suggested command works: {run:?}");
}

#[test]
fn unrelated_later_commits_do_not_affect_the_checks() {
    let mut fixture = IncidentFixture::applied();
    fixture.repo.enable_details();
    fixture.repo.write("docs/later.md", "x\n");
    let later = fixture.repo.commit("later");
    fixture.apply(&later);
    let run = fixture.verify(&["--wait-timeout", "0"]);
    // After the summary, each line starts with the outcome and the name of a check.
    let first_checks: Vec<Vec<&str>> = run
        .stdout
        .lines()
        .skip(1)
        .take(3)
        .map(|line| line.split_whitespace().take(2).collect())
        .collect();

    assert_eq!(
        first_checks,
        [
            ["passed", "merged"],
            ["passed", "applied"],
            ["passed", "intended"]
        ]
    );
}

#[test]
fn a_patch_that_was_partly_removed_by_hand_fails() {
    let fixture = IncidentFixture::applied();
    let patch = "clusters/prod-a/pxc/recovery/minio-a-1122/backup-patch.yaml";
    fixture.repo.write(
        patch,
        "- op: replace\n  path: /spec/backup/pitr/enabled\n  value: false\n",
    );
    let edit = fixture.repo.commit("point-in-time recovery off is enough");
    fixture.apply(&edit);
    let run = fixture.verify_once(&[]);
    let report = run.json();
    let expected = serde_json::json!([
        {
            "name": "merged",
            "outcome": "failed",
            "fact": "its files are in main, but the build has no schedule `daily-minio-a-1122`, to which `daily` was moved",
            "hint": "git log -p -- clusters/prod-a/pxc/recovery/minio-a-1122",
        },
    ]);

    assert_eq!(run.code, FOUND, "{run:?}");
    assert_eq!(report["checks"], expected, "{run:?}");
}
