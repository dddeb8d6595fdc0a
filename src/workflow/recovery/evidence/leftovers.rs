//! Reviews the Backups that hold up a cleanup, and the binlogs in the storages that it removes.

use jiff::Timestamp;
use leeward_core::backups::{DeletionPlan, IncidentFacts};
use leeward_core::model::backup::Storage;
use leeward_core::model::finding::{Finding, Level, ids};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::plan::{ClusterPlan, Plan, PlanSubject};

use super::live_backups::LiveBackups;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::shared::deletions::{BinlogFolder, DeletionReader};
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions, StorageKeys};

/// Adds the results to the findings of a cleanup. `subjects` are in the order of the plan.
pub(crate) fn review_leftovers(
    state: &PlanContext,
    live: &LiveBackups,
    subjects: &[PlanSubject],
    plan: &mut Plan,
    now: Timestamp,
) -> anyhow::Result<()> {
    for (subject, cluster) in subjects.iter().zip(&mut plan.clusters) {
        review_cluster(state, live, subject, cluster, now)?;
        cluster.findings.sort_by_key(|finding| finding.level);
    }
    Ok(())
}

fn review_cluster(
    state: &PlanContext,
    live: &LiveBackups,
    subject: &PlanSubject,
    plan: &mut ClusterPlan,
    now: Timestamp,
) -> anyhow::Result<()> {
    let id = &subject.current.id;
    let mut removed: Vec<String> = subject.current.backup.storages.keys().cloned().collect();
    removed.retain(|name| !plan.is_refused() && !plan.desired_spec.storages.contains_key(name));
    if subject.live_backups.is_none() || (removed.is_empty() && !plan.awaits_deletion()) {
        return Ok(());
    }
    let Some(cluster) = live.cluster(&subject.current, plan.rules)? else {
        return Ok(());
    };

    let client = state.workspace.sites().connect(&cluster.access)?;
    // Ignore `--credentials`: the review needs the keys of two servers, and that file has the keys
    // of only one.
    let options = &state.request.keys;
    let keys = StorageKeys::new(options.reads_secrets, state.request.build.timeout)
        .with_files(None, options.ca_file.as_deref())?;
    let checker = BackupChecker::new(keys, CheckOptions::quick(now));
    let overlays = state.incidents_of(id).into_iter();
    let open: Vec<_> = overlays.map(|overlay| &overlay.incident).collect();
    let incidents = IncidentFacts::new(&open, &state.closed_incidents_of(id));
    let mut reader = DeletionReader::new(&cluster, &client, incidents, checker, now);

    if plan.awaits_deletion() {
        let storages = subject.vacated_storages(state.request.selection.scope);
        plan.explain_held_backups(&reader.review_backups(&[], &[])?, &storages);
        return Ok(());
    }

    let folders =
        reader.review_binlogs(&removed, &DeletionPlan::default(), state.deployment, id)?;
    for (storage, folder) in folders {
        match folder {
            _ if !removed.contains(&storage.name) => {}
            BinlogFolder::Empty => {}
            BinlogFolder::Unread(error) => plan.findings.push(describe_unread(&storage, error)),
            BinlogFolder::Filled(hold) => {
                plan.report_binlogs(&storage, hold.as_deref(), &subject.access_flags);
            }
        }
    }
    Ok(())
}

fn describe_unread(storage: &Storage, error: RequestError) -> Finding {
    let level = match error.reason {
        ErrorReason::NotRequested => Level::Note,
        _ => Level::Warn,
    };
    let message = format!(
        "any binlogs in `{}` stay, because that folder was not read: {}",
        storage.resolved(storage.binlog_location().unwrap_or_default()),
        error.message
    );
    Finding::new(ids::BINLOGS_LEFT, level, message).optional_hint(error.hint)
}
