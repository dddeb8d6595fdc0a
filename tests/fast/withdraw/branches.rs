//! Tests `leeward withdraw` without a forge. It deletes the local and the remote proposal branch,
//! unless the proposal is merged or has another person's commits. `forge/withdraw.rs` tests the
//! closing of pull requests.

use serde_json::json;

use crate::support::colleague::commit_and_push;
use crate::support::exit_code::{EXTERNAL, REFUSED, USAGE};
use crate::support::repo::{Run, TestRepo};
use crate::support::script::write_script;

const BRANCH: &str = "leeward/minio-a-1122/protect";
const WITHDRAW: [&str; 2] = ["withdraw", "minio-a-1122"];

/// Proposes a failover of all clusters on [`BRANCH`].
fn propose(repo: &TestRepo, flags: &[&str]) -> Run {
    let failover = [
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--no-sign",
    ];
    repo.leeward(&[&failover, flags].concat())
}

/// Returns the commit id of a branch on the remote. Panics if the branch does not exist.
#[track_caller]
fn remote_tip(repo: &TestRepo, branch: &str) -> String {
    let listing = repo.git(&["ls-remote", "origin", &format!("refs/heads/{branch}")]);
    let (commit, _name) = listing.split_once('\t').unwrap();
    commit.to_owned()
}

/// Returns the repository and the commit id of the proposal.
fn repo_with_pushed_proposal() -> (TestRepo, String) {
    let repo = TestRepo::gitops();
    repo.add_remote("origin");
    assert_eq!(propose(&repo, &["--push"]).code, 0);

    let commit = remote_tip(&repo, BRANCH);
    (repo, commit)
}

fn has_remote_branch(repo: &TestRepo) -> bool {
    !repo
        .git(&["ls-remote", "origin", &format!("refs/heads/{BRANCH}")])
        .is_empty()
}

fn has_local_branch(repo: &TestRepo) -> bool {
    !repo.git(&["branch", "--list", BRANCH]).is_empty()
}

/// Asserts the exit code and the exact content of both output streams.
#[track_caller]
fn assert_run(run: &Run, code: i32, stdout: &str, stderr: &str) {
    assert_eq!(
        (run.code, run.stdout.as_str(), run.stderr.as_str()),
        (code, stdout, stderr)
    );
}

#[test]
fn deletes_the_local_and_remote_branch_and_a_rerun_changes_nothing() {
    let (repo, commit) = repo_with_pushed_proposal();
    // Uncommitted work must survive. Only the refs of the proposal may change.
    repo.write("unsaved.md", "a draft\n");
    repo.write(
        "leeward.yaml",
        &format!("{}# half an edit\n", repo.read("leeward.yaml")),
    );
    repo.git(&["add", "leeward.yaml"]);
    let unrelated_files = |repo: &TestRepo| {
        let mut files = repo.snapshot();
        files.retain(|path, _| {
            !path.to_string_lossy().contains("leeward/") && !path.ends_with("packed-refs")
        });
        files
    };

    let before = unrelated_files(&repo);
    let removed = format!(
        "removed   {BRANCH} here and on origin, was {}\nNext: leeward plan --storage minio-a\n",
        &commit[..7]
    );
    assert_run(&repo.leeward(&WITHDRAW), 0, &removed, "");
    assert!(!has_remote_branch(&repo));
    assert!(!has_local_branch(&repo));
    assert_eq!(unrelated_files(&repo), before);

    let nothing = format!(
        "nothing to withdraw: no open proposal on {BRANCH} here or on origin\nNext: leeward status\n"
    );
    assert_run(&repo.leeward(&WITHDRAW), 0, &nothing, "");
    assert_eq!(unrelated_files(&repo), before);

    // The same proposal can be made again.
    assert_eq!(propose(&repo, &["--push"]).code, 0);
    assert_eq!(remote_tip(&repo, BRANCH), commit);
}

