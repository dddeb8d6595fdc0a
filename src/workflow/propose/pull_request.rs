//! Opens or updates the pull request of a pushed proposal.
//!
//! A closed pull request for the same plan stays closed unless the user asks to reopen it. If the
//! forge fails, the branch stays pushed.

use leeward_adapters::forge::{
    Forge, PullRequestAction, PullRequestOutcome, PullRequestSpec, PullRequestState, ReopenPolicy,
};
use leeward_adapters::git::{Remote, Repository};
use leeward_core::report::{PlanReport, PreviewReport, ProposalReport};

use super::commit::proposal_branch;
use super::description::{Description, collect_evidence, marker_of};
use super::{PullRequestOptions, PushOptions};
use crate::workflow::recovery::{ClusterFindings, ProvenChanges, Recovery, RecoveryRequest};
use crate::workflow::shared::forges::{connect, detect_project, pull_request_result};

pub(super) struct PullRequestUpdate<'a> {
    pub(crate) repository: &'a Repository,
    pub(crate) remote: &'a Remote<'a>,
    pub(crate) request: &'a RecoveryRequest,
    pub(crate) push: &'a PushOptions,
    pub(crate) options: &'a PullRequestOptions,
    pub(crate) recovery: &'a Recovery,
    pub(crate) report: &'a PlanReport,
    /// The findings that the caller has added to the plan.
    pub(crate) findings: &'a ClusterFindings,
    pub(crate) preview: Option<&'a PreviewReport>,
    /// Whether this run pushed a new commit.
    pub(crate) has_moved_branch: bool,
}

impl PullRequestUpdate<'_> {
    /// Opens or updates the pull request and returns its state. If the base already has the change,
    /// only looks it up.
    ///
    /// Records the pull request in `proposal`, or after an error the URL at which the user can open
    /// it.
    pub(super) fn apply(
        &self,
        proposal: &mut ProposalReport,
        notes: &mut Vec<String>,
    ) -> anyhow::Result<Option<PullRequestState>> {
        let branch = proposal_branch(self.recovery);
        let base = self.remote.short_branch_name(&self.recovery.base.name);
        let is_already_merged = self
            .recovery
            .proven
            .as_ref()
            .is_some_and(ProvenChanges::is_already_merged);

        // Prepare the manual fallback first, so that the user gets it if any later step fails.
        let project = detect_project(self.remote, self.options.forge);
        if !is_already_merged {
            match &project {
                Ok(project) => proposal.compare_url = Some(project.compare_url(base, &branch)),
                Err(_) => notes.push(format!(
                    "`{branch}` is on `{}`; open the pull request there by hand",
                    self.remote.name()
                )),
            }
        }

        let forge = connect(project?, self.push.timeout)?;
        let marker = marker_of(self.recovery);
        if is_already_merged {
            let pull = forge.find(&branch, base, &marker)?;
            proposal.pull_request = pull
                .as_ref()
                .map(|pull| pull_request_result(pull, PullRequestAction::Nothing));
            return Ok(pull.map(|pull| pull.state));
        }

        let content = self.build_content(&forge, base);
        // If the pull request is already merged, a new commit needs another one.
        let policy = ReopenPolicy {
            reopen: self.options.reopen,
            open_another: self.has_moved_branch,
        };
        let mut updated = forge.open_or_update(&content, &marker, policy)?;

        // A reverted merge also needs another pull request, even without a new commit.
        if let PullRequestState::Merged { commit } = &updated.pull.state
            && self.is_reverted(commit.as_deref(), base)?
        {
            let policy = ReopenPolicy {
                reopen: self.options.reopen,
                open_another: true,
            };
            updated = forge.open_or_update(&content, &marker, policy)?;
        }

        notes.extend(collect_notes(&updated));
        proposal.pull_request = Some(pull_request_result(&updated.pull, updated.action));
        proposal.compare_url = None;
        Ok(Some(updated.pull.state))
    }

    /// Returns whether a merged pull request was reverted, as opposed to merged during this run.
    ///
    /// The base commit that this run planned on lacks the change. So the merge was reverted if that
    /// commit contains the merge, or is still the tip of the remote's base branch.
    fn is_reverted(&self, merge_commit: Option<&str>, base: &str) -> anyhow::Result<bool> {
        let planned_on = &self.recovery.base.commit;
        let contains_merge = match merge_commit {
            Some(merge) => self.repository.has_ancestor_id(planned_on, merge)?,
            None => false,
        };

        Ok(contains_merge || self.remote.is_branch_at(base, planned_on)?)
    }

    fn build_content(&self, forge: &Forge, base: &str) -> PullRequestSpec {
        let evidence = collect_evidence(self.recovery, self.request, self.report, self.findings);
        let body = Description {
            recovery: self.recovery,
            request: self.request,
            report: self.report,
            preview: self.preview,
            evidence: evidence.as_ref(),
            forge_flag: self.options.forge,
        };

        let mut labels = vec![
            "leeward".to_owned(),
            format!("leeward/{}", self.recovery.plan.stage.as_str()),
        ];
        labels.extend_from_slice(&self.options.labels);

        PullRequestSpec {
            title: self.report.title(),
            body: body.render(forge.max_body_bytes()),
            head: proposal_branch(self.recovery),
            base: base.to_owned(),
            labels,
            reviewers: self.options.reviewers.clone(),
            is_draft: self.options.is_draft,
            moved_branch: self.has_moved_branch,
        }
    }
}

/// Explains why a pull request was not updated, and lists the optional steps that failed.
fn collect_notes(updated: &PullRequestOutcome) -> Vec<String> {
    let number = updated.pull.number;
    let state_note = match &updated.pull.state {
        PullRequestState::Closed => Some(format!(
            "pull request {number} was closed; --reopen opens it again"
        )),
        PullRequestState::Open | PullRequestState::Draft if !updated.pull.is_ours => Some(format!(
            "pull request {number} belongs to somebody else, so its text did not change"
        )),
        _ => None,
    };

    let warnings = updated.warnings.iter().map(|failure| match &failure.hint {
        Some(hint) => format!("{} ({hint})", failure.message),
        None => failure.message.clone(),
    });
    state_note.into_iter().chain(warnings).collect()
}
