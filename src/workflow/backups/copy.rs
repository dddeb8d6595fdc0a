//! Plans the copying of backups and binlogs to another S3 storage. The plan is rendered as an
//! rclone script.
//!
//! Each source storage gets its own folder on the target, which neither the operator nor the binlog
//! collector reads. Anything that cannot be copied is listed with the reason.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jiff::Timestamp;
use leeward_adapters::s3::{AddressingStyle, S3Location, TlsTrust, UnsupportedStorage};
use leeward_core::backups::{RetainedBackup, list_variable_checks};
use leeward_core::failure::refused;
use leeward_core::model::backup::{BackupSpec, Storage};
use leeward_core::model::location::canonical_endpoint_in_region;
use leeward_core::model::name::parse_object_name;
use leeward_core::model::observed::ClusterState;
use leeward_core::model::port_forward::ServicePort;
use leeward_core::model::target::{SecretKeyRef, parse_prefix};
use leeward_core::redact::Resolved;
use leeward_core::render::copy::{
    BackupCopy, BinlogCopy, CopyRestore, CopyScript, Destination, Destinations, RcloneRemote,
    RestoreOptions, RestoreSource, ScriptSite, render_copy_restore, render_copy_script,
    render_gap_condition, render_pitr_section,
};
use leeward_core::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};
use leeward_core::verify::BackupDestination;

use super::BackupsRequest;
use crate::state::sites::ConnectedCluster;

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