#[test]
fn keeps_a_remote_branch_with_a_manual_commit() {
    let (repo, _) = repo_with_pushed_proposal();
    let manual_commit = commit_and_push(&repo, BRANCH, "NOTE.md", "by a person\n");
    let before = repo.snapshot();

    let run = repo.leeward(&WITHDRAW);
    let hint = format!(
        "git push --atomic --force-with-lease={BRANCH}:{manual_commit} origin {manual_commit}:refs/heads/kept-leeward-minio-a-1122-protect :refs/heads/{BRANCH}"
    );
    let message = format!(
        "error: somebody else made commit {} `edit NOTE.md` on `{BRANCH}`\nhint: {hint}\n",
        &manual_commit[..7]
    );

    assert_run(&run, REFUSED, "", &message);
    assert_eq!(remote_tip(&repo, BRANCH), manual_commit);
    assert_eq!(repo.snapshot(), before);

    // The hint saves the commit under another branch name, and then the withdrawal succeeds.
    Run::from_command(&mut repo.shell_command(&hint)).success();
    assert_eq!(repo.leeward(&WITHDRAW).code, 0);
    assert!(!has_remote_branch(&repo));
    assert!(!has_local_branch(&repo));
    assert_eq!(
        remote_tip(&repo, "kept-leeward-minio-a-1122-protect"),
        manual_commit
    );
}

#[test]
fn keeps_a_local_branch_with_an_amended_or_unpushed_commit() {
    for args in [&["--amend", "--no-edit"][..], &["-m", "mine"]] {
        let (repo, commit) = repo_with_pushed_proposal();
        repo.git(&["switch", "-q", BRANCH]);
        repo.write("NOTE.md", "by a person\n");
        repo.git(&["add", "-A"]);
        repo.git(&[&["commit", "-q"], args].concat());
        let local_commit = repo.git(&["rev-parse", "HEAD"]);
        repo.git(&["switch", "-q", "main"]);

        let run = repo.leeward(&WITHDRAW);
        assert_eq!(run.code, REFUSED, "{run:?}");
        assert!(
            run.stderr.contains(&format!(
                "somebody else made commit {} ",
                &local_commit[..7]
            )),
            "{run:?}"
        );
        assert!(run.stderr.ends_with(&format!(
            "hint: git branch -m {BRANCH} kept-leeward-minio-a-1122-protect\n"
        )));
        assert_eq!(remote_tip(&repo, BRANCH), commit);
        assert_eq!(repo.git(&["rev-parse", BRANCH]), local_commit);
    }
}

#[test]
fn keeps_a_branch_that_is_checked_out() {
    let (repo, commit) = repo_with_pushed_proposal();
    repo.git(&["switch", "-q", BRANCH]);
    let work_tree = repo.path().canonicalize().unwrap();
    let message = format!(
        "error: branch `{BRANCH}` is checked out in `{0}`\nhint: git -C {0} switch --detach\n",
        work_tree.display()
    );
    assert_run(&repo.leeward(&WITHDRAW), REFUSED, "", &message);
    assert_eq!(remote_tip(&repo, BRANCH), commit);
    assert_eq!(repo.git(&["rev-parse", BRANCH]), commit);
}

#[test]
fn a_checked_out_proposal_does_not_count_as_merged_without_a_remote() {
    let repo = TestRepo::gitops();
    assert_eq!(propose(&repo, &[]).code, 0);

    repo.git(&["switch", "-q", BRANCH]);
    // Without arguments, leeward prints an overview that includes the incidents.
    for args in [&["status"][..], &[]] {
        let run = repo.leeward(args);
        assert!(
            run.stdout.contains("protect, proposed")
                && run.stdout.contains("leeward preview --head "),
            "{run:?}"
        );
    }

    let run = repo.leeward(&WITHDRAW);
    assert!(
        run.code == REFUSED
            && run
                .stderr
                .starts_with(&format!("error: branch `{BRANCH}` is checked out in ")),
        "{run:?}"
    );

    // Follow the hint and try again.
    repo.git(&["switch", "-q", "--detach"]);
    assert_eq!(repo.leeward(&WITHDRAW).code, 0);
    assert!(!has_local_branch(&repo));
}

