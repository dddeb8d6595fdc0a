//! Reports the open incidents (backup recoveries in progress) of a repository. Writes nothing.
//!
//! The report starts from one record for each incident and database cluster in Git. The records are
//! compared with what the base branch deploys and, on request, with pull requests and live
//! clusters.
//!
//! If one part cannot be read, the report still has the others, and a failure is returned beside
//! it.

mod advice;
mod built_roots;
mod drift;
mod effect;
mod filter;
mod incident_status;
mod key_expiry;
mod kustomizations;
mod live;
mod next;
mod next_commands;
mod open_incidents;
mod overview;
mod pull_requests;
mod stored_backups;

use jiff::Timestamp;

use super::incidents::{IncidentList, IncidentRecord, IncidentsByCluster, list_incidents};
use super::{BuildOptions, RepositoryOptions};
use crate::diagnose::clock::BucketRules;
use crate::failure::{Failure, refused};
use crate::git::Repository;
use crate::kubernetes::KubeOptions;
use crate::kustomize::restrict::Restrictor;
use crate::model::binlog::BinlogExpiry;
use crate::model::finding::Finding;
use crate::report::{FindingReport, IncidentGitState, StatusReport};
use crate::suggestion::SuggestedCommand;
use built_roots::BuiltRoots;
use incident_status::StatusSources;
use live::LiveClusters;
pub(crate) use open_incidents::OpenIncident;
pub(crate) use overview::{OverviewOutcome, read_overview};
pub(crate) use pull_requests::PullRequestLookup;
use pull_requests::PullRequests;
pub(crate) use stored_backups::KeyOptions;

pub(crate) struct StatusRequest {
    pub(crate) repository: RepositoryOptions,
    /// Limits the report to this incident.
    pub(crate) incident: Option<String>,
    /// Limits the report to these clusters, unless it is empty.
    pub(crate) clusters: Vec<String>,
    pub(crate) build: BuildOptions,
    /// Overrides kustomize's `--load-restrictor` for every build.
    pub(crate) restrictor: Option<Restrictor>,
    /// `None` leaves out the live state of the clusters.
    pub(crate) access: Option<KubeOptions>,
    /// The keys for checking backups in their buckets. They are used only with `access`.
    pub(crate) keys: KeyOptions,
    pub(crate) pull_requests: PullRequestLookup,
    pub(crate) bucket_rules: BucketRules,
    /// Overrides the binlog expiry in the clusters' configuration.
    pub(crate) binlog_expiry: Option<BinlogExpiry>,
}

pub(crate) struct StatusOutcome {
    pub(crate) report: StatusReport,
    pub(crate) open_incidents: Vec<OpenIncident>,
    /// The most severe reason why the report is incomplete.
    pub(crate) failure: Option<Failure>,
    /// Notes about the kustomize implementation that was used.
    pub(crate) notes: Vec<String>,
}

