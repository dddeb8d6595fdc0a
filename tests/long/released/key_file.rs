//! A file with a random key that `key --credentials` of a release created.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::json::assert_nothing_lost;
use super::recording::{read_or_record_json, run_in};
use super::{V0_3, V0_4, V0_5};
use crate::support::exit_code::REFUSED;
use crate::support::http::Response;
use crate::support::key_rotation::Rotation;
use crate::support::repo::{LEEWARD, NOW};
use crate::support::s3::{ADMIN_VARIABLES, is_signed, s3_error, url_contains};

const PATH: &str = "../random.env";
/// The access key of the user that the storage of [`Rotation`] can disable.
const OLD_KEY: &str = "sesame-old";
/// The variables with random values.
const KEY_VARIABLES: [&str; 2] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];

#[derive(Serialize, Deserialize)]
struct KeyFile {
    /// The report of the run that creates the key.
    created: Value,
    content: String,
    /// The report of the next run, which only tests the key.
    tested: Value,
    /// The report of `--revoke`, after the Secret has got the key.
    revoked: Value,
}

/// Returns a cluster whose Secret has held this key since before its collector started.
fn start([access_key, secret_key]: [&str; 2]) -> Rotation {
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {
            "name": "keys",
            "namespace": "pxc",
            "managedFields": [{"manager": "kubectl", "operation": "Update", "time": "2026-11-22T08:00:00Z"}],
        },
        "data": {
            "AWS_ACCESS_KEY_ID": STANDARD.encode(access_key),
            "AWS_SECRET_ACCESS_KEY": STANDARD.encode(secret_key),
        },
    });

    let mut rotation = Rotation::ready();
    rotation.api.server.intercept(move |request| {
        let is_secret = request.path.ends_with("/secrets/keys");
        is_secret.then(|| Response::json(200, &secret))
    });
    rotation
        .repo
        .write("../kubeconfig", &rotation.api.kubeconfig());
    for (name, value) in ADMIN_VARIABLES {
        rotation.repo.set_env(name, value);
    }
    rotation
}

fn start_with_old_key() -> Rotation {
    start([OLD_KEY, "sesame-secret"])
}

/// Returns the JSON of `key` with its exit code, without the port and the temporary directory.
fn run_key(rotation: &Rotation, program: &str, flags: &str) -> Value {
    let line = format!(
        "key --storage minio-a --credentials {PATH} --kubeconfig ../kubeconfig --format json {flags}"
    );
    let args: Vec<&str> = line.split_whitespace().collect();
    let mut run = run_in(&rotation.repo, program, NOW, &args);

    let address = rotation.storage.endpoint().replace("http://", "");
    let home = rotation.repo.temp_dir().to_str().unwrap();
    run.stdout = run.stdout.replace(&address, "minio.example");
    run.stdout = run.stdout.replace(home, "HOME");

    let mut report = run.json();
    report["exit_code"] = run.code.into();
    report
}

fn create_key(rotation: &Rotation, program: &str) -> Value {
    run_key(rotation, program, "--read-secrets --expires 90")
}

fn parse_variables(content: &str) -> Value {
    content
        .lines()
        .filter_map(|line| line.split_once('='))
        .collect()
}

/// Returns a cluster whose Secret has the key of a file.
fn start_with_new_key(content: &str) -> Rotation {
    let variables = parse_variables(content);
    let rotation = start(KEY_VARIABLES.map(|name| variables[name].as_str().unwrap()));
    rotation.repo.write(PATH, content);
    rotation
}

fn read_recordings() -> [KeyFile; 3] {
    [V0_3, V0_4, V0_5].map(read_recording)
}

fn read_recording(release: &str) -> KeyFile {
    read_or_record_json(release, "key_file.json", |program| {
        let rotation = start_with_old_key();
        let created = create_key(&rotation, program);
        let content = rotation.repo.read(PATH);

        KeyFile {
            created,
            tested: run_key(&rotation, program, ""),
            revoked: run_key(&start_with_new_key(&content), program, "--revoke"),
            content,
        }
    })
}

#[test]
fn a_new_key_has_the_same_report_and_variables() {
    for released in read_recordings() {
        let rotation = start_with_old_key();

        assert_nothing_lost(&released.created, &create_key(&rotation, LEEWARD));

        let mut expected = parse_variables(&released.content);
        let current = parse_variables(&rotation.repo.read(PATH));
        for name in KEY_VARIABLES {
            assert!(current[name].is_string(), "{current}");
            assert_ne!(current[name], expected[name]);
            expected[name] = current[name].clone();
        }
        assert_nothing_lost(&expected, &current);
    }
}

#[test]
fn the_released_key_is_tested_but_never_created_again() {
    for released in read_recordings() {
        let rotation = start_with_old_key();
        rotation.repo.write(PATH, &released.content);

        assert_nothing_lost(&released.tested, &run_key(&rotation, LEEWARD, ""));

        // Somebody deletes the key.
        rotation.storage.server.intercept(|request| {
            let uses_key = is_signed(request) && !request.path.starts_with("/minio/");
            uses_key.then(|| s3_error(403, "InvalidAccessKeyId"))
        });
        assert_eq!(run_key(&rotation, LEEWARD, "")["exit_code"], REFUSED);

        let creations = rotation
            .storage
            .count_requests(url_contains("/add-service-account"));
        assert_eq!(creations, 0);
        assert_eq!(rotation.repo.read(PATH), released.content);
    }
}

#[test]
fn the_released_file_names_the_key_to_revoke() {
    for released in read_recordings() {
        let rotation = start_with_new_key(&released.content);

        assert_nothing_lost(&released.revoked, &run_key(&rotation, LEEWARD, "--revoke"));

        let disable =
            format!("PUT /minio/admin/v3/set-user-status?accessKey={OLD_KEY}&status=disabled");
        assert!(rotation.storage.request_lines().contains(&disable));
    }
}