#[test]
fn without_a_target_the_next_plan_asks_for_a_bucket_in_each_format() {
    let repo = TestRepo::gitops();
    repo.git(&["rm", "-q", "leeward.yaml"]);
    repo.commit("Remove the targets");
    let withdraw_buffer = |format| {
        let propose = "propose --storage minio-a --action buffer --size 1Gi --incident full";
        let args: Vec<&str> = propose.split(' ').collect();
        repo.leeward(&args).success();
        repo.leeward(&["withdraw", "full", "--format", format])
    };

    let text = withdraw_buffer("text").stdout;
    let report = withdraw_buffer("json").json();

    let next = report["next"].as_str().unwrap();
    assert!(next.contains("--bucket BUCKET"), "{next}");
    assert!(text.ends_with(&format!("Next: {next}\n")), "{text}");
}

#[test]
fn a_mistyped_incident_lists_the_open_proposals() {
    let repo = TestRepo::gitops();
    assert_eq!(propose(&repo, &[]).code, 0);
    assert_eq!(
        repo.leeward(&[
            "propose",
            "--cluster",
            "pxc-b/cluster1",
            "--storage",
            "minio-a",
            "--to",
            "nas"
        ])
        .code,
        0
    );

    let nothing = "nothing to withdraw: no open proposal on leeward/minio-a1122-2/protect here\n  \
                   open      minio-a-1122-2, minio-a-1122\nNext: leeward withdraw minio-a-1122-2\n";
    assert_run(
        &repo.leeward(&["withdraw", "minio-a1122-2"]),
        0,
        nothing,
        "",
    );

    // A merged proposal is not listed.
    repo.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122-2/protect"]);
    let run = repo.leeward(&["withdraw", "minio-a1122-2", "--format", "json"]);
    let report = run.json();
    assert_eq!(
        (&report["open"], &report["next"]),
        (
            &json!(["minio-a-1122"]),
            &"leeward withdraw minio-a-1122".into()
        )
    );
}

#[test]
fn a_merged_stage_cannot_be_withdrawn_but_the_next_proposed_one_can() {
    let (repo, _) = repo_with_pushed_proposal();
    repo.git(&["merge", "-q", "--ff-only", BRANCH]);
    repo.git(&["push", "-q", "origin", "main"]);
    let merged = "error: stage protect of `minio-a-1122` is merged into origin/main: only a failback takes it back, once a backup has succeeded on `minio-a`\n\
                  hint: leeward verify --incident minio-a-1122 --test-backup --test-storage minio-a\n";
    assert_run(&repo.leeward(&WITHDRAW), REFUSED, "", merged);

    let resume = [
        "propose",
        "--incident=minio-a-1122",
        "--stage=resume",
        "--confirmed-backup=manual-1",
    ];

    assert_eq!(
        repo.leeward(&[&resume[..], &["--cluster=pxc-a/cluster1"]].concat())
            .code,
        0
    );
    assert_run(
        &repo.leeward(&[&WITHDRAW[..], &["--stage", "protect"]].concat()),
        REFUSED,
        "",
        merged,
    );

    // Without `--stage`, only the unmerged stage is withdrawn.
    let run = repo.leeward(&[&WITHDRAW[..], &["--format", "json"]].concat());
    let mut report = run.json();
    assert_eq!(run.code, 0, "{run:?}");
    // The commit id varies. `take` leaves `null` in its place for the comparison below.
    assert!(report["commit"].take().is_string(), "{run:?}");

    let expected = json!({
        "version": 1,
        "kind": "Withdrawal",
        "incident": "minio-a-1122",
        "stage": "resume",
        "branch": "leeward/minio-a-1122/resume",
        "commit": null,
        "local": "removed",
        "remote": {"name": "origin", "branch": "absent"},
        "pull_request": null,
        "next": "leeward status",
        "next_step": {
            "args": ["leeward", "status"],
            "input": null,
            "writes": [],
            "placeholders": [],
        },
    });

    assert_eq!(report, expected);
    assert!(has_local_branch(&repo));
    assert_eq!(
        repo.leeward(&[&WITHDRAW[..], &["--stage", "resume"]].concat())
            .code,
        0
    );
}

