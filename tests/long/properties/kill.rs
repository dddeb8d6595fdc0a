//! Kills `leeward propose` at random moments, both while it creates a branch and while it updates
//! one.
//!
//! The repository must stay valid, and running the command again must give the same commit as an
//! uninterrupted run.

use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use crate::properties::proposal::{leeward_branches, snapshot_user_state};
use crate::run_without_suggestion_check;
use crate::support::exit_code::EXTERNAL;
use crate::support::random::{Random, first_seed};
use crate::support::repo::{Run, TestRepo, copy_dir, env_number};

/// The default number of killed runs. A run that finishes before the signal does not count.
const DEFAULT_KILLS: u64 = 15;
const PROPOSE: [&str; 7] = [
    "propose",
    "--cluster",
    "pxc-a/cluster1",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
];
const BRANCH: &str = "leeward/minio-a-1122/protect";
const RUN_TIMEOUT: Duration = Duration::from_mins(1);

/// A repository that each round copies, and the result of an uninterrupted run on it.
struct Baseline {
    repo: TestRepo,
    /// The commit of the branch before the run, if the branch exists.
    old_tip: Option<String>,
    new_tip: String,
    duration: Duration,
}

/// The number of rounds with each outcome.
#[derive(Debug, Default)]
struct KillCounts {
    killed: u64,
    /// Killed after the branch was updated.
    killed_after_update: u64,
    /// Killed after writing Git objects, but before the branch was updated.
    killed_while_writing: u64,
    /// Killed while holding the lock file of the branch.
    killed_while_locked: u64,
    /// Finished before the signal arrived.
    finished: u64,
    /// The second run gave the commit of the baseline.
    converged: u64,
}

#[derive(Debug, Clone, Copy)]
enum KillPoint {
    AfterStart(Duration),
    /// Measured from the moment when the first new Git object appears.
    AfterFirstWrite(Duration),
    /// As soon as the lock file of the branch exists.
    WhileLocked,
}

impl Baseline {
    fn without_branch() -> Self {
        Self::record(TestRepo::gitops())
    }

    /// The branch exists, but `main` has since changed a file that the branch edits.
    fn with_outdated_branch() -> Self {
        let repo = TestRepo::gitops();
        assert_eq!(repo.leeward(&PROPOSE).code, 0);
        repo.replace(
            "clusters/prod-a/pxc/kustomization.yaml",
            "resources:",
            "# Ours since March.\nresources:",
        );
        repo.commit("the base moves");
        Self::record(repo)
    }

    /// Runs the command to its end on a copy of `repo`.
    fn record(repo: TestRepo) -> Self {
        let tip = |repo: &TestRepo| leeward_branches(repo).into_iter().map(|(_, id)| id).next();
        let old_tip = tip(&repo);
        let scratch = copy_repo(&repo);
        let start = Instant::now();
        assert_eq!(
            run_without_suggestion_check(&mut scratch.leeward_command(&PROPOSE)).code,
            0
        );

        let duration = start.elapsed();
        let new_tip = tip(&scratch).unwrap();
        assert_ne!(old_tip.as_ref(), Some(&new_tip));

        Self {
            repo,
            old_tip,
            new_tip,
            duration,
        }
    }
}

fn copy_repo(repo: &TestRepo) -> TestRepo {
    let duplicate = TestRepo::empty();
    std::fs::remove_dir_all(duplicate.path()).unwrap();
    copy_dir(&repo.path(), &duplicate.path());
    duplicate
}

fn kill_and_rerun(random: &mut Random, baseline: &Baseline, counts: &mut KillCounts) {
    let repo = copy_repo(&baseline.repo);
    let before = snapshot_user_state(&repo);
    let objects_before = count_objects(&repo);

    let mut child = spawn_propose(&repo);
    let kill_point = pick_kill_point(random, baseline);
    let is_alive = wait_for_kill_point(&mut child, kill_point, &repo);
    if is_alive {
        child.kill().unwrap();
    }
    let status = child.wait().unwrap();
    let is_killed = !status.success();

    let tip = leeward_branches(&repo).into_iter().map(|(_, id)| id).next();
    assert_repository_valid(&repo, baseline, tip.as_ref());
    assert!(
        before == snapshot_user_state(&repo),
        "{kill_point:?}: the work tree, the index or a ref of the user changed"
    );

    let lock = branch_lock_path(&repo);
    let is_branch_updated = tip.as_ref() == Some(&baseline.new_tip);
    counts.finished += u64::from(!is_killed);
    counts.killed += u64::from(is_killed);
    counts.killed_after_update += u64::from(is_killed && is_branch_updated);
    counts.killed_while_writing +=
        u64::from(is_killed && !is_branch_updated && count_objects(&repo) > objects_before);

    if lock.exists() {
        counts.killed_while_locked += 1;
        // libgit2 creates a branch as a hard link to the lock file, then removes the lock file.
        // After a kill between these two steps, the next run has nothing to write and does not need
        // the lock.
        if !is_branch_updated {
            remove_lock_as_hinted(&repo, &lock);
        }
    }

    let rerun = repo.leeward(&PROPOSE);
    assert_eq!(rerun.code, 0, "{kill_point:?}: {}", rerun.stderr);
    assert_eq!(
        leeward_branches(&repo),
        [(BRANCH.to_owned(), baseline.new_tip.clone())]
    );

    counts.converged += 1;
}

