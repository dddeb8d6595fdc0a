//! The incidents that have ended. Only the history of the base still has their files.

use jiff::Timestamp;

use crate::model::incident::Incident;
use crate::state::Deployment;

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
