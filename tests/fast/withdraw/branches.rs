//! `withdraw` where no forge is: the branch goes from here and from the remote, and whatever is somebody else's stays.

use serde_json::{Value, json};

use crate::git::push::world::program;
use crate::propose::push::{BRANCH, propose, remote, tip};
use crate::support::repo::{Run, World};

/// What is typed.
const WITHDRAW: [&str; 2] = ["withdraw", "minio-a-1122"];

/// Returns a repository with a remote that has the usual proposal, and the commit of that.
fn published() -> (World, String) {
    let world = remote();
    assert_eq!(propose(&world, &["--push"]).code, 0);
    let commit = tip(&world, BRANCH);
    (world, commit)
}

/// Commits a file on the remote's branch, as somebody else, and returns the id.
fn person(world: &World, message: &str) -> String {
    world.git(&["fetch", "-q", "origin"]);
    world.git(&["switch", "-q", "--detach", &format!("origin/{BRANCH}")]);
    world.write("NOTE.md", "by a person\n");
    let commit = world.commit(message);
    world.git(&["push", "-q", "origin", &format!("HEAD:refs/heads/{BRANCH}")]);
    world.git(&["switch", "-q", "main"]);
    commit
}

/// Returns whether the branch is here.
fn is_here(world: &World) -> bool {
    !world.git(&["branch", "--list", BRANCH]).is_empty()
}

#[track_caller]
fn assert_run(run: &Run, code: i32, stdout: &str, stderr: &str) {
    assert_eq!((run.code, run.stdout.as_str(), run.stderr.as_str()), (code, stdout, stderr));
}

#[test]
fn removes_the_branch_here_and_there_and_nothing_the_second_time() {
    let (world, commit) = published();
    world.write("unsaved.md", "a draft\n");
    world.write("leeward.yaml", &format!("{}# half an edit\n", world.read("leeward.yaml")));
    world.git(&["add", "leeward.yaml"]);
    let own = |world: &World| {
        let mut files = world.snapshot();
        files.retain(|path, _| !path.to_string_lossy().contains("leeward/") && !path.ends_with("packed-refs"));
        files
    };
    let before = own(&world);
    let removed =
        format!("removed   {BRANCH} here and on origin, was {}\nNext: leeward plan --storage minio-a\n", &commit[..7]);
    assert_run(&world.leeward(&WITHDRAW), 0, &removed, "");
    assert_eq!((tip(&world, BRANCH), is_here(&world)), (String::new(), false));
    assert_eq!(own(&world), before);
    let nothing =
        format!("nothing to withdraw: no open proposal on {BRANCH} here or on origin\nNext: leeward status\n");
    assert_run(&world.leeward(&WITHDRAW), 0, &nothing, "");
    assert_eq!(own(&world), before);
    // The same proposal can be made again.
    assert_eq!(propose(&world, &["--push"]).code, 0);
    assert_eq!(tip(&world, BRANCH), commit);
}

#[test]
fn leaves_a_branch_that_somebody_else_committed_to() {
    let (world, _) = published();
    let theirs = person(&world, "a note");
    let before = world.snapshot();
    let run = world.leeward(&WITHDRAW);
    let hint = format!(
        "git push --atomic --force-with-lease={BRANCH}:{theirs} origin {theirs}:refs/heads/kept-leeward-minio-a-1122-protect :refs/heads/{BRANCH}"
    );
    let fact = format!("error: somebody else made commit {} `a note` on `{BRANCH}`\nhint: {hint}\n", &theirs[..7]);
    assert_run(&run, 3, "", &fact);
    assert_eq!((tip(&world, BRANCH), world.snapshot()), (theirs.clone(), before));
    // The hint keeps what they did, and the rest goes.
    let mut shell = world.command("sh");
    assert!(shell.current_dir(world.repo()).args(["-c", &hint]).status().unwrap().success());
    assert_eq!(world.leeward(&WITHDRAW).code, 0);
    assert_eq!((tip(&world, BRANCH), is_here(&world)), (String::new(), false));
    assert_eq!(tip(&world, "kept-leeward-minio-a-1122-protect"), theirs);
}

#[test]
fn leaves_a_commit_that_somebody_amended_or_made_here_alone() {
    for words in [&["--amend", "--no-edit"][..], &["-m", "mine"]] {
        let (world, commit) = published();
        world.git(&["switch", "-q", BRANCH]);
        world.write("NOTE.md", "by a person\n");
        world.git(&["add", "-A"]);
        world.git(&[&["commit", "-q"], words].concat());
        let mine = world.git(&["rev-parse", "HEAD"]);
        world.git(&["switch", "-q", "main"]);
        let run = world.leeward(&WITHDRAW);
        assert_eq!(run.code, 3, "{run:?}");
        assert!(run.stderr.contains(&format!("somebody else made commit {} ", &mine[..7])), "{run:?}");
        assert!(run.stderr.ends_with(&format!("hint: git branch -m {BRANCH} kept-leeward-minio-a-1122-protect\n")));
        assert_eq!((tip(&world, BRANCH), world.git(&["rev-parse", BRANCH])), (commit, mine));
    }
}

