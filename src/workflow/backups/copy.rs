//! Plans the copying of backups and binlogs to another S3 storage. The plan is rendered as an
//! rclone script.
//!
//! Each source storage gets its own folder on the target, which neither the operator nor the binlog
//! collector reads. Anything that cannot be copied is listed with the reason.

use super::{BackupsRequest, target};
use crate::backups::{RetainedBackup, recorded_storage};
use crate::failure::refused;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::name::parse_object_name;
use crate::model::observed::ClusterState;
use crate::model::target::{SecretKeyRef, parse_prefix};
use crate::render::copy::{
    BackupCopy, BinlogCopy, CopyScript, Destinations, RcloneRemote, RestoreSource,
    render_copy_restore, render_pitr_section,
};
use crate::s3::{AddressingStyle, S3Location, TlsTrust, UnsupportedStorage};
use crate::suggestion::{Hint, placeholder};
use crate::verify::BackupDestination;
use crate::workflow::live_cluster::LiveCluster;

struct CopyPlanner<'a> {
    namespace: &'a str,
    cluster_name: &'a str,
    target: Storage,
    /// `BUCKET/PREFIX/copies/NAMESPACE/CLUSTER`, which clusters with the same name share.
    shared_folder: String,
    /// The subfolder that belongs to this cluster alone.
    own_subfolder: String,
    /// The context and the API server, for a comment in each manifest.
    server: String,
    script: CopyScript,
}

/// Plans the copies of the `retained` backups and of the binlogs. `target_name` names a storage of
/// the cluster, or a target in `leeward.yaml`.
///
/// # Errors
/// Refuses a target that cannot take copies, and a run that would copy nothing.
pub(super) fn plan_copies(
    request: &BackupsRequest,
    live: &LiveCluster,
    state: &ClusterState,
    spec: &BackupSpec,
    retained: &[RetainedBackup],
    target_name: &str,
) -> anyhow::Result<CopyScript> {
    let namespace = state.meta.namespace.as_str();
    let cluster_name = state.meta.name.as_str();
    let target = target::find(&request.repository, live, spec, target_name)?;
    let unusable = |reason: String| {
        refused(format!("`{target_name}` cannot take copies: {reason}"))
            .hint(Hint::flag("--copy-to", placeholder("NAME")))
    };
    let remote = rclone_remote("TO", &target).map_err(unusable)?;

    let shared_folder = format!(
        "{}/copies/{namespace}/{cluster_name}",
        storage_folder(&target)
    );
    let copies_location = format!("{}/{shared_folder}/", target.endpoint());
    let binlog_location = spec
        .pitr
        .storage
        .as_deref()
        .and_then(|name| spec.storages.get(name))
        .and_then(Storage::location);

    // The collector could mistake copied binlogs in its folder for its own.
    if binlog_location.is_some_and(|location| format!("{location}/").starts_with(&copies_location))
    {
        return Err(unusable(format!(
            "the binlog collector writes below `{shared_folder}`, where copies go"
        ))
        .into());
    }

    let own_subfolder = own_subfolder_name(live, state);
    // The script may run in another directory.
    let kubeconfig = request
        .access
        .kubeconfig
        .as_ref()
        .map(std::path::absolute)
        .transpose()?;

    let script = CopyScript {
        cluster: format!("{namespace}/{cluster_name}"),
        target: target_name.to_owned(),
        namespace: namespace.to_owned(),
        context: live.client.context().unwrap_or_default().to_owned(),
        restore_folder: format!("restores/{namespace}/{cluster_name}/{own_subfolder}"),
        kubeconfig: kubeconfig
            .map(|file| file.to_string_lossy().into_owned())
            .unwrap_or_default(),
        skip_messages: Vec::new(),
        remotes: vec![remote],
        backups: Vec::new(),
        binlogs: Vec::new(),
    };

    let mut planner = CopyPlanner {
        namespace,
        cluster_name,
        target,
        shared_folder,
        own_subfolder,
        server: live.client.describe(),
        script,
    };

    for entry in retained {
        if planner.is_source(&request.storages, &recorded_storage(&entry.backup, spec)) {
            planner.add_backup(entry, spec)?;
        }
    }

    for storage in spec
        .storages
        .values()
        .filter(|storage| storage.kind() == "s3")
    {
        if planner.is_source(&request.storages, storage) {
            planner.add_binlogs(storage, spec)?;
        }
    }

    if planner.script.backups.is_empty() && planner.script.binlogs.is_empty() {
        let reason = planner
            .script
            .skip_messages
            .first()
            .map(|reason| format!(": {reason}"))
            .unwrap_or_default();

        return Err(refused(format!(
            "there is nothing to copy to `{target_name}`{reason}"
        ))
        .hint(Hint::flag("--storage", placeholder("NAME")))
        .into());
    }

    Ok(planner.script)
}

