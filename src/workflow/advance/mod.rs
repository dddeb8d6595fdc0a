//! Takes the next safe step of the life cycle for every cluster, and reports what it waits for.
//!
//! One run is one pass of a controller:
//!
//! 1. **Observe.** It fetches, and reads Git, the forge and the sites (`snapshot`, `subject`). `facts`
//!    adds the probes, and each costly fact that the decision asks for (`verification`, `stored_data`,
//!    `restores`, `workloads`, `targets`, `destinations`, `declined`).
//! 2. **Decide.** [`leeward_core::advance::controller::decide`] returns the verdict and the actions of each cluster, and
//!    groups them into pull requests.
//! 3. **Act.** It starts test backups (`test_backups`), opens pull requests (`new_incidents`,
//!    `proposals`), keeps the open ones up to date (`holds`, `open_pulls`, `obsolete_pulls`), and deletes
//!    merged branches (`merged_branches`) and unused keys (`server_keys`). `deadlines` reports the clusters
//!    that have been without protection for too long.
//! 4. **Report.** Each `task` keeps its decision, and records the `outcome` of the action beside it. The
//!    messages are written from these when the run ends.
//!
//! Afterwards, `unmanaged` observes and decides for the live clusters that leeward cannot change.
//! An error that concerns one cluster becomes its entry in the report, and does not stop the
//! others.
//!
//! In these modules, a *rescue* is the first stage (`protect`) of an incident, such as a failover.

mod deadlines;
mod declined;
mod destinations;
mod facts;
mod failures;
mod holds;
mod incident_ids;
mod merged_branches;
mod new_incidents;
mod observer;
mod obsolete_pulls;
mod open_pulls;
mod outcome;
mod probes;
mod proposal_spec;
mod proposals;
mod refused_key;
mod request;
mod restores;
mod run_log;
mod server_keys;
mod settings;
mod settled_specs;
mod snapshot;
mod stored_data;
mod subject;
mod suggestions;
mod targets;
mod task;
mod test_backups;
mod unmanaged;
mod verification;
mod workloads;

use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_core::advance::AdvanceState;
use leeward_core::failure::{FailureKind, kind_of, refused};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::report::{AdvanceOutcome, AdvanceReport, FindingReport, StepKind};

use crate::state::Workspace;
use observer::Observer;
pub(crate) use request::AdvanceRequest;
use run_log::RunLog;
use snapshot::Snapshot;
use subject::Subject;
use unmanaged::UnmanagedClusters;

