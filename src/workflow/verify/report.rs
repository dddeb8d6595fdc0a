//! Turns the last polls of a run into its report.

use leeward_adapters::errors::to_failure;
use leeward_core::report::{
    ClusterVerdict, VerdictListReport, VerdictReport, VerifiedCluster, suggest_after_verify,
};
use leeward_core::suggestion::{Flag, Hint};
use leeward_core::verify::Outcome;

use super::run::{FinishedCluster, FinishedRun};
use super::site::PolledCluster;
use super::summary::summarize;
use super::{PollOptions, VerifyRequest};
use crate::state::RepositoryOptions;
use crate::state::sites::access_for;

pub(super) fn single_report(
    request: &VerifyRequest,
    run: &FinishedRun,
    polled: &PolledCluster,
) -> VerdictReport {
    let (next, next_advice) = suggest_after_verify(&summarize(request, run, &[polled]));

    VerdictReport {
        next,
        next_advice,
        ..cluster_report(polled, &request.poll, &request.proposal.repository)
    }
}

/// # Errors
/// Returns the error of the first cluster if none was verified.
pub(super) fn list_report(
    request: &VerifyRequest,
    mut run: FinishedRun,
) -> anyhow::Result<VerdictListReport> {
    if run.clusters.iter().all(|cluster| cluster.result.is_err()) {
        run.clusters.remove(0).result?;
    }

    let results = run.clusters.iter().map(|cluster| cluster.result.as_ref());
    let polled: Vec<&PolledCluster> = results.filter_map(Result::ok).collect();
    let summary = summarize(request, &run, &polled);

    let (options, repository) = (&request.poll, &request.proposal.repository);
    let to_row = |FinishedCluster { recorded, result }: &FinishedCluster| match result {
        Ok(polled) => ClusterVerdict::verified(
            polled.context.clone(),
            cluster_report(polled, options, repository),
        ),
        Err(error) => {
            let access = access_for(run.git.fleet.config(), &recorded.id(), &options.access);
            let mut failure = to_failure(error);
            failure.hint = failure
                .hint
                .and_then(|hint| adapt_hint(hint, options, repository));
            ClusterVerdict::not_verified(recorded.to_selector(), access.context, failure)
        }
    };
    let rows = run.clusters.iter().map(to_row).collect();

    let mut report = VerdictListReport::new(summary.incident_id().to_owned(), rows);
    (report.next, report.next_advice) = suggest_after_verify(&summary);
    Ok(report)
}

/// Returns the report of one cluster, without a next command.
pub(super) fn cluster_report(
    polled: &PolledCluster,
    options: &PollOptions,
    repository: &RepositoryOptions,
) -> VerdictReport {
    let PolledCluster { git, result, .. } = polled;
    let (proposal, desired) = (&git.proposal, &git.desired);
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
        live_source: polled.api_server.clone(),
        change_digest: Some(proposal.bounds.change_digest.clone()),
        read_at: polled.read_at.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        opened_at: incident.opened_at.clone(),
        next: None,
        next_advice: None,
    };

    let mut report = without_checks.with_checks(&result.verdict);
    for check in &mut report.checks {
        let hint = check
            .hint
            .take()
            .and_then(|hint| adapt_hint(hint, options, repository));
        check.hint = hint.map(|hint| hint.on_site(&polled.access_flags));
    }

    report
}

/// Adapts the hint of a check to this run. Returns `None` if it would not help.
fn adapt_hint(hint: Hint, options: &PollOptions, repository: &RepositoryOptions) -> Option<Hint> {
    if let Hint::Flags(flags) = &hint {
        // `verify` has no flag that gives one slow request more time.
        if flags.has_flag(Flag::TIMEOUT) || (flags.has_flag(Flag::RECONCILE) && options.reconcile) {
            return None;
        }
        if flags.has_flag(Flag::TEST_BACKUP) && options.backup.name().is_some() {
            return Some("leave out --backup".into());
        }
    }

    Some(repository.apply_to_hint(hint))
}
