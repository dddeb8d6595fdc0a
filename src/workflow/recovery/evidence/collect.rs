//! Collects the proof of a successful backup. Two stages of an incident require one: resume, which
//! turns point-in-time recovery on again, and failback, which returns to the original storage.
//!
//! The sources are, in order of preference: verdicts (saved reports of `verify`), live Backups, and
//! the user's `--confirmed-backup`.
//! If the Backups cannot be read, the proof fails with that reason.

use std::collections::BTreeMap;

use jiff::Timestamp;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::incident::Stage;
use leeward_core::plan::{BackupProof, PlanSubject};
use leeward_core::verify::{BackupRequirement, check_without_api_server};

use super::live_backups::{BackupLookup, LiveBackups};
use super::overlay_history::read_overlay_history;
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

    let verdicts: Vec<_> = state
        .request
        .verdicts
        .iter()
        .map(|saved| saved.report.to_claim(&saved.file))
        .collect();
    let confirmed_backup = state.request.incident.confirmed_backup.as_deref();
    let merge_times: BTreeMap<&ClusterId, Option<Timestamp>> = requirements
        .iter()
        .map(|requirement| (&requirement.cluster.id, requirement.merged_at))
        .collect();
    let mut proofs = BTreeMap::new();
    for requirement in &requirements {
        let proof = if verdicts.is_empty() {
            match live.find(&requirement.cluster.id)? {
                BackupLookup::Found(backups) => {
                    let cluster = requirement.cluster;
                    let on_site = cluster.on_site(live.find_cluster(&cluster.id)?);
                    let requirement = BackupRequirement {
                        cluster: &on_site,
                        later_incidents: requirement.later_incidents.clone(),
                        change_digest: requirement.change_digest.clone(),
                        ..*requirement
                    };
                    requirement.check_backups(backups, confirmed_backup)
                }
                BackupLookup::NotRequested => {
                    check_without_api_server(&requirements, confirmed_backup)
                }
                BackupLookup::Unknown(reason) => {
                    let advice = reason
                        .hint
                        .as_ref()
                        .map_or_default(|hint| format!(" ({hint})"));
                    BackupProof::Refuted {
                        message: format!(
                            "the cluster's Backups were not read: {}{advice}",
                            reason.message
                        ),
                    }
                }
            }
        } else {
            requirement.check_verdict(&verdicts, confirmed_backup, |verdict, overlay| {
                read_overlay_history(state.repository, state.base, verdict, overlay)
            })?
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
        merged_incident: overlay,
        cluster,
        merged_at: bounds.merged_at,
        change_digest: bounds.change_digest,
        now,
    }))
}
