//! Follows a *proposal*, leeward's change to a cluster's backup settings, from its merge until a
//! backup has succeeded on the new storage.
//!
//! The workflow polls. Each poll reads the cluster and passes the results to the checks in
//! `leeward_core::verify`. Polling ends when the verdict is final or the time is up.
//!
//! Nothing is written unless the request asks for it: a test Backup, an annotation that triggers a
//! sync, output files.

mod backup;
mod bucket;
mod collector;
mod controller;
mod git_snapshot;
mod lock;
mod next;
mod operator;
mod output_files;
mod poll;
mod reader;
mod request;
mod wait;

use std::path::Path;

use jiff::Timestamp;

use super::incidents::Proposal;
use super::sites::access_for_single;
use crate::failure::{Failure, refused};
use crate::git::Repository;
use crate::kubernetes::KubeClient;
use crate::model::name::closest_name;
use crate::render::restore;
use crate::report::{Report as _, VerdictReport, VerifiedCluster};
use crate::suggestion::{ArgumentValue, Hint};
use crate::verify::{ExpectedChange, Outcome, select_restores};
use bucket::BucketAccess;
use git_snapshot::GitSnapshot;
use output_files::OutputKind;
use poll::{Poll, PollHistory, PollResult};
pub(crate) use request::{BackupSelection, VerifyRequest};
use wait::PollTimer;
pub(crate) use wait::STEP_TIMEOUT;

pub(crate) struct VerifyOutcome {
    pub(crate) report: VerdictReport,
    pub(crate) notes: Vec<String>,
    /// Errors from writing the output files. They do not change the verdict.
    pub(crate) write_errors: Vec<anyhow::Error>,
}

/// Verifies a proposal. Between polls, `on_progress` receives a description of the check that is
/// still waiting.
pub(crate) fn verify_proposal(
    request: &VerifyRequest,
    now: Timestamp,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<VerifyOutcome> {
    let repository = Repository::open(&request.proposal.repository.path)?;
    let bucket = BucketAccess::load(request)?;
    output_files::ensure_writable(
        request.verdict_file.as_deref(),
        request.restore_file.as_deref(),
    )?;

    let mut timer = PollTimer::start(now, request.timeout);
    let mut git = GitSnapshot::read(&repository, request, timer.poll_timeout())?;
    ensure_relevant_storage(request, &git.proposal)?;
    let mut client = KubeClient::connect(&access_for_single(
        &git.fleet,
        &git.desired.cluster.id,
        &request.access,
    )?)?;

    let mut history = PollHistory::default();
    let result = loop {
        client.set_time_limit(timer.poll_timeout());
        let poll = Poll {
            request,
            git: &git,
            bucket: &bucket,
            started_at: now,
            now: timer.now(),
        };
        let result = poll.run(&client, &mut history)?;

        let Some(pause) = timer.next_pause(&result, request.fetch) else {
            break result;
        };
        if let Some(message) = wait::progress_message(&result) {
            on_progress(&message);
        }
        wait::wait_for_change(&client, &result, pause);

        let update = git.refresh(timer.fetch_timeout())?;
        if update.has_proposal_changed {
            // The backup followed so far ran with the old settings, so choose one again.
            history.followed_backup = None;
        }
        if update.has_base_moved {
            timer.reset_backoff();
        }
    };

    let report = build_report(request, &git, &result, client.describe(), timer.now());
    let mut notes: Vec<String> = git
        .fetch_note
        .iter()
        .chain(&history.sync_notes)
        .cloned()
        .collect();
    let mut write_errors = Vec::new();

    if let Some(file) = &request.verdict_file
        && let Err(error) = output_files::write(file, OutputKind::Verdict, report.json())
    {
        write_errors.push(error);
    }
    if let Some(file) = &request.restore_file {
        match write_restores(file, &git.expected_change(), &history) {
            Ok(note) => notes.push(note),
            Err(error) => write_errors.push(error),
        }
    }

    notes.extend(git.builder.notes());
    Ok(VerifyOutcome {
        report,
        notes,
        write_errors,
    })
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
    if relevant.contains(&name) {
        return Ok(());
    }

    let message = format!(
        "a backup on `{}` proves nothing here, only one on `{}`",
        name.escape_debug(),
        relevant.join("`, `")
    );
    let similar = closest_name(name, relevant.iter().copied()).or(relevant.first().copied());
    Err(refused(message).hint(Hint::flag(
        "--storage",
        ArgumentValue::known_or(similar, "NAME"),
    )))
}

fn build_report(
    request: &VerifyRequest,
    git: &GitSnapshot<'_>,
    result: &PollResult,
    api_server: String,
    now: Timestamp,
) -> VerdictReport {
    let GitSnapshot {
        proposal, desired, ..
    } = git;
    let incident = proposal.incident();

    // `verdict` and `checks` are placeholders, which `with_checks` fills in below.
    let without_checks = VerdictReport {
        incident: incident.id.clone(),
        action: incident.action,
        stage: proposal.stage,
        cluster: VerifiedCluster {
            root: desired.root.path.as_str().to_owned(),
            namespace: desired.namespace.clone(),
            name: desired.name().to_owned(),
        },
        verdict: Outcome::CannotTell,
        checks: Vec::new(),
        backup: result.backup.clone(),
        base: proposal.base.name.clone(),
        commit: proposal.base.commit.id.clone(),
        live_source: api_server,
        change_digest: Some(proposal.bounds.change_digest.clone()),
        read_at: now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        opened_at: incident.opened_at.clone(),
        next: next::suggest_next(request, git, result),
    };

    let mut report = without_checks.with_checks(&result.verdict);
    for check in &mut report.checks {
        check.hint = check
            .hint
            .take()
            .and_then(|hint| next::adapt_hint(hint, request));
    }

    report
}

/// Writes restore manifests for the newest backups, if there are any. Returns a note for the user.
fn write_restores(
    file: &Path,
    change: &ExpectedChange<'_>,
    history: &PollHistory,
) -> anyhow::Result<String> {
    let path = file.display();
    let Some(backups) = &history.backups else {
        return Ok(format!(
            "no restore was written to `{path}`: no backup was read"
        ));
    };

    let restores = select_restores(
        change,
        backups,
        history.followed_backup.as_deref(),
        history.collector_created_at,
    );
    if restores.is_empty() {
        return Ok(format!(
            "no restore was written to `{path}`: no successful backup is known"
        ));
    }

    let manifests =
        restore::render_restores(change.desired.name(), &change.desired.namespace, &restores)?;
    output_files::write(file, OutputKind::Restores, manifests)?;

    let names: Vec<String> = restores
        .iter()
        .map(|restore| format!("`{}`", restore.backup))
        .collect();
    Ok(format!(
        "a restore of {} is in `{path}`; it is not applied",
        names.join(" and of ")
    ))
}