#[test]
fn a_squashed_branch_counts_as_merged_until_it_gets_a_new_proposal() {
    let (repo, commit) = repo_with_pushed_proposal();
    repo.git(&["merge", "-q", "--squash", BRANCH]);
    repo.commit("squashed");
    repo.git(&["push", "-q", "origin", "main"]);

    let run = repo.leeward(&WITHDRAW);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert_eq!(remote_tip(&repo, BRANCH), commit, "{run:?}");
    assert!(
        run.stderr
            .starts_with("error: stage protect of `minio-a-1122` is merged into origin/main"),
        "{run:?}"
    );

    // Another retention changes the files, so the branch has an unmerged commit again.
    assert_eq!(propose(&repo, &["--push", "--retention", "3"]).code, 0);
    assert_eq!(repo.leeward(&WITHDRAW).code, 0);
    assert!(!has_remote_branch(&repo));
}

#[test]
fn a_cleanup_proposal_can_be_withdrawn_although_it_has_no_incident_file() {
    let repo = TestRepo::gitops();
    let run = |args: &[&str]| assert_eq!(repo.leeward(args).code, 0, "{args:?}");
    run(&[
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ]);

    repo.git(&["merge", "-q", "--ff-only", BRANCH]);
    run(&[
        "propose",
        "--incident",
        "minio-a-1122",
        "--stage",
        "resume",
        "--confirmed-backup",
        "manual-1",
    ]);

    repo.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/resume"]);
    run(&["propose", "--stage", "cleanup"]);

    let run = repo.leeward(&WITHDRAW);
    assert!(
        run.stdout
            .starts_with("removed   leeward/minio-a-1122/cleanup here, was "),
        "{run:?}"
    );

    // Only merged stages are left now.
    let run = repo.leeward(&WITHDRAW);
    assert!(
        run.code == REFUSED
            && run
                .stderr
                .contains("stage resume of `minio-a-1122` is merged into main"),
        "{run:?}"
    );
}

#[test]
fn names_the_commit_that_broke_a_file_of_the_branch() {
    let (repo, _) = repo_with_pushed_proposal();
    repo.git(&["switch", "-q", "--detach", BRANCH]);
    repo.write(
        "clusters/prod-a/pxc/recovery/minio-a-1122/incident.yaml",
        "apiVersion: leeward/v1\nid: [\n",
    );
    let manual_commit = repo.commit("oops");
    repo.git(&["push", "-q", "origin", &format!("HEAD:refs/heads/{BRANCH}")]);
    repo.git(&["switch", "-q", "main"]);

    let run = repo.leeward(&WITHDRAW);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert_eq!(remote_tip(&repo, BRANCH), manual_commit, "{run:?}");
    assert!(
        run.stderr.contains(&format!(
            "somebody else made commit {} `oops`",
            &manual_commit[..7]
        )),
        "{run:?}"
    );
}

