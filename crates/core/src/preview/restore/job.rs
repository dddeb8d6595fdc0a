//! Checks the settings that the restore Job needs to unpack the backup and to start MySQL on it.

use serde_json::Value;

use super::Review;
use super::pending::{backup_spec, read_result};
use crate::compatibility::known_bugs;
use crate::model::backup::{BackupSpec, Storage};

impl Review<'_> {
    pub(super) fn check_job(&mut self) {
        self.check_memory();
        let Some(cluster) = self.restore.cluster(self.live) else {
            return;
        };

        self.check_passwords();
        self.check_configuration(cluster);
        if let Some(spec) = backup_spec(cluster) {
            self.check_decryption(&spec);
        }
        if cluster["spec"]["vaultSecretName"].is_string() {
            self.skip(
                "Vault",
                "an encrypted backup needs the server and the mount that have its transition key",
            );
        }
    }

    fn check_memory(&mut self) {
        let resources = &self.restore.spec()["resources"];
        if resources["requests"]["memory"].is_null() && resources["limits"]["memory"].is_null() {
            self.skip(
                "whether XtraBackup has enough memory",
                "without memory in the Restore's `resources`, it prepares the backup with 100 MB",
            );
        }
    }

    fn check_passwords(&mut self) {
        let resets_passwords = self
            .versions
            .cr_version
            .is_some_and(|version| version.minor >= 18)
            && (!self.restore.has_pitr() || self.is_operator_at_least(20));
        if !resets_passwords {
            self.skip(
                "the system passwords",
                "with this version, the users Secret must have those from the time of the backup",
            );
        }
    }

    fn check_configuration(&mut self, cluster: &Value) {
        let configuration = cluster["spec"]["pxc"]["configuration"].as_str();
        if configuration.is_none_or(str::is_empty) {
            return;
        }
        for bug in known_bugs() {
            if bug.ignores_configuration() && bug.affects(self.versions) != Some(false) {
                self.skip(
                    "whether the data opens with default settings",
                    &bug.describe(),
                );
            }
        }
    }

    /// Without `containerOptions` of its own, a Backup or a Restore gets those of the storage that
    /// it names. A Restore never gets those of its Backup.
    fn check_decryption(&mut self, spec: &BackupSpec) {
        let restore = self.restore;
        let Some(backup) = restore.backup(self.live) else {
            if spec
                .storages
                .values()
                .any(|storage| encryption_algorithm(&storage.value["containerOptions"]).is_some())
            {
                self.skip(
                    "whether the Restore decrypts the backup",
                    "the Backup was not read",
                );
            }
            return;
        };

        let named_storage = spec.storages.get(&backup.storage);
        let origin = named_storage.or_else(|| {
            spec.storages
                .values()
                .find(|storage| holds(storage, &backup.destination))
        });
        let backup_object = restore
            .backup_id()
            .and_then(|id| read_result(self.live, &id).found());
        let written_with = effective_options(backup_object.map(|object| &object["spec"]), origin);
        let read_with = effective_options(Some(restore.spec()), named_storage);

        if let Some(algorithm) = written_with.and_then(encryption_algorithm)
            && !read_with.is_some_and(|options| may_decrypt(options, algorithm))
        {
            self.fail(
                "the backup is written with `--encrypt`, but xbstream lacks the algorithm or the key, so the Restore fails after the data is erased",
                format!("pass `--decrypt={algorithm}` and the backup's `--encrypt-key` or `--encrypt-key-file` in `containerOptions.args.xbstream` of the Restore"),
            );
        }
    }
}

fn effective_options<'a>(
    spec: Option<&'a Value>,
    storage: Option<&'a Storage>,
) -> Option<&'a Value> {
    spec.and_then(|spec| spec.get("containerOptions"))
        .or_else(|| storage?.value.get("containerOptions"))
}

/// Returns whether the backup at `destination` is directly in the folder of a storage.
fn holds(storage: &Storage, destination: &str) -> bool {
    let (bucket, prefix) = storage.bucket_and_prefix();
    destination
        .split_once("://")
        .and_then(|(_, path)| path.trim_end_matches('/').rsplit_once('/'))
        .is_some_and(|(folder, _)| folder == format!("{bucket}/{prefix}").trim_end_matches('/'))
}

fn encryption_algorithm(options: &Value) -> Option<&'static str> {
    let value = argument(options, "xtrabackup", "--encrypt")?;
    ["AES128", "AES192", "AES256"]
        .into_iter()
        .find(|algorithm| algorithm.eq_ignore_ascii_case(value))
}

fn may_decrypt(options: &Value, algorithm: &str) -> bool {
    let value = |name| argument(options, "xbstream", name);
    let has_algorithm =
        value("--decrypt").is_some_and(|value| value.eq_ignore_ascii_case(algorithm));
    let has_key = value("--encrypt-key")
        .or(value("--encrypt-key-file"))
        .is_some();
    // This variable replaces the arguments, and may come from a Secret.
    (has_algorithm && has_key) || options["env"].to_string().contains("XBSTREAM_EXTRA_ARGS")
}

/// Returns the value of a program's option, written as `--name=value` or `--name value`.
fn argument<'a>(options: &'a Value, program: &str, name: &str) -> Option<&'a str> {
    options["args"][program]
        .as_array()?
        .iter()
        .filter_map(Value::as_str)
        .flat_map(str::split_whitespace)
        .flat_map(|word| word.split('='))
        .skip_while(|word| word.replace('_', "-") != name)
        .nth(1)
        .filter(|value| !value.is_empty() && !value.starts_with("--"))
}
