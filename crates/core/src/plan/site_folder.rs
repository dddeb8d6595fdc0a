//! Carries the variables of the old location over to the new one, so that sites stay apart.
//!
//! The *site folder* consists of the parts of the old location that have a variable. It goes below
//! the cluster's folder: `backups/${SITE}/shop` becomes `BUCKET/ROOT/shop/${SITE}`. Whole parts are
//! kept, because a variable such as that of `db${SUFFIX}` can be empty.
//!
//! *Written* means the text in Git. A plan has the values instead, as far as Git shows them.

use std::collections::BTreeSet;

use super::failover::join_path;
use super::{BackupChange, ClusterPlan};
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::location_template::{has_variable, segments, variables};
use crate::model::substitution::Substitution;
use crate::model::target::parse_prefix;

/// Returns the site folder as a plan has it. It is empty if the old location has no variable.
pub(super) fn planned_folder(
    cluster: &Cluster,
    affected: &[String],
    substitution: Option<&Substitution>,
) -> String {
    let folder = written_folder(cluster, affected);

    // Do not substitute if the old location still has these variables. One unknown variable leaves
    // a whole string unsubstituted, and that string can hold all values of a Helm release.
    let is_left_as_written = old_storages(cluster, affected)
        .into_iter()
        .flat_map(variable_parts)
        .any(|part| folder.contains(part));
    match substitution {
        Some(substitution) if !is_left_as_written => substitution.apply_to_str(&folder),
        _ => folder,
    }
}

/// Returns the site folder as it is written in Git, with its variables.
fn written_folder(cluster: &Cluster, affected: &[String]) -> String {
    let written = cluster.backup_source.written_storages();

    // A merged incident keeps the folder that it has, even if that is none: its backups are there.
    let mut sources: Vec<&Storage> = written
        .storages
        .values()
        .filter(|storage| !cluster.backup.storages.contains_key(&storage.name))
        .collect();
    if sources.is_empty() {
        sources = old_storages(cluster, affected)
            .into_iter()
            .map(|storage| as_written(cluster, storage))
            .collect();
    }

    let mut kept_variables = BTreeSet::new();
    let mut parts = Vec::new();
    for part in sources.into_iter().flat_map(variable_parts) {
        let is_new = variables(part).any(|variable| !kept_variables.contains(variable));
        if is_new
            && written
                .expansions(part)
                .iter()
                .all(|name| can_name_folder(name))
        {
            kept_variables.extend(variables(part));
            parts.push(part);
        }
    }
    parts.join("/")
}

fn can_name_folder(text: &str) -> bool {
    has_variable(text)
        || (!text.is_empty() && parse_prefix(text).is_ok_and(|prefix| prefix == text))
}

/// Returns the storages whose locations the backups leave. Volumes have no location, so after a
/// buffer these are all storages of the cluster.
pub(super) fn old_storages<'a>(cluster: &'a Cluster, affected: &[String]) -> Vec<&'a Storage> {
    let all = cluster.backup.storages.values();
    let selected = all
        .clone()
        .filter(|storage| affected.contains(&storage.name));
    if selected.clone().all(Storage::is_volume) {
        all.collect()
    } else {
        selected.collect()
    }
}

fn as_written<'a>(cluster: &'a Cluster, storage: &'a Storage) -> &'a Storage {
    let written = cluster.backup_source.written_storages();
    written.storages.get(&storage.name).unwrap_or(storage)
}

/// Returns those folders and the host name of a location that contain a variable.
fn variable_parts(storage: &Storage) -> Vec<&str> {
    let (url, bucket) = storage.url_and_bucket();
    [
        bucket,
        storage.string_field("prefix"),
        url.and_then(host_name),
    ]
    .into_iter()
    .flatten()
    .filter(|text| has_variable(text))
    .flat_map(segments)
    .filter(|part| has_variable(part))
    .collect()
}

/// Returns the host name in `url`, or `None` if a variable may include the scheme or the port,
/// which cannot be part of a folder name.
fn host_name(url: &str) -> Option<&str> {
    let address = url
        .strip_prefix("https://")
        .or_else(|| url.strip_prefix("http://"))?;
    let address = address.rsplit('@').next()?;
    let host = segments(address).next()?;

    let has_port = address.strip_prefix(host)?.starts_with(':');
    (has_port || variables(host).next() != Some(host)).then_some(host)
}

/// Returns the first variable in the location of a storage.
pub(super) fn find_location_variable(storage: &Storage) -> Option<&str> {
    let (url, bucket) = storage.url_and_bucket();
    let address = url.and_then(|url| url.rsplit('@').next());
    [bucket, storage.string_field("prefix"), address]
        .into_iter()
        .flatten()
        .filter(|text| has_variable(text))
        .find_map(|text| variables(text).next())
}

impl ClusterPlan {
    /// Returns the changes with the variables of each new location in place of their values.
    pub fn changes_with_location_variables(&self) -> Vec<BackupChange> {
        let mut changes = self.changes.clone();
        for change in &mut changes {
            if let BackupChange::AddStorage { name, value, .. } = change
                && let Some(bucket) = self.written_bucket(name)
            {
                value["s3"]["bucket"] = bucket.into();
            }
        }
        changes
    }

    /// Returns a location that the merge adds, and that is not known to be the same on all sites.
    pub(crate) fn find_site_dependent_location(&self) -> Option<String> {
        let written = self.cluster.backup_source.written_storages();
        self.changes_on_merge.iter().find_map(|change| {
            let BackupChange::AddStorage { name, .. } = change else {
                return None;
            };
            let bucket = self.written_bucket(name)?;
            let expansions = written.expansions(&bucket);
            (expansions.len() > 1 || expansions.iter().any(|path| has_variable(path)))
                .then_some(bucket)
        })
    }

    /// Returns the written `bucket` of a new storage, or `None` if it has no variable.
    pub(super) fn written_bucket(&self, name: &str) -> Option<String> {
        let incident = self.incident.as_ref()?;
        let planned = self
            .desired_spec
            .storages
            .get(name)?
            .string_field("bucket")?;
        let written = self.cluster.backup_source.written_storages();

        let merged = written
            .storages
            .get(name)
            .and_then(|storage| storage.string_field("bucket"));
        let mut candidates = Vec::from_iter(merged.map(str::to_owned));

        if let Some(listed) = self
            .cluster
            .backup
            .storages
            .get(&incident.destination.target)
            && let Some((_, subfolder)) = planned.rsplit_once('/')
        {
            let (bucket, prefix) = as_written(&self.cluster, listed).bucket_and_prefix();
            candidates.push(join_path(&[&bucket, &prefix, subfolder]));
        }

        let folder = written_folder(&self.cluster, &incident.affected.storages);
        let (path, subfolder) = match planned.rsplit_once('/') {
            Some(parts) if name != incident.destination.target => parts,
            _ => (planned, ""),
        };
        for value in written.expansions(&folder) {
            let parent = path.strip_suffix(&format!("/{value}"));
            candidates.extend(parent.map(|parent| join_path(&[parent, &folder, subfolder])));
        }

        candidates
            .into_iter()
            .find(|candidate| written.expansions(candidate).contains(planned))
            .or_else(|| Some(planned.to_owned()))
            .filter(|bucket| has_variable(bucket))
    }
}
