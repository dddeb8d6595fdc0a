//! The incidents that have ended. Only the history of the base still has their files.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use leeward_adapters::git::{Base, DeletedFile, Repository};
use leeward_core::model::incident::Incident;

use super::files::INCIDENT_FILE;
use crate::state::Deployment;

/// How far back the history is searched for removed incidents.
pub(crate) const REMOVAL_SEARCH_PERIOD: SignedDuration = SignedDuration::from_hours(30 * 24);

/// Returns the records as they were stored, possibly with former ids of their clusters.
pub(crate) fn read_closed_incidents(deployment: &Deployment) -> anyhow::Result<Vec<Incident>> {
    let commit = &deployment.revision.commit;
    let files = deployment
        .repository()?
        .deleted_files(commit, "incident.yaml", Timestamp::MIN)?;

    // Other tools can have files of the same name.
    let incidents = files.iter().map(|file| Incident::from_bytes(&file.bytes));
    Ok(incidents.flatten().collect())
}

pub(super) fn list_removed_files(
    repository: &Repository,
    base: &Base,
    now: Timestamp,
) -> anyhow::Result<Vec<DeletedFile>> {
    let since = now
        .checked_sub(REMOVAL_SEARCH_PERIOD)
        .unwrap_or(Timestamp::MIN);
    repository.deleted_files(&base.commit, INCIDENT_FILE, since)
}

/// Returns the ids of the incidents that were recently removed from the base.
pub(crate) fn read_removed_ids(
    repository: &Repository,
    base: &Base,
    now: Timestamp,
) -> anyhow::Result<BTreeSet<String>> {
    let files = list_removed_files(repository, base, now)?;
    let incidents = files
        .iter()
        .filter_map(|file| Incident::from_bytes(&file.bytes));
    Ok(incidents.map(|incident| incident.id).collect())
}