fn branch_lock_path(repo: &TestRepo) -> PathBuf {
    repo.path().join(format!(".git/refs/heads/{BRANCH}.lock"))
}

fn spawn_propose(repo: &TestRepo) -> Child {
    let mut command = repo.leeward_command(&PROPOSE);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap()
}

fn pick_kill_point(random: &mut Random, baseline: &Baseline) -> KillPoint {
    match random.below(3) {
        0 => {
            let thousandths = u32::try_from(random.below(1000)).unwrap();
            KillPoint::AfterStart(baseline.duration.mul_f64(f64::from(thousandths) / 1000.0))
        }
        1 => KillPoint::AfterFirstWrite(Duration::from_micros(
            u64::try_from(random.below(12_000)).unwrap(),
        )),
        _ => KillPoint::WhileLocked,
    }
}

/// Waits for the kill point, and returns false if the process exits first. It spins, because a
/// sleep would miss the lock.
fn wait_for_kill_point(child: &mut Child, kill_point: KillPoint, repo: &TestRepo) -> bool {
    let start = Instant::now();
    let lock = branch_lock_path(repo);
    let objects_before = count_objects(repo);
    let mut first_write: Option<Instant> = None;
    let mut polls = 0_u32;
    while start.elapsed() < RUN_TIMEOUT {
        let is_reached = match kill_point {
            KillPoint::AfterStart(time) => start.elapsed() >= time,
            KillPoint::AfterFirstWrite(delay) => {
                if first_write.is_none() && count_objects(repo) > objects_before {
                    first_write = Some(Instant::now());
                }
                first_write.is_some_and(|first_write| first_write.elapsed() >= delay)
            }
            KillPoint::WhileLocked => lock.exists(),
        };

        if is_reached {
            return true;
        }

        // Check for an exit only now and then, to keep the loop fast.
        polls += 1;
        if polls.is_multiple_of(64) && child.try_wait().unwrap().is_some() {
            return false;
        }
    }

    panic!("the run does not end")
}

/// Counts the files in the object database, including temporary ones.
fn count_objects(repo: &TestRepo) -> usize {
    let folders = std::fs::read_dir(repo.path().join(".git/objects")).unwrap();
    let folders: Vec<PathBuf> = folders.map(|entry| entry.unwrap().path()).collect();
    // An entry that is not a directory is a single file.
    folders
        .iter()
        .map(|path| std::fs::read_dir(path).map_or(1, Iterator::count))
        .sum()
}

/// Asserts that `git fsck` passes, that the branch is at its old or new commit, and that nothing
/// else is locked.
fn assert_repository_valid(repo: &TestRepo, baseline: &Baseline, tip: Option<&String>) {
    let fsck = repo.try_git(&["fsck", "--strict", "--no-dangling"]);
    let messages = [fsck.stdout, fsck.stderr].concat();
    assert!(
        fsck.status.success() && messages.is_empty(),
        "{}",
        String::from_utf8_lossy(&messages)
    );
    assert!(
        tip == baseline.old_tip.as_ref() || tip == Some(&baseline.new_tip),
        "{tip:?}"
    );

    let mut locks = Vec::new();
    collect_locks(&repo.path().join(".git"), &mut locks);
    let branch_lock = branch_lock_path(repo);
    assert!(locks.iter().all(|lock| *lock == branch_lock), "{locks:?}");
}

fn collect_locks(folder: &Path, locks: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            collect_locks(&path, locks);
        } else if path
            .extension()
            .is_some_and(|extension| extension == "lock")
        {
            locks.push(path);
        }
    }
}

/// Checks that the next run reports the stale lock file, and runs the `rm` command from its hint.
fn remove_lock_as_hinted(repo: &TestRepo, lock: &Path) {
    let Run { code, stderr, .. } = repo.leeward(&PROPOSE);
    assert_eq!(code, EXTERNAL, "{stderr}");
    assert!(
        stderr.contains(&format!(
            "is locked by `{}`",
            lock.canonicalize().unwrap().display()
        )),
        "{stderr}"
    );

    let hint = stderr
        .lines()
        .find_map(|line| line.strip_prefix("hint: "))
        .unwrap();
    assert!(hint.starts_with("rm "), "{hint}");

    let status = repo
        .command("sh")
        .args(["-c", hint])
        .current_dir(repo.path())
        .status()
        .unwrap();

    assert!(status.success() && !lock.exists(), "{hint}");
}

#[test]
fn a_killed_run_leaves_a_valid_repository_and_the_next_one_converges() {
    let rounds = env_number("LEEWARD_LAWS_KILLS").unwrap_or(DEFAULT_KILLS);
    let baselines = [Baseline::without_branch(), Baseline::with_outdated_branch()];
    let mut random = Random::new(env_number("LEEWARD_LAWS_SEED").unwrap_or(first_seed() + 5));
    let mut counts = KillCounts::default();
    while counts.killed < rounds {
        println!("{counts:?}");
        // Alternate between the baselines. `converged` counts the completed rounds.
        let baseline = &baselines[usize::try_from(counts.converged % 2).unwrap()];
        kill_and_rerun(&mut random, baseline, &mut counts);
        assert!(
            counts.finished <= 2 * rounds,
            "too few runs can be killed: {counts:?}"
        );
    }

    println!("{rounds} rounds: {counts:?}");
    assert_eq!(counts.converged, counts.killed + counts.finished);
}
