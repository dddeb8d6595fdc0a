//! Reports the open incidents (backup recoveries in progress) of a repository. Writes nothing.
//!
//! The report starts from one record for each incident and database cluster in Git. The records are
//! compared with what the base branch deploys and, on request, with pull requests and live
//! clusters.
//!
//! If one part cannot be read, the report still has the others, and a failure is returned beside
//! it.

mod clone_state;
mod drift;
mod effect;
mod filter;
mod incident_clusters;
mod incident_status;
mod key_expiry;
mod kustomizations;
mod live;
mod open_incidents;
mod overview;
mod pull_requests;
mod request;
mod review;
mod rollout;
mod stored_backups;

use jiff::Timestamp;
use leeward_core::failure::Failure;
use leeward_core::report::{FindingReport, StatusReport};

use crate::state::Workspace;
use crate::state::incidents::REMOVAL_SEARCH_PERIOD;
pub(crate) use filter::IncidentFilter;
use incident_status::StatusSources;
use live::LiveClusters;
pub(crate) use overview::{OverviewOutcome, read_overview};
pub(crate) use pull_requests::PullRequestLookup;
pub(crate) use request::StatusRequest;
pub(crate) use review::IncidentReview;
pub(crate) use stored_backups::KeyOptions;

pub(crate) struct StatusOutcome {
    pub(crate) report: StatusReport,

    /// The most severe reason why the report is incomplete.
    pub(crate) failure: Option<Failure>,
    /// Notes about the kustomize implementation that was used.
    pub(crate) notes: Vec<String>,
}

pub(crate) fn read_status(
    workspace: &Workspace,
    request: &StatusRequest,
    now: Timestamp,
) -> anyhow::Result<StatusOutcome> {
    let filter = IncidentFilter {
        incident: request.incident.as_deref(),
        clusters: &request.clusters,
        restrictor: request.restrictor,
    };
    let mut review = IncidentReview::read(
        workspace,
        &request.repository,
        filter,
        &request.pull_requests,
        now,
    )?;

    // The API servers are contacted only if the request selects one.
    let mut live = LiveClusters::read(workspace, &review.records, &review.roots, request)?;
    review.end_reverts(|cluster, revert| match live.backups(cluster) {
        Some(backups) => backups
            .iter()
            .any(|backup| revert.is_settled_by_backup(backup)),
        // Without the live Backups, stop reporting the revert after a fixed period. Otherwise a
        // merged branch that nobody deletes would show it forever.
        None => now.duration_since(revert.removed_at) > REMOVAL_SEARCH_PERIOD,
    });

    let IncidentReview {
        records,
        hidden_incident_count,
        multi_cluster_ids,
        merged_incidents,
        roots,
        pull_requests,
        mut findings,
        failure,
        ..
    } = review;
    if request.access.is_some() && request.keys.has_keys() {
        live.check_backups(workspace, &records, &roots, &request.keys, now)?;
    }
    findings.extend(live.config_warning.clone());
    for mut finding in clone_state::check_clone(workspace.repository()?, &records, &pull_requests) {
        finding.hint = finding
            .hint
            .map(|hint| request.repository.apply_to_hint(hint));
        findings.push(finding);
    }

    let failure = review::most_severe([failure, live.failure()]);

    let sources = StatusSources {
        request,
        now,
        repository: workspace.repository()?,
        base: workspace.base()?.revision.clone(),
        multi_cluster_ids,
        merged_incidents,
        roots,
        pull_requests,
        live,
    };

    let (incidents, rows): (Vec<_>, Vec<_>) = records
        .iter()
        .map(|record| sources.incident_status(record, &mut findings))
        .collect::<anyhow::Result<_>>()?;
    let next_commands = sources.list_next_commands(&rows);
    let report = StatusReport {
        base: sources.base.name,
        commit: sources.base.commit.id,
        live_source: sources.live.servers,
        read_at: now.to_string(),
        incidents,
        next_commands,
        hidden_incident_count,
        findings: findings.iter().map(FindingReport::new).collect(),
    };

    Ok(StatusOutcome {
        report,
        failure,
        notes: sources.roots.builder_notes,
    })
}
