//! The story of the README on real components: MinIO A dies, and backups go on to MinIO B by a pull request, without an object
//! or a Backup lost. Objects and Backups are counted at each step.
//!
//! The storages, Kubernetes, the operator, Flux and the forge are real. Played are nodes, pods and the database (`percona`):
//! what a backup's Job uploads, logs and how it ends is done by the test, with a client of its own.

mod night;
mod planned;
mod retention;
mod scene;

use serde_json::{Value, json};

use crate::bed::Bed;
use crate::minio::Setup;
pub(crate) use planned::backups_leave_a_storage_that_works_without_a_gap;
pub(crate) use retention::the_operator_prunes_no_good_backup_too_many_at_any_stage;
use scene::{DAILY, Scene};

pub(crate) fn a_storage_dies_and_backups_go_on_elsewhere_without_losing_one(bed: &Bed) {
    let mut scene = Scene::set(bed, ["story-a", "story-b"], Setup::default(), &DAILY);
    let good = scene.good_night("before");
    assert_eq!(scene.counts(), (1, 3, 0), "Backups, objects on A, objects on B");
    scene.a.stop();
    scene.bad_night("during");
    let said = scene.diagnosed();
    assert_eq!((&said["cause"], &said["calls_for"]), (&json!("EndpointUnreachable"), &json!("failover")), "{said:#}");
    let next = format!("leeward plan --cluster {} --storage minio-a --to minio-b", scene.cluster());
    assert_eq!(said["next"], json!(next));
    let pull = scene.proposed(&["--cluster", &scene.cluster(), "--storage", "minio-a", "--to", "minio-b"]);
    assert!(body(bed, &scene, pull).contains("EndpointUnreachable"), "the pull request says why");
    scene.previewed("protect");
    scene.merged(pull);
    let live = scene.bench.taken();
    assert_eq!(live["spec"]["backup"]["pitr"]["enabled"], json!(false));
    assert_eq!(scene.counts(), (2, 0, 0), "A is down, and nothing went to B yet");
    assert_eq!(scene.stage(), json!("protect"), "status, from Git alone");
    let (verdict, tested) = scene.verified_by_a_backup();
    assert_eq!((&verdict["verdict"], &verdict["stage"]), (&json!("passed"), &json!("protect")), "{verdict:#}");
    assert_eq!(scene.counts(), (3, 0, 3), "the test backup is on B");
    let again = scene.json(&["verify", "--test-backup", "--secrets", "values", "--timeout", "60"], 0);
    assert_eq!((&again["verdict"], scene.counts()), (&json!("passed"), (3, 0, 3)), "it is never made twice: {again:#}");
    let pull = scene.proposed(&["--cluster", &scene.cluster(), "--stage", "resume", "--verdict", &scene.verdict()]);
    assert!(body(bed, &scene, pull).contains(&tested), "the pull request names the backup that proves B");
    scene.previewed("resume");
    scene.merged(pull);
    let live = scene.bench.taken();
    let pitr = &live["spec"]["backup"]["pitr"];
    assert_eq!((&pitr["enabled"], &pitr["storageName"]), (&json!(true), &json!("minio-b-binlogs")));
    let collector = scene.bench.percona.collector(&scene.bench.namespace).unwrap();
    scene.bench.percona.logged(&collector, "no answer yet").unwrap();
    let early = scene.json(&["verify", "--stage", "resume", "--secrets", "values", "--timeout", "20"], 1);
    let said = early["checks"].as_array().unwrap().iter().find(|check| check["name"] == "collector").unwrap();
    assert_eq!(said["outcome"], json!("waiting"), "a collector that runs may still wait for its storage: {early:#}");
    scene.bench.percona.logged(&collector, "initializing collector").unwrap();
    let verdict = scene.json(&["verify", "--stage", "resume", "--secrets", "values", "--timeout", "120"], 0);
    assert_eq!((&verdict["verdict"], &verdict["stage"]), (&json!("passed"), &json!("resume")), "{verdict:#}");
    assert_eq!(scene.stage(), json!("resume"), "status, from Git alone");
    scene.a.restart().unwrap();
    assert_eq!(scene.counts(), (3, 3, 3), "nothing is lost on the way");
    let healed = scene.json(&["diagnose", "--cluster", &scene.cluster(), "--storage", "minio-a", "--read-secrets"], 0);
    assert_eq!(healed["contradiction"]["kind"], json!("only-the-logs"), "A is back: {healed:#}");
    let old = scene.bench.percona.backup(&scene.bench.namespace, &good, "Succeeded").unwrap();
    assert_eq!(old["metadata"].get("deletionTimestamp"), None);
    comes_home(&scene, &tested);
}

/// Brings the backups back to A, and leaves the files as they were before the incident.
fn comes_home(scene: &Scene<'_>, on_b: &str) {
    let config = scene.bench.percona.cluster.kubeconfig().display().to_string();
    let (verdict, _) = scene.verified_at(&scene.a, &["--storage", "minio-a"]);
    assert_eq!((&verdict["verdict"], scene.counts()), (&json!("passed"), (4, 6, 3)), "{verdict:#}");
    // As if the forge were down: the cluster changes first, Git follows, and the controller goes on last.
    let plan = ["plan", "--stage", "failback", "--verdict", &scene.verdict(), "--direct"];
    let script = String::from_utf8(scene.leeward(&plan).output().unwrap().stdout).unwrap();
    let (now, later) = script.split_once("leeward propose").unwrap();
    scene.typed(now);
    let by_hand = scene.bench.taken()["spec"].clone();
    let pull = scene.proposed(&["--stage", "failback", "--kubeconfig", &config]);
    scene.merge(pull);
    scene.typed(&later.replace("# kubectl ", "kubectl "));
    scene.settled(&scene.repository.git(&["rev-parse", "origin/main"]).unwrap());
    let live = scene.bench.taken();
    assert_eq!(live["spec"], by_hand, "the merge changes nothing more");
    let manifest = &scene.bench.manifest["spec"]["backup"];
    for part in ["schedule", "pitr"] {
        assert_eq!(live["spec"]["backup"][part], manifest[part], "as before the incident");
    }
    assert_eq!(scene.stage(), json!("failback"), "status, from Git alone");
    assert_eq!(scene.counts(), (4, 6, 3), "nothing is lost on the way home");

    // What is on B goes first: its Backup needs the storage.
    let early = scene.leeward(&["propose", "--stage", "cleanup", "--kubeconfig", &config]).output().unwrap();
    assert!(String::from_utf8_lossy(&early.stderr).contains("backups-held"), "{early:?}");
    let delete = ["delete", "-n", &scene.bench.namespace, "pxc-backup", on_b, "--timeout=60s"];
    scene.bench.percona.cluster.kubectl(&delete).unwrap();
    let pull = scene.proposed(&["--stage", "cleanup", "--kubeconfig", &config]);
    scene.merged(pull);
    let tree = |revision: &str| scene.repository.git(&["rev-parse", &format!("{revision}^{{tree}}")]).unwrap();
    let first = scene.repository.git(&["rev-list", "--max-parents=0", "origin/main"]).unwrap();
    assert_eq!(tree("origin/main"), tree(&first), "every file is as at the start");
    scene.bench.taken();
}

/// Returns the text of a pull request.
fn body(bed: &Bed, scene: &Scene<'_>, number: u64) -> String {
    let path = format!("{}/pulls/{number}", scene.repository.api_path());
    let pull: Value = bed.gitea().api("GET", &path, None).unwrap();
    pull["body"].as_str().unwrap().to_owned()
}
