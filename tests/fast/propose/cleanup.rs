//! The end of a move: the manifests say where backups go, the overlay is gone, and the controller sees no difference.

use serde_json::{Value, json};

use crate::kubernetes::static_api::{backups, path, server};
use crate::propose::planned_move::{MOVE, block};
use crate::propose::resume::with_verdict;
use crate::support::repo::{Run, World};

/// The file of a cluster whose manifest no other root reads.
const OWN: &str = "clusters/prod-a/pxc/cluster.yaml";

/// Returns the repository after both stages of a move, from the files that a function changed.
fn moved(change: impl Fn(&World)) -> World {
    let world = World::gitops();
    change(&world);
    world.commit("before");
    assert_eq!(world.leeward(&MOVE).code, 0);
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/protect"]);
    assert_eq!(with_verdict(&world, &json!({"action": "move"})).code, 0);
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/resume"]);
    world
}

/// Gives a cluster a manifest of its own.
fn own(world: &World) {
    world.write(OWN, &world.read("base/pxc/cluster.yaml"));
    world.replace("clusters/prod-a/pxc/kustomization.yaml", "../../../base/pxc", "cluster.yaml");
}

/// Types stage cleanup, and merges what it proposes; the cluster shows some Backups if anybody looks.
fn clean_up(world: &World, found: Option<&[Value]>, more: &[&str]) -> Run {
    merged(world, "cleanup", found, more)
}

/// Types a stage, and merges what it proposes.
fn merged(world: &World, stage: &str, found: Option<&[Value]>, more: &[&str]) -> Run {
    let mut words = [&["propose", "--stage", stage], more].concat();
    let list = |found| (path("pxc-a", "perconaxtradbclusterbackups", ""), backups(found));
    let cluster = || {
        let built = world.leeward(&["build", "clusters/prod-a/pxc"]).stdout;
        let objects = leeward::model::yaml::documents(&built).unwrap();
        let cluster = objects.into_iter().find(|object| object["kind"] == "PerconaXtraDBCluster").unwrap();
        (path("pxc-a", "perconaxtradbclusters", "cluster1"), cluster)
    };
    let config = found.map(|found| server(world, [list(found), cluster()]).to_str().unwrap().to_owned());
    words.extend(config.iter().flat_map(|config| ["--context", "prod-a", "--kubeconfig", config]));
    let run = world.leeward(&words);
    if run.code == 0 {
        let branch =
            world.git(&["for-each-ref", "--format=%(refname:short)", &format!("refs/heads/leeward/*/{stage}")]);
        world.git(&["merge", "-q", "--ff-only", &branch]);
        world.git(&["branch", "-q", "-d", &branch]);
    }
    run
}

/// Returns a Backup on a storage, made after the usual incident was merged.
fn backup(storage: &str) -> Value {
    let bucket = if storage == "minio-a" { "pxc-a/cluster1" } else { "other" };
    let s3 = json!({"bucket": bucket, "endpointUrl": "https://minio.a.example:9000"});
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup", "metadata": {"name": "cron-1", "namespace": "pxc-a", "creationTimestamp": "2026-11-22T11:00:00Z"},
        "spec": {"pxcCluster": "cluster1", "storageName": storage},
        "status": {"state": "Succeeded", "destination": format!("s3://{bucket}/cluster1-x-full"), "s3": s3},
    })
}

