//! Builds the `rclone` commands that delete objects which the operator leaves in a bucket. They
//! take their keys from the `AWS_*` variables, and a private CA from `RCLONE_CA_CERT`.

use std::collections::BTreeMap;

use super::variable_check::{backup_fields, check_variables, storage_fields};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::observed::BackupObject;
use crate::model::port_forward::ServicePort;
use crate::suggestion::{Arguments, SuggestedCommand};

const ENV_AUTH_FLAG: &str = "--s3-env-auth";

/// Runs its arguments until the reader of the pipe signals the process id that it prints first. It
/// always succeeds, because a shell with `pipefail` would take that signal for a failure.
const START_FORWARD: &str = r#"echo $$; "$@" & trap "kill $!" HUP INT TERM; wait; true"#;
/// Reads that id, and the local address that `kubectl port-forward` has chosen. A fixed port could
/// belong to a forward to another site.
const READ_FORWARD: &str = r#"read pid; trap "kill $pid 2>/dev/null" EXIT; read _ _ address _"#;

/// The place of a cluster, from which a Service is reached.
#[derive(Clone, Copy)]
pub(crate) struct ClusterSite<'a> {
    /// The name of the cluster.
    pub(crate) cluster: &'a str,
    pub(crate) namespace: Option<&'a str>,
    /// The flags that select the cluster's API server.
    pub(crate) access_flags: &'a Arguments,
}

pub(super) fn is_rclone_command(command: &SuggestedCommand) -> bool {
    command.has_flag(ENV_AUTH_FLAG)
}

/// Describes the variables that the commands for `storages` read.
pub(crate) fn describe_rclone_variables<'a>(
    storages: impl IntoIterator<Item = &'a Storage>,
) -> &'static str {
    let has_own_ca = |storage: &Storage| {
        storage.value.pointer("/s3/caBundle").is_some() && storage.verifies_tls()
    };
    if storages.into_iter().any(has_own_ca) {
        "the target's key in the `AWS_*` variables and, unless a port is forwarded, the file of its CA in `RCLONE_CA_CERT`"
    } else {
        "the target's key in the `AWS_*` variables"
    }
}

/// Returns a command that applies `operation` to `BUCKET/KEY` on the server of an S3 storage. More
/// flags of rclone can be appended.
fn rclone_command(
    operation: &str,
    storage: &Storage,
    path: &str,
    site: ClusterSite<'_>,
) -> SuggestedCommand {
    let (url, _) = storage.url_and_bucket();
    let argument = |value: &str| storage.resolved(value).to_argument();
    // A forward would name the Service.
    let service = ServicePort::parse(&storage.endpoint(), site.namespace)
        .filter(|_| !storage.resolved_endpoint().is_secret());

    let program = match &service {
        Some(service) => rclone_behind_forward(service, storage, site),
        None => SuggestedCommand::program("rclone"),
    };
    program
        .operand(operation)
        .operand(argument(path).with_prefix(":s3:"))
        .flag("--s3-provider", if url.is_some() { "Other" } else { "AWS" })
        .switch(ENV_AUTH_FLAG)
        .optional_flag("--s3-endpoint", url.map(argument))
        .optional_flag("--s3-region", storage.string_field("region").map(argument))
        .switch_if("--no-check-certificate", !storage.verifies_tls())
}

/// Returns a pipeline that runs rclone for as long as `kubectl port-forward` leads to the Service.
fn rclone_behind_forward(
    service: &ServicePort,
    storage: &Storage,
    site: ClusterSite<'_>,
) -> SuggestedCommand {
    let shell = |script: &str| {
        SuggestedCommand::program("sh")
            .flag("-c", script)
            .operand("sh")
    };
    let forward = shell(START_FORWARD)
        .operand("kubectl")
        .operand("port-forward")
        .operand(service.kubectl_target())
        .operand(format!(":{}", service.port))
        .flag("-n", &service.namespace)
        .append(site.access_flags);

    // No certificate names the local address. The API server has chosen the pod instead.
    let local_flags = if storage.uses_plain_http() {
        r#"--s3-endpoint "http://$address""#
    } else {
        r#"--s3-endpoint "https://$address" --no-check-certificate"#
    };
    let script = if service.is_certain {
        format!(r#"{READ_FORWARD} && "$@" {local_flags}"#)
    } else {
        // Without such a Service, the name is an ordinary one.
        format!(r#"{READ_FORWARD}; "$@" ${{address:+{local_flags}}}"#)
    };
    shell(&script).operand("rclone").piped_from(forward)
}

/// Returns the command that deletes the object at `BUCKET/KEY`.
pub(crate) fn delete_file_command(
    storage: &Storage,
    path: &str,
    site: ClusterSite<'_>,
) -> SuggestedCommand {
    let command = rclone_command("deletefile", storage, path, site);
    check_variables(command, storage_fields(storage, site), site)
}

/// Returns the command that deletes the collector's files. It leaves subfolders and other files.
///
/// `remaining` are the live storages that the cluster keeps. The variables are compared with those if
/// possible, so that the command still works after `storage` has been removed.
pub(crate) fn delete_binlogs_command<'a>(
    storage: &'a Storage,
    remaining: impl Iterator<Item = &'a Storage>,
    site: ClusterSite<'_>,
) -> SuggestedCommand {
    let (bucket, folder) = storage.binlog_folder();
    let command = rclone_command("delete", storage, &format!("{bucket}/{folder}/"), site).flag(
        "--include",
        "/{binlog_*,last-binlog-set-*,gtid-binlog-cache.json}",
    );

    let fields = remaining
        .chain([storage])
        .flat_map(|other| storage_fields(other, site));
    check_variables(command, fields, site)
}

/// Returns the folder and the name of a backup's objects, or `None` unless its destination is one
/// that the operator would choose. Any other destination could match more than this backup.
pub(super) fn locate_data<'a>(
    backup: &'a BackupObject,
    spec: &BackupSpec,
) -> Option<(&'a str, &'a str)> {
    let (folder, name) = backup.destination.strip_prefix("s3://")?.rsplit_once('/')?;
    let storage = backup.recorded_storage(spec);
    let is_in_storage = storage.location()? == format!("{}/{folder}", storage.endpoint());
    let is_literal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | ':' | '.');
    (is_in_storage && name.ends_with("-full") && name.chars().all(is_literal))
        .then_some((folder, name))
}

/// Returns one command for each folder, which deletes the objects of the backups there.
pub(super) fn delete_data_commands(
    backups: &[&BackupObject],
    spec: &BackupSpec,
    access_flags: &Arguments,
) -> Vec<SuggestedCommand> {
    // By the command without filters and checks.
    let mut commands: BTreeMap<SuggestedCommand, SuggestedCommand> = BTreeMap::new();
    for backup in backups {
        let Some((folder, name)) = locate_data(backup, spec) else {
            continue;
        };
        let site = ClusterSite {
            cluster: &backup.cluster,
            namespace: Some(&backup.meta.namespace),
            access_flags,
        };
        let storage = backup.recorded_storage(spec);
        let for_folder = rclone_command("delete", &storage, &format!("{folder}/"), site);

        let command = commands.remove(&for_folder).unwrap_or_else(|| {
            check_variables(for_folder.clone(), backup_fields(backup, spec, site), site)
        });
        // The second pattern matches the manifests, `NAME.sst_info/` and the operator's marker files.
        let command = command
            .flag("--include", format!("/{name}/**"))
            .flag("--include", format!("/{name}.**"));
        commands.insert(for_folder, command);
    }
    commands.into_values().collect()
}
