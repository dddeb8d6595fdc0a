//! Collects the proof of a successful backup. Two stages of an incident require one: resume, which
//! turns point-in-time recovery on again, and failback, which returns to the original storage.
//!
//! The sources are, in order of preference: verdicts (saved reports of `verify`), live Backups, and
//! the user's `--confirmed-backup`.
//! If the Backups cannot be read, the proof fails with that reason.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::live_backups::{BackupLookup, LiveBackups};
use super::requirement::{BackupRequirement, refuted};
use crate::lifecycle::has_resume_stage;
use crate::model::cluster::ClusterId;
use crate::model::incident::Stage;
use crate::plan::{BackupProof, PlanSubject};
use crate::state::incidents::find_backup_bounds;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::selection::incident::ResolvedIncident;

/// Sets the `proof` of each subject (the planner's input for one cluster), if the stage needs one.
pub(crate) fn attach_backup_proofs(
    subjects: &mut [PlanSubject],
    state: &PlanContext,
    live: &LiveBackups,
    incident: &ResolvedIncident,
    now: Timestamp,
) -> anyhow::Result<()> {
    if !matches!(incident.stage, Stage::Resume | Stage::Failback) {
        return Ok(());
    }

    let mut requirements = Vec::new();
    for subject in subjects.iter() {
        requirements.extend(find_requirement(
            state,
            &subject.without_overlay.id,
            incident,
            now,
        )?);
    }

    let verdicts = &state.request.verdicts;
    let confirmed_backup = state.request.incident.confirmed_backup.as_deref();
    let merge_times: BTreeMap<&ClusterId, Option<Timestamp>> = requirements
        .iter()
        .map(|requirement| (&requirement.cluster.id, requirement.bounds.merged_at))
        .collect();
    let mut proofs = BTreeMap::new();
    for requirement in &requirements {
        let proof = if verdicts.is_empty() {
            match live.find(&requirement.cluster.id)? {
                BackupLookup::Found(backups) => {
                    requirement.check_backups(backups, confirmed_backup)
                }
                BackupLookup::NotRequested => {
                    check_without_api_server(&requirements, confirmed_backup)
                }
                BackupLookup::Unknown(reason) => {
                    let advice = reason
                        .hint
                        .as_ref()
                        .map(|hint| format!(" ({hint})"))
                        .unwrap_or_default();
                    refuted(format!(
                        "the cluster's Backups were not read: {}{advice}",
                        reason.message
                    ))
                }
            }
        } else {
            requirement.check_verdict(verdicts, confirmed_backup)?
        };

        proofs.insert(requirement.cluster.id.clone(), proof);
    }

    for subject in subjects {
        let id = &subject.without_overlay.id;
        subject.binlogs.now = Some(now);
        subject.binlogs.merged_at = merge_times.get(id).copied().flatten();
        subject.proof = proofs
            .remove(&subject.without_overlay.id)
            .unwrap_or(BackupProof::Unchecked);
    }
    Ok(())
}

/// Returns the backup that a cluster needs, or `None` if its incident is not merged.
fn find_requirement<'a>(
    state: &'a PlanContext<'a>,
    id: &ClusterId,
    incident: &ResolvedIncident,
    now: Timestamp,
) -> anyhow::Result<Option<BackupRequirement<'a>>> {
    let Some((overlay, cluster)) = state
        .merged_overlay(&incident.id, id)
        .zip(state.cluster(id))
    else {
        return Ok(None);
    };

    let bounds = find_backup_bounds(
        state.repository,
        &state.base.commit,
        &overlay.folder,
        &overlay.incident,
    )?;

    let mut later_incidents = state.incidents_of(id);
    later_incidents.retain(|other| {
        incident.stage == Stage::Failback && other.incident.opened_at > overlay.incident.opened_at
    });

    Ok(Some(BackupRequirement {
        later_incidents,
        stage: incident.stage,
        repository: state.repository,
        base: state.base,
        merged_incident: overlay,
        cluster,
        bounds,
        now,
    }))
}

/// Handles `--confirmed-backup` if no API server is selected. The Backup cannot be looked up, but
/// it is refuted if several clusters need one.
fn check_without_api_server(
    requirements: &[BackupRequirement<'_>],
    confirmed_backup: Option<&str>,
) -> BackupProof {
    let resuming_count = requirements
        .iter()
        .filter(|requirement| has_resume_stage(&requirement.merged_incident.incident))
        .count();
    match confirmed_backup {
        Some(name) if resuming_count > 1 => refuted(format!(
            "Backup `{name}` belongs to one cluster, but {resuming_count} clusters resume: \
             name one with `--cluster`, or give a verdict for each"
        )),
        _ => BackupProof::Unchecked,
    }
}
