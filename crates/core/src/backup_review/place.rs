//! Decides whether two storages write to the same place, and suggests the move between them.
//!
//! A move gives each cluster a folder of its own below the prefix, so its path differs from that of
//! the reviewed edit.

use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Action;
use crate::model::server_id::{ServerId, ServerMatch};
use crate::model::substitution::{has_ciphertext, has_variable_or_placeholder};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};

/// Where a storage writes to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    kind: String,
    /// `None` for volumes, and for Azure's own endpoint.
    server: Option<ServerId>,
    /// The bucket and the folder in it. Both are empty for volumes.
    folder: (String, String),
    /// The name of the storage, if Helm values that leeward cannot read may have its address.
    unread: Option<String>,
}

impl Place {
    pub(super) fn of_backups(cluster: &Cluster, storage: &Storage) -> Self {
        Self::new(cluster, storage, storage.bucket_and_prefix())
    }

    pub(super) fn of_binlogs(cluster: &Cluster, storage: &Storage) -> Self {
        Self::new(cluster, storage, storage.binlog_folder())
    }

    fn new(cluster: &Cluster, storage: &Storage, folder: (String, String)) -> Self {
        let has_server = storage.kind() == "s3" || storage.string_field("endpointUrl").is_some();
        Self {
            kind: storage.kind().to_owned(),
            server: has_server.then(|| cluster.server_of(storage)),
            folder,
            unread: (cluster.is_address_unknown(storage)).then(|| storage.name.clone()),
        }
    }

    pub(super) fn compare(&self, other: &Self) -> ServerMatch {
        let folders = if self.folder == other.folder {
            ServerMatch::Same
        } else if self.has_unknown_folder() || other.has_unknown_folder() {
            ServerMatch::Unknown
        } else {
            ServerMatch::Different
        };
        self.compare_servers(other).max(folders)
    }

    pub(super) fn compare_servers(&self, other: &Self) -> ServerMatch {
        match (&self.server, &other.server) {
            _ if self.kind != other.kind => ServerMatch::Different,
            _ if self.unread != other.unread => ServerMatch::Unknown,
            (Some(first), Some(second)) => first.compare(second),
            (None, None) => ServerMatch::Same,
            _ => ServerMatch::Unknown,
        }
    }

    fn has_unknown_folder(&self) -> bool {
        let (bucket, folder) = &self.folder;
        let is_hidden = |text: &String| {
            has_variable_or_placeholder(text) || has_ciphertext(&text.as_str().into())
        };
        (bucket.is_empty() && self.unread.is_some()) || is_hidden(bucket) || is_hidden(folder)
    }
}

/// Warns that Git does not show whether `writer` keeps its place.
pub(super) fn warn_about_unknown_place(writer: &str) -> Finding {
    let message = format!(
        "the address of {writer} changes, and Git does not show whether it is still the same place"
    );
    Finding::warn(ids::NOT_CHECKED, message)
        .hint("before you merge, compare the new address with that in the live cluster")
}

/// Returns the command that moves everything on the storage `old` of `cluster` to the address of
/// `new`, if flags can describe that address.
pub(super) fn move_command(
    cluster: &Cluster,
    old: &Storage,
    new: &Storage,
) -> Option<SuggestedCommand> {
    // `propose` moves backups only to another server.
    let servers = Place::of_backups(cluster, old).compare_servers(&Place::of_backups(cluster, new));
    if old.is_volume() || new.kind() != "s3" || servers != ServerMatch::Different {
        return None;
    }

    // Derive an incident id from the cluster and both storages. A change can move several clusters,
    // and the default id would put them on one branch.
    let selector = format!("{}:{}", cluster.id.root, cluster.id.name);
    let checksum = crc32fast::hash(format!("{selector} {} {}", old.value, new.value).as_bytes());
    let command = SuggestedCommand::leeward(Subcommand::Propose)
        .flag(Flag::ACTION, Action::Move.as_str())
        .flag(Flag::INCIDENT, format!("move-{:04x}", checksum >> 16))
        .flag(Flag::CLUSTER, selector)
        .flag(Flag::STORAGE, &old.name);
    let storages = &cluster.backup.storages;
    let name = match storages.get(&new.name) {
        Some(existing) if existing == new => return Some(command.flag(Flag::TO, &new.name)),
        Some(_) => (2..=storages.len() + 2)
            .map(|number| format!("{}-{number}", new.name))
            .find(|name| !storages.contains_key(name))?,
        None => new.name.clone(),
    };

    new.resolved_location()?;
    let (bucket, prefix) = new.bucket_and_prefix();
    let (url, _) = new.url_and_bucket();
    let ca = &new.value["s3"]["caBundle"];
    let ca =
        (ca["name"].as_str().zip(ca["key"].as_str())).map(|(name, key)| format!("{name}/{key}"));
    let command = command
        .flag(Flag::TO, name)
        .flag(Flag::ENDPOINT, url.filter(|url| !url.contains('@'))?)
        .flag(Flag::BUCKET, bucket)
        .optional_flag(
            Flag::PREFIX,
            Some(prefix).filter(|prefix| !prefix.is_empty()),
        )
        .optional_flag(Flag::REGION, new.string_field("region"))
        .flag(Flag::CREDENTIALS_SECRET, new.credentials_secret()?)
        .optional_flag(Flag::CA_SECRET, ca)
        .switch_if(Flag::NO_VERIFY_TLS, !new.verifies_tls());
    Some(command)
}
