//! The storage entries of a target in one cluster: their names, their places, and what is copied from the failed entry.
//! A prefix always goes into `bucket`, since PITR ignores `s3.prefix` (docs/operator.md 12.1).

use serde_json::{Map, Value, json};

use super::super::request::Subject;
use super::super::schedule::shorten_name;
use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::model::finding::Finding;
use crate::model::location::endpoint_in;
use crate::model::name::{is_dns_label, nearest};
use crate::model::shell::quoted;
use crate::model::target::{FilesystemTarget, S3Target, Target};

/// The fields of a storage entry that are about pods, not about places (docs/operator.md 1).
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

/// The part of names and places that is for binlogs.
const BINLOGS: &str = "binlogs";

/// A target as one cluster sees it.
pub(super) enum Place<'a> {
    /// An S3 place: the target, and the `bucket/prefix` of this cluster.
    S3(&'a S3Target, String),
    /// Volumes.
    Filesystem(&'a FilesystemTarget),
    /// A storage that the cluster lists already.
    Listed(&'a Storage),
}

impl<'a> Place<'a> {
    /// Binds a target to a cluster.
    pub(super) fn new(subject: &'a Subject, target: &'a Target) -> Result<Self, Finding> {
        match target {
            Target::S3(target) => Ok(Self::S3(target, cluster_path(target, &subject.bare.id, subject.has_namesake))),
            Target::Filesystem(target) => Ok(Self::Filesystem(target)),
            Target::Listed(name) => match subject.bare.backup.storages.get(name) {
                Some(storage) => Ok(Self::Listed(storage)),
                None => Err(missing(subject, name)),
            },
        }
    }

    /// Returns the endpoint; `None` for volumes that are yet to be made.
    pub(super) fn endpoint(&self) -> Option<String> {
        match self {
            Self::S3(target, _) => Some(endpoint_in(target.endpoint.url(), target.region.as_deref())),
            Self::Filesystem(_) => None,
            Self::Listed(storage) => Some(storage.endpoint()),
        }
    }

    /// Returns whether schedules can get entries of their own.
    pub(super) fn can_split(&self) -> bool {
        match self {
            Self::S3(..) => true,
            Self::Filesystem(_) => false,
            Self::Listed(storage) => storage.kind() == "s3",
        }
    }

    /// Returns the listed storage's name.
    pub(super) fn listed(&self) -> Option<&str> {
        match self {
            Self::Listed(storage) => Some(&storage.name),
            _ => None,
        }
    }

    /// Returns the entry for a schedule: one of its own where `own` names it, else the one all share.
    pub(super) fn entry(&self, own: Option<&str>, failed: &Storage) -> Result<Storage, Finding> {
        match own {
            Some(part) => self.part(&label(part), failed),
            None => match self {
                Self::S3(target, path) => {
                    checked(Storage { name: target.name.clone(), value: s3_value(target, path, failed) })
                }
                Self::Filesystem(target) => {
                    Ok(Storage { name: target.name.clone(), value: volume_value(target, failed) })
                }
                Self::Listed(storage) => Ok((*storage).clone()),
            },
        }
    }

    /// Returns the entry for binlogs.
    pub(super) fn binlogs(&self, failed: &Storage) -> Result<Storage, Finding> {
        self.part(BINLOGS, failed)
    }

    /// Returns an entry with a prefix of its own.
    fn part(&self, part: &str, failed: &Storage) -> Result<Storage, Finding> {
        match self {
            Self::S3(target, path) => {
                let value = s3_value(target, &format!("{path}/{part}"), failed);
                checked(Storage { name: entry_name(&target.name, part), value })
            }
            Self::Listed(storage) if storage.kind() == "s3" => {
                checked(Storage { name: entry_name(&storage.name, part), value: below(storage, part) })
            }
            _ => Err(Finding::refuse(
                "pitr-filesystem",
                "the target cannot hold binlogs: point-in-time recovery needs S3",
            )),
        }
    }
}

/// Returns `TARGET-PART`. The part is shortened if that makes the name fit into a DNS label.
fn entry_name(target: &str, part: &str) -> String {
    const DNS_LABEL_MAX: usize = 63;

    let name = format!("{target}-{}", shorten_name(part, DNS_LABEL_MAX.saturating_sub(target.len() + 1)));
    if name.len() <= DNS_LABEL_MAX { name } else { format!("{target}-{part}") }
}

/// Refuses a target that the base does not have. Says where it is, or which one was most likely meant.
fn missing(subject: &Subject, name: &str) -> Finding {
    if let Some(config) = &subject.own_config {
        let fact =
            format!("target `{name}` is in your leeward.yaml, but not in the base: it is not committed or not pushed");
        return Finding::refuse("target-missing", fact).hint(format!("--config {}", quoted(config)));
    }
    let fact = format!("there is no target `{name}` in leeward.yaml, and no storage of that name in the cluster");
    let storages = &subject.bare.backup.storages;
    let failed = storages.get(&subject.storage).map(Storage::endpoint);
    let works = storages.iter().filter(|(_, storage)| Some(storage.endpoint()) != failed).map(|(name, _)| name);
    let hint = match nearest(name, subject.targets.iter().chain(works).map(String::as_str)) {
        Some(nearest) => format!("--to {}", quoted(nearest)),
        None => "--endpoint URL --bucket NAME --credentials-secret NAME".to_owned(),
    };
    Finding::refuse("target-missing", fact).hint(hint)
}

/// Returns `bucket/prefix/root/cluster`, with the namespace before the cluster where its root has the name in several:
/// unique in the repository by construction.
fn cluster_path(target: &S3Target, cluster: &ClusterId, has_namesake: bool) -> String {
    joined(&[&target.bucket, &target.prefix, &cluster_part(cluster, has_namesake)])
}

/// Returns the part of a place that is the cluster's own.
pub(super) fn cluster_part(cluster: &ClusterId, has_namesake: bool) -> String {
    let namespace = cluster.namespace.as_deref().filter(|_| has_namesake).unwrap_or_default();
    joined(&[&key_part(cluster.root.as_str()), namespace, &cluster.name])
}

/// Returns the parts that are not empty as a path.
fn joined(parts: &[&str]) -> String {
    parts.iter().filter(|part| !part.is_empty()).copied().collect::<Vec<_>>().join("/")
}

/// Returns a path as part of an object key: what scripts may trip over is replaced, and told apart by a checksum.
fn key_part(path: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | '/');
    if path.chars().all(plain) {
        return path.to_owned();
    }
    let replaced: String = path.chars().map(|c| if plain(c) { c } else { '-' }).collect();
    format!("{replaced}-{:08x}", crc32fast::hash(path.as_bytes()))
}

/// Returns a schedule's name as part of a DNS label; that of the binlogs' entry is theirs alone.
fn label(name: &str) -> String {
    let lower = name.to_ascii_lowercase();
    let label = lower
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
        .collect::<String>()
        .trim_matches('-')
        .to_owned();
    if label == BINLOGS { format!("{BINLOGS}-backups") } else { label }
}

/// Refuses an entry whose name the operator cannot put into labels (docs/operator.md 12.31).
fn checked(storage: Storage) -> Result<Storage, Finding> {
    if is_dns_label(&storage.name) {
        return Ok(storage);
    }
    Err(Finding::refuse("storage-name", format!("storage name `{}` is not a DNS label", storage.name))
        .hint("give the target a shorter name"))
}

/// Returns the value of an S3 entry.
fn s3_value(target: &S3Target, path: &str, failed: &Storage) -> Value {
    let mut value = target.entry(path);
    copy_pod_fields(failed, &mut value);
    value
}

/// Returns the value of an entry whose volumes the operator makes, one a backup (docs/operator.md 3).
fn volume_value(target: &FilesystemTarget, failed: &Storage) -> Value {
    let mut claim = Map::new();
    if let Some(class) = &target.storage_class {
        claim.insert("storageClassName".to_owned(), json!(class));
    }
    claim.insert("accessModes".to_owned(), json!(target.access_modes));
    claim.insert("resources".to_owned(), json!({"requests": {"storage": target.size.to_string()}}));
    let mut value = json!({"type": "filesystem", "volume": {"persistentVolumeClaim": claim}});
    copy_pod_fields(failed, &mut value);
    value
}

/// Returns a listed entry with a part of its own below its place.
fn below(storage: &Storage, part: &str) -> Value {
    let mut value = storage.value.clone();
    let (bucket, prefix) = storage.bucket_and_prefix();
    if let Some(s3) = value.get_mut("s3").and_then(Value::as_object_mut) {
        s3.remove("prefix");
        s3.insert("bucket".to_owned(), json!(joined(&[&bucket, &prefix, part])));
        // A bucket in the path of the URL would win over this one.
        if let (Some(url), _) = storage.url_and_bucket() {
            s3.insert("endpointUrl".to_owned(), json!(url));
        }
    }
    if let Some(annotations) = value.get_mut("annotations").and_then(Value::as_object_mut) {
        annotations.retain(|key, _| !key.starts_with("leeward/"));
    }
    value
}

/// Copies what is about pods; annotations of leeward stay where they are.
fn copy_pod_fields(failed: &Storage, value: &mut Value) {
    for field in POD_FIELDS {
        let mut copied = failed.value.get(field).cloned().unwrap_or(Value::Null);
        if let (true, Some(annotations)) = (field == "annotations", copied.as_object_mut()) {
            annotations.retain(|key, _| !key.starts_with("leeward/"));
        }
        let is_empty = copied.is_null() || copied.as_object().is_some_and(Map::is_empty);
        if !is_empty {
            value[field] = copied;
        }
    }
}
