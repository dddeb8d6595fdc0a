//! Runs `backups --verify --url` against real S3 servers, whose listings and `ETag`s differ.

pub(crate) mod benchmark;
pub(crate) mod network;

use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::support::stored_backup::{BackupFiles, Objects, binlog, chunk_key};
use crate::testbed::Testbed;
use crate::testbed::certificate::{TestCa, Validity};
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use crate::testbed::s3_software::S3Software;

const BUCKET: &str = "pxc";
const OLD: &str = "prod/full/db-2020-11-21-03:00:00-full";
const NEW: &str = "prod/full/db-2020-11-22-03:00:00-full";
/// A static key for MinIO's built-in KMS: a name, and 32 bytes in Base64.
const KMS_KEY: &str = "test-key:MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";

struct Store<'a> {
    testbed: &'a Testbed,
    server: S3Server,
    ca_file: Option<PathBuf>,
}

pub(crate) fn finds_damage_and_raises_no_false_alarm(testbed: &Testbed) {
    let versity = S3Options {
        software: S3Software::Versity,
        ..S3Options::default()
    };

    Store::start(testbed, "backups-minio", S3Options::default()).check(true);
    Store::start(testbed, "backups-disk", S3Options::default()).check_damage_on_disk();
    Store::start(testbed, "backups-versity", versity).check(true);
    Store::start_encrypted(testbed).check(false);
}

pub(crate) fn the_manual_recovers_a_deleted_backup(testbed: &Testbed) {
    let store = Store::start(testbed, "backups-versions", S3Options::default());
    let mc = |line: &str| {
        store
            .server
            .mc(&line.split(' ').collect::<Vec<_>>())
            .unwrap()
    };
    let describe_damage = || {
        let cluster = store.verify(&[], FOUND);
        cluster["backups"][0]["restorability"]["data"]["damage"].to_string()
    };
    let delete_data = || mc(&format!("rm --recursive --force it/{BUCKET}/{NEW}/"));

    store.upload(&BackupFiles::new(100).objects(NEW));
    delete_data();
    assert!(!describe_damage().contains("versioning"));

    mc(&format!("version enable it/{BUCKET}"));
    store.upload(&BackupFiles::new(100).objects(NEW));
    delete_data();
    assert!(describe_damage().contains("The bucket has versioning"));

    mc(&format!("rm --recursive --force it/{BUCKET}/"));
    let output = store
        .verify_command(env!("CARGO_BIN_EXE_leeward"), "prod")
        .output()
        .unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("The bucket has versioning"), "{error}");

    let manual = include_str!("../../../docs/reference/restorability.md");
    let command = manual
        .lines()
        .find_map(|line| line.strip_prefix("mc undo "));
    let arguments = command
        .unwrap()
        .replace("ALIAS/BUCKET/BACKUP", &format!("it/{BUCKET}/{NEW}"));
    mc(&format!("undo {arguments}"));
    store.verify(&["--deep"], SUCCESS);

    // A second run finds nothing to undo, and must not remove a version.
    let mut second_run = store.server.client(ROOT_USER, ROOT_SECRET).unwrap();
    second_run
        .arg("undo")
        .args(arguments.split(' '))
        .output()
        .unwrap();
    store.verify(&["--deep"], SUCCESS);
}

/// MinIO is both the storage and the token service.
pub(crate) fn reads_with_an_assumed_role(testbed: &Testbed) {
    let store = Store::start(testbed, "backups-role", S3Options::default());
    store.upload(&BackupFiles::new(1).objects(OLD));
    let endpoint = store.server.endpoint();
    let config = testbed.folder("backups-role-files").join("config");

    for (secret, exit_code) in [(ROOT_SECRET, SUCCESS), ("wrong-secret", EXTERNAL)] {
        let profiles = format!(
            "[profile keys]\naws_access_key_id = {ROOT_USER}\naws_secret_access_key = {secret}\n\
             [profile role]\nrole_arn = arn:aws:iam::123456789012:role/leeward\n\
             source_profile = keys\n"
        );
        std::fs::write(&config, profiles).unwrap();
        let output = testbed
            .command(env!("CARGO_BIN_EXE_leeward"))
            .args(["backups", "--verify", "--url"])
            .arg(format!("{endpoint}/{BUCKET}"))
            .env("AWS_CONFIG_FILE", &config)
            .env("AWS_PROFILE", "role")
            .env("AWS_ENDPOINT_URL", &endpoint)
            .env("AWS_EC2_METADATA_SERVICE_ENDPOINT", &endpoint)
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(exit_code), "{output:?}");
        assert!(!format!("{output:?}").contains(secret), "{output:?}");
    }
}

impl<'a> Store<'a> {
    fn start(testbed: &'a Testbed, name: &'static str, options: S3Options) -> Self {
        let server = testbed.start_s3(name, options);
        server.create_bucket(BUCKET).unwrap();
        Self {
            testbed,
            server,
            ca_file: None,
        }
    }

    /// Starts MinIO with TLS, and with SSE-KMS for all objects.
    fn start_encrypted(testbed: &'a Testbed) -> Self {
        let folder = testbed.folder("backups-ca");
        let authority = TestCa::new(&folder);
        let options = S3Options {
            certificate: Some(
                authority.issue_server_certificate(&["127.0.0.1"], Validity::Current),
            ),
            environment: vec![("MINIO_KMS_SECRET_KEY", KMS_KEY.to_owned())],
            ..S3Options::default()
        };

        let store = Self {
            ca_file: Some(folder.join("ca.crt")),
            ..Self::start(testbed, "backups-kms", options)
        };
        let bucket = format!("it/{BUCKET}");
        (store
            .server
            .mc(&["encrypt", "set", "sse-kms", "test-key", &bucket]))
        .unwrap();
        store
    }

