//! Follows a *proposal*, leeward's change to a cluster's backup settings, from its merge until a
//! backup has succeeded on the new storage.
//!
//! The workflow polls. Each poll reads the cluster and passes the results to the checks in
//! `leeward_core::verify`. Polling ends when the verdict is final or the time is up.
//!
//! Nothing is written unless the request asks for it: a test Backup, an annotation that triggers a
//! sync, output files.

mod backup;
mod collector;
mod controller;
mod git_snapshot;
mod lock;
mod next;
mod operator;
mod poll;
mod reader;
mod request;
mod restores;
mod stored_backup;
mod wait;

use jiff::Timestamp;

use super::incidents::Proposal;
use super::integrity::{BackupChecker, CheckOptions};
use super::output_files::{self, OutputKind};
use super::sites::access_for_single;
use crate::failure::{Failure, refused};
use crate::git::Repository;
use crate::kubernetes::KubeClient;
use crate::model::incident::Stage;
use crate::model::name::closest_name;
use crate::report::{Report as _, VerdictReport, VerifiedCluster};
use crate::suggestion::{ArgumentValue, Hint};
use crate::verify::Outcome;
use git_snapshot::GitSnapshot;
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
    let keys = stored_backup::load_keys(request)?;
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
    let options = CheckOptions {
        depth: request.depth,
        now: timer.now(),
        on_progress: request.on_download,
    };
    let mut checker = BackupChecker::new(keys.clone(), options)
        .with_cr_version(&git.desired.rules.cr_version.to_string());
    let result = loop {
        checker.refresh(stored_backup::keys_for_change(&keys, &git));
        client.set_time_limit(timer.poll_timeout());
        let poll = Poll {
            request,
            git: &git,
            started_at: now,
            now: timer.now(),
        };
        let result = poll.run(&client, &mut history, &mut checker)?;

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
        client.set_time_limit(STEP_TIMEOUT);
        let backups = history.backups.as_deref();
        match restores::write(file, &git.expected_change(), backups, &client, &mut checker) {
            Ok(restore_notes) => notes.extend(restore_notes),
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
        restorability: result.restorability.clone(),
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
