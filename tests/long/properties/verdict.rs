//! Fakes the verdict files that `leeward verify` writes after a successful backup.
//!
//! `--confirmed-backup` names the Backup of one cluster only, so resuming several clusters needs a
//! verdict for each.

use serde_json::{Value, json};

use crate::reference_build::{BuiltObjects, build_root};
use crate::support::repo::TestRepo;

/// The checks that must have passed before the stage `resume`.
const CHECKS: [&str; 6] = [
    "merged", "applied", "intended", "observed", "backup", "place",
];

/// Writes a passed verdict for each cluster of a merged incident, and returns the `--verdict` flags
/// for them.
pub(crate) fn write_verdicts(repo: &TestRepo, incident: &str) -> Vec<String> {
    let files = repo.git(&["ls-files", "*incident.yaml"]);
    let incident_files = files
        .lines()
        .filter(|path| path.contains(&format!("recovery/{incident}/")));
    let commit = repo.git(&["rev-parse", "main"]);
    let mut flags = Vec::new();

    for (number, path) in incident_files.enumerate() {
        let record: Value = serde_yaml::from_str(&repo.read(path)).unwrap();
        let root = record["cluster"]["root"].as_str().unwrap();
        let built = build_root(repo, "main", root);
        let file = repo.temp_dir().join(format!("verdict-{number}.json"));
        std::fs::write(&file, passed_verdict(&record, &built, &commit).to_string()).unwrap();
        flags.extend(["--verdict".to_owned(), file.to_str().unwrap().to_owned()]);
    }

    flags
}

/// Returns the S3 URL that a backup of `cluster` on `storage` would have.
fn backup_destination(cluster: &Value, built: &BuiltObjects, storage: &Value) -> String {
    let is_cluster = |object: &&Value| {
        let namespace = object["metadata"]["namespace"].as_str().unwrap_or_default();
        let live_namespace = cluster["namespace"].as_str().unwrap_or_default();
        // Generated Flux Kustomizations may set this `targetNamespace`. Flux applies it after the
        // build, so the built manifest can have any namespace.
        let is_set_by_flux = live_namespace == "from-the-owner";
        object["kind"] == "PerconaXtraDBCluster"
            && object["metadata"]["name"] == cluster["name"]
            && (namespace == live_namespace || namespace.is_empty() || is_set_by_flux)
    };

    let manifest = built
        .values()
        .find(is_cluster)
        .unwrap_or_else(|| panic!("{cluster} in {:?}", built.keys()));
    let s3 = &manifest["spec"]["backup"]["storages"][storage.as_str().unwrap_or_default()]["s3"];
    let part = |field: &str| {
        s3[field]
            .as_str()
            .unwrap_or_default()
            .trim_matches('/')
            .to_owned()
    };

    let path = [part("bucket"), part("prefix")]
        .into_iter()
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>();
    format!("s3://{}/full", path.join("/"))
}

/// Returns a passed verdict. `record` is the `incident.yaml` in which leeward describes the
/// recovery of one cluster.
fn passed_verdict(record: &Value, built: &BuiltObjects, commit: &str) -> Value {
    let target = &record["to"];
    let cluster = &record["cluster"];
    // The backup is on the first new storage, or on the binlog storage if no schedule moved.
    let storage = target["storages"].get(0).unwrap_or(&target["binlogs"]);
    let checks = CHECKS
        .map(|name| json!({"name": name, "outcome": "passed", "fact": "it did", "hint": null}));
    json!({
        "version": 1,
        "kind": "Verdict",
        "incident": record["id"],
        "action": record["action"],
        "stage": "protect",
        "cluster": {
            "root": cluster["root"],
            "namespace": cluster["namespace"],
            "name": cluster["name"],
        },
        "verdict": "passed",
        "checks": checks,
        "backup": {
            "name": "cron-full-1",
            "storage": storage,
            "state": "Succeeded",
            "destination": backup_destination(cluster, built, storage),
            "completed": record["opened_at"],
        },
        "base": "main",
        "commit": commit,
        "live": "context `a`",
        "at": record["opened_at"],
        "opened_at": record["opened_at"],
        "next": null,
    })
}