#[test]
fn leaves_a_branch_that_is_checked_out() {
    let (world, commit) = published();
    world.git(&["switch", "-q", BRANCH]);
    let at = world.repo().canonicalize().unwrap();
    let fact =
        format!("error: branch `{BRANCH}` is checked out in `{0}`\nhint: git -C {0} switch --detach\n", at.display());
    assert_run(&world.leeward(&WITHDRAW), 3, "", &fact);
    assert_eq!((tip(&world, BRANCH), world.git(&["rev-parse", BRANCH])), (commit.clone(), commit));
}

#[test]
fn a_proposal_that_is_looked_at_is_not_merged_without_a_remote_either() {
    let world = World::gitops();
    assert_eq!(propose(&world, &[]).code, 0);
    world.git(&["switch", "-q", BRANCH]);
    for status in [&["status"][..], &[]] {
        let run = world.leeward(status);
        assert!(run.stdout.contains("protect, proposed") && run.stdout.contains("leeward preview --head "), "{run:?}");
    }
    let run = world.leeward(&WITHDRAW);
    assert!(
        run.code == 3 && run.stderr.starts_with(&format!("error: branch `{BRANCH}` is checked out in ")),
        "{run:?}"
    );
    // What the hint says, and once more.
    world.git(&["switch", "-q", "--detach"]);
    assert_eq!((world.leeward(&WITHDRAW).code, is_here(&world)), (0, false));
}

#[test]
fn a_mistyped_name_is_answered_with_the_open_proposals() {
    let world = World::gitops();
    assert_eq!(propose(&world, &[]).code, 0);
    assert_eq!(
        world.leeward(&["propose", "--cluster", "pxc-b/cluster1", "--storage", "minio-a", "--to", "nas"]).code,
        0
    );
    let nothing = "nothing to withdraw: no open proposal on leeward/minio-a1122-2/protect here\n  \
                   open      minio-a-1122-2, minio-a-1122\nNext: leeward withdraw minio-a-1122-2\n";
    assert_run(&world.leeward(&["withdraw", "minio-a1122-2"]), 0, nothing, "");
    // What is merged is none.
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122-2/protect"]);
    let run = world.leeward(&["withdraw", "minio-a1122-2", "--format", "json"]);
    let answer: Value = serde_json::from_str(&run.stdout).unwrap();
    assert_eq!((&answer["open"], &answer["next"]), (&json!(["minio-a-1122"]), &"leeward withdraw minio-a-1122".into()));
}

#[test]
fn what_is_merged_is_no_proposal_any_more() {
    let (world, _) = published();
    world.git(&["merge", "-q", "--ff-only", BRANCH]);
    world.git(&["push", "-q", "origin", "main"]);
    let merged = "error: stage protect of `minio-a-1122` is merged into origin/main: only another proposal takes it back\n\
                  hint: leeward propose --incident minio-a-1122 --stage failback\n";
    assert_run(&world.leeward(&WITHDRAW), 3, "", merged);
    let resume = ["propose", "--incident=minio-a-1122", "--stage=resume", "--confirmed-backup=manual-1"];
    assert_eq!(world.leeward(&[&resume[..], &["--cluster=pxc-a/cluster1"]].concat()).code, 0);
    assert_run(&world.leeward(&[&WITHDRAW[..], &["--stage", "protect"]].concat()), 3, "", merged);
    // Only the stage that is not merged goes.
    let run = world.leeward(&[&WITHDRAW[..], &["--format", "json"]].concat());
    let mut answer: Value = serde_json::from_str(&run.stdout).unwrap();
    assert_eq!((run.code, answer["commit"].take().is_string()), (0, true), "{run:?}");
    let want = json!({
        "version": 1, "kind": "Withdrawal", "incident": "minio-a-1122", "stage": "resume",
        "branch": "leeward/minio-a-1122/resume", "commit": null, "local": "removed",
        "remote": {"name": "origin", "branch": "absent"}, "pull_request": null, "next": "leeward status",
        "next_step": {"args": ["leeward", "status"], "input": null, "writes": [], "placeholders": []},
    });
    assert_eq!(answer, want);
    assert!(is_here(&world));
    assert_eq!(world.leeward(&[&WITHDRAW[..], &["--stage", "resume"]].concat()).code, 0);
}

#[test]
fn the_branch_of_a_squashed_merge_is_no_proposal_until_it_proposes_again() {
    let (world, commit) = published();
    world.git(&["merge", "-q", "--squash", BRANCH]);
    world.commit("squashed");
    world.git(&["push", "-q", "origin", "main"]);
    let run = world.leeward(&WITHDRAW);
    assert_eq!((run.code, tip(&world, BRANCH)), (3, commit), "{run:?}");
    assert!(run.stderr.starts_with("error: stage protect of `minio-a-1122` is merged into origin/main"), "{run:?}");
    assert_eq!(propose(&world, &["--push", "--retention", "3"]).code, 0);
    assert_eq!((world.leeward(&WITHDRAW).code, tip(&world, BRANCH)), (0, String::new()));
}

