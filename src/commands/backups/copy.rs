//! Which backups and binlogs are copied, and where to: each storage gets a folder of its own on the target, where neither the
//! operator nor the binlog collector looks. What cannot be copied is named. Must never copy into the collector's location.

use super::target;
use crate::backups::HeldBackup;
use crate::cli::BackupsArgs;
use crate::failure::refused;
use crate::model::backup::{Backup, Storage};
use crate::model::name::object_name;
use crate::model::observed::{BackupObject, ClusterState};
use crate::model::target::{SecretKey, prefix};
use crate::render::copy::{BackupCopy, BinlogCopy, Copies, Destinations, Remote, Source, pitr, restore};
use crate::s3::{Place, Style, Trust, Unasked};
use crate::verify::Destination;
use crate::workflow::live_cluster::LiveCluster;

/// What is copied, in the making.
struct Copying<'a> {
    /// Namespace and name of the cluster.
    cluster: (&'a str, &'a str),
    target: Storage,
    /// `BUCKET/PREFIX/copies/NAMESPACE/CLUSTER`, which clusters with the same name share.
    folder: String,
    /// The subfolder of this cluster.
    instance: String,
    /// The context and the API server, for a comment in each manifest.
    server: String,
    copies: Copies,
}

/// Returns what `--copy-to` copies.
///
/// # Errors
/// Refuses a target that cannot take copies, and a run that would copy nothing.
pub(super) fn copies(
    args: &BackupsArgs,
    live: &LiveCluster,
    (state, block, held): (&ClusterState, &Backup, &[HeldBackup]),
    to: &str,
) -> anyhow::Result<Copies> {
    let cluster = (state.meta.namespace.as_str(), state.meta.name.as_str());
    let target = target::find(args, live, block, to)?;
    let unusable = |why: String| refused(format!("`{to}` cannot take copies: {why}")).hint("--copy-to NAME");
    let remote = remote("TO", &target).map_err(unusable)?;
    let (bucket, path) = target.bucket_and_prefix();
    let start = if path.is_empty() { bucket } else { format!("{bucket}/{path}") };
    let instance = instance_id(live, state);
    // The script may run elsewhere.
    let kubeconfig = args.live.kubeconfig.as_ref().map(std::path::absolute).transpose()?;
    let copies = Copies {
        cluster: format!("{}/{}", cluster.0, cluster.1),
        target: to.to_owned(),
        namespace: cluster.0.to_owned(),
        context: live.client.context().unwrap_or_default().to_owned(),
        restores: format!("restores/{}/{}/{instance}", cluster.0, cluster.1),
        kubeconfig: kubeconfig.map(|file| file.to_string_lossy().into_owned()).unwrap_or_default(),
        left_out: Vec::new(),
        remotes: vec![remote],
        backups: Vec::new(),
        binlogs: Vec::new(),
    };
    let folder = format!("{start}/copies/{}/{}", cluster.0, cluster.1);
    let collected = block.pitr.storage.as_deref().and_then(|name| block.storages.get(name)).and_then(Storage::place);
    let place = format!("{}/{folder}/", target.endpoint());
    if collected.is_some_and(|collected| format!("{collected}/").starts_with(&place)) {
        return Err(unusable(format!("the binlog collector writes below `{folder}`, where copies go")).into());
    }
    let mut copying = Copying { cluster, target, folder, instance, server: live.client.describe(), copies };
    for held in held {
        if copying.is_wanted(&args.storage, &written(&held.backup, block)) {
            copying.backup(held, block)?;
        }
    }
    for storage in block.storages.values().filter(|storage| storage.kind() == "s3") {
        if copying.is_wanted(&args.storage, storage) {
            copying.binlogs(storage, block)?;
        }
    }
    if copying.copies.backups.is_empty() && copying.copies.binlogs.is_empty() {
        let why = copying.copies.left_out.first().map(|why| format!(": {why}")).unwrap_or_default();
        return Err(refused(format!("there is nothing to copy to `{to}`{why}")).hint("--storage NAME").into());
    }
    Ok(copying.copies)
}

/// Returns a folder name that distinguishes a cluster from those with the same name on other API servers.
///
/// Context names differ between machines, and in-cluster endpoints repeat between sites. The UID does neither.
fn instance_id(live: &LiveCluster, state: &ClusterState) -> String {
    object_name("UID", &state.meta.uid)
        .unwrap_or_else(|_| format!("{:08x}", crc32fast::hash(live.client.describe().as_bytes())))
}

/// Returns the storage that a Backup wrote to, as it wrote it down; the entry of that name may have changed since.
pub(super) fn written(backup: &BackupObject, block: &Backup) -> Storage {
    let entry = block.storages.get(&backup.storage);
    let mut storage =
        entry.cloned().unwrap_or_else(|| Storage { name: backup.storage.clone(), value: serde_json::json!({}) });
    if !backup.s3.is_null() {
        storage.value["type"] = "s3".into();
        storage.value["s3"] = backup.s3.clone();
    }
    if let Some(verifies_tls) = backup.verifies_tls {
        storage.value["verifyTLS"] = verifies_tls.into();
    }
    storage
}

