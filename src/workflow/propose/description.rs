//! Renders the description of a pull request, for its first run and for each refresh.

use leeward_adapters::forge::{ForgeKind, Marker};
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::Stage;
use leeward_core::plan::destination::is_destination_result;
use leeward_core::report::{PlanReport, PreviewReport, PullRequestBody, SavedEvidence};

use crate::workflow::recovery::{
    ClusterFindings, Recovery, RecoveryRequest, pull_request_follow_up,
};

pub(super) struct Description<'a> {
    pub(crate) recovery: &'a Recovery,
    pub(crate) request: &'a RecoveryRequest,
    pub(crate) report: &'a PlanReport,
    pub(crate) preview: Option<&'a PreviewReport>,
    pub(crate) evidence: Option<&'a SavedEvidence>,
    /// The `--forge` of the suggested commands.
    pub(crate) forge_flag: Option<ForgeKind>,
}

impl Description<'_> {
    pub(super) fn render(&self, max_bytes: usize) -> String {
        let access = self.request.access.as_ref();
        let body = PullRequestBody {
            report: self.report,
            preview: self.preview,
            context: access.and_then(|access| access.context.as_deref()),
            follow_up: &pull_request_follow_up(self.recovery, self.request, self.forge_flag),
        };
        let comment = self.evidence.and_then(SavedEvidence::to_comment);
        let ending = comment.map_or_default(|comment| format!("\n{comment}\n"));
        body.render(max_bytes.saturating_sub(ending.len())) + &ending
    }
}

pub(super) fn marker_of(recovery: &Recovery) -> Marker {
    Marker::new(&recovery.plan.incident, recovery.plan.stage).with_plan(&recovery.plan.identity())
}

/// Returns the results of the diagnosis and the probes, which a refresh does not repeat, or `None` if
/// there are none. `added` are the findings that the caller has added to the plan.
pub(super) fn collect_evidence(
    recovery: &Recovery,
    request: &RecoveryRequest,
    report: &PlanReport,
    added: &ClusterFindings,
) -> Option<SavedEvidence> {
    let plans = &recovery.plan.clusters;
    let mut incidents = plans.iter().filter_map(|plan| plan.incident.as_ref());
    let is_diagnosed = recovery.plan.stage == Stage::Protect
        && incidents.any(|incident| !incident.cause.name.is_empty());
    let mut findings = plans.iter().flat_map(|plan| &plan.findings);
    if !is_diagnosed && added.is_empty() && !findings.any(is_destination_result) {
        return None;
    }

    // The report has the findings of the plan in the same order, but redacted.
    let mut probes = Vec::new();
    for (plan, cluster) in plans.iter().zip(&report.clusters) {
        let is_added = |finding: &Finding| {
            added
                .get(&plan.cluster.id)
                .is_some_and(|added| added.contains(finding))
        };
        let pairs = plan.findings.iter().zip(&cluster.findings);
        let redacted = pairs
            .filter(|(finding, _)| is_added(finding) || is_destination_result(finding))
            .map(|(_, redacted)| redacted);
        probes.push(redacted.collect());
    }
    Some(SavedEvidence::new(
        report,
        &probes,
        request.keys.reads_secrets,
    ))
}
