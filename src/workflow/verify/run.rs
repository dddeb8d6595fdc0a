//! Selects the clusters of a request, and waits for their verdicts.

use std::sync::{Arc, Mutex, PoisonError};

use jiff::Timestamp;
use leeward_core::failure::Failure;
use leeward_core::model::incident::IncidentCluster;
use leeward_core::suggestion::Arguments;

use super::proposals::{ProposalState, ProposalWatcher};
use super::site::PolledCluster;
use super::site_watch::SiteWatch;
use super::verifier::Verifier;
use super::wait::PollTimer;
use super::{VerifyRequest, stored_backup};
use crate::state::Workspace;
use crate::workflow::shared::forges::find_forge_flags;
use crate::workflow::shared::integrity::CheckOptions;
use crate::workflow::shared::output_files;

pub(super) struct FinishedRun {
    /// The id that selects all of `clusters`.
    pub(super) incident_id: String,
    /// Never empty.
    pub(super) clusters: Vec<FinishedCluster>,
    /// The last state of Git.
    pub(super) git: Arc<ProposalState>,
    /// `None` if no pull request can be opened.
    pub(super) forge_flags: Option<Arguments>,
    pub(super) notes: Vec<String>,
}

pub(super) struct FinishedCluster {
    pub(super) recorded: IncidentCluster,
    pub(super) result: anyhow::Result<PolledCluster>,
}

/// Verifies the clusters that the request selects, if `check_selection` accepts them.
pub(super) fn run(
    workspace: &Workspace,
    request: &VerifyRequest,
    now: Timestamp,
    check_selection: impl FnOnce(&[IncidentCluster]) -> Result<(), Failure>,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<FinishedRun> {
    let forge_flags = find_forge_flags(workspace.repository()?);
    let keys = stored_backup::keys_from_secrets(&request.poll).with_files(
        request.credentials_file.as_deref(),
        request.ca_file.as_deref(),
    )?;
    output_files::ensure_writable(
        request.verdict_file.as_deref(),
        request.restore_file.as_deref(),
    )?;

    let timer = PollTimer::start(now, request.timeout);
    let reader = ProposalWatcher::read(workspace, request, timer.poll_timeout(), check_selection)?;
    let state = Arc::clone(&reader.state);

    let verifier = Verifier {
        workspace,
        options: &request.poll,
        keys,
        check: CheckOptions {
            depth: request.depth,
            now,
            on_progress: request.on_download,
        },
        timer,
    };
    let reader = Mutex::new(reader);
    let results =
        verifier.visit_sites(&state, on_progress, |site, client, pending, on_progress| {
            let watch = SiteWatch {
                site,
                request,
                reader: &reader,
            };
            watch.run(client, pending, on_progress)
        });

    let reader = reader.into_inner().unwrap_or_else(PoisonError::into_inner);
    Ok(collect_results(reader, results, forge_flags))
}

fn collect_results(
    reader: ProposalWatcher<'_>,
    results: Vec<anyhow::Result<PolledCluster>>,
    forge_flags: Option<Arguments>,
) -> FinishedRun {
    let mut notes = Vec::from_iter(reader.fetch_note);
    for polled in results.iter().filter_map(|result| result.as_ref().ok()) {
        let id = &polled.git.desired.cluster.id;
        let name_cluster = |note: &String| match results.len() {
            1 => note.clone(),
            _ => format!("`{id}`: {note}"),
        };
        notes.extend(polled.notes.iter().map(name_cluster));
    }
    notes.extend(reader.builder.notes());

    let clusters = reader.clusters.into_iter().zip(results);
    FinishedRun {
        incident_id: reader.incident_id,
        clusters: clusters
            .map(|(recorded, result)| FinishedCluster { recorded, result })
            .collect(),
        git: reader.state,
        forge_flags,
        notes,
    }
}