impl Copying<'_> {
    /// Returns whether a storage is copied: one that was asked for, else each on another server than the target.
    fn is_wanted(&self, asked: &[String], storage: &Storage) -> bool {
        storage.name != self.target.name
            && if asked.is_empty() {
                storage.endpoint() != self.target.endpoint()
            } else {
                asked.contains(&storage.name)
            }
    }

    /// Adds a backup, or why it stays where it is.
    fn backup(&mut self, held: &HeldBackup, block: &Backup) -> anyhow::Result<()> {
        let backup = &held.backup;
        let name = &backup.meta.name;
        if !held.is_restorable() {
            let state =
                if backup.meta.deleted.is_some() { "being deleted".to_owned() } else { backup.state.to_string() };
            self.copies.left_out.push(format!("Backup `{name}` is {state}"));
            return Ok(());
        }
        let copied = self.add_remote(&written(backup, block)).and_then(|remote| {
            let found = Destination::parse(&backup.destination).ok_or("its location is not in a bucket")?;
            let (path, objects) = found.path.rsplit_once('/').unwrap_or(("", &found.path));
            // These become patterns of rclone.
            prefix(path).map_err(|failure| failure.fact)?;
            prefix(&objects.replace(':', "-")).map_err(|failure| failure.fact)?;
            let slash = if path.is_empty() { "" } else { "/" };
            Ok((remote, format!("{}{slash}{path}", found.bucket), objects.to_owned()))
        });
        match copied {
            Ok((remote, from, objects)) => self.copies.backups.push(BackupCopy {
                backup: name.clone(),
                uid: backup.meta.uid.clone(),
                remote,
                from,
                to: self.destinations(&backup.storage, |source| restore(self.cluster, name, (source, &objects)))?,
                name: objects,
            }),
            Err(why) => self.copies.left_out.push(format!("Backup `{name}`: {why}")),
        }
        Ok(())
    }

    /// Adds the binlogs of a storage, which may have none, or why they stay where they are.
    fn binlogs(&mut self, storage: &Storage, block: &Backup) -> anyhow::Result<()> {
        if block.pitr_on() == Some(&storage.name) {
            let fact = format!("binlogs on `{}`: they are still collected there", storage.name);
            self.copies.left_out.push(fact);
            return Ok(());
        }
        match self.add_remote(storage) {
            Ok(remote) => {
                let (bucket, path) = storage.bucket_and_prefix();
                let slash = if path.is_empty() { "" } else { "/" };
                let from = format!("{bucket}{slash}{path}");
                let to = self.destinations(&storage.name, |source| pitr(&storage.name, source))?;
                self.copies.binlogs.push(BinlogCopy { storage: storage.name.clone(), remote, from, to });
            }
            Err(why) => self.copies.left_out.push(format!("binlogs on `{}`: {why}", storage.name)),
        }
        Ok(())
    }

    /// Returns the name of a storage's rclone remote, which is added if it is new.
    fn add_remote(&mut self, storage: &Storage) -> Result<String, String> {
        prefix(&storage.name).map_err(|failure| failure.fact)?;
        let found = remote("", storage)?;
        let remotes = &mut self.copies.remotes;
        // The first is the target.
        let known = remotes[1..].iter().find(|known| Remote { name: String::new(), ..(*known).clone() } == found);
        let name = known.map(|known| known.name.clone());
        let name = name.unwrap_or_else(|| {
            let name = format!("FROM_{}", remotes.len());
            remotes.push(Remote { name: name.clone(), ..found });
            name
        });
        Ok(name)
    }

    /// Returns the folders for the copies of a storage, each with the manifest that `render` makes for it.
    fn destinations(
        &self,
        storage: &str,
        render: impl Fn(&Source) -> anyhow::Result<String>,
    ) -> anyhow::Result<Destinations> {
        let folder = format!("{}/{}/{storage}", self.folder, self.instance);
        let legacy_folder = format!("{}/{storage}", self.folder);

        Ok(Destinations {
            manifest: render(&self.source(&folder))?,
            legacy_manifest: render(&self.source(&legacy_folder))?,
            folder,
            legacy_folder,
        })
    }

    /// Returns a folder of the target as a restore needs it.
    fn source(&self, folder: &str) -> Source {
        let mut s3 = self.target.value["s3"].as_object().cloned().unwrap_or_default();
        s3.retain(|field, value| field != "prefix" && !value.is_null() && value != "");
        s3.insert("bucket".to_owned(), folder.into());
        Source { server: self.server.clone(), verifies_tls: self.target.verifies_tls(), s3 }
    }
}

/// Returns a storage as rclone reaches it.
///
/// # Errors
/// Says why it does not.
fn remote(name: &str, storage: &Storage) -> Result<Remote, String> {
    let place = Place::of(storage).map_err(|unasked| match unasked {
        Unasked::Kind(kind) => format!("it is on a storage of type `{kind}`"),
        Unasked::Setting(why) => why,
    })?;
    let secret = storage.credentials_secret().map(|name| object_name("Secret", name)).transpose();
    let ca = match &place.trust {
        Trust::Unread { secret, key } => Some(SecretKey::new(secret, key).map_err(|failure| failure.fact)?),
        Trust::Machine | Trust::Bundle(_) | Trust::Any => None,
    };
    Ok(Remote {
        name: name.to_owned(),
        provider: if place.style == Style::Host { "AWS" } else { "Other" },
        endpoint: place.endpoint.url().to_owned(),
        region: place.region,
        secret: secret.map_err(|failure| failure.fact)?.unwrap_or_default(),
        ca,
        trusts_any: place.trust == Trust::Any,
    })
}