#[test]
fn a_concurrent_push_is_not_deleted() {
    let (repo, _) = repo_with_pushed_proposal();

    // A wrapper around git pushes from another clone just before leeward deletes the branch.
    let bare = repo.temp_dir().join("origin.git");
    let other = repo.temp_dir().join("other");
    repo.git(&[
        "clone",
        "-q",
        "-b",
        BRANCH,
        bare.to_str().unwrap(),
        other.to_str().unwrap(),
    ]);

    repo.git(&[
        "-C",
        other.to_str().unwrap(),
        "commit",
        "-q",
        "--allow-empty",
        "-m",
        "just now",
    ]);

    let manual_commit = repo.git(&["-C", other.to_str().unwrap(), "rev-parse", "HEAD"]);
    let shims = repo.temp_dir().join("shims");
    std::fs::create_dir(&shims).unwrap();
    let exec_path = repo.git(&["--exec-path"]);
    let wrapper = format!(
        "case \" $* \" in *' push '*) '{exec_path}/git' -C '{}' push -q origin HEAD >&2;; esac\nexec '{exec_path}/git' \"$@\"",
        other.display()
    );
    write_script(&shims.join("git"), &wrapper);
    let path = format!("{}:/usr/bin:/bin", shims.display());
    let run = repo.leeward_with_env(&WITHDRAW, &[("PATH", &path)]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stderr.contains(&format!(
            "somebody else made commit {} `just now`",
            &manual_commit[..7]
        )),
        "{run:?}"
    );
    assert_eq!(remote_tip(&repo, BRANCH), manual_commit);
    assert!(has_local_branch(&repo));
}

#[test]
fn deletes_the_local_branch_if_there_is_no_remote() {
    let repo = TestRepo::gitops();
    assert_eq!(propose(&repo, &[]).code, 0);

    let commit = repo.git(&["rev-parse", "--short=7", BRANCH]);
    let removed =
        format!("removed   {BRANCH} here, was {commit}\nNext: leeward plan --storage minio-a\n");
    assert_run(&repo.leeward(&WITHDRAW), 0, &removed, "");
    assert!(!has_local_branch(&repo));
}

#[test]
fn deletes_the_local_branch_at_once_and_the_remote_one_when_it_is_reachable() {
    let (repo, commit) = repo_with_pushed_proposal();
    let bare = repo.temp_dir().join("origin.git");
    let moved = repo.temp_dir().join("away.git");
    std::fs::rename(&bare, &moved).unwrap();
    let run = repo.leeward(&WITHDRAW);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(!has_local_branch(&repo), "{run:?}");
    assert!(
        run.stderr
            .starts_with(&format!("error: `{BRANCH}` may still be on `origin`: ")),
        "{run:?}"
    );
    assert!(
        run.stderr.ends_with("\nhint: run the command again\n"),
        "{run:?}"
    );

    std::fs::rename(&moved, &bare).unwrap();
    assert_eq!(remote_tip(&repo, BRANCH), commit);

    let removed = format!(
        "removed   {BRANCH} on origin, was {}\nNext: leeward plan --storage minio-a\n",
        &commit[..7]
    );
    assert_run(&repo.leeward(&WITHDRAW), 0, &removed, "");
    assert!(!has_remote_branch(&repo));
}

#[test]
fn does_not_suggest_deleting_a_remote_branch_that_it_could_not_fetch() {
    let (repo, commit) = repo_with_pushed_proposal();
    let deny = repo.temp_dir().join("deny");
    write_script(&deny, "echo 'Permission denied (publickey).' >&2\nexit 1");
    repo.git(&["config", "remote.origin.uploadpack", deny.to_str().unwrap()]);

    let run = repo.leeward(&WITHDRAW);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    // The remote branch may have another person's commits, so no `git push` may be suggested.
    assert!(!run.stderr.contains("--force-with-lease"), "{run:?}");
    assert!(
        run.stderr
            .ends_with("\nhint: give Git access to the remote, then run the command again\n"),
        "{run:?}"
    );

    repo.git(&["config", "--unset", "remote.origin.uploadpack"]);
    assert_eq!(remote_tip(&repo, BRANCH), commit);
}

#[test]
fn refuses_an_invalid_or_missing_incident_id() {
    let repo = TestRepo::gitops();
    repo.assert_refuses(
        &["withdraw", "Minio A"],
        REFUSED,
        "error: incident id `Minio A` is not a DNS label of at most 24 characters\nhint: leeward status\n",
    );
    assert_eq!(repo.leeward(&["withdraw"]).code, USAGE);
}
