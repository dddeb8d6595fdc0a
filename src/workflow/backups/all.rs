//! Lists the Backups of every live cluster.

use std::collections::BTreeSet;

use jiff::Timestamp;
use leeward_core::failure::{Failure, external};
use leeward_core::report::{BackupsList, ClusterBackups};
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand};

use super::{
    BackupsOutcome, BackupsRequest, SharedReads, UnknownStorage, check_storage_names,
    report_cluster,
};
use crate::state::Workspace;
use crate::state::sites::{AllClusters, Visited};

pub(crate) enum AllOutcome {
    /// There is only one cluster.
    One(Box<BackupsOutcome>),
    Several {
        report: BackupsList,
        notes: Vec<String>,
        /// Set if a cluster or a storage could not be read.
        failure: Option<Failure>,
    },
}

/// Lists the clusters of the requested context, or else of every context in `leeward.yaml`.
pub(crate) fn run_all(
    workspace: &Workspace,
    request: &BackupsRequest,
    now: Timestamp,
) -> anyhow::Result<AllOutcome> {
    let clusters = AllClusters::find(workspace.sites(), workspace.survey_fleet(), &request.access)?;
    let shared = SharedReads::new(request);
    if let Some(only) = clusters.connect_if_only()? {
        let outcome = report_cluster(
            workspace,
            request,
            &shared,
            &only,
            UnknownStorage::Refuse,
            now,
        )?;
        return Ok(AllOutcome::One(Box::new(outcome)));
    }

    let results = clusters.visit(|live, selector, access| {
        let request = BackupsRequest {
            access: access.clone(),
            ..request.clone()
        };
        let outcome = report_cluster(
            workspace,
            &request,
            &shared,
            live,
            UnknownStorage::Ignore,
            now,
        )?;
        let show = SuggestedCommand::leeward(Subcommand::Backups)
            .flag(Flag::CLUSTER, selector)
            .append(&access.to_flags());
        Ok((outcome, request.repository.apply_to(show)))
    });

    let outcomes = || results.iter().filter_map(|result| result.value.as_ref());
    // Refuse an unknown `--storage` only if all clusters were read, because an unread cluster may
    // have that storage.
    if outcomes().count() == results.len() {
        let names = outcomes().flat_map(|(outcome, _)| &outcome.storage_names);
        let names: BTreeSet<&str> = names.map(String::as_str).collect();
        check_storage_names(&request.storages, &names)?;
    }

    let next = outcomes()
        .find(|(outcome, _)| (outcome.report.storages.iter()).any(|storage| !storage.is_written_to))
        .map(|(_, show)| show.clone().into());
    let total = results.len();
    let failed_count = total
        - outcomes()
            .filter(|(outcome, _)| outcome.failure.is_none())
            .count();
    let failure = (failed_count > 0)
        .then(|| external(format!("{failed_count} of {total} rows are incomplete")));

    let to_entry = |Visited { row, value, .. }: Visited<(BackupsOutcome, _)>| ClusterBackups {
        row,
        report: value.map(|(outcome, _)| outcome.report),
    };
    Ok(AllOutcome::Several {
        report: BackupsList {
            clusters: results.into_iter().map(to_entry).collect(),
            next,
        },
        notes: clusters.notes,
        failure,
    })
}