/// Plans the copies of the `retained` backups and of the binlogs.
///
/// # Errors
/// Refuses a target that cannot take copies, and a run that would copy nothing.
pub(super) fn plan_copies(
    request: &BackupsRequest,
    live: &ConnectedCluster,
    state: &ClusterState,
    spec: &BackupSpec,
    retained: &[RetainedBackup],
    target: &Storage,
    now: Timestamp,
) -> anyhow::Result<CopyScript> {
    let namespace = state.meta.namespace.as_str();
    let cluster_name = state.meta.name.as_str();
    let target_name = target.name.as_str();
    let unusable = |reason: String| {
        refused(format!("`{target_name}` cannot take copies: {reason}"))
            .hint(Hint::flag(Flag::COPY_TO, placeholder("NAME")))
    };
    let remote = rclone_remote("TO", target).map_err(unusable)?;

    let shared_folder = format!(
        "{}/copies/{namespace}/{cluster_name}",
        storage_folder(target)
    );
    if collects_below(spec, namespace, &target.endpoint(), &shared_folder) {
        return Err(unusable(format!(
            "the binlog collector writes below `{}`, where copies go",
            target.resolved(&shared_folder)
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

    let mut check_command = check_command(&remote, &format!("{namespace}/{cluster_name}"));
    if ServicePort::parse(&target.endpoint(), Some(namespace)).is_some() {
        check_command = check_command
            .optional_flag(Flag::CONTEXT, live.client.context())
            .optional_flag(Flag::KUBECONFIG, kubeconfig.as_deref().map(Path::display));
    }
    let script = CopyScript {
        cluster: format!("{namespace}/{cluster_name}"),
        target: target_name.to_owned(),
        namespace: namespace.to_owned(),
        context: live.client.context().unwrap_or_default().to_owned(),
        restore_folder: format!("restores/{namespace}/{cluster_name}/{own_subfolder}"),
        kubeconfig: kubeconfig.map_or_default(|file| file.to_string_lossy().into_owned()),
        skip_messages: Vec::new(),
        remotes: vec![remote],
        backups: Vec::new(),
        binlogs: Vec::new(),
        gap_condition: render_gap_condition(now)?,
        check_command: check_command.to_string(),
    };

    let mut planner = CopyPlanner {
        namespace,
        cluster_name,
        target: target.clone(),
        shared_folder,
        own_subfolder,
        server: live.client.describe(),
        script,
    };

    for entry in retained {
        if planner.is_source(&request.storages, &entry.backup.recorded_storage(spec)) {
            planner.add_backup(entry, spec)?;
        }
    }

    planner.add_all_binlogs(&request.storages, spec)?;

    if planner.script.backups.is_empty() && planner.script.binlogs.is_empty() {
        let reason = planner
            .script
            .skip_messages
            .first()
            .map_or_default(|reason| format!(": {reason}"));

        return Err(refused(format!(
            "there is nothing to copy to `{target_name}`{reason}"
        ))
        .hint(Hint::flag(Flag::STORAGE, placeholder("NAME")))
        .into());
    }

    if planner.script.binlogs.is_empty() {
        let message = "any binlogs, so the copies restore only to the times of their backups";
        planner.script.skip_messages.push(message.to_owned());
    }

    Ok(planner.script)
}

/// Renders a script that first checks its site, and compares its shell variables with the live
/// objects. `local_remotes` have an address from `--copy-endpoint`.
pub(super) fn render_script(
    copies: &CopyScript,
    state: &ClusterState,
    spec: &BackupSpec,
    retained: &[RetainedBackup],
    local_remotes: BTreeSet<String>,
) -> anyhow::Result<String> {
    let [context, kubeconfig] =
        [&copies.context, &copies.kubeconfig].map(|text| (!text.is_empty()).then_some(text));
    let access_flags = Arguments::new()
        .optional_flag(Flag::CONTEXT, context)
        .optional_flag(Flag::KUBECONFIG, kubeconfig);
    let backups = retained.iter().map(|entry| &entry.backup);

    let comparisons = list_variable_checks(
        copies.shell_variables(),
        state,
        spec,
        backups,
        &access_flags,
    );
    let site = ScriptSite {
        cluster_uid: state.meta.uid.clone(),
        comparisons,
        local_remotes,
    };
    render_copy_script(copies, &site)
}

/// Returns whether the collector is configured to write in or below `folder` on `endpoint`. It
/// could mistake copied binlogs for its own there.
fn collects_below(spec: &BackupSpec, namespace: &str, endpoint: &str, folder: &str) -> bool {
    let storage = spec
        .pitr
        .storage
        .as_ref()
        .and_then(|name| spec.storages.get(name));

    storage.is_some_and(|storage| {
        storage.is_on_server_at(endpoint, Some(namespace))
            && format!("{}/", binlog_folder(storage)).starts_with(&format!("{folder}/"))
    })
}

/// Returns the command that checks a copy on `target` and writes a manifest with `pitr`. The script
/// adds the URLs.
fn check_command(target: &RcloneRemote, cluster: &str) -> SuggestedCommand {
    let endpoint = canonical_endpoint_in_region(&target.endpoint, Some(&target.region));
    let argument = |setting: &str| Resolved::at(&endpoint, setting).to_argument();
    let secret = Some(target.secret.as_str()).filter(|name| !name.is_empty());

    SuggestedCommand::leeward(Subcommand::Backups)
        .switch(Flag::VERIFY)
        .flag(Flag::CREDENTIALS, placeholder("FILE"))
        .flag(Flag::REGION, argument(&target.region))
        .optional_flag(
            Flag::CA_FILE,
            target.ca.as_ref().map(|_| placeholder("CA_FILE")),
        )
        .switch_if(Flag::NO_VERIFY_TLS, target.skips_tls_verification)
        .flag(Flag::RESTORE_MANIFEST, "restore.yaml")
        .flag(Flag::CLUSTER, cluster)
        .optional_flag(Flag::CREDENTIALS_SECRET, secret.map(argument))
}

/// Returns a folder name that distinguishes a cluster from those with the same name on other API
/// servers.
///
/// This is the UID of the cluster object, because context names differ between machines, and
/// in-cluster addresses are the same everywhere. Without a valid UID, it is a checksum of the
/// context and the address.
fn own_subfolder_name(live: &ConnectedCluster, state: &ClusterState) -> String {
    parse_object_name("UID", &state.meta.uid)
        .unwrap_or_else(|_| format!("{:08x}", crc32fast::hash(live.client.describe().as_bytes())))
}

fn storage_folder(storage: &Storage) -> String {
    let (bucket, path) = storage.bucket_and_prefix();
    join_bucket(&bucket, &path)
}

/// Returns `BUCKET/PATH` that the collector writes to.
fn binlog_folder(storage: &Storage) -> String {
    let (bucket, folder) = storage.binlog_folder();
    join_bucket(&bucket, &folder)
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
    fn is_on_target_server(&self, storage: &Storage) -> bool {
        storage.is_on_server_at(&self.target.endpoint(), Some(self.namespace))
    }

    /// Returns whether to copy from a storage. Without `requested` names, all storages on other
    /// servers are copied.
    fn is_source(&self, requested: &[String], storage: &Storage) -> bool {
        if storage.name == self.target.name {
            false
        } else if requested.is_empty() {
            !self.is_on_target_server(storage)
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

        let storage = backup.recorded_storage(spec);
        let source = split_destination(&backup.destination)
            .and_then(|parts| Ok((self.add_remote(&storage)?, parts)));
        let (remote, (from, object_prefix)) = match source {
            Ok(source) => source,
            Err(reason) => {
                let message = format!("Backup `{name}`: {reason}");
                self.script.skip_messages.push(message);
                return Ok(());
            }
        };

        let (options, omitted_options) = RestoreOptions::for_copy(&storage, &self.target);
        let mut comments = vec![format!("It belongs to {}.", self.server)];
        if !omitted_options.is_empty() {
            comments.push(format!(
                "These `containerOptions` are left out, because they select the old server or its keys: {}.",
                omitted_options.join(", ").escape_debug()
            ));
        }

        let to = self.destinations(&backup.storage, Flag::URL, |source| {
            let restore = CopyRestore {
                description: &format!("a copy of Backup {name}"),
                comments: &comments,
                namespace: self.namespace,
                cluster: self.cluster_name,
                backup: name,
                object_prefix: &object_prefix,
                source,
                options: &options,
            };
            let context = Some(self.script.context.as_str()).filter(|name| !name.is_empty());
            render_copy_restore(&restore, context)
        })?;

        self.script.backups.push(BackupCopy {
            backup: name.clone(),
            uid: backup.meta.uid.clone(),
            remote,
            from,
            to,
            name: object_prefix,
            has_gap: backup.pitr_ready == Some(false),
            is_verified: false,
            damage: String::new(),
            pitr: None,
        });
        Ok(())
    }

    /// Adds the binlogs of the source storages to the plan, and records why others are not copied.
    ///
    /// Any storage may have held binlogs in the past. Storages that differ only in `s3.prefix` have
    /// the same binlogs, which are copied once.
    fn add_all_binlogs(&mut self, requested: &[String], spec: &BackupSpec) -> anyhow::Result<()> {
        let mut storages_by_location: BTreeMap<_, Vec<&Storage>> = BTreeMap::new();
        for storage in spec
            .storages
            .values()
            .filter(|storage| storage.kind() == "s3")
        {
            let location = (storage.endpoint(), binlog_folder(storage));
            storages_by_location
                .entry(location)
                .or_default()
                .push(storage);
        }

        for storages in storages_by_location.into_values() {
            let source = storages
                .iter()
                .find(|storage| self.is_source(requested, storage));
            let storage = source.unwrap_or(&storages[0]);
            let is_active = storages
                .iter()
                .any(|storage| spec.active_pitr_storage() == Some(&storage.name));

            let reason = if source.is_none() && self.is_on_target_server(storage) {
                continue;
            } else if is_active {
                "they are still collected there".to_owned()
            } else if source.is_none() {
                "`--storage` does not name it".to_owned()
            } else {
                match self.add_remote(storage) {
                    Ok(remote) => {
                        self.add_binlogs(storage, remote)?;
                        continue;
                    }
                    Err(reason) => reason,
                }
            };

            let message = format!("binlogs on `{}`: {reason}", storage.name);
            self.script.skip_messages.push(message);
        }

        Ok(())
    }

    fn add_binlogs(&mut self, storage: &Storage, remote: String) -> anyhow::Result<()> {
        self.script.binlogs.push(BinlogCopy {
            storage: storage.name.clone(),
            remote,
            from: binlog_folder(storage),
            backups_folder: storage_folder(storage),
            to: self.destinations(&storage.name, Flag::BINLOGS_URL, render_pitr_section)?,
            checked_digest: String::new(),
        });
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

    /// Returns the folders for the copies of a storage, each with the YAML that `render` makes for
    /// it and with its URL as the value of `url_flag`.
    fn destinations(
        &self,
        storage: &str,
        url_flag: &str,
        render: impl Fn(&RestoreSource) -> anyhow::Result<String>,
    ) -> anyhow::Result<Destinations> {
        let destination = |folder: String| {
            let url = format!("{}/{folder}", self.script.remotes[0].endpoint);
            anyhow::Ok(Destination {
                manifest: render(&RestoreSource::new(&self.target, &folder))?,
                url_flag: Arguments::new()
                    .flag(url_flag, Resolved::new(url).to_argument())
                    .to_string(),
                folder,
            })
        };

        Ok(Destinations {
            own: destination(format!(
                "{}/{}/{storage}",
                self.shared_folder, self.own_subfolder
            ))?,
            // Earlier versions of leeward copied without the cluster's own subfolder.
            legacy: destination(format!("{}/{storage}", self.shared_folder))?,
        })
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
