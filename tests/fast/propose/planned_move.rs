//! A planned move: the old storage works, so nothing stops. The new storage comes first; schedules and binlogs follow together
//! once a backup has succeeded there.

use serde_json::json;

use crate::propose::resume::with_verdict;
use crate::support::repo::World;

/// What is typed first.
pub(crate) const MOVE: [&str; 9] = [
    "propose",
    "--action",
    "move",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
    "--cluster",
    "clusters/prod-a/pxc:pxc-a/cluster1",
];

/// Returns the backup block of the cluster that main builds.
pub(crate) fn block(world: &World) -> serde_json::Value {
    let built = world.leeward(&["build", "clusters/prod-a/pxc"]).stdout;
    let documents = serde_yaml::Deserializer::from_str(&built).map(|one| serde::Deserialize::deserialize(one).unwrap());
    let mut clusters = documents.filter(|one: &serde_json::Value| one["kind"] == "PerconaXtraDBCluster");
    clusters.next().unwrap()["spec"]["backup"].clone()
}

/// Returns name and storage of each schedule, and the storage of binlogs.
fn homes(block: &serde_json::Value) -> String {
    let schedules = block["schedule"].as_array().unwrap().iter();
    let schedules: Vec<String> =
        schedules.map(|one| format!("{}→{}", one["name"], one["storageName"]).replace('"', "")).collect();
    format!("{}, binlogs→{}", schedules.join(", "), block["pitr"]["storageName"]).replace('"', "")
}

#[test]
fn schedules_and_binlogs_follow_a_proven_storage_together_and_keep_their_names() {
    let world = World::gitops();
    let before = block(&world);
    let run = world.leeward(&MOVE);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/protect"]);
    let added = block(&world);
    assert_eq!((homes(&added), &added["pitr"]), (homes(&before), &before["pitr"]), "nothing moves yet");
    assert_eq!(added["storages"]["minio-b-binlogs"]["s3"]["region"], "us-east-1");
    let status = world.leeward(&["status"]).stdout;
    assert!(status.contains("leeward verify --incident minio-a-1122 --test-backup"), "{status}");
    assert!(!status.contains("failed"), "{status}");

    let unproven = world.leeward(&["propose", "--incident", "minio-a-1122", "--stage", "resume"]);
    assert_eq!(unproven.code, 3, "{unproven:?}");
    let old = json!({"action": "move", "backup": {"completed": "2026-11-06T10:00:00Z"}});
    let refused = with_verdict(&world, &old);
    let fact = "is 16 d old, and the nodes purge binlogs after 30 d";
    assert!(refused.code == 3 && refused.stderr.replace('\n', " ").contains(fact), "{refused:?}");

    let run = with_verdict(&world, &json!({"action": "move"}));
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert!(
        run.stdout.contains("weekly: minio-a → minio-b-weekly\n") && !run.stdout.contains("daily unchanged"),
        "{run:?}"
    );
    world.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/resume"]);
    let moved = block(&world);
    let wanted = "daily→minio-b-daily, weekly→minio-b-weekly, monthly→";
    assert!(homes(&moved).starts_with(wanted) && homes(&moved).ends_with("binlogs→minio-b-binlogs"), "{moved:#}");
    assert_eq!(
        (&moved["pitr"]["enabled"], &moved["storages"]["minio-a"]),
        (&json!(true), &before["storages"]["minio-a"])
    );
    assert_eq!(moved["schedule"][0]["retention"], before["schedule"][0]["retention"]);
}
