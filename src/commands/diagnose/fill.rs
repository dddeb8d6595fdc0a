//! What the next command needs and nobody said: the cluster, the storage that failed, the place to go to. Git and probes
//! tell, where there is one answer; where there are several, they are listed.

use jiff::Timestamp;

use crate::cli::SubjectArgs;
use crate::diagnose::{Cause, Confidence, Diagnosis, Observed, PlaceSeen, Remedy};
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, Incident};
use crate::model::observed::BackupState;
use crate::model::target_entry::{TargetEntry, TargetType};
use crate::workflow::declared_clusters::Known;
use crate::workflow::recovery::storages_in_use;

/// What was found beside what fills the subject.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Filled {
    /// What the cause calls for here, where that is another thing than by itself.
    pub(super) remedy: Option<Remedy>,
    /// That backups no longer go where they fail.
    pub(super) left: Option<String>,
    /// What a person has to choose.
    pub(super) notes: Vec<String>,
}

/// Fills in what Git knows.
pub(super) fn fill(
    subject: &mut SubjectArgs,
    (diagnosis, observed): (&Diagnosis, Option<&Observed>),
    known: &Known,
) -> Filled {
    let mut filled = Filled::default();
    if let ([only], true) = (known.clusters.as_slice(), subject.cluster.is_empty()) {
        subject.cluster.push(known.shown(&only.id));
    }
    let meant = known.meant(&subject.cluster);
    if subject.storage.is_none() {
        subject.storage = storage(&meant, diagnosis);
    }
    let action = diagnosis.leading.cause.remedy().action();
    let returns = Return { diagnosis, observed, known };
    if action == Some(Action::Failover) && subject.to.is_none() {
        target(subject, &meant, &returns, &mut filled);
    }
    if subject.storage.is_none()
        && let Some(endpoint) = &diagnosis.leading.endpoint
        && let Some(incident) = returns.left(endpoint, None)
    {
        filled.left = Some(format!("incident `{}` has already moved backups away from `{endpoint}`", incident.id));
    }
    filled
}

/// Returns the storage that failed: the only one in use on the endpoint of the diagnosis, or the only S3 storage in use.
fn storage(meant: &[&Cluster], diagnosis: &Diagnosis) -> Option<String> {
    let failed = diagnosis.leading.endpoint.as_deref();
    let is_failed = |storage: &Storage| failed.map_or(storage.kind() == "s3", |failed| storage.endpoint() == failed);
    let mut names = storages_in_use(meant);
    names.retain(|name| meant.iter().filter_map(|cluster| cluster.backup.storages.get(name)).any(is_failed));
    names.pop().filter(|_| names.is_empty())
}

