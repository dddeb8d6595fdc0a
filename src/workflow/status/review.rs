//! Compares the incidents in Git with what the base deploys and with their pull requests. No cluster
//! is contacted. `status` and `advance` both start from this.

use std::collections::BTreeSet;

use jiff::Timestamp;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::report::IncidentGitState;
use leeward_core::suggestion::SuggestedCommand;
use leeward_core::verify::RemovedIncident;

use super::filter::{self, IncidentFilter};
use super::incident_clusters::IncidentClusters;
use super::pull_requests::{PullRequestLookup, PullRequests};
use super::{drift, effect, key_expiry, kustomizations};
use crate::state::incidents::{IncidentList, IncidentRecord, Incidents, IncidentsByCluster};
use crate::state::{RepositoryOptions, Workspace};

pub(crate) struct IncidentReview {
    /// One for each selected cluster of each selected incident, oldest first.
    pub(super) records: Vec<IncidentRecord>,
    pub(super) hidden_incident_count: usize,
    /// The ids of the incidents that have several clusters.
    pub(super) multi_cluster_ids: BTreeSet<String>,
    /// All incidents of the base, including those that are not selected.
    pub(super) merged_incidents: IncidentsByCluster,
    pub(super) roots: IncidentClusters,
    pub(super) pull_requests: PullRequests,
    pub(crate) findings: Vec<Finding>,
    /// The most severe reason why the review is incomplete.
    pub(crate) failure: Option<Failure>,
    /// Whether the user asked for one incident, which is then listed even if it is over.
    lists_ended_incidents: bool,
}

impl IncidentReview {
    /// Reads the incidents that `filter` selects, and compares them with the builds and the pull
    /// requests. `repository` is used only for the commands that the findings suggest.
    pub(crate) fn read(
        workspace: &Workspace,
        repository: &RepositoryOptions,
        filter: IncidentFilter<'_>,
        lookup: &PullRequestLookup,
        now: Timestamp,
    ) -> anyhow::Result<Self> {
        let base = workspace.base()?;

        let IncidentList {
            mut records,
            mut findings,
            multi_cluster_ids,
            merged_incidents,
        } = Incidents::read(base, filter.incident)?.list(now)?;
        let filtered = filter::retain_requested(&mut records, workspace, filter)?;
        let git_failure = unreadable_file_error(&records, repository).or(filtered.failure);

        // These two warnings apply even if no incident is open.
        findings.extend(key_expiry::find_expiring_keys(base, now)?);
        findings.extend(kustomizations::find_incomplete(base, &records)?);

        let roots = IncidentClusters::for_records(workspace, &records, filter.restrictor)?;
        let build_failures = roots.failures(&repository.path, &base.revision);
        findings.extend(
            build_failures
                .iter()
                .map(|failure| Finding::warn(ids::ROOT_UNBUILDABLE, failure.message.clone())),
        );
        findings.extend(update_records_from_builds(
            &mut records,
            &merged_incidents,
            &roots,
            repository,
            filter,
        ));

        let pull_requests =
            PullRequests::read(base.repository()?, &base.revision, &records, lookup);
        pull_requests.mark_closed(&mut records);

        let failure = most_severe([
            git_failure,
            build_failures.into_iter().next(),
            pull_requests.failure.clone(),
        ]);
        Ok(Self {
            records,
            hidden_incident_count: filtered.hidden_incident_count,
            multi_cluster_ids,
            merged_incidents,
            roots,
            pull_requests,
            findings,
            failure,
            lists_ended_incidents: filter.incident.is_some(),
        })
    }

    /// Git alone cannot tell whether a revert still does harm, so the caller decides with
    /// `is_over`. Removes the warning for each incident that is over, and also its record unless
    /// the user asked for it by id.
    pub(crate) fn end_reverts(
        &mut self,
        is_over: impl Fn(&ClusterId, RemovedIncident<'_>) -> bool,
    ) {
        for record in &mut self.records {
            if let Some(removal) = record.removal()
                && is_over(&self.roots.cluster_id(removal.incident), removal)
            {
                record.before_revert = None;
            }
        }

        // One warning can cover several clusters, so replace all revert warnings instead of
        // removing single ones.
        let warnings = effect::warn_and_mark_harmful_reverts(&mut self.records, &self.roots);
        self.findings
            .retain(|finding| finding.id != ids::STAGE_REVERTED);
        self.findings.extend(warnings);

        if !self.lists_ended_incidents {
            self.records
                .retain(|record| !effect::was_removed_safely(record, &self.roots));
        }
    }
}

/// Corrects the state of each record by what the base branch really deploys, and drops the records
/// of incidents that are over. Returns the warnings from this comparison.
fn update_records_from_builds(
    records: &mut Vec<IncidentRecord>,
    merged_incidents: &IncidentsByCluster,
    roots: &IncidentClusters,
    repository: &RepositoryOptions,
    filter: IncidentFilter<'_>,
) -> Vec<Finding> {
    // A merged incident's patch can be overridden or left out of the build. Mark those records
    // first, because the steps below treat only the others as active.
    effect::mark_ineffective(records, roots);

    // Warn about schedules and clusters that were added to the base branch during an incident.
    let mut warnings = drift::check_additions(records, merged_incidents, roots, repository);
    warnings.extend(effect::warn_renamed_clusters(
        records,
        merged_incidents,
        roots,
    ));

    // An incident's files can be gone from the base branch because of a failback (the return to the
    // original storage) or a revert. A failback removes them on purpose, so drop those records.
    // Then warn about each revert that broke the backups.
    effect::drop_ended_by_failback(records);
    warnings.extend(effect::warn_and_mark_harmful_reverts(records, roots));

    // A removed incident that was not marked as harmful above is over, provided that its root
    // still builds. Show it only if the user asked for it by id.
    if filter.incident.is_none() {
        records.retain(|record| !effect::was_removed_safely(record, roots));
    }

    warnings
}

/// Returns the first of the failures that have the highest exit code.
pub(super) fn most_severe(failures: impl IntoIterator<Item = Option<Failure>>) -> Option<Failure> {
    failures.into_iter().flatten().reduce(|worst, next| {
        if next.kind.exit_code() > worst.kind.exit_code() {
            next
        } else {
            worst
        }
    })
}

/// Returns an error for the first `incident.yaml` that could not be read.
fn unreadable_file_error(
    records: &[IncidentRecord],
    repository: &RepositoryOptions,
) -> Option<Failure> {
    let record = records
        .iter()
        .find(|record| record.state == IncidentGitState::Unreadable)?;
    let history = SuggestedCommand::git("log")
        .switch("--")
        .operand(record.incident_file());
    Some(refused(record.message.clone()).hint(repository.apply_to(history)))
}
