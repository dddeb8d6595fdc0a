//! Builds the entries of `spec.backup.storages` for a target, the new destination of backups.
//!
//! For example, the target `minio-b` yields the storage `minio-b` at `BUCKET/prod/cluster1`, and
//! `minio-b-binlogs` at `BUCKET/prod/cluster1/binlogs`. `prod` is the cluster's root: the folder
//! of the kustomization that deploys it.
//!
//! Only pod settings are copied from the failed storage. Prefixes are always written into `bucket`,
//! because the binlog collector ignores `s3.prefix` (docs/internals/operator.md 12.1).

use serde_json::{Map, Value, json};

use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::model::finding::{Finding, ids};
use crate::model::location::canonical_endpoint_in_region;
use crate::model::name::{closest_name, is_dns_label, shorten_name};
use crate::model::target::{FilesystemTarget, S3Target, Target};
use crate::plan::request::PlanSubject;
use crate::plan::site_folder::planned_folder;
use crate::suggestion::{Arguments, Flag, Hint, placeholder};

/// The fields of a storage that configure backup pods instead of the location
/// (docs/internals/operator.md 1).
pub(crate) const POD_FIELDS: [&str; 13] = [
    "nodeSelector",
    "affinity",
    "tolerations",
    "topologySpreadConstraints",
    "resources",
    "annotations",
    "labels",
    "schedulerName",
    "priorityClassName",
    "runtimeClassName",
    "podSecurityContext",
    "containerSecurityContext",
    "containerOptions",
];

/// The subfolder for the binlogs of a cluster's first incident on a target.
pub(super) const BINLOG_FOLDER: &str = "binlogs";