pub(crate) fn read_status(
    request: &StatusRequest,
    now: Timestamp,
) -> anyhow::Result<StatusOutcome> {
    let repository = Repository::open(&request.repository.path)?;
    let base = repository.base(request.repository.base.as_deref())?;

    // Find the incidents in Git, and keep those that the user asked for.
    let IncidentList {
        mut records,
        mut findings,
        multi_cluster_ids,
        merged_incidents,
    } = list_incidents(&repository, &base, request.incident.as_deref(), now)?;
    let filtered = filter::retain_requested(&mut records, &repository, &base, request)?;
    let git_failure = unreadable_file_error(&records, request).or(filtered.failure);

    // These two warnings apply even if no incident is open.
    findings.extend(key_expiry::find_expiring_keys(
        &repository,
        &base,
        &request.repository,
        now,
    )?);
    findings.extend(kustomizations::find_incomplete(
        &repository,
        &base,
        &records,
    )?);

    // Build the roots, the deployed folders that contain the incidents' clusters.
    let roots = BuiltRoots::build_for_incidents(&repository, &base, &records, request);
    let build_failures = roots.failures(&request.repository.path, &base);
    findings.extend(
        build_failures
            .iter()
            .map(|failure| Finding::warn("root-unbuildable", failure.message.clone())),
    );
    let build_warnings =
        update_records_from_builds(&mut records, &merged_incidents, &roots, request);
    findings.extend(build_warnings);

    // The forge and the API servers are contacted only if the request enables them.
    let pull_requests = PullRequests::read(&repository, &base, &records, &request.pull_requests);
    pull_requests.mark_closed(&mut records);

    let mut live = LiveClusters::read(&repository.tree(&base.commit)?, &records, &roots, request)?;
    if request.access.is_some() && request.keys.has_keys() {
        live.check_backups(&records, &roots, &request.keys, now)?;
    }
    findings.extend(live.config_warning.clone());

    let failure = most_severe([
        git_failure,
        build_failures.into_iter().next(),
        pull_requests.failure.clone(),
        live.failure(),
    ]);

    let sources = StatusSources {
        request,
        now,
        repository,
        base,
        multi_cluster_ids,
        merged_incidents,
        roots,
        pull_requests,
        live,
    };

    let rows: Vec<_> = records
        .iter()
        .map(|record| sources.incident_status(record))
        .collect::<anyhow::Result<_>>()?;
    let next_commands = sources.list_next_commands(&rows);
    let incidents: Vec<_> = rows.into_iter().map(|row| row.status).collect();
    let open_incidents = sources.open_incidents(&records, &incidents);
    let report = StatusReport {
        base: sources.base.name,
        commit: sources.base.commit.id,
        live_source: sources.live.servers,
        read_at: now.to_string(),
        incidents,
        next_commands,
        hidden_incident_count: filtered.hidden_incident_count,
        findings: findings.iter().map(FindingReport::new).collect(),
    };

    Ok(StatusOutcome {
        report,
        open_incidents,
        failure,
        notes: sources.roots.builder_notes,
    })
}

/// Corrects the state of each record by what the base branch really deploys, and drops the records
/// of incidents that are over. Returns the warnings from this comparison.
fn update_records_from_builds(
    records: &mut Vec<IncidentRecord>,
    merged_incidents: &IncidentsByCluster,
    roots: &BuiltRoots,
    request: &StatusRequest,
) -> Vec<Finding> {
    // A merged incident's patch can be overridden or left out of the build. Mark those records
    // first, because the steps below treat only the others as active.
    effect::mark_ineffective(records, roots);

    // Warn about schedules and clusters that were added to the base branch during an incident.
    let mut warnings =
        drift::check_additions(records, merged_incidents, roots, &request.repository);

    // An incident's files can be gone from the base branch because of a failback (the return to the
    // original storage) or a revert. A failback removes them on purpose, so drop those records.
    // Then warn about each revert that broke the backups.
    effect::drop_ended_by_failback(records);
    warnings.extend(effect::warn_and_mark_harmful_reverts(records, roots));

    // A removed incident that was not marked as harmful above is over, provided that its cluster
    // still builds. Show it only if the user asked for it by id.
    if request.incident.is_none() {
        records.retain(|record| !effect::was_removed_safely(record, roots));
    }

    warnings
}

/// Returns the first of the failures that have the highest exit code.
fn most_severe(failures: impl IntoIterator<Item = Option<Failure>>) -> Option<Failure> {
    failures.into_iter().flatten().reduce(|worst, next| {
        if next.kind.exit_code() > worst.kind.exit_code() {
            next
        } else {
            worst
        }
    })
}

/// Returns an error for the first `incident.yaml` that could not be read.
fn unreadable_file_error(records: &[IncidentRecord], request: &StatusRequest) -> Option<Failure> {
    let record = records
        .iter()
        .find(|record| record.state == IncidentGitState::Unreadable)?;
    let history = SuggestedCommand::git("log")
        .switch("--")
        .operand(record.incident_file());
    Some(refused(record.message.clone()).hint(request.repository.apply_to(history)))
}