#[test]
fn the_lines_of_the_manifest_say_what_the_overlay_said() {
    let world = moved(own);
    let before = block(&world);
    let run = clean_up(&world, None, &[]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert!(run.stdout.contains("backups-not-read: storages stay"), "{run:?}");
    assert_eq!(block(&world), before);
    let changed = world.git(&["diff", "--stat=200", "HEAD~1", "--", OWN]);
    assert!(changed.ends_with("31 insertions(+), 3 deletions(-)"), "{changed}");
    assert!(world.read(OWN).starts_with("# What every cluster of ours has in common.\n"));
    assert!(!world.repo().join("clusters/prod-a/pxc/recovery").exists());
    let kustomization = "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nnamespace: pxc-a\nresources:\n  - cluster.yaml\n";
    assert_eq!(world.read("clusters/prod-a/pxc/kustomization.yaml"), kustomization);
}

#[test]
fn a_manifest_that_others_read_stays_and_a_patch_says_it() {
    let world = moved(|_| ());
    let before = block(&world);
    let base = world.read("base/pxc/cluster.yaml");
    let run = clean_up(&world, None, &[]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert_eq!((block(&world), world.read("base/pxc/cluster.yaml")), (before, base));
    let patch = world.read("clusters/prod-a/pxc/backup-minio-b.yaml");
    assert!(patch.starts_with("# Where the backups of pxc-a/cluster1 go,"), "{patch}");
    assert!(!world.repo().join("clusters/prod-a/pxc/recovery").exists());
}

#[test]
fn old_storages_go_in_a_last_proposal_once_no_backup_is_there() {
    let world = moved(own);
    let run = clean_up(&world, Some(&[backup("minio-a")]), &[]);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(run.stdout.contains("storages stay while Backups need them, 1 now: `minio-a`"), "{run:?}");
    assert!(block(&world)["storages"]["minio-a"].is_object());

    let last = ["--storage", "minio-a", "--cluster", "pxc-a/cluster1"];
    for (found, id) in [(Some(&[backup("minio-a")][..]), "backups-held"), (None, "backups-not-read")] {
        let run = clean_up(&world, found, &last);
        assert!(run.code == 3 && run.stderr.contains(id), "{run:?}");
    }
    let run = clean_up(&world, Some(&[backup("minio-b-daily")]), &last);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert!(run.stdout.contains("storage   - minio-a\n") && !run.stdout.contains("storage   + "), "{run:?}");
    let storages: Vec<String> = block(&world)["storages"].as_object().unwrap().keys().cloned().collect();
    assert_eq!(storages, ["archive", "minio-b-binlogs", "minio-b-daily", "minio-b-weekly"]);
    assert!(!world.read(OWN).contains("minio-a"), "{}", world.read(OWN));
}

#[test]
fn backups_come_home_and_every_file_is_as_before() {
    let world = World::gitops();
    let before = block(&world);
    let first = world.git(&["rev-parse", "HEAD^{tree}"]);
    assert_eq!(
        world.leeward(&["propose", "--storage", "minio-a", "--to", "minio-b", "--cluster", "pxc-a/cluster1"]).code,
        0
    );
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/protect"]);
    let early = merged(&world, "failback", Some(&[backup("minio-b-daily")]), &[]);
    assert!(early.code == 3 && early.stderr.contains("--test-backup --storage minio-a"), "{early:?}");

    let run = merged(&world, "failback", Some(&[backup("minio-a")]), &[]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    let home = block(&world);
    assert_eq!((&home["schedule"], &home["pitr"]), (&before["schedule"], &before["pitr"]));
    let status = world.leeward(&["status"]).stdout;
    assert!(status.contains("failback") && !status.contains("without effect"), "{status}");

    let early = clean_up(&world, Some(&[backup("minio-b-daily")]), &[]);
    assert!(early.code == 3 && early.stderr.contains("backups-held"), "{early:?}");
    let run = clean_up(&world, Some(&[backup("minio-a")]), &[]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert_eq!(world.git(&["rev-parse", "HEAD^{tree}"]), first);
    assert!(world.leeward(&["status"]).stdout.starts_with("No open incident"));
}

#[test]
fn a_move_that_an_outage_overtook_ends_too() {
    let world = World::gitops();
    own(&world);
    world.commit("before");
    assert_eq!(world.leeward(&MOVE).code, 0);
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/protect"]);
    world.git(&["branch", "-q", "-d", "leeward/minio-a-1122/protect"]);
    let failover = ["--action", "failover", "--storage", "minio-a", "--to", "minio-b", "--incident", "outage"];
    let cluster = ["--cluster", "pxc-a/cluster1"];
    let run = merged(&world, "protect", None, &[&failover[..], &cluster].concat());
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    let run = merged(&world, "resume", None, &["--incident", "outage", "--confirmed-backup", "full-1"]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    let before = block(&world);
    for incident in ["outage", "minio-a-1122"] {
        let run = clean_up(&world, None, &["--incident", incident]);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        assert_eq!(block(&world), before);
    }
    assert!(!world.repo().join("clusters/prod-a/pxc/recovery").exists());
}

#[test]
fn backups_come_home_over_a_second_storage_that_died() {
    let world = World::gitops();
    let third = "\n  minio-c:\n    type: s3\n    endpoint: https://minio.c.example:9000\n    bucket: third\n    region: us-east-1\n    credentialsSecret: minio-c-keys\n";
    world.write("leeward.yaml", &(world.read("leeward.yaml").trim_end().to_owned() + third));
    world.commit("before");
    let before = block(&world);
    let first = world.git(&["rev-parse", "HEAD^{tree}"]);
    let cluster = ["--cluster", "pxc-a/cluster1"];
    for (from, to, hour) in [("minio-a", "minio-b", 1), ("minio-b-daily", "minio-c", 2)] {
        let words = ["propose", "--storage", from, "--to", to, "--incident", to];
        let now = format!("2026-11-22T0{hour}:00:00Z");
        let run = world.leeward_with(&[&words[..], &cluster].concat(), &[("LEEWARD_NOW", &now)]);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        world.git(&["merge", "-q", "--ff-only", &format!("leeward/{to}/protect")]);
        world.git(&["branch", "-q", "-d", &format!("leeward/{to}/protect")]);
    }
    let home = ["--incident", "minio-b"];
    let run = merged(&world, "failback", Some(&[backup("minio-a")]), &home);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    let now = block(&world);
    assert_eq!((&now["schedule"], &now["pitr"]), (&before["schedule"], &before["pitr"]));
    assert!(now["storages"]["minio-b-daily"].is_object() && now["storages"]["minio-c-daily"].is_object(), "{now:#}");
    let run = clean_up(&world, Some(&[]), &home);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert_eq!(world.git(&["rev-parse", "HEAD^{tree}"]), first);
}

/// Returns the retention of each schedule.
fn kept(block: &Value) -> Vec<&Value> {
    block["schedule"].as_array().unwrap().iter().map(|schedule| &schedule["retention"]).collect()
}

#[test]
fn after_a_buffer_and_a_failover_one_command_brings_all_home() {
    let world = World::gitops();
    let before = block(&world);
    let first = world.git(&["rev-parse", "HEAD^{tree}"]);
    let merged_at = |hour: u8, words: &[&str]| {
        let now = format!("2026-11-22T0{hour}:00:00Z");
        let words = [&["propose", "--cluster", "pxc-a/cluster1"], words].concat();
        let run = world.leeward_with(&words, &[("LEEWARD_NOW", &now)]);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        let branch = world.git(&["for-each-ref", "--format=%(refname:short)", "refs/heads/leeward"]);
        world.git(&["merge", "-q", "--ff-only", &branch]);
        world.git(&["branch", "-q", "-d", &branch]);
    };
    merged_at(1, &["--storage", "minio-a", "--to", "nas", "--incident", "buffer"]);
    assert_eq!(block(&world)["pitr"]["enabled"], false);
    merged_at(2, &["--storage", "nas", "--to", "minio-b", "--incident", "next"]);
    assert_eq!(kept(&block(&world)), kept(&before), "only the buffer keeps fewer backups");
    merged_at(3, &["--incident", "next", "--stage", "resume", "--confirmed-backup", "full-1"]);
    assert_eq!(block(&world)["pitr"]["storageName"], "minio-b-binlogs");

    let home = ["--incident", "buffer"];
    let early = merged(&world, "failback", Some(&[]), &home);
    let hint =
        "leeward verify --incident next --cluster clusters/prod-a/pxc:pxc-a/cluster1 --test-backup --storage minio-a";
    assert!(early.code == 3 && early.stderr.contains(hint), "{early:?}");
    let run = merged(&world, "failback", Some(&[backup("minio-a")]), &home);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    let now = block(&world);
    assert_eq!((&now["schedule"], &now["pitr"]), (&before["schedule"], &before["pitr"]), "binlogs are on S3 already");
    let status = world.leeward(&["status"]);
    assert!(!status.stdout.contains("nas → minio-b") && !status.stdout.contains("reverted"), "{status:?}");
    let run = clean_up(&world, Some(&[]), &home);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert_eq!(world.git(&["rev-parse", "HEAD^{tree}"]), first);
}

#[test]
fn the_end_of_a_second_outage_is_that_of_the_first_too() {
    for (change, found) in [(own as fn(&World), None), (|_| (), None), (|_| (), Some(&[][..]))] {
        let world = World::gitops();
        change(&world);
        world.commit("before");
        for (from, to) in [("minio-a", "minio-b"), ("minio-b-daily", "archive")] {
            let words = ["--cluster", "pxc-a/cluster1", "--storage", from, "--to", to];
            assert_eq!(merged(&world, "protect", None, &words).code, 0);
        }
        let last = ["--incident", "minio-b-daily-1122"];
        let run = merged(&world, "resume", None, &[&last[..], &["--confirmed-backup", "full-1"]].concat());
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        let before = block(&world);
        let early = clean_up(&world, None, &["--incident", "minio-a-1122"]);
        assert!(early.code == 3 && early.stderr.ends_with("hint: --incident minio-b-daily-1122\n"), "{early:?}");

        let run = clean_up(&world, found, &last);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        assert!(run.stdout.contains("incident-ends-too"), "{run:?}");
        let mut now = block(&world);
        if found.is_some() {
            let storages: Vec<&String> = now["storages"].as_object().unwrap().keys().collect();
            assert_eq!(storages, ["archive", "archive-binlogs", "archive-daily", "archive-weekly"]);
            now["storages"] = before["storages"].clone();
        }
        assert_eq!(now, before);
        assert!(!world.repo().join("clusters/prod-a/pxc/recovery").exists());
        assert!(world.leeward(&["status"]).stdout.starts_with("No open incident"));
    }
}

#[test]
fn a_second_cleanup_extends_the_patch_of_the_first() {
    let world = World::gitops();
    for from in ["minio-a", "archive"] {
        let words = ["--cluster", "pxc-a/cluster1", "--storage", from, "--to", "minio-b"];
        assert_eq!(merged(&world, "protect", None, &words).code, 0);
    }
    let first = ["--incident", "minio-a-1122"];
    assert_eq!(merged(&world, "resume", None, &[&first[..], &["--confirmed-backup", "full-1"]].concat()).code, 0);
    let before = block(&world);
    for incident in ["minio-a-1122", "archive-1122"] {
        let run = clean_up(&world, None, &["--incident", incident]);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        assert_eq!(block(&world), before);
    }
    let files = world.git(&["ls-files", "clusters/prod-a/pxc/backup-*"]);
    assert_eq!(files, "clusters/prod-a/pxc/backup-minio-b.yaml");
}

#[test]
fn clusters_of_one_name_in_two_namespaces_are_cleaned_up_together() {
    for is_own in [true, false] {
        let world = World::gitops();
        world.write("clusters/all/kustomization.yaml", "resources:\n  - ../prod-a/pxc\n  - ../prod-b/pxc\n");
        world.replace("flux/pxc-a.yaml", "clusters/prod-a/pxc", "clusters/all");
        std::fs::remove_file(world.repo().join("flux/pxc-b.yaml")).unwrap();
        for folder in ["clusters/prod-a/pxc", "clusters/prod-b/pxc"].into_iter().filter(|_| is_own) {
            world.write(&format!("{folder}/cluster.yaml"), &world.read("base/pxc/cluster.yaml"));
            world.replace(&format!("{folder}/kustomization.yaml"), "../../../base/pxc", "cluster.yaml");
        }
        world.commit("one root");
        assert_eq!(merged(&world, "protect", None, &["--storage", "archive", "--to", "minio-b"]).code, 0);
        let run = clean_up(&world, None, &[]);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        let patches = world.git(&["ls-files", "clusters/all/backup-*"]);
        assert_eq!(patches.lines().count(), if is_own { 0 } else { 2 }, "{patches}");
    }
}

#[test]
fn backups_return_to_the_storages_that_schedules_wrote_to() {
    let world = World::gitops();
    for (from, to) in [("minio-a", "minio-b"), ("minio-b-daily", "nas")] {
        let words = ["--cluster", "pxc-a/cluster1", "--storage", from, "--to", to];
        assert_eq!(merged(&world, "protect", None, &words).code, 0);
    }
    let home = ["plan", "--stage", "failback", "--incident", "minio-b-daily-1122", "--confirmed-backup", "full-1"];
    let run = world.leeward_with(&home, &[("LEEWARD_DETAILS", "0")]);
    let first = "Bring the backups of pxc-a/cluster1 back to minio-b-daily, minio-b-weekly\n";
    assert!(run.stdout.starts_with(first) && !run.stdout.contains("binlogs"), "{run:?}");
}

#[test]
fn nothing_ends_that_was_never_merged() {
    let world = World::gitops();
    let error = "error: no incident is merged, so nothing has to come home or to be cleaned up\nhint: leeward status\n";
    for stage in ["failback", "cleanup"] {
        world.refuses(&["propose", "--stage", stage], 2, error);
    }
    world.refuses(&["propose", "--stage", "failback", "--storage", "minio-a"], 2, error);
    let direct = "error: stage cleanup changes files, not the cluster\nhint: leave out --direct\n";
    moved(own).refuses(&["plan", "--stage", "cleanup", "--direct"], 3, direct);
}

#[test]
fn new_keys_are_taken_back_and_every_file_is_as_before() {
    let world = World::gitops();
    let before = block(&world);
    let first = world.git(&["rev-parse", "HEAD^{tree}"]);
    let rotate = ["--action", "rotate", "--storage", "minio-a", "--cluster", "pxc-a/cluster1"];
    for is_renamed in [true, false] {
        let secret: &[&str] = if is_renamed { &["--credentials-secret", "new-keys"] } else { &[] };
        assert_eq!(merged(&world, "protect", None, &[&rotate, secret].concat()).code, 0);
        if is_renamed {
            // No backup can use the old Secret before this is merged.
            let run = merged(&world, "failback", None, &[]);
            assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
            let now = block(&world);
            assert_eq!((&now["storages"], &now["pitr"]["enabled"]), (&before["storages"], &json!(false)));
        }
        let early = merged(&world, "failback", None, &[]);
        assert!(early.code == 3 && early.stderr.contains("unconfirmed"), "{early:?}");
        let run = merged(&world, "failback", None, &["--confirmed-backup", "full-1"]);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        assert_eq!(block(&world), before);
        let status = world.leeward(&["status"]).stdout;
        assert!(status.contains("failback") && !status.contains("without effect"), "{status}");
        assert_eq!(clean_up(&world, None, &[]).code, 0);
        assert_eq!(world.git(&["rev-parse", "HEAD^{tree}"]), first);
    }
}