/// Returns a folder name that distinguishes a cluster from those with the same name on other API
/// servers.
///
/// This is the UID of the cluster object, because context names differ between machines, and
/// in-cluster addresses are the same everywhere. Without a valid UID, it is a checksum of the
/// context and the address.
fn own_subfolder_name(live: &LiveCluster, state: &ClusterState) -> String {
    parse_object_name("UID", &state.meta.uid)
        .unwrap_or_else(|_| format!("{:08x}", crc32fast::hash(live.client.describe().as_bytes())))
}

fn storage_folder(storage: &Storage) -> String {
    let (bucket, path) = storage.bucket_and_prefix();
    join_bucket(&bucket, &path)
}

pub(super) fn join_bucket(bucket: &str, path: &str) -> String {
    if path.is_empty() {
        bucket.to_owned()
    } else {
        format!("{bucket}/{path}")
    }
}

/// Splits the destination of a Backup into its folder and the name with which its objects start.
/// For example, `s3://bucket/prod/db-full` gives `("bucket/prod", "db-full")`.
fn split_destination(destination: &str) -> Result<(String, String), String> {
    let destination =
        BackupDestination::parse(destination).ok_or("its location is not in a bucket")?;
    let (path, name) = destination
        .path
        .rsplit_once('/')
        .unwrap_or(("", &destination.path));

    // Both become rclone patterns, so `parse_prefix` rejects special characters. The colons of the
    // timestamp in a backup's name are harmless, and are hidden from that check.
    parse_prefix(path).map_err(|failure| failure.message)?;
    parse_prefix(&name.replace(':', "-")).map_err(|failure| failure.message)?;
    Ok((join_bucket(&destination.bucket, path), name.to_owned()))
}

