//! A key rotation that `key --pr` of a release proposed.

use std::collections::BTreeMap;

use regex::Regex;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::json::assert_nothing_lost;
use super::recording::{read_or_record_json, run};
use super::{V0_2, V0_3, V0_4, V0_5};
use crate::advance::refused_key::{RefusedKey, only_encrypted_key};
use crate::support::repo::LEEWARD;

/// Stands for the host and port of the storage.
const ADDRESS: &str = "minio.example";
const CREATOR_TRAILER: &str = "Leeward-Key-Creator";
const KEY_COMMAND: &str = "leeward key --storage old --pr";

#[derive(Serialize, Deserialize)]
struct Rotation {
    report: Value,
    /// The files that the pull request changes, by their paths.
    files: BTreeMap<String, String>,
    /// The key whose fingerprint is in the incident.
    access_key: String,
    /// The value of [`CREATOR_TRAILER`]. 0.2.0 wrote none.
    creator: Option<String>,
    /// The key's description on the server, without the digest, which depends on a port. The
    /// recording of 0.2.0 has none.
    description: Option<String>,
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
    let trailer = format!("--format=%(trailers:key={CREATOR_TRAILER},valueonly)");
    let description = case.keys.description(&access_key);
    let report = output
        .replace(&address, ADDRESS)
        .replace(&origin.rev_parse("main"), "BASE")
        .replace(&origin.rev_parse(&branch), "COMMIT");
    Rotation {
        report: serde_json::from_str(&report).unwrap(),
        files,
        access_key,
        creator: Some(origin.git(&["log", "-1", &trailer, &branch])),
        description: Some(mask_description(&description)),
    }
}

/// Replaces the digest, and rounds the time down, because leeward adds its running time.
fn mask_description(description: &str) -> String {
    let origin = Regex::new("([0-9a-f]{8,}) ([0-9]{10})").unwrap();
    let found = origin.captures(description).unwrap();
    let seconds: i64 = found[2].parse().unwrap();
    description.replace(&found[0], &format!("DIGEST {}", seconds - seconds % 60))
}

/// Gives a pull request the files, the trailers and the key of a release, which must survive later
/// runs.
fn assert_open_pull_continues(released: &Rotation) {
    let mut case = RefusedKey::start(|_| {});
    let address = storage_address(&case);
    case.world.follow(KEY_COMMAND).success();

    let description = match &released.description {
        Some(description) => {
            let current = case.keys.description(&case.keys.access_keys()[0]);
            description.replace("DIGEST", current.split(' ').nth(1).unwrap())
        }
        None => "replaces first".to_owned(),
    };
    case.keys.delete_all();
    case.keys.add("maker", &released.access_key, &description);

    let branch = case.world.only_open_pull().head;
    let person = &case.world.person;
    let message = (case.world.hosted.origin).git(&["log", "-1", "--format=%B", &branch]);
    let (message, _) = message.split_once(CREATOR_TRAILER).unwrap();
    let message = match &released.creator {
        Some(creator) => format!("{message}{CREATOR_TRAILER}: {creator}"),
        None => message.to_owned(),
    };
    person.git(&["switch", "-q", "-c", "released"]);
    for (path, text) in &released.files {
        person.write(path, &text.replace(ADDRESS, &address));
    }
    person.commit(&message);
    person.git(&["push", "-q", "-f", "origin", &format!("HEAD:{branch}")]);

    case.world.pass_minutes(120);
    case.world.advance().assert_reasons(["approval"; 2]);
    case.world.follow(KEY_COMMAND).success();
    assert_eq!(case.keys.access_keys(), [released.access_key.as_str()]);
    let secret = case.world.hosted.origin.show(&branch, "eu/keys.yaml");
    assert_eq!(secret, released.files["eu/keys.yaml"]);

    // Only the trailer shows that a missing key was deleted, and is not that of another user.
    if released.creator.is_some() {
        case.keys.delete_all();
        case.world.advance().assert_reasons(["refused"; 2]);
    }
}

fn assert_merged_key_is_awaited(released: &Rotation) {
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

#[test_with::executable(kustomize || kubectl)]
#[test]
fn key_keeps_its_json_and_advance_waits_for_the_released_key() {
    let current = propose_rotation(LEEWARD);

    for release in [V0_2, V0_3, V0_4, V0_5] {
        let released = read_or_record_json(release, "rotation.json", propose_rotation);

        assert_nothing_lost(&released.report, &current.report);
        if released.description.is_some() {
            assert_eq!(current.description, released.description);
        }
        assert_open_pull_continues(&released);
        assert_merged_key_is_awaited(&released);
    }
}
