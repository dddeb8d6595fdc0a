//! Checks that a Restore decrypts a backup whose `containerOptions` ask for encryption.
//!
//! The operator passes `containerOptions` to `xtrabackup` only for a backup through its sidecar. It
//! puts `args.xbstream` before `env`, so Kubernetes does not expand a variable of `env` there.

use serde_json::Value;

use super::pending::read_result;
use super::review::Review;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::container_options::{
    Encryption, XBSTREAM, XTRABACKUP, referenced_variable, variables,
};
use crate::model::raw_url::RawUrl;

const CONDITION: &str = "whether the Restore decrypts the backup";
const INDIRECT_OPTIONS: &str =
    "the options for xbstream come from a Secret, a ConfigMap or a variable";

impl Review<'_> {
    /// Compares the options with which the backup was written with those that the Restore uses to
    /// read it. Without `containerOptions` of its own, a Backup or a Restore gets those of the
    /// storage that it names. A Restore never gets those of its Backup.
    pub(super) fn check_decryption(&mut self, spec: &BackupSpec) {
        let restore = self.restore;
        let Some(backup) = restore.backup(self.live) else {
            let may_encrypt = |storage: &Storage| {
                Encryption::from_options(&storage.value["containerOptions"]) != Encryption::Off
            };
            if spec.storages.values().any(may_encrypt) {
                self.skip(CONDITION, "the Backup was not read");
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
        let read_with = effective_options(Some(restore.spec()), named_storage);
        let written_with = effective_options(backup_object.map(|object| &object["spec"]), origin);
        let encryption = Encryption::from_options(written_with);
        let has_encrypted_files = self
            .evidence
            .bucket
            .as_ref()
            .is_ok_and(|bucket| bucket.format.is_encrypted);
        if has_encrypted_files && !matches!(encryption, Encryption::Algorithm(_)) {
            return self.check_any_decryption(read_with);
        }
        if backup_object.is_none() && origin.is_none() {
            self.skip(
                CONDITION,
                "the backup is on no storage of this cluster, so its options are unknown",
            );
            return;
        }

        match encryption {
            Encryption::Off => {}
            Encryption::Algorithm(algorithm) => {
                let key = XTRABACKUP
                    .effective_arguments(written_with)
                    .value("--encrypt-key");
                self.check_xbstream_options(read_with, algorithm, key);
            }
            Encryption::Unknown => self.skip(
                CONDITION,
                "the backup's options for XtraBackup come from a Secret, a ConfigMap or a variable",
            ),
        }
    }

    /// Checks the Restore of an encrypted backup whose options do not show the algorithm.
    fn check_any_decryption(&mut self, options: &Value) {
        let arguments = XBSTREAM.effective_arguments(options);
        if arguments.is_incomplete {
            self.leave_open(CONDITION, INDIRECT_OPTIONS);
        } else if arguments.value("--decrypt").is_none() {
            self.fail(
                "the backup's files are encrypted, but xbstream does not get `--decrypt`, so the Restore fails after the data is erased",
                format!("pass `--decrypt` and the key in `{}`, in `containerOptions.env` of the Restore or the storage", XBSTREAM.variable),
            );
        }
    }

    fn check_xbstream_options(
        &mut self,
        options: &Value,
        algorithm: &str,
        backup_key: Option<&str>,
    ) {
        let arguments = XBSTREAM.effective_arguments(options);
        let decrypts_with = arguments.value("--decrypt").unwrap_or_default();
        if arguments.is_incomplete || decrypts_with.contains('$') {
            return self.leave_open(CONDITION, INDIRECT_OPTIONS);
        }

        let key = arguments
            .value("--encrypt-key")
            .or(arguments.value("--encrypt-key-file"));
        let problem = match key {
            _ if !decrypts_with.eq_ignore_ascii_case(algorithm) => {
                format!("xbstream does not get `--decrypt={algorithm}`")
            }
            None => "xbstream gets no key".to_owned(),
            Some(key) if is_unexpanded_variable(options, key) => {
                "Kubernetes does not expand the variable in xbstream's key".to_owned()
            }
            Some(_) => return self.compare_keys(backup_key, arguments.value("--encrypt-key")),
        };

        self.fail(
            format!("the backup's options have `--encrypt={algorithm}`, but {problem}. With an encrypted backup, the Restore fails after the data is erased"),
            format!(
                "pass all of xbstream's options in `containerOptions.env` of the Restore or the storage, and none in `args.xbstream`: set `{}` \
                 to `--decrypt={algorithm} --encrypt-key=$(KEY)`, and list `KEY` above it with a `secretKeyRef`",
                XBSTREAM.variable
            ),
        );
    }

    fn compare_keys(&mut self, backup_key: Option<&str>, restore_key: Option<&str>) {
        let is_literal = |key: &&str| !key.contains('$');
        match (backup_key.filter(is_literal), restore_key.filter(is_literal)) {
            (Some(backup_key), Some(restore_key)) if backup_key != restore_key => self.fail(
                "xbstream's key differs from the one in the backup's options. With a wrong key, the Restore fails after the data is erased",
                "use the key of the backup's options, unless that has changed since the backup",
            ),
            _ => self.skip(
                "whether the encryption key exists and fits the backup",
                "leeward decrypts nothing, and does not look for the key's Secret or file",
            ),
        }
    }
}

/// Returns whether `key` is a variable that reaches xbstream without being replaced by its value.
/// Kubernetes expands only the form `$(NAME)`, and the operator's scripts expand nothing.
fn is_unexpanded_variable(options: &Value, key: &str) -> bool {
    let Some(name) = referenced_variable(key) else {
        return false;
    };
    if key.contains("$(") {
        !XBSTREAM.expands(options, name)
    } else {
        // A literal key may also start with `$`, so count it as a variable only if `env` has that
        // name.
        variables(options).any(|variable| variable["name"] == name)
    }
}

pub(super) fn effective_options<'a>(
    spec: Option<&'a Value>,
    storage: Option<&'a Storage>,
) -> &'a Value {
    spec.and_then(|spec| spec.get("containerOptions"))
        .or_else(|| storage?.value.get("containerOptions"))
        .unwrap_or(&Value::Null)
}

/// Returns whether the backup at `destination` is directly in the folder of a storage.
fn holds(storage: &Storage, destination: &str) -> bool {
    let (bucket, prefix) = storage.bucket_and_prefix();
    let path = RawUrl::new(destination).without_scheme();
    path.trim_end_matches('/')
        .rsplit_once('/')
        .is_some_and(|(folder, _)| folder == format!("{bucket}/{prefix}").trim_end_matches('/'))
}
