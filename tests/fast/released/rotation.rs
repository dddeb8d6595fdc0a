//! A key rotation that `key --pr` of 0.2.0 proposed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::V0_2;
use super::json::find_lost_value;
use super::recording::{read_or_record, run};
use crate::advance::refused_key::{RefusedKey, only_encrypted_key};
use crate::support::repo::LEEWARD;

/// Stands for the host and port of the storage.
const ADDRESS: &str = "minio.example";

#[derive(Serialize, Deserialize)]
struct Rotation {
    report: Value,
    /// The files that the pull request changes, by their paths.
    files: BTreeMap<String, String>,
    /// The key whose fingerprint is in the incident.
    access_key: String,
}

fn storage_address(case: &RefusedKey) -> String {
    case.minio.endpoint().replace("http://", "")
}

fn propose_rotation(program: &str) -> Rotation {
    let case = RefusedKey::start(|_| {});
    let args = ["key", "--storage", "old", "--pr", "--format", "json"];
    let output = run(&case.world, program, &args).success().stdout;

    let origin = &case.world.hosted.origin;
    let branch = case.world.only_open_pull().head;
    let address = storage_address(&case);
    let mut files = BTreeMap::new();
    for path in origin
        .git(&["diff", "--name-only", "main", &branch])
        .lines()
    {
        let text = origin.show(&branch, path);
        files.insert(path.to_owned(), text.replace(&address, ADDRESS));
    }

    let [access_key, _secret_key] = only_encrypted_key(&case.world);
    let report = output
        .replace(&address, ADDRESS)
        .replace(&origin.rev_parse("main"), "BASE")
        .replace(&origin.rev_parse(&branch), "COMMIT");
    Rotation {
        report: serde_json::from_str(&report).unwrap(),
        files,
        access_key,
    }
}

/// Gives a pull request the files, the trailers and the key of 0.2.0, which must survive later runs.
fn assert_open_pull_continues(released: &Rotation) {
    let mut case = RefusedKey::start(|_| {});
    let address = storage_address(&case);
    let key = "leeward key --storage old --pr";
    case.world.follow(key).success();
    case.keys.delete_all();
    case.keys
        .add("maker", &released.access_key, "replaces first");

    let branch = case.world.only_open_pull().head;
    let person = &case.world.person;
    let message = (case.world.hosted.origin).git(&["log", "-1", "--format=%B", &branch]);
    let (message, _) = message.split_once("Leeward-Key-Creator").unwrap();
    person.git(&["switch", "-q", "-c", "released"]);
    for (path, text) in &released.files {
        person.write(path, &text.replace(ADDRESS, &address));
    }
    person.commit(message);
    person.git(&["push", "-q", "-f", "origin", &format!("HEAD:{branch}")]);

    case.world.pass_minutes(120);
    case.world.advance().assert_reasons(["approval"; 2]);
    case.world.follow(key).success();
    assert_eq!(case.keys.access_keys(), [released.access_key.as_str()]);
    let secret = case.world.hosted.origin.show(&branch, "eu/keys.yaml");
    assert_eq!(secret, released.files["eu/keys.yaml"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn key_keeps_its_json_and_advance_waits_for_the_released_key() {
    let recording = read_or_record(V0_2, "rotation.json", |program| {
        serde_json::to_string_pretty(&propose_rotation(program)).unwrap() + "\n"
    });
    let released: Rotation = serde_json::from_str(&recording).unwrap();

    let report = propose_rotation(LEEWARD).report;
    assert_eq!(
        find_lost_value(&released.report, &report, ""),
        None,
        "{report}"
    );

    assert_open_pull_continues(&released);

    let mut case = RefusedKey::start(|_| {});
    let address = storage_address(&case);
    let world = &mut case.world;
    for (path, text) in &released.files {
        world.person.write(path, &text.replace(ADDRESS, &address));
    }
    world.person.commit("Rotate the keys");
    world.push();
    world.apply();
    world.pass_minutes(1);
    world.sites[0].store_key(&released.access_key);

    world.advance().assert_reasons(["backup", "rollout"]);
}
