//! Fills in the cluster, the failing storage and the recovery target from Git, if the user has not
//! named them.
//!
//! A name is filled in only if there is exactly one candidate. Several possible targets are listed
//! in a note.

use jiff::Timestamp;
use leeward_core::diagnose::{Cause, Confidence, Diagnosis, Observed, ProbeSummary, Remedy};
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::incident::Incident;
use leeward_core::model::location::is_recorded_endpoint;
use leeward_core::model::observed::BackupState;
use leeward_core::model::server_id::ServerMatch;
use leeward_core::model::target_entry::TargetType;
use leeward_core::plan::selection::storages_in_use;
use leeward_core::redact::Resolved;

use super::DiagnosisSubject;
use crate::state::deployment::ClusterSet;

/// The results of the search for a recovery target that go into the report.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct TargetAdvice {
    /// Whether only volumes are available as targets.
    pub(super) needs_buffer: bool,
    /// Whether there is neither an S3 target nor a volume.
    pub(super) has_no_target: bool,
    /// A message that an open incident has already moved backups away from the failing endpoint.
    pub(super) already_recovered: Option<String>,
    pub(super) notes: Vec<String>,
}

/// Fills in the names that `subject` lacks. `observed` is the live state, `declared` that in Git.
pub(super) fn complete_subject(
    subject: &mut DiagnosisSubject,
    diagnosis: &Diagnosis,
    remedy: Remedy,
    observed: Option<&Observed>,
    declared: &ClusterSet,
) -> TargetAdvice {
    if subject.clusters.is_empty()
        && let [only] = declared.clusters.as_slice()
    {
        subject.clusters.push(declared.display_name(&only.id));
    }
    let mut clusters = declared.select(&subject.clusters);
    if subject.storage.is_none() {
        subject.storage = find_failing_storage(&clusters, diagnosis);
    }
    if subject.clusters.is_empty()
        && let Some(failing) = select_by_endpoint(&clusters, subject.storage.as_deref(), diagnosis)
    {
        subject.clusters = failing
            .iter()
            .map(|cluster| declared.display_name(&cluster.id))
            .collect();
        clusters = failing;
    }

    let mut advice = TargetAdvice::default();
    let history = OutageHistory {
        clusters: &clusters,
        diagnosis,
        observed,
        declared,
    };

    if remedy == Remedy::Failover
        && subject.target.is_none()
        && let Some(cluster) = clusters.first()
    {
        let s3_targets = list_s3_targets(cluster, subject, &history, &mut advice.notes);
        subject.target = choose_target(
            &s3_targets,
            &list_volume_targets(cluster, declared),
            &mut advice,
        );
    }

    // If no storage in use was found at the failing endpoint, an earlier recovery may explain why.
    if subject.storage.is_none()
        && let Some(endpoint) = &diagnosis.leading_suspect.endpoint
        && let Some(incident) = history.find_ongoing_outage(endpoint, None)
    {
        advice.already_recovered = Some(format!(
            "incident `{}` has already moved backups away from `{}`",
            incident.id,
            Resolved::new(endpoint)
        ));
    }
    if let Some(storage) = &subject.storage
        && let Some(incident) = find_incident_that_left(&clusters, storage, declared)
    {
        advice.already_recovered = Some(format!(
            "incident `{}` has already moved backups away from `{storage}`",
            incident.id
        ));
    }

    advice
}

/// Returns the open incident that has moved backups away from the endpoint of `storage`, if none of
/// the clusters writes there any more.
fn find_incident_that_left<'a>(
    clusters: &[&Cluster],
    storage: &String,
    declared: &'a ClusterSet,
) -> Option<&'a Incident> {
    let has_left = |cluster: &&Cluster| {
        cluster
            .storage_server(storage)
            .is_none_or(|server| !cluster.writes_to(&server))
    };
    if !clusters.iter().all(has_left) {
        return None;
    }
    declared.incidents.iter().find(|incident| {
        incident.action.is_outage()
            && (clusters.iter()).any(|cluster| incident.cluster.matches_id(&cluster.id))
            && incident.affected.storages.contains(storage)
    })
}

/// Returns the clusters whose `storage` is on the endpoint of the diagnosis, if other sites use the
/// same name for another endpoint.
fn select_by_endpoint<'a>(
    clusters: &[&'a Cluster],
    storage: Option<&str>,
    diagnosis: &Diagnosis,
) -> Option<Vec<&'a Cluster>> {
    let (name, failed_endpoint) = storage.zip(diagnosis.leading_suspect.endpoint.as_ref())?;
    let (failing, others): (Vec<&Cluster>, Vec<&Cluster>) = (clusters.iter().copied())
        .filter(|cluster| cluster.backup.storages.contains_key(name))
        .partition(|cluster| cluster.backup.storages[name].endpoint() == *failed_endpoint);
    (!failing.is_empty() && !others.is_empty()).then_some(failing)
}