/// Says where backups could move to: another S3 place before volumes, a target before a storage that the cluster lists.
fn target(subject: &mut SubjectArgs, meant: &[&Cluster], returns: &Return<'_>, filled: &mut Filled) {
    let Some(cluster) = meant.first() else { return };
    let Return { diagnosis, known, .. } = returns;
    let storages = &cluster.backup.storages;
    let failed = subject.storage.as_ref().and_then(|name| storages.get(name)).map(Storage::endpoint);
    let failed = failed.or_else(|| diagnosis.leading.endpoint.clone());
    let is_elsewhere = |endpoint: &str| failed.as_deref() != Some(endpoint);
    let targets = known.targets(cluster);
    let of = |kind: TargetType| targets.iter().filter(move |(_, entry)| entry.r#type == kind);
    let url = |entry: &TargetEntry| entry.location().unwrap_or_default();
    let mut is_back = |name: &str, endpoint: &str, bucket: Option<&str>| {
        let left = returns.left(endpoint, bucket);
        filled.notes.extend(left.map(|incident| {
            format!("`{name}` is not proposed: incident `{}` moved backups away from it, and no successful write there is known since", incident.id)
        }));
        left.is_none()
    };
    let s3 = of(TargetType::S3).filter(|(_, entry)| is_elsewhere(&url(entry)));
    let s3: Vec<&str> = s3
        .filter(|(name, entry)| {
            is_back(name, &url(entry), entry.bucket.as_deref().and_then(|bucket| bucket.split('/').next()))
        })
        .map(|(name, _)| *name)
        .collect();
    let listed = storages.values().filter(|storage| storage.kind() == "s3" && is_elsewhere(&storage.endpoint()));
    let listed = listed.filter(|storage| is_well(&storage.name, diagnosis));
    let listed =
        listed.filter(|storage| !s3.is_empty() || is_back(&storage.name, &storage.endpoint(), storage.bucket()));
    let listed: Vec<&str> = listed.map(|storage| storage.name.as_str()).collect();
    let mut volumes: Vec<&str> = of(TargetType::Filesystem).map(|(name, _)| *name).collect();
    if volumes.is_empty() {
        let listed = storages.values().filter(|storage| storage.kind() == "filesystem");
        volumes.extend(listed.map(|storage| storage.name.as_str()));
    }
    match (s3.as_slice(), listed.as_slice(), volumes.as_slice()) {
        ([one], ..) | ([], [one], _) => subject.to = Some((*one).to_owned()),
        ([], [], [one]) => {
            subject.to = Some((*one).to_owned());
            filled.remedy = Some(Remedy::Buffer);
        }
        ([], [], []) => filled.notes.push(
            "no other storage is known: add one to `leeward.yaml`, or pass --endpoint URL --bucket NAME --credentials-secret NAME".to_owned(),
        ),
        ([], [], several) => {
            filled.notes.push(format!("no other S3 storage is known; backups could go to volumes: `{}`", several.join("`, `")));
            filled.remedy = Some(Remedy::Buffer);
        }
        ([], several, _) | (several, ..) => {
            filled.notes.push(format!("backups could move to: `{}`", several.join("`, `")));
        }
    }
}

/// What tells whether a storage that an incident left is back.
struct Return<'a> {
    /// What probes found.
    diagnosis: &'a Diagnosis,
    /// The Backups of the cluster.
    observed: Option<&'a Observed>,
    /// The incidents.
    known: &'a Known,
}

impl Return<'_> {
    /// Returns the open incident that moved backups away from a bucket, where nothing was written there since.
    fn left(&self, endpoint: &str, bucket: Option<&str>) -> Option<&Incident> {
        let is_left = |incident: &&Incident| {
            let clusters = self.known.clusters.iter().filter(|cluster| incident.cluster.names(&cluster.id));
            let storages = clusters.flat_map(|cluster| &cluster.backup.storages);
            let left = storages.filter(|(name, _)| incident.from.storages.contains(name));
            let buckets: Vec<&str> = left.filter_map(|(_, storage)| storage.bucket()).collect();
            let is_there = buckets.is_empty() || bucket.is_none_or(|bucket| buckets.contains(&bucket));
            incident.action.is_outage() && incident.from.endpoint == endpoint && is_there
        };
        let mut incidents = self.known.incidents.iter().filter(is_left);
        incidents.find(|incident| !self.is_probed(endpoint) && !self.has_backup_since(endpoint, &incident.opened_at))
    }

    /// Returns whether a probe of this run wrote to a place.
    fn is_probed(&self, endpoint: &str) -> bool {
        let is_there = |name: &str| {
            let storages = self.known.clusters.iter().filter_map(|cluster| cluster.backup.storages.get(name));
            storages.into_iter().any(|storage| storage.endpoint() == endpoint)
        };
        let wrote = |place: &&PlaceSeen| place.cause == Cause::Healthy && place.confidence == Confidence::Certain;
        self.diagnosis.places.iter().filter(wrote).filter_map(|place| place.storage.as_deref()).any(is_there)
    }

    /// Returns whether a Backup succeeded at a place after an incident was opened.
    fn has_backup_since(&self, endpoint: &str, opened: &str) -> bool {
        let Some((observed, opened)) = self.observed.zip(opened.parse::<Timestamp>().ok()) else { return false };
        let mut good = observed.backups.iter().filter(|backup| backup.state == BackupState::Succeeded);
        good.any(|backup| backup.meta.created > Some(opened) && observed.place(&backup.storage) == endpoint)
    }
}

/// Returns whether no probe spoke against a storage, by a cause or by an answer that is an error.
fn is_well(name: &str, diagnosis: &Diagnosis) -> bool {
    let ill = |cause: Cause| !matches!(cause, Cause::Healthy | Cause::CannotTell);
    let of = |place: &&PlaceSeen| place.storage.as_deref() == Some(name);
    !diagnosis.places.iter().filter(of).any(|place| place.has_errors || ill(place.cause))
}
