//! Builds the `rclone` commands that delete objects which the operator leaves in a bucket. They
//! take their keys from the `AWS_*` variables.

use crate::model::backup::{BackupSpec, Storage};
use crate::model::observed::BackupObject;
use crate::suggestion::{SuggestedCommand, placeholder};

const ENV_AUTH_FLAG: &str = "--s3-env-auth";

pub(super) fn is_rclone_command(command: &SuggestedCommand) -> bool {
    command.has_flag(ENV_AUTH_FLAG)
}

/// Returns a command that applies `operation` to `BUCKET/KEY` on the server of an S3 storage.
pub(crate) fn rclone_command(operation: &str, storage: &Storage, path: &str) -> SuggestedCommand {
    let (url, _) = storage.url_and_bucket();
    let has_own_ca = storage.value.pointer("/s3/caBundle").is_some() && storage.verifies_tls();
    SuggestedCommand::program("rclone")
        .operand(operation)
        .operand(format!(":s3:{path}"))
        .flag("--s3-provider", if url.is_some() { "Other" } else { "AWS" })
        .switch(ENV_AUTH_FLAG)
        .optional_flag("--s3-endpoint", url)
        .optional_flag("--s3-region", storage.string_field("region"))
        .optional_flag("--ca-cert", has_own_ca.then(|| placeholder("FILE")))
        .switch_if("--no-check-certificate", !storage.verifies_tls())
}

/// Returns the command that deletes the collector's files. It leaves subfolders and other files.
pub(crate) fn delete_binlogs_command(storage: &Storage) -> SuggestedCommand {
    let (bucket, folder) = storage.binlog_folder();
    rclone_command("delete", storage, &format!("{bucket}/{folder}/")).flag(
        "--include",
        "/{binlog_*,last-binlog-set-*,gtid-binlog-cache.json}",
    )
}

/// Returns the command that deletes the objects of one backup, or `None` unless its destination is
/// one that the operator would choose. Any other destination could match more than this backup.
pub(super) fn delete_data_command(
    backup: &BackupObject,
    spec: &BackupSpec,
) -> Option<SuggestedCommand> {
    let (folder, name) = backup.destination.strip_prefix("s3://")?.rsplit_once('/')?;
    let storage = backup.recorded_storage(spec);
    let is_in_storage = storage.location()? == format!("{}/{folder}", storage.endpoint());
    let is_literal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | ':' | '.');
    if !is_in_storage || !name.ends_with("-full") || !name.chars().all(is_literal) {
        return None;
    }

    // The second pattern matches the manifests, `NAME.sst_info/` and the operator's marker files.
    let command = rclone_command("delete", &storage, &format!("{folder}/"))
        .flag("--include", format!("/{name}/**"))
        .flag("--include", format!("/{name}.**"));
    Some(command)
}