impl CopyPlanner<'_> {
    /// Returns whether to copy from a storage. Without `requested` names, all storages on other
    /// servers are copied.
    fn is_source(&self, requested: &[String], storage: &Storage) -> bool {
        if storage.name == self.target.name {
            false
        } else if requested.is_empty() {
            storage.endpoint() != self.target.endpoint()
        } else {
            requested.contains(&storage.name)
        }
    }

    /// Adds a backup to the plan, or records why it cannot be copied.
    fn add_backup(&mut self, retained: &RetainedBackup, spec: &BackupSpec) -> anyhow::Result<()> {
        let backup = &retained.backup;
        let name = &backup.meta.name;
        if !retained.is_restorable() {
            let state = if backup.meta.deletion_requested_at.is_some() {
                "being deleted".to_owned()
            } else {
                backup.state.to_string()
            };
            self.script
                .skip_messages
                .push(format!("Backup `{name}` is {state}"));
            return Ok(());
        }

        let remote = self.add_remote(&recorded_storage(backup, spec));
        match (remote, split_destination(&backup.destination)) {
            (Ok(remote), Ok((from, object_prefix))) => self.script.backups.push(BackupCopy {
                backup: name.clone(),
                uid: backup.meta.uid.clone(),
                remote,
                from,
                to: self.destinations(&backup.storage, |source| {
                    render_copy_restore(
                        self.namespace,
                        self.cluster_name,
                        name,
                        source,
                        &object_prefix,
                    )
                })?,
                name: object_prefix,
            }),
            (Err(reason), _) | (_, Err(reason)) => self
                .script
                .skip_messages
                .push(format!("Backup `{name}`: {reason}")),
        }

        Ok(())
    }

    /// Adds any binlogs on a storage to the plan, or records why they cannot be copied.
    fn add_binlogs(&mut self, storage: &Storage, spec: &BackupSpec) -> anyhow::Result<()> {
        if spec.active_pitr_storage() == Some(&storage.name) {
            let message = format!(
                "binlogs on `{}`: they are still collected there",
                storage.name
            );
            self.script.skip_messages.push(message);
            return Ok(());
        }

        match self.add_remote(storage) {
            Ok(remote) => {
                let from = storage_folder(storage);
                let to = self.destinations(&storage.name, |source| {
                    render_pitr_section(&storage.name, source)
                })?;
                self.script.binlogs.push(BinlogCopy {
                    storage: storage.name.clone(),
                    remote,
                    from,
                    to,
                });
            }
            Err(reason) => self
                .script
                .skip_messages
                .push(format!("binlogs on `{}`: {reason}", storage.name)),
        }

        Ok(())
    }

    /// Returns the name of a storage's rclone remote, which is added if it is new.
    fn add_remote(&mut self, storage: &Storage) -> Result<String, String> {
        // The name of the storage becomes a folder on the target, so it has to be a valid prefix.
        parse_prefix(&storage.name).map_err(|failure| failure.message)?;
        let name = format!("FROM_{}", self.script.remotes.len());
        let remote = rclone_remote(&name, storage)?;

        // Reuse a source remote that differs only in its name. Index 0 is the target, not a source.
        let remotes = &mut self.script.remotes;
        for existing in &remotes[1..] {
            let candidate = RcloneRemote {
                name: existing.name.clone(),
                ..remote.clone()
            };
            if candidate == *existing {
                return Ok(candidate.name);
            }
        }

        remotes.push(remote);
        Ok(name)
    }

    /// Returns the folders for the copies of a storage, each with the manifest that `render` makes
    /// for it.
    fn destinations(
        &self,
        storage: &str,
        render: impl Fn(&RestoreSource) -> anyhow::Result<String>,
    ) -> anyhow::Result<Destinations> {
        let folder = format!("{}/{}/{storage}", self.shared_folder, self.own_subfolder);
        // Earlier versions of leeward copied without the cluster's own subfolder.
        let legacy_folder = format!("{}/{storage}", self.shared_folder);

        Ok(Destinations {
            manifest: render(&self.restore_source(&folder))?,
            legacy_manifest: render(&self.restore_source(&legacy_folder))?,
            folder,
            legacy_folder,
        })
    }

    /// Returns the storage settings with which a restore reads a folder on the target.
    fn restore_source(&self, folder: &str) -> RestoreSource {
        let mut s3 = self.target.value["s3"]
            .as_object()
            .cloned()
            .unwrap_or_default();
        // `folder` is `BUCKET/PATH` and already includes the prefix, so it replaces both fields.
        s3.retain(|field, value| field != "prefix" && !value.is_null() && value != "");
        s3.insert("bucket".to_owned(), folder.into());

        RestoreSource {
            server: self.server.clone(),
            verifies_tls: self.target.verifies_tls(),
            s3,
        }
    }
}

/// Converts a storage into an rclone remote. The error says why that is not possible.
fn rclone_remote(name: &str, storage: &Storage) -> Result<RcloneRemote, String> {
    let location = S3Location::from_storage(storage).map_err(|error| match error {
        UnsupportedStorage::Kind(kind) => format!("it is on a storage of type `{kind}`"),
        UnsupportedStorage::Setting(reason) => reason,
    })?;
    let secret = storage
        .credentials_secret()
        .map(|name| parse_object_name("Secret", name))
        .transpose();
    let ca = match &location.trust {
        TlsTrust::UnreadBundle { secret, key } => {
            Some(SecretKeyRef::new(secret, key).map_err(|failure| failure.message)?)
        }
        TlsTrust::System | TlsTrust::Bundle(_) | TlsTrust::Any => None,
    };

    Ok(RcloneRemote {
        name: name.to_owned(),
        // rclone puts the bucket into the host name for the provider `AWS`.
        provider: if location.style == AddressingStyle::Host {
            "AWS"
        } else {
            "Other"
        },
        endpoint: location.endpoint.url().to_owned(),
        region: location.region,
        secret: secret
            .map_err(|failure| failure.message)?
            .unwrap_or_default(),
        ca,
        skips_tls_verification: location.trust == TlsTrust::Any,
    })
}