/// A target, resolved for one cluster.
pub(super) enum ClusterTarget<'a> {
    /// An S3 target and the cluster's own `bucket/prefix` in it.
    S3 {
        target: &'a S3Target,
        path: String,
    },
    Filesystem(&'a FilesystemTarget),
    /// A storage that the cluster lists already.
    Listed(&'a Storage),
}

impl<'a> ClusterTarget<'a> {
    pub(super) fn new(
        subject: &'a PlanSubject,
        target: &'a Target,
        affected: &[String],
    ) -> Result<Self, Finding> {
        match target {
            Target::S3(target) => Ok(Self::S3 {
                target,
                path: cluster_path(target, subject, affected),
            }),
            Target::Filesystem(target) => Ok(Self::Filesystem(target)),
            Target::Listed(name) => match subject.without_overlay.backup.storages.get(name) {
                Some(storage) => Ok(Self::Listed(storage)),
                None => Err(missing_target_finding(subject, name)),
            },
        }
    }

    /// Returns the canonical endpoint, or `None` for a filesystem target.
    pub(super) fn endpoint(&self) -> Option<String> {
        match self {
            Self::S3 { target, .. } => Some(canonical_endpoint_in_region(
                target.endpoint.url(),
                target.region.as_deref(),
            )),
            Self::Filesystem(_) => None,
            Self::Listed(storage) => Some(storage.endpoint()),
        }
    }

    /// Returns whether each schedule can get its own storage in a subfolder.
    pub(super) fn supports_subfolders(&self) -> bool {
        match self {
            Self::S3 { .. } => true,
            Self::Filesystem(_) => false,
            Self::Listed(storage) => storage.kind() == "s3",
        }
    }

    pub(super) fn is_listed(&self) -> bool {
        matches!(self, Self::Listed(_))
    }

    /// Returns a separate storage for the schedule `dedicated_to`, or else the storage that all
    /// schedules share.
    pub(super) fn schedule_storage(
        &self,
        dedicated_to: Option<&str>,
        failed_storage: &Storage,
    ) -> Result<Storage, Finding> {
        if let Some(schedule) = dedicated_to {
            return self.subfolder_storage(&schedule_folder(schedule), failed_storage);
        }

        match self {
            Self::S3 { target, path } => check_storage_name(Storage {
                name: target.name.clone(),
                value: s3_value(target, path, failed_storage),
            }),
            Self::Filesystem(target) => Ok(Storage {
                name: target.name.clone(),
                value: volume_value(target, failed_storage),
            }),
            Self::Listed(storage) => Ok((*storage).clone()),
        }
    }

    pub(super) fn subfolder_storage(
        &self,
        subfolder: &str,
        failed_storage: &Storage,
    ) -> Result<Storage, Finding> {
        match self {
            Self::S3 { target, path } => {
                let value = s3_value(target, &format!("{path}/{subfolder}"), failed_storage);
                check_storage_name(Storage {
                    name: entry_name(&target.name, subfolder),
                    value,
                })
            }
            Self::Listed(storage) if storage.kind() == "s3" => check_storage_name(Storage {
                name: entry_name(&storage.name, subfolder),
                value: subfolder_value(storage, subfolder),
            }),
            _ => Err(Finding::refuse(
                ids::PITR_FILESYSTEM,
                "the target cannot hold binlogs: point-in-time recovery needs S3",
            )),
        }
    }
}

/// Returns `TARGET-SUBFOLDER`. The subfolder is shortened if that makes the name fit into a DNS
/// label.
pub(super) fn entry_name(target: &str, subfolder: &str) -> String {
    const DNS_LABEL_MAX: usize = 63;

    let max_subfolder_length = DNS_LABEL_MAX.saturating_sub(target.len() + "-".len());
    let name = format!("{target}-{}", shorten_name(subfolder, max_subfolder_length));
    if name.len() <= DNS_LABEL_MAX {
        name
    } else {
        // Shortening did not help. `check_storage_name` refuses the name, and shows it in full.
        format!("{target}-{subfolder}")
    }
}

/// Refuses a target that the base revision does not define. The hint points to a local definition
/// or a similar name.
fn missing_target_finding(subject: &PlanSubject, name: &str) -> Finding {
    if let Some(config) = &subject.local_config_path {
        let message = format!(
            "target `{name}` is in your leeward.yaml, but not in the base: it is not committed or not pushed"
        );
        return Finding::refuse(ids::TARGET_MISSING, message)
            .hint(Hint::flag(Flag::CONFIG, config));
    }

    let message = format!(
        "there is no target `{name}` in leeward.yaml, and no storage of that name in the cluster"
    );
    let cluster = &subject.without_overlay;
    let storages = &cluster.backup.storages;
    let failed_server = cluster.storage_server(&subject.storage);
    let other_storages = storages
        .iter()
        .filter(|(_, storage)| Some(cluster.server_of(storage)) != failed_server)
        .map(|(name, _)| name);
    let candidates = subject.target_names.iter().chain(other_storages);
    let hint = match closest_name(name, candidates.map(String::as_str)) {
        Some(similar) => Arguments::new().flag(Flag::TO, similar),
        None => Arguments::new()
            .flag(Flag::ENDPOINT, placeholder("URL"))
            .flag(Flag::BUCKET, placeholder("NAME"))
            .flag(Flag::CREDENTIALS_SECRET, placeholder("NAME")),
    };

    Finding::refuse(ids::TARGET_MISSING, message).hint(hint)
}

/// Returns `bucket/prefix/` followed by the [`cluster_folder`] and the site folder.
fn cluster_path(target: &S3Target, subject: &PlanSubject, affected: &[String]) -> String {
    let cluster = &subject.without_overlay;
    let substitution = subject
        .owners
        .iter()
        .find_map(|owner| owner.substitution.as_ref());

    join_path(&[
        &target.bucket,
        &target.prefix,
        &cluster_folder(cluster.stored_id(), subject.has_name_clash),
        &planned_folder(cluster, affected, substitution),
    ])
}

/// Returns `root/[namespace/]name`, which is unique in the repository. The namespace is only added
/// if the root has several clusters with this name.
pub(super) fn cluster_folder(cluster: &ClusterId, has_name_clash: bool) -> String {
    let namespace = if has_name_clash {
        cluster.namespace.as_deref().unwrap_or_default()
    } else {
        ""
    };
    join_path(&[
        &sanitize_path(cluster.root.as_str()),
        namespace,
        &cluster.name,
    ])
}

/// Joins the non-empty parts with slashes.
pub(in crate::plan) fn join_path(parts: &[&str]) -> String {
    parts
        .iter()
        .filter(|part| !part.is_empty())
        .copied()
        .collect::<Vec<_>>()
        .join("/")
}

/// Replaces characters that could break the operator's scripts. A checksum keeps different paths
/// distinct.
fn sanitize_path(path: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | '/');
    if path.chars().all(is_safe) {
        return path.to_owned();
    }
    let replaced: String = path
        .chars()
        .map(|c| if is_safe(c) { c } else { '-' })
        .collect();
    format!("{replaced}-{:08x}", crc32fast::hash(path.as_bytes()))
}

