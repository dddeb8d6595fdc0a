//! Reports that the clone may not show the present state. `status` never fetches.

use leeward_adapters::git::Repository;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::suggestion::SuggestedCommand;

use super::pull_requests::PullRequests;
use crate::state::incidents::IncidentRecord;

pub(super) fn check_clone(
    repository: &Repository,
    records: &[IncidentRecord],
    pull_requests: &PullRequests,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let fetch = SuggestedCommand::git("fetch");

    let proposals = records.iter().filter_map(|record| record.proposed.as_ref());
    let mut pulls = proposals.filter_map(|branch| pull_requests.to_report(&branch.name));
    if let Some(pull) = pulls.find(|pull| pull.state == "merged") {
        let message = format!(
            "{} is merged, but this clone does not have the merge",
            pull.url
        );
        findings.push(Finding::warn(ids::CLONE_INCOMPLETE, message).hint(fetch.clone()));
    }

    if repository.is_shallow() && !records.is_empty() {
        let message = "the clone is shallow, so it may not show when a stage was merged, or that one was reverted";
        let unshallow = fetch.switch("--unshallow");
        findings.push(Finding::warn(ids::CLONE_INCOMPLETE, message).hint(unshallow));
    }
    findings
}
