//! A cluster with two storages, `old` and `new`, for the tests of `leeward backups --copy-to`.

use std::path::PathBuf;
use std::process::Output;

use serde_json::{Value, json};

use crate::copy_script::{run_copy_script, storage};
use crate::support::script::write_script;
use crate::support::stored_backup::{BackupFiles, Objects};
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use crate::testbed::{Testbed, program, pxc_objects};

/// The longest name that the operator accepts.
pub(crate) const CLUSTER: &str = "orders-production-eu-1";
/// The key of the built-in KMS of MinIO, with which it encrypts a bucket on request.
const KMS_KEY: &str = "test:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";

/// The storage `old` is `old/db` on one MinIO bucket, and `new` is `new/db` on another server.
pub(crate) struct CopySite<'a> {
    pub(crate) testbed: &'a Testbed,
    pub(crate) namespace: &'static str,
    pub(crate) old: S3Server,
    pub(crate) new: S3Server,
    /// The folder in which the script runs.
    pub(crate) folder: PathBuf,
    cluster: Value,
}

impl<'a> CopySite<'a> {
    /// Starts two servers with the given names, and creates the cluster. `edit_storages` may change
    /// its `spec.backup.storages` first.
    pub(crate) fn start(
        testbed: &'a Testbed,
        namespace: &'static str,
        server_names: [&'static str; 2],
        edit_storages: impl FnOnce(&mut Value),
    ) -> Self {
        let options = S3Options {
            environment: vec![("MINIO_KMS_SECRET_KEY", KMS_KEY.to_owned())],
            ..S3Options::default()
        };
        let [old, new] = server_names.map(|name| testbed.start_s3(name, options.clone()));
        old.create_bucket("old").unwrap();
        new.create_bucket("new").unwrap();

        let mut cluster = pxc_objects::sample_cluster(namespace);
        cluster["metadata"]["name"] = CLUSTER.into();
        let storages = &mut cluster["spec"]["backup"]["storages"];
        *storages = json!({
            "old": storage(&old, "old/db", "keys"),
            "new": storage(&new, "new/db", "keys"),
        });
        edit_storages(storages);

        let secret = json!({
            "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys", "namespace": namespace},
            "stringData": {"AWS_ACCESS_KEY_ID": ROOT_USER, "AWS_SECRET_ACCESS_KEY": ROOT_SECRET},
        });
        let kubernetes = testbed.kubernetes();
        pxc_objects::install_crds(kubernetes);
        kubernetes.create_namespace(namespace).unwrap();
        kubernetes.apply(&secret.to_string()).unwrap();
        kubernetes.apply(&cluster.to_string()).unwrap();

        Self {
            testbed,
            namespace,
            old,
            new,
            folder: testbed.folder(namespace),
            cluster: kubernetes.get(&["pxc", CLUSTER, "-n", namespace]).unwrap(),
        }
    }

    /// Creates a successful Backup whose objects start with `old/PATH`.
    pub(crate) fn create_backup(&self, name: &str, path: &str, conditions: &Value) {
        let backup = json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {"name": name, "namespace": self.namespace},
            "spec": {"pxcCluster": CLUSTER, "storageName": "old"},
            "status": {
                "state": "Succeeded",
                "destination": format!("s3://old/{path}"),
                "s3": self.cluster["spec"]["backup"]["storages"]["old"]["s3"],
                "conditions": conditions,
            },
        });
        pxc_objects::create_backup(self.testbed.kubernetes(), &backup);
    }

    /// Saves the script that leeward prints with these additional flags, and returns it.
    pub(crate) fn write_script(&self, flags: &[&str]) -> String {
        let cluster = format!("{}/{CLUSTER}", self.namespace);
        let printed = self
            .testbed
            .leeward(&self.folder)
            .args(["backups", "--context", "bed", "--copy-to", "new"])
            .args(["--cluster", &cluster])
            .args(flags)
            .output()
            .unwrap();

        assert!(printed.status.success(), "{printed:?}");
        std::fs::write(self.folder.join("copy.sh"), &printed.stdout).unwrap();
        String::from_utf8(printed.stdout).unwrap()
    }

    /// Saves the script that leeward prints while it cannot reach the storage `old`.
    pub(crate) fn write_script_without_checks(&mut self) {
        self.old.stop();
        self.write_script(&[]);
        self.old.restart().unwrap();
    }

    /// Runs the script, asserts its exit code, and returns its stdout and stderr.
    pub(crate) fn run_script(&self, exit_code: i32) -> String {
        let Output {
            status,
            stdout,
            stderr,
        } = run_copy_script(self.testbed, &self.folder);
        let text = String::from_utf8([stdout, stderr].concat()).unwrap();

        assert_eq!(status.code(), Some(exit_code), "{text}");
        text
    }

    /// Makes the script run `lines` in place of a program. They find the real one in `$real`.
    pub(crate) fn wrap_program(&self, name: &'static str, lines: &str) {
        let real = program::path(name).unwrap();
        let folder = self.folder.join("bin");
        std::fs::create_dir_all(&folder).unwrap();
        write_script(
            &folder.join(name),
            &format!("real='{}'\n{lines}", real.display()),
        );
    }

    /// Returns the path of the copies of the storage `old` in the bucket `new`.
    pub(crate) fn copy_path(&self) -> String {
        format!("db/copies/{}/old", self.subfolder())
    }

    /// Returns the file that restores the copy of a Backup.
    pub(crate) fn manifest_file(&self, backup: &str) -> PathBuf {
        let file = format!("restores/{}/{backup}.yaml", self.subfolder());
        self.folder.join(file)
    }

    /// Returns the restore in a manifest as the API server would store it, or the server's refusal.
    pub(crate) fn submit(&self, manifest: &str) -> Result<Value, String> {
        let dry_run = "create --dry-run=server --validate=strict -o json -f -";
        let arguments: Vec<&str> = dry_run.split(' ').collect();
        let restore = self
            .testbed
            .kubernetes()
            .kubectl_with_input(&arguments, manifest)?;
        Ok(serde_json::from_str(&restore).unwrap())
    }

    /// Returns the restore of the copy of a Backup, which the API server has to accept.
    pub(crate) fn restore(&self, backup: &str) -> Value {
        let manifest = std::fs::read_to_string(self.manifest_file(backup)).unwrap();
        self.submit(&manifest).unwrap()
    }

    fn subfolder(&self) -> String {
        let uid = self.cluster["metadata"]["uid"].as_str().unwrap();
        format!("{}/{CLUSTER}/{uid}", self.namespace)
    }
}

/// Uploads objects to `BUCKET/PATH`, each in one request as xbcloud does.
pub(crate) fn upload(
    server: &S3Server,
    folder: &str,
    objects: impl IntoIterator<Item = (String, Vec<u8>)>,
) {
    let directory = tempfile::TempDir::new().unwrap();
    for (key, bytes) in objects {
        let file = directory.path().join(key);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, bytes).unwrap();
    }

    // `it` is the alias under which `mc` knows the server.
    let source = directory.path().display().to_string();
    server
        .mc(&["mirror", "--overwrite", &source, &format!("it/{folder}")])
        .unwrap();
}

/// Returns the objects of a complete backup `name`. The first chunk of each of `files` ends with its content.
pub(crate) fn backup_with(name: &str, files: &[(&str, &str)]) -> Objects {
    let add_file =
        |backup: BackupFiles, &(file, content): &(&str, &str)| backup.with_file(file, content);
    files
        .iter()
        .fold(BackupFiles::new(100), add_file)
        .objects(name)
}