/// Returns the storage that failed: the only one in use on the endpoint of the diagnosis, or the
/// only S3 storage in use.
pub(super) fn find_failing_storage(clusters: &[&Cluster], diagnosis: &Diagnosis) -> Option<String> {
    let is_suspected = |storage: &Storage| match diagnosis.leading_suspect.endpoint.as_deref() {
        Some(failed_endpoint) => storage.endpoint() == failed_endpoint,
        None => storage.kind() == "s3",
    };
    let mut names = storages_in_use(clusters);
    names.retain(|name| {
        clusters
            .iter()
            .filter_map(|cluster| cluster.backup.storages.get(name))
            .any(is_suspected)
    });

    // Sites can use one name for storages on different endpoints.
    names.sort_unstable();
    names.dedup();
    if names.len() == 1 { names.pop() } else { None }
}

/// Lists the usable S3 targets on other endpoints: those in `leeward.yaml`, or else the cluster's
/// own storages.
fn list_s3_targets<'a>(
    cluster: &'a Cluster,
    subject: &DiagnosisSubject,
    history: &OutageHistory<'a>,
    notes: &mut Vec<String>,
) -> Vec<&'a str> {
    // Prefer the live settings, in which the variables have been substituted.
    let live_spec = history
        .observed
        .and_then(|observed| observed.backup_spec.as_ref());
    let resolved = cluster.backup_on_site(live_spec.unwrap_or(&cluster.backup));
    let failing_storage = subject
        .storage
        .as_ref()
        .and_then(|name| resolved.storages.get(name));
    let failing_server = failing_storage
        .map(Storage::endpoint)
        .or_else(|| history.diagnosis.leading_suspect.endpoint.clone())
        .map(|endpoint| cluster.server_at(&endpoint));

    // Returns whether a candidate is usable. If an earlier outage rules it out, adds a note.
    let mut accept_or_note = |name: &str, endpoint: &str, bucket: Option<&str>| {
        if failing_server == Some(cluster.server_at(endpoint)) {
            return false;
        }
        let Some(incident) = history.find_ongoing_outage(endpoint, bucket) else {
            return true;
        };

        notes.push(format!(
            "`{name}` is not proposed: incident `{}` moved backups away from it, \
             and no successful write there is known since",
            incident.id
        ));
        false
    };

    let mut names = Vec::new();
    for (name, entry) in history.declared.targets(cluster) {
        // The setting can have the form `BUCKET/PREFIX`.
        let bucket = entry
            .bucket
            .as_deref()
            .and_then(|bucket| bucket.split('/').next());
        if entry.r#type == TargetType::S3
            && accept_or_note(
                name,
                &entry.canonical_endpoint().unwrap_or_default(),
                bucket,
            )
        {
            names.push(name);
        }
    }

    if !names.is_empty() {
        return names;
    }

    for name in cluster.backup.storages.keys() {
        let storage = &resolved.storages[name];
        if storage.kind() == "s3"
            && !has_failed_probe(name, history.diagnosis)
            && accept_or_note(name, &storage.endpoint(), storage.bucket())
        {
            names.push(name);
        }
    }
    names
}

/// Lists the volume targets in `leeward.yaml`, or else the cluster's own volume storages.
fn list_volume_targets<'a>(cluster: &'a Cluster, declared: &'a ClusterSet) -> Vec<&'a str> {
    let targets = declared.targets(cluster).into_iter();
    let names: Vec<&str> = targets
        .filter(|(_, entry)| entry.r#type == TargetType::Filesystem)
        .map(|(name, _)| name)
        .collect();
    if !names.is_empty() {
        return names;
    }

    let volumes = cluster
        .backup
        .storages
        .values()
        .filter(|storage| storage.kind() == "filesystem");
    volumes.map(|storage| storage.name.as_str()).collect()
}

/// Returns the only candidate, preferring S3 to volumes. Otherwise adds a note that asks the user
/// to choose.
fn choose_target(
    s3_targets: &[&str],
    volumes: &[&str],
    advice: &mut TargetAdvice,
) -> Option<String> {
    if s3_targets.is_empty() && !volumes.is_empty() {
        // Buffering means writing backups to a volume until S3 is available again.
        advice.needs_buffer = true;
    }

    advice.has_no_target = s3_targets.is_empty() && volumes.is_empty();

    let note = match (s3_targets, volumes) {
        ([only], _) | ([], [only]) => return Some((*only).to_owned()),
        ([], []) => "no other storage is known: add one to `leeward.yaml`, \
                     or pass --endpoint URL --bucket NAME --credentials-secret NAME"
            .to_owned(),
        ([], _) => format!(
            "no other S3 storage is known; backups could go to volumes: `{}`",
            volumes.join("`, `")
        ),
        _ => format!("backups could move to: `{}`", s3_targets.join("`, `")),
    };

    advice.notes.push(note);
    None
}

/// The open incidents in Git, with the probes and Backups that can show that their storage works
/// again.
struct OutageHistory<'a> {
    /// The diagnosed clusters.
    clusters: &'a [&'a Cluster],
    diagnosis: &'a Diagnosis,
    observed: Option<&'a Observed>,
    declared: &'a ClusterSet,
}