#[test]
fn the_last_stage_leaves_no_incident_and_is_a_proposal_all_the_same() {
    let world = World::gitops();
    let run = |words: &[&str]| assert_eq!(world.leeward(words).code, 0, "{words:?}");
    run(&["propose", "--cluster", "pxc-a/cluster1", "--storage", "minio-a", "--to", "minio-b"]);
    world.git(&["merge", "-q", "--ff-only", BRANCH]);
    run(&["propose", "--incident", "minio-a-1122", "--stage", "resume", "--confirmed-backup", "manual-1"]);
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/resume"]);
    run(&["propose", "--stage", "cleanup"]);
    let run = world.leeward(&WITHDRAW);
    assert!(run.stdout.starts_with("removed   leeward/minio-a-1122/cleanup here, was "), "{run:?}");
    let run = world.leeward(&WITHDRAW);
    assert!(run.code == 3 && run.stderr.contains("stage resume of `minio-a-1122` is merged into main"), "{run:?}");
}

#[test]
fn names_the_commit_that_broke_a_file_of_the_branch() {
    let (world, _) = published();
    world.git(&["switch", "-q", "--detach", BRANCH]);
    world.write("clusters/prod-a/pxc/recovery/minio-a-1122/incident.yaml", "apiVersion: leeward/v1\nid: [\n");
    let theirs = world.commit("oops");
    world.git(&["push", "-q", "origin", &format!("HEAD:refs/heads/{BRANCH}")]);
    world.git(&["switch", "-q", "main"]);
    let run = world.leeward(&WITHDRAW);
    assert_eq!((run.code, tip(&world, BRANCH)), (3, theirs.clone()), "{run:?}");
    assert!(run.stderr.contains(&format!("somebody else made commit {} `oops`", &theirs[..7])), "{run:?}");
}

#[test]
fn a_push_in_the_middle_is_not_taken_along() {
    let (world, _) = published();
    // Somebody pushes after leeward read the branch and before it removes it.
    let bare = world.top().join("remote.git");
    let other = world.top().join("other");
    world.git(&["clone", "-q", "-b", BRANCH, bare.to_str().unwrap(), other.to_str().unwrap()]);
    world.git(&["-C", other.to_str().unwrap(), "commit", "-q", "--allow-empty", "-m", "just now"]);
    let theirs = world.git(&["-C", other.to_str().unwrap(), "rev-parse", "HEAD"]);
    let shims = world.top().join("shims");
    std::fs::create_dir(&shims).unwrap();
    let real = world.git(&["--exec-path"]);
    let script = format!(
        "case \" $* \" in *' push '*) '{real}/git' -C '{}' push -q origin HEAD >&2;; esac\nexec '{real}/git' \"$@\"",
        other.display()
    );
    program(&shims.join("git"), &script);
    let path = format!("{}:/usr/bin:/bin", shims.display());
    let run = world.leeward_with(&WITHDRAW, &[("PATH", &path)]);
    assert_eq!(run.code, 3, "{run:?}");
    assert!(run.stderr.contains(&format!("somebody else made commit {} `just now`", &theirs[..7])), "{run:?}");
    assert_eq!((tip(&world, BRANCH), is_here(&world)), (theirs, true));
}

#[test]
fn does_what_it_can_without_a_remote_or_where_that_is_gone() {
    let world = World::gitops();
    assert_eq!(propose(&world, &[]).code, 0);
    let commit = world.git(&["rev-parse", "--short=7", BRANCH]);
    let removed = format!("removed   {BRANCH} here, was {commit}\nNext: leeward plan --storage minio-a\n");
    assert_run(&world.leeward(&WITHDRAW), 0, &removed, "");
    assert!(!is_here(&world));

    let (world, commit) = published();
    let bare = world.top().join("remote.git");
    let away = world.top().join("away.git");
    std::fs::rename(&bare, &away).unwrap();
    let run = world.leeward(&WITHDRAW);
    assert_eq!((run.code, is_here(&world)), (4, false), "{run:?}");
    assert!(run.stderr.starts_with(&format!("error: `{BRANCH}` may still be on `origin`: ")), "{run:?}");
    assert!(run.stderr.ends_with("\nhint: run the command again\n"), "{run:?}");
    std::fs::rename(&away, &bare).unwrap();
    assert_eq!(tip(&world, BRANCH), commit);
    let removed = format!("removed   {BRANCH} on origin, was {}\nNext: leeward plan --storage minio-a\n", &commit[..7]);
    assert_run(&world.leeward(&WITHDRAW), 0, &removed, "");
    assert_eq!(tip(&world, BRANCH), "");
}

#[test]
fn refuses_what_is_no_incident() {
    let world = World::gitops();
    world.refuses(
        &["withdraw", "Minio A"],
        3,
        "error: incident id `Minio A` is not a DNS label of at most 24 characters\nhint: leeward status\n",
    );
    assert_eq!(world.leeward(&["withdraw"]).code, 2);
}