const FIRST_PAUSE: Duration = Duration::from_secs(2);
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// Runs once, or with `request.wait` until nothing is left to wait for. Between two runs,
/// `on_progress` receives the awaited event.
///
/// If the remote or the forge cannot be read, it returns that error with the result of a run that
/// only reads the sites.
pub(crate) fn run(
    request: &AdvanceRequest,
    now: Timestamp,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<(AdvanceOutcome, Option<anyhow::Error>)> {
    let started = Instant::now();
    let error = match run_rounds(request, now, on_progress) {
        Ok(outcome) => return Ok((outcome, None)),
        Err(error) => error,
    };
    if kind_of(&error) != FailureKind::External {
        return Err(error);
    }
    match run_without_forge(request, now + started.elapsed(), &error) {
        Ok(mut outcome) => {
            outcome.report.state = AdvanceState::CannotTell;
            Ok((outcome, Some(error)))
        }
        Err(_) => Err(error),
    }
}

/// Judges the clusters against the last fetched commit, and changes nothing. This is the fallback
/// when `error` keeps the run from reading the remote or the forge.
fn run_without_forge(
    request: &AdvanceRequest,
    now: Timestamp,
    error: &anyhow::Error,
) -> anyhow::Result<AdvanceOutcome> {
    let read_only = AdvanceRequest {
        is_dry_run: true,
        uses_forge: false,
        wait: Duration::ZERO,
        ..request.clone()
    };
    let (mut outcome, _) = run_once(&read_only, now, Instant::now())?;
    let report = &mut outcome.report;
    report.state = report.state.max(AdvanceState::CannotTell);
    report.dry_run = request.is_dry_run;
    report.steps.retain(|step| step.kind == StepKind::Diagnosis);

    let failure = to_failure(error);
    let message = format!(
        "no further step was taken, and Git may have newer commits: {}",
        failure.message
    );
    let finding = Finding::warn(ids::FORGE_NOT_READ, message).optional_hint(failure.hint);
    report.findings.push(FindingReport::new(&finding));
    Ok(outcome)
}

fn run_rounds(
    request: &AdvanceRequest,
    now: Timestamp,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<AdvanceOutcome> {
    let started = Instant::now();
    let (mut outcome, mut awaited) = run_once(request, now, started)?;
    let mut pause = FIRST_PAUSE;

    while let Some(event) = awaited {
        let remaining = request.wait.saturating_sub(started.elapsed());
        on_progress(&format!("waiting for {event}"));
        std::thread::sleep(pause.min(remaining));
        pause = (pause * 2).min(MAX_PAUSE);

        // Keep the steps of earlier rounds, except their diagnoses. Each round diagnoses a lasting
        // failure again, so the report would repeat it.
        let mut steps = outcome.report.steps;
        steps.retain(|step| step.kind != StepKind::Diagnosis);
        (outcome, awaited) = run_once(request, now + started.elapsed(), started)?;
        steps.append(&mut outcome.report.steps);
        outcome.report.steps = steps;
    }
    Ok(outcome)
}

/// Returns an event that a later run can observe soon, unless a person has to act first.
fn awaited_event(report: &AdvanceReport) -> Option<&str> {
    if report.awaits_person() {
        return None;
    }
    let mut clusters = report.clusters.iter();
    clusters.find_map(|cluster| cluster.progress.imminent_event())
}

/// Fetches the base with its whole history. Returns a workspace for it, and its name.
fn fetch_base(request: &AdvanceRequest) -> anyhow::Result<(Workspace, String)> {
    let local = Workspace::new(&request.repository, request.build);
    let repository = local.repository()?;
    let remote = repository.open_remote(request.remote.as_deref(), request.build.timeout)?;
    let requested = request.repository.base.as_deref();
    if !request.uses_forge {
        let base_name = remote.fetch_proposal_base(requested)?;
        return Ok((local.with_base(&base_name), base_name));
    }

    let base_name = remote.fetch_current_base(requested)?;
    if !repository.is_shallow() {
        return Ok((local.with_base(&base_name), base_name));
    }

    remote.deepen(&base_name)?;
    let deepened = Workspace::new(&request.repository, request.build);
    if deepened.repository()?.is_shallow() {
        let message = format!(
            "the clone is still shallow after a fetch from `{}`, so it does not show when a stage was merged",
            remote.name()
        );
        return Err(refused(message)
            .hint("clone a repository that has the full history")
            .into());
    }
    Ok((deepened.with_base(&base_name), base_name))
}

/// Returns the report, and the event to wait for if another round has to follow.
fn run_once(
    request: &AdvanceRequest,
    now: Timestamp,
    started: Instant,
) -> anyhow::Result<(AdvanceOutcome, Option<String>)> {
    // Each round has a workspace of its own, so that it repeats a read that has failed.
    let (workspace, base_name) = fetch_base(request)?;

    // Make suggested commands name the fetched base. People copy them from a job's log to a
    // workstation, where the local branch of that name may be stale.
    let mut request = request.clone();
    if let Some(base) = &mut request.repository.base {
        base.clone_from(&base_name);
    }
    let request = &request;
    let remote = workspace
        .repository()?
        .open_remote(request.remote.as_deref(), request.build.timeout)?;

    let mut log = RunLog::default();
    let snapshot = Snapshot::read(&workspace, &remote, &base_name, request, now, &mut log)?;

    let listed = list_if_git_has_none(&snapshot, &mut log)?;

    let subjects: Vec<Subject<'_>> = snapshot
        .clusters
        .iter()
        .map(|cluster| Subject::from_git(&snapshot, cluster))
        .collect();
    let mut observer = Observer::new(&snapshot);
    let (decisions, pulls) = facts::read_and_decide(&mut observer, &subjects);
    if let Some(error) = observer.forge_error.take() {
        return Ok((run_without_forge(request, now, &error)?, None));
    }
    let (mut tasks, deadlines) = task::list_tasks(&snapshot, &subjects, decisions, &mut log);

    new_incidents::open_all(&observer, pulls.rescues, &mut tasks, &mut log);
    test_backups::start_all(&snapshot, &mut tasks, &mut log);
    proposals::propose_all(&snapshot, pulls.stages, &mut tasks, &mut log);
    obsolete_pulls::close_all(&snapshot, &remote, &pulls.obsolete, &mut tasks, &mut log);
    server_keys::check_proposed(&snapshot, &mut tasks, &mut log);
    holds::update_comments(&snapshot, &tasks, &mut log);
    open_pulls::refresh_all(&snapshot, &remote, &mut tasks, &mut log);
    merged_branches::delete_all(&snapshot, &remote, &mut log);
    let alarms = deadlines::enforce_all(&snapshot, &deadlines, &tasks, &mut log);

    let clusters: Vec<_> = (tasks.into_iter())
        .map(|task| task.into_report(&snapshot))
        .collect();
    let mut report = AdvanceReport {
        state: AdvanceState::Idle,
        dry_run: request.is_dry_run,
        base: snapshot.base.name.clone(),
        commit: snapshot.base.commit.id.clone(),
        read_at: now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        steps: std::mem::take(&mut log.steps),
        clusters,
        findings: Vec::new(),
    };

    // If an event is awaited, another round follows. Only the last round deletes unused keys and
    // watches the unmanaged clusters, so that neither step can end or slow the wait.
    let awaited = awaited_event(&report)
        .filter(|_| started.elapsed() < request.wait)
        .map(str::to_owned);
    // Add the alarms only after `awaited` is known. A missed deadline must not end the wait,
    // because the recovery still makes progress.
    report.clusters.extend(alarms);
    let probes = Arc::clone(&observer.probes);
    let mut is_incomplete = snapshot.is_site_incomplete;
    if awaited.is_none() {
        server_keys::delete_unused(&observer, &remote, &mut log);
        let listed = listed.unwrap_or_else(|| UnmanagedClusters::list(&snapshot, &mut log));
        is_incomplete |= listed.is_incomplete;
        let watched = unmanaged::watch(observer, &listed.clusters, &mut log);
        report.clusters.extend(watched);
    }

    let lower_bound = if is_incomplete {
        AdvanceState::CannotTell
    } else {
        AdvanceState::Idle
    };
    let states = report.clusters.iter().map(|cluster| cluster.state);
    report.state = states.fold(lower_bound, Ord::max);
    let proxy_findings = probes.proxy_findings();
    log.findings
        .extend(proxy_findings.iter().map(FindingReport::new));
    let protection = std::mem::take(&mut log.protection);
    report.findings = log.into_findings();
    Ok((AdvanceOutcome { report, protection }.redacted(), awaited))
}

/// If the run covers no cluster that Git declares, lists the unmanaged live clusters now instead of
/// after all steps. Otherwise returns `None`.
///
/// # Errors
/// Refuses a run that has no cluster to watch either.
fn list_if_git_has_none(
    snapshot: &Snapshot<'_>,
    log: &mut RunLog,
) -> anyhow::Result<Option<UnmanagedClusters>> {
    let Err(refusal) = snapshot.refuse_empty_selection() else {
        return Ok(None);
    };
    // Refuse if neither `leeward.yaml`, a flag nor a file in Git points to a live cluster. The
    // repository may be unrelated to backups, and the current context then says nothing about what
    // to watch.
    if !snapshot.config().has_contexts()
        && !snapshot.request.access.is_explicit()
        && snapshot.unmanaged_sources.is_empty()
    {
        return Err(refusal.into());
    }

    let mut listed = UnmanagedClusters::list(snapshot, log);
    let may_have_clusters =
        listed.is_incomplete || (listed.has_forbidden_site && snapshot.clusters.is_empty());
    if listed.clusters.is_empty() && !may_have_clusters {
        return Err(refusal.into());
    }
    listed.is_incomplete |= listed
        .clusters
        .iter()
        .all(|cluster| cluster.live.backups.is_err());
    Ok(Some(listed))
}