    /// Stores two backups with their binlogs, and then damages them step by step.
    fn check(&self, has_md5_etags: bool) {
        // More than one page of a listing, and names that need encoding in URLs and in XML.
        let files = |last_transaction| {
            BackupFiles::new(last_transaction)
                .with_chunks("shop/large.ibd", vec![vec![7; 3 << 20]; 2])
                .with_file("shop/orders#p#2020 a+b&ü.ibd", [8; 100])
        };
        let old = files(100).objects(OLD);
        let new = (files(200).with_chunks("shop/many.ibd", vec![vec![9; 10]; 1100])).objects(NEW);
        let lost_binlog = binlog("prod/binlogs", "2020-11-22T06:00:00Z", "211-230");
        self.upload(&old);
        self.upload(&new);
        self.upload(&lost_binlog);
        self.upload(&binlog("prod/binlogs", "2020-11-22T03:00:00Z", "91-210"));
        self.upload(&binlog("prod/binlogs", "2020-11-22T09:00:00Z", "231-250"));

        for flags in [&[][..], &["--deep"]] {
            let cluster = self.verify(flags, SUCCESS);
            let data = &cluster["backups"][1]["restorability"]["data"];
            let has_all_checksums = data["checksums_verified"] == data["chunks"];
            assert_eq!(cluster["restorable_until"], "2020-11-22T09:01:00Z");
            assert_eq!(
                has_all_checksums,
                has_md5_etags || !flags.is_empty(),
                "{data}"
            );
        }

        for key in lost_binlog.keys() {
            self.server.remove(BUCKET, key).unwrap();
        }
        let cluster = self.verify(&[], FOUND);
        assert_eq!(cluster["gaps"][0]["transactions"], 20);
        assert_eq!(cluster["restorable_until"], "2020-11-22T03:01:00Z");
        self.upload(&lost_binlog);

        self.server
            .remove(BUCKET, &chunk_key(NEW, "shop/many.ibd", 1050))
            .unwrap();
        assert_eq!(
            damage(&self.verify(&[], FOUND)),
            json!([null, "missing-chunk"])
        );

        let key = chunk_key(OLD, "shop/large.ibd", 1);
        let mut changed = old[&key].clone();
        changed[1 << 20] ^= 1;
        self.upload(&Objects::from([(key, changed)]));
        let flags: &[&str] = if has_md5_etags { &[] } else { &["--deep"] };
        let cluster = self.verify(flags, FOUND);
        assert_eq!(damage(&cluster), json!(["corrupt-chunk", "missing-chunk"]));
        assert_eq!(cluster["best_backup"], Value::Null);
    }

    /// Changes a byte in MinIO's own file, late enough that the download has begun by then.
    fn check_damage_on_disk(&self) {
        let files = BackupFiles::new(100).with_file("large.ibd", vec![7; 6 << 20]);
        self.upload(&files.objects(OLD));
        self.upload(&BackupFiles::new(200).objects(NEW));

        let key = chunk_key(OLD, "large.ibd", 0);
        let folder = self.server.drive(1).join(BUCKET).join(&key);
        let entries = std::fs::read_dir(folder).unwrap();
        let mut parts = entries.map(|entry| entry.unwrap().path().join("part.1"));
        let part = parts.find(|path| path.exists()).unwrap();
        let mut bytes = std::fs::read(&part).unwrap();
        bytes[5 << 20] ^= 1;
        std::fs::write(part, bytes).unwrap();

        self.verify(&[], SUCCESS);
        let cluster = self.verify(&["--deep"], EXTERNAL);
        let [old, new] = [0, 1].map(|index| &cluster["backups"][index]["restorability"]["data"]);
        assert!(old["fact"].as_str().unwrap().contains(&key), "{old}");
        assert_eq!(new["state"], "complete");
    }

    fn upload(&self, objects: &Objects) {
        self.server.put_all(BUCKET, objects).unwrap();
    }

    /// Returns a command that has the server's keys in the `AWS_*` variables.
    fn command(&self, program: &str) -> Command {
        let mut command = self.testbed.command(program);
        command
            .env("AWS_ACCESS_KEY_ID", ROOT_USER)
            .env("AWS_SECRET_ACCESS_KEY", ROOT_SECRET);
        command
    }

    fn verify_command(&self, leeward: &str, folder: &str) -> Command {
        let url = format!("{}/{BUCKET}/{folder}", self.server.endpoint());
        let mut command = self.command(leeward);
        command.args(["backups", "--verify", "--url", &url]);
        if let Some(file) = &self.ca_file {
            command.arg("--ca-file").arg(file);
        }
        command
    }

    /// Verifies the whole bucket, and returns the result for its only cluster.
    #[track_caller]
    fn verify(&self, flags: &[&str], exit_code: i32) -> Value {
        let mut command = self.verify_command(env!("CARGO_BIN_EXE_leeward"), "");
        let output = command
            .args(flags)
            .args(["--format", "json"])
            .output()
            .unwrap();
        let mut report: Value = serde_json::from_slice(&output.stdout).unwrap();

        assert_eq!(output.status.code(), Some(exit_code), "{report:#}");
        assert_eq!(
            report["clusters"].as_array().unwrap().len(),
            1,
            "{report:#}"
        );
        report["clusters"][0].take()
    }
}

/// Returns the first kind of damage of each backup.
fn damage(cluster: &Value) -> Value {
    let backups = cluster["backups"].as_array().unwrap().iter();
    backups
        .map(|backup| backup["restorability"]["data"]["damage"][0]["kind"].clone())
        .collect()
}
