//! What the operator's own retention deletes at each stage of an incident, with schedules that really run. Both storages work all
//! the time, so that what the operator deletes is gone at once, with its data.

use std::thread::ScopedJoinHandle;

use serde_json::Value;

use super::night::OBJECTS;
use super::scene::{BUCKET, Scene, Schedule};
use crate::bed::Bed;
use crate::minio::Setup;
use crate::operated::bench::{RUN, is_of, name};
use crate::percona::{CLUSTER, START};
use crate::room::until;

/// They meet every minute. One keeps one good backup, the other two.
const SCHEDULES: [Schedule; 2] = [("daily", "* * * * *", 1), ("weekly", "*/1 * * * *", 2)];

/// A stage, how often both schedules run in it, and what is left then: of `daily` on A and on B, of `weekly` on A and on B.
/// A backup is called by the stage that it was made in.
type Row = (&'static str, usize, [&'static str; 4]);
const BEFORE: Row = ("before", 2, ["before", "", "before before", ""]);
const PROTECT: Row = ("protect", 2, ["before", "protect", "before before", "protect protect"]);
const RESUME: Row = ("resume", 1, ["before", "resume", "before before", "protect resume"]);
const FAILBACK: Row = ("failback", 1, ["failback", "resume", "before failback", "protect resume"]);
const CLEANUP: Row = ("cleanup", 1, ["cleanup", "", "failback cleanup", ""]);

/// A backup that a schedule made and that succeeded.
struct Good {
    stage: &'static str,
    /// Its place in a row.
    column: usize,
    backup: Value,
    /// Where its data begins in the bucket.
    path: String,
}

pub(crate) fn the_operator_prunes_no_good_backup_too_many_at_any_stage(bed: &Bed) {
    let scene = Scene::set(bed, ["pruned-a", "pruned-b"], Setup::default(), &SCHEDULES);
    let config = scene.bench.percona.cluster.kubeconfig().display().to_string();
    let merge = |stage: &str| scene.merged(scene.proposed(&["--stage", stage, "--kubeconfig", &config]));
    let mut made = Vec::new();
    let database = sets(&scene);
    runs(&scene, &mut made, BEFORE);
    scene.merged(scene.proposed(&["--storage", "minio-a", "--to", "minio-b"]));
    runs(&scene, &mut made, PROTECT);
    scene.bench.gone(&format!("{CLUSTER}-pitr"));
    merge("resume");
    // What proves A; no schedule made it, so it stays.
    scene.good_night("at-home");
    runs(&scene, &mut made, RESUME);
    merge("failback");
    runs(&scene, &mut made, FAILBACK);
    leave(&scene);
    merge("cleanup");
    runs(&scene, &mut made, CLEANUP);
    assert_eq!(sets(&scene), database, "it was left alone");
}

/// Lets the schedules run, and waits until what is left is what the row says: of Backups, and of objects on the storages.
fn runs(scene: &Scene<'_>, made: &mut Vec<Good>, (stage, runs, left): Row) {
    let live = scene.bench.taken();
    let schedules = live["spec"]["backup"]["schedule"].as_array().unwrap();
    for _ in 0..runs {
        // What still runs since before a schedule moved is none of its new runs.
        let last = made.iter().map(|one| created(&one.backup)).max().unwrap_or_default().to_owned();
        let run = |row: usize| {
            let of = schedules[row]["name"].as_str().unwrap();
            let backup = scene.bench.some_backup(RUN, |all| {
                let new = all.iter().filter(|one| is_of(one, of) && created(one) > last.as_str());
                new.min_by_key(|one| created(one)).cloned()
            });
            Good { stage, column: 2 * row + usize::from(is_on_b(&backup)), path: succeeds(scene, &backup), backup }
        };
        let both =
            std::thread::scope(|scope| [0, 1].map(|row| scope.spawn(move || run(row))).map(ScopedJoinHandle::join));
        made.extend(both.map(Result::unwrap));
    }
    let settled = until(RUN, || {
        let mut good = scene.bench.backups();
        good.retain(|one| one["status"]["state"] == "Succeeded" && one["metadata"].get("deletionTimestamp").is_none());
        let objects = [scene.a.objects(BUCKET, "")?, scene.b.objects(BUCKET, "")?].concat();
        let is_whole =
            |one: &Good| objects.iter().filter(|(key, _)| key.starts_with(&one.path)).count() == OBJECTS.len();
        let is_there = |one: &Good| good.iter().any(|other| name(other) == name(&one.backup));
        let seen = [row(made, is_there), row(made, is_whole)];
        let is_right = seen.iter().all(|row| *row == left) && objects.len() == good.len() * OBJECTS.len();
        if is_right { Ok(()) } else { Err(format!("{seen:?}, {} objects of {}", objects.len(), good.len())) }
    });
    assert_eq!(settled, Ok(()), "{stage}: {left:?}");
}

/// Returns a row of those that are left.
fn row(made: &[Good], is_left: impl Fn(&Good) -> bool) -> [String; 4] {
    [0, 1, 2, 3].map(|column| {
        let left = made.iter().filter(|one| one.column == column && is_left(one));
        left.map(|one| one.stage).collect::<Vec<_>>().join(" ")
    })
}

/// Plays that a Backup succeeds, and returns where its data begins.
fn succeeds(scene: &Scene<'_>, backup: &Value) -> String {
    let destination = scene.uploaded(if is_on_b(backup) { &scene.b } else { &scene.a }, name(backup));
    scene.bench.succeed(name(backup));
    destination.strip_prefix(&format!("s3://{BUCKET}/")).unwrap().to_owned()
}

/// Deletes every Backup on B, as a person does before `cleanup`; one that still runs is let through first.
fn leave(scene: &Scene<'_>) {
    let on_b: Vec<Value> = scene.bench.backups().into_iter().filter(is_on_b).collect();
    for backup in on_b.iter().filter(|one| one["status"]["state"] != "Succeeded") {
        succeeds(scene, backup);
    }
    let delete = ["delete", "-n", &scene.bench.namespace, "pxc-backup", "--timeout=120s"];
    let names: Vec<&str> = on_b.iter().map(name).collect();
    scene.bench.percona.cluster.kubectl(&[&delete[..], &names].concat()).unwrap();
}

/// Returns when a Backup was made; later is greater.
fn created(backup: &Value) -> &str {
    backup["metadata"]["creationTimestamp"].as_str().unwrap()
}

/// Says whether a Backup went to B.
fn is_on_b(backup: &Value) -> bool {
    backup["spec"]["storageName"].as_str().unwrap().starts_with("minio-b")
}

/// Returns the generation of each `StatefulSet`, once the controller has seen it.
fn sets(scene: &Scene<'_>) -> Vec<(String, Value)> {
    let sets = until(START, || {
        let all = scene.bench.read("/apis/apps/v1", "statefulsets")?;
        let is_seen = all.iter().all(|set| set["status"]["observedGeneration"] == set["metadata"]["generation"]);
        if is_seen { Ok(all) } else { Err(format!("{all:?}")) }
    });
    sets.unwrap().iter().map(|set| (name(set).to_owned(), set["metadata"]["generation"].clone())).collect()
}