impl OutageHistory<'_> {
    /// Returns the open incident that moved backups away from a bucket, unless a write there has
    /// succeeded since. Without a `bucket`, any bucket at `endpoint` counts.
    fn find_ongoing_outage(&self, endpoint: &str, bucket: Option<&str>) -> Option<&Incident> {
        self.declared.incidents.iter().find(|incident| {
            incident.action.is_outage()
                && self.may_be_about(incident, endpoint)
                && bucket.is_none_or(|bucket| self.may_affect_bucket(incident, bucket))
                && !self.has_successful_write_probe(endpoint)
                && !self.has_backup_since(endpoint, &incident.opened_at)
        })
    }

    /// Returns whether an incident may be about the server that a diagnosed cluster reaches at `endpoint`.
    fn may_be_about(&self, incident: &Incident, endpoint: &str) -> bool {
        let recorded = &incident.affected.endpoint;
        let owners = self.declared.select(&[incident.cluster.to_selector()]);
        let Some(owner) = owners.first().filter(|_| !self.clusters.is_empty()) else {
            return is_recorded_endpoint(recorded, endpoint);
        };

        let failed = owner.server_at(recorded);
        self.clusters.iter().any(
            |cluster| match cluster.server_at(endpoint).compare(&failed) {
                ServerMatch::Same => true,
                ServerMatch::Unknown => is_recorded_endpoint(recorded, endpoint),
                ServerMatch::Different => false,
            },
        )
    }

    /// Returns whether `bucket` failed in an incident, or Git no longer shows which buckets did.
    fn may_affect_bucket(&self, incident: &Incident, bucket: &str) -> bool {
        let failed_buckets: Vec<&str> = self
            .declared
            .clusters
            .iter()
            .filter(|cluster| incident.cluster.matches_id(&cluster.id))
            .flat_map(|cluster| &cluster.backup.storages)
            .filter(|(name, _)| incident.affected.storages.contains(name))
            .filter_map(|(_, storage)| storage.bucket())
            .collect();
        failed_buckets.is_empty() || failed_buckets.contains(&bucket)
    }

    fn has_successful_write_probe(&self, endpoint: &str) -> bool {
        let is_at_endpoint = |name: &str| {
            let mut storages = self
                .declared
                .clusters
                .iter()
                .filter_map(|cluster| cluster.backup.storages.get(name));
            storages.any(|storage| storage.endpoint() == endpoint)
        };

        // A probe is certain of a healthy storage only after it has written a test object.
        let was_written = |probe: &&ProbeSummary| {
            probe.cause == Cause::Healthy && probe.confidence == Confidence::Certain
        };
        self.diagnosis
            .probes
            .iter()
            .filter(was_written)
            .filter_map(|probe| probe.storage.as_deref())
            .any(is_at_endpoint)
    }

    /// Returns whether a Backup succeeded at `endpoint` after an incident was opened.
    fn has_backup_since(&self, endpoint: &str, opened_at: &str) -> bool {
        let Some((observed, opened_at)) = self.observed.zip(opened_at.parse::<Timestamp>().ok())
        else {
            return false;
        };

        let mut succeeded = observed
            .backups
            .iter()
            .filter(|backup| backup.state == BackupState::Succeeded);
        succeeded.any(|backup| {
            backup.meta.created_at > Some(opened_at)
                && observed.storage_location(&backup.storage) == endpoint
        })
    }
}

fn has_failed_probe(storage: &str, diagnosis: &Diagnosis) -> bool {
    diagnosis
        .probes
        .iter()
        .filter(|probe| probe.storage.as_deref() == Some(storage))
        .any(|probe| probe.has_errors || !matches!(probe.cause, Cause::Healthy | Cause::CannotTell))
}
