//! What somebody took out of the base by hand: `status` and `preview` say what breaks, and how to go on.

use serde_json::Value;

use super::{PROTECT, assert_standing, done, incidents, merged, proposed, squash, squashed};
use crate::support::repo::{Run, World};

/// What follows where backups went back.
const DIAGNOSE: &str = "leeward diagnose --cluster pxc-a/cluster1";

/// Returns what a run says of reverted stages: the fact and the hint.
fn reverted(run: &Run) -> Vec<[String; 2]> {
    let answer: Value = serde_json::from_str(&run.stdout).unwrap();
    let of = answer["findings"].as_array().unwrap().iter().filter(|finding| finding["id"] == "stage-reverted");
    of.map(|finding| ["fact", "hint"].map(|field| finding[field].as_str().unwrap_or_default().to_owned())).collect()
}

/// Returns what is said of the base now.
fn said(world: &World) -> Vec<[String; 2]> {
    reverted(&world.leeward(&["status", "--format", "json"]))
}

/// Returns what is said before a branch with one more revert is merged, and merges it.
fn revert(world: &World, commit: &str) -> Vec<[String; 2]> {
    world.git(&["switch", "-q", "-c", "undo"]);
    world.git(&["revert", "--no-edit", commit]);
    let live = format!("{}/overlays/live/prod-a.yaml", env!("CARGO_MANIFEST_DIR"));
    let run = world.leeward(&["preview", "--base", "main", "--live", &live, "--format", "json"]);
    assert_eq!((run.code, run.stderr.as_str()), (1, ""), "{run:?}");
    world.git(&["switch", "-q", "main"]);
    world.git(&["merge", "-q", "--ff-only", "undo"]);
    world.git(&["branch", "-q", "-d", "undo"]);
    reverted(&run)
}

#[test]
fn a_reverted_incident_is_told_of_with_its_branch_and_for_a_month_without() {
    let world = merged();
    let harm = "pxc-a/cluster1 without recovery `minio-a-1122`: `daily`, `weekly` back up to `minio-a` again, which \
                failed; point-in-time recovery goes back to `minio-a-binlogs`: its binlogs end at the outage, and no \
                backup starts on any storage while it does not answer";
    assert_eq!(revert(&world, "HEAD"), [[harm, DIAGNOSE]]);
    assert_eq!(said(&world), [[harm, ""]]);
    let fact = "leeward/minio-a-1122/protect was merged, but is no longer in main; ID `Revert \"backup: failover of pxc-a/cluster1 from minio-a to minio-b, stage protect\"` removed it";
    assert_standing(&world, "taken-out", fact, DIAGNOSE);
    world.git(&["branch", "-q", "-D", PROTECT]);
    let fact = "it was in main; ID `Revert \"backup: failover of pxc-a/cluster1 from minio-a to minio-b, stage protect\"` removed it";
    assert_standing(&world, "taken-out", fact, DIAGNOSE);
    let run = world.leeward_with(&["status", "--format", "json"], &[("LEEWARD_NOW", "2026-12-23T10:00:00Z")]);
    assert_eq!(incidents(&run), Vec::<Value>::new());
}

#[test]
fn a_squashed_incident_that_was_reverted_is_told_of_too() {
    let world = proposed();
    squash(&world, PROTECT);
    world.git(&["revert", "--no-edit", "HEAD"]);
    let fact = "leeward/minio-a-1122/protect was merged, but is no longer in main; ID `Revert \"squashed\"` removed it";
    assert_standing(&world, "taken-out", fact, DIAGNOSE);
    assert!(said(&world)[0][0].contains("no backup starts on any storage"));
}

#[test]
fn an_incident_whose_backups_moved_on_since_breaks_nothing() {
    let world = merged();
    world.git(&["revert", "--no-edit", "HEAD"]);
    let again = ["propose", "--cluster", "pxc-a/cluster1", "--storage", "minio-a", "--to", "minio-b"];
    done(&world.leeward(&again));
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122-2/protect"]);
    assert_eq!(said(&world), Vec::<[String; 2]>::new());
    let run = world.leeward(&["status", "--format", "json"]);
    let ids: Vec<Value> = incidents(&run).iter().map(|one| one["incident"].clone()).collect();
    assert_eq!(ids, ["minio-a-1122-2"], "the first is over");
}

#[test]
fn an_incident_that_was_cleaned_up_is_over_whatever_becomes_of_point_in_time_recovery() {
    let world = merged();
    for stage in ["resume", "cleanup"] {
        squashed(&world, stage);
        world.git(&["branch", "-q", "-D", &format!("leeward/minio-a-1122/{stage}")]);
    }
    world.replace("base/pxc/cluster.yaml", "pitr:\n      enabled: true", "pitr:\n      enabled: false");
    world.commit("no binlogs");
    let run = world.leeward(&["status", "--format", "json"]);
    assert_eq!((reverted(&run), incidents(&run)), (Vec::new(), Vec::new()));
}

#[test]
fn a_reverted_second_stage_leaves_the_first() {
    let world = merged();
    let resume = ["propose", "--incident", "minio-a-1122", "--stage", "resume", "--confirmed-backup", "manual-1"];
    done(&world.leeward(&resume));
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/resume"]);
    assert_eq!(said(&world), Vec::<[String; 2]>::new());
    let harm = "pxc-a/cluster1 without stage resume of `minio-a-1122`: point-in-time recovery is off, so nothing after \
                the last full backup can be restored";
    assert_eq!(revert(&world, "HEAD"), [[harm, "leeward status --incident minio-a-1122 --base main"]]);
    assert_eq!(said(&world), [[harm, ""]]);
    let fact = "in main since ID; ID `Revert \"backup: failover of pxc-a/cluster1 from minio-a to minio-b, stage resume\"` took stage resume out";
    assert_standing(&world, "in-base", fact, "leeward verify --incident minio-a-1122 --test-backup");
}
