//! Assigns the selected clusters to their sites, and polls all sites at the same time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, mpsc};

use jiff::Timestamp;

use super::proposals::{ProposalState, ProposalWatcher};
use super::site::{IndexedResult, PolledCluster, SiteRun};
use super::wait::PollTimer;
use super::{VerifyRequest, stored_backup};
use crate::failure::{Failure, refused};
use crate::kubernetes::KubeOptions;
use crate::model::incident::{IncidentCluster, Stage};
use crate::model::name::closest_name;
use crate::parallel;
use crate::state::Workspace;
use crate::state::incidents::{ClusterScope, Proposal};
use crate::state::sites::access_for_single;
use crate::suggestion::{ArgumentValue, Flag, Hint};
use crate::workflow::shared::forges::is_on_forge;
use crate::workflow::shared::output_files;

pub(super) struct FinishedRun {
    /// The id that selects all of `clusters`.
    pub(super) incident_id: String,
    /// Never empty.
    pub(super) clusters: Vec<FinishedCluster>,
    /// The last state of Git.
    pub(super) git: Arc<ProposalState>,
    pub(super) is_on_forge: bool,
    pub(super) notes: Vec<String>,
}

pub(super) struct FinishedCluster {
    pub(super) recorded: IncidentCluster,
    pub(super) result: anyhow::Result<PolledCluster>,
}

/// Verifies the clusters in `scope`, if `check_selection` accepts them.
pub(super) fn run(
    workspace: &Workspace,
    request: &VerifyRequest,
    scope: ClusterScope<'_>,
    now: Timestamp,
    check_selection: impl FnOnce(&[IncidentCluster]) -> Result<(), Failure>,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<FinishedRun> {
    let is_on_forge = is_on_forge(workspace.repository()?);
    let keys = stored_backup::load_keys(request)?;
    output_files::ensure_writable(
        request.verdict_file.as_deref(),
        request.restore_file.as_deref(),
    )?;

    let timer = PollTimer::start(now, request.timeout);
    let reader = ProposalWatcher::read(
        workspace,
        request,
        scope,
        timer.poll_timeout(),
        check_selection,
    )?;
    let state = Arc::clone(&reader.state);

    let mut results: Vec<IndexedResult> = Vec::new();
    let mut by_context: BTreeMap<Option<String>, (KubeOptions, Vec<usize>)> = BTreeMap::new();
    for index in 0..state.clusters.len() {
        match choose_access(request, &state, index) {
            Ok(access) => {
                let site = by_context.entry(access.context.clone());
                site.or_insert((access, Vec::new())).1.push(index);
            }
            Err(failure) => results.push((index, Err(failure.into()))),
        }
    }

    let sites: Vec<_> = by_context.into_values().collect();
    let reader = Mutex::new(reader);
    let poll_site = |(access, indices): &(KubeOptions, Vec<usize>), on_progress: &dyn Fn(&str)| {
        let site = SiteRun {
            workspace,
            request,
            access: access.clone(),
            keys: &keys,
            reader: &reader,
            timer: timer.clone(),
            started_at: now,
            state: Arc::clone(&state),
        };
        site.run(indices, on_progress)
    };
    results.extend(
        map_with_progress(&sites, poll_site, on_progress)
            .into_iter()
            .flatten(),
    );

    let reader = reader.into_inner().unwrap_or_else(PoisonError::into_inner);
    Ok(collect_results(reader, results, is_on_forge))
}

/// Runs `task` for all sites at once, and passes their progress to `on_progress` on this thread.
fn map_with_progress<T: Sync, R: Send>(
    sites: &[T],
    task: impl Fn(&T, &dyn Fn(&str)) -> R + Send + Sync,
    on_progress: &dyn Fn(&str),
) -> Vec<R> {
    let (sender, messages) = mpsc::channel::<String>();
    // This closure owns the sender, so the channel closes when the last site has finished.
    let run_all = move || {
        // Sending fails only if the receiving thread has panicked.
        let send = |message: &str| drop(sender.send(message.to_owned()));
        parallel::map_on_threads(sites.len(), sites, |site| task(site, &send))
    };
    let (results, ()) = parallel::join(run_all, || {
        for message in messages {
            on_progress(&message);
        }
    });
    results
}

fn choose_access(
    request: &VerifyRequest,
    state: &ProposalState,
    index: usize,
) -> Result<KubeOptions, Failure> {
    let cluster = state.clusters[index].clone()?;
    ensure_relevant_storage(request, &cluster.proposal)?;
    access_for_single(&state.fleet, &cluster.desired.cluster.id, &request.access)
}

fn collect_results(
    reader: ProposalWatcher<'_>,
    mut results: Vec<IndexedResult>,
    is_on_forge: bool,
) -> FinishedRun {
    results.sort_by_key(|(index, _)| *index);

    let mut notes = Vec::from_iter(reader.fetch_note);
    for polled in results
        .iter()
        .filter_map(|(_, result)| result.as_ref().ok())
    {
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
            .map(|(recorded, (_, result))| FinishedCluster { recorded, result })
            .collect(),
        git: reader.state,
        is_on_forge,
        notes,
    }
}

/// Refuses a test backup on a storage that has nothing to do with the incident.
fn ensure_relevant_storage(request: &VerifyRequest, proposal: &Proposal) -> Result<(), Failure> {
    let Some(name) = request.storage.as_deref() else {
        return Ok(());
    };

    // A backup on an original storage is useful too: it proves that a failback is safe.
    let relevant: Vec<&str> = proposal
        .target_storages
        .iter()
        .chain(proposal.original_storages.keys())
        .map(String::as_str)
        .collect();
    // If the schedules have returned to volumes, the binlogs wait for a backup on their own storage.
    let incident = proposal.incident();
    let is_original_binlog_storage =
        incident.stage == Stage::Failback && incident.pitr.original_storage == name;
    if relevant.contains(&name) || is_original_binlog_storage {
        return Ok(());
    }

    let message = format!(
        "a backup on `{}` proves nothing here, only one on `{}`",
        name.escape_debug(),
        relevant.join("`, `")
    );
    let similar = closest_name(name, relevant.iter().copied()).or(relevant.first().copied());
    Err(refused(message).hint(Hint::flag(
        Flag::STORAGE,
        ArgumentValue::known_or(similar, "NAME"),
    )))
}