/// Converts a schedule name to the characters of a DNS label, and avoids the folder that is
/// reserved for binlogs.
fn schedule_folder(name: &str) -> String {
    let lower = name.to_ascii_lowercase();
    let label = lower
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
        .collect::<String>()
        .trim_matches('-')
        .to_owned();

    if label == BINLOG_FOLDER {
        format!("{BINLOG_FOLDER}-backups")
    } else {
        label
    }
}

/// Refuses an entry whose name the operator cannot put into labels
/// (docs/internals/operator.md 12.31).
fn check_storage_name(storage: Storage) -> Result<Storage, Finding> {
    if is_dns_label(&storage.name) {
        return Ok(storage);
    }
    Err(Finding::refuse(
        ids::STORAGE_NAME,
        format!("storage name `{}` is not a DNS label", storage.name),
    )
    .hint("give the target a shorter name"))
}

fn s3_value(target: &S3Target, path: &str, failed_storage: &Storage) -> Value {
    let mut value = target.storage_entry(path);
    copy_pod_fields(failed_storage, &mut value);
    value
}

/// Returns a filesystem storage, for which the operator creates one volume per backup
/// (docs/internals/operator.md 3).
fn volume_value(target: &FilesystemTarget, failed_storage: &Storage) -> Value {
    let mut claim = Map::new();
    if let Some(class) = &target.storage_class {
        claim.insert("storageClassName".to_owned(), json!(class));
    }

    claim.insert("accessModes".to_owned(), json!(target.access_modes));
    claim.insert(
        "resources".to_owned(),
        json!({"requests": {"storage": target.size.to_string()}}),
    );
    let mut value = json!({"type": "filesystem", "volume": {"persistentVolumeClaim": claim}});
    copy_pod_fields(failed_storage, &mut value);

    value
}

/// Returns a copy of an existing S3 storage that writes to a subfolder of its location.
fn subfolder_value(storage: &Storage, subfolder: &str) -> Value {
    let mut value = storage.value.clone();
    let (bucket, prefix) = storage.bucket_and_prefix();
    if let Some(s3) = value.get_mut("s3").and_then(Value::as_object_mut) {
        s3.remove("prefix");
        s3.insert(
            "bucket".to_owned(),
            json!(join_path(&[&bucket, &prefix, subfolder])),
        );

        // A bucket in the path of `endpointUrl` would override the `bucket` field.
        if let (Some(url_without_path), _) = storage.url_and_bucket() {
            s3.insert("endpointUrl".to_owned(), json!(url_without_path));
        }
    }

    if let Some(annotations) = value.get_mut("annotations").and_then(Value::as_object_mut) {
        annotations.retain(|key, _| !key.starts_with("leeward/"));
    }

    value
}

/// Copies the [`POD_FIELDS`], except for leeward's own annotations.
fn copy_pod_fields(failed_storage: &Storage, value: &mut Value) {
    for field in POD_FIELDS {
        let mut copied = failed_storage
            .value
            .get(field)
            .cloned()
            .unwrap_or(Value::Null);
        if field == "annotations"
            && let Some(annotations) = copied.as_object_mut()
        {
            annotations.retain(|key, _| !key.starts_with("leeward/"));
        }
        let is_empty = copied.is_null() || copied.as_object().is_some_and(Map::is_empty);
        if !is_empty {
            value[field] = copied;
        }
    }
}
