//! Plans an open pull request again, and updates its branch and its description.
//!
//! A push calls for a new review. So the branch is updated only if merging it would conflict, or
//! would no longer produce the planned settings.
//!
//! Git does not record the options of the original proposal, so they are inferred from the branch.
//! Before an update, a plan with those options has to reproduce the branch on the commit where it
//! left the base. That shows that they are the original options.
//!
//! A forge may keep approvals after a push, so the caller has to announce the new plan.

use std::collections::BTreeMap;

use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_adapters::forge::{Forge, ForgeKind, PullRequest};
use leeward_adapters::git::{
    BranchMerge, BranchUpdate, Commit, CommitRequest, PreparedCommit, Remote, Signing, Tree,
};
use leeward_core::failure::{Failure, FailureKind, refused};
use leeward_core::model::incident::Incident;
use leeward_core::report::SavedEvidence;
use leeward_core::suggestion::Flag;

use super::branch_options::BranchFiles;
use super::description::{Description, marker_of};
use super::message::commit_message;
use super::preview::preview_commit;
use crate::state::Workspace;
use crate::workflow::recovery::{
    Recovery, RecoveryRequest, build_report, failure_if_refused, replan_recovery,
};

/// An open pull request whose branch is at `tip`.
pub(crate) struct OpenProposal<'a> {
    /// The workspace, whose base is the newly fetched base branch.
    pub(crate) workspace: &'a Workspace,
    pub(crate) pull: &'a PullRequest,
    pub(crate) tip: &'a Commit,
    /// The commit where the branch left the base.
    pub(crate) ancestor: &'a Commit,
    pub(crate) merge: &'a BranchMerge<'a>,
    pub(crate) now: Timestamp,
}

/// The result of planning a proposal again.
pub(crate) enum Replanned {
    Planned(Box<NewPlan>),
    /// A guard refuses the change now.
    Refused(Failure),
    /// Only a person may propose this change, for the given reason.
    Manual(&'static str),
}

pub(crate) struct NewPlan {
    recovery: Recovery,
    request: RecoveryRequest,
    evidence: Option<SavedEvidence>,
    /// Whether the description rests on a diagnosis whose findings it has not saved.
    lacks_evidence: bool,
    pub(crate) needs_commit: bool,
}

impl OpenProposal<'_> {
    /// Plans the proposal on the current base, and determines whether its branch needs a new
    /// commit. `request` names the incident, the stage and the clusters. Nothing is written.
    ///
    /// # Errors
    /// Refuses a branch that none of the inferred options reproduce.
    pub(crate) fn plan_again(&self, mut request: RecoveryRequest) -> anyhow::Result<Replanned> {
        let files = BranchFiles::read(self.workspace, self.tip, &request)?;
        if let Some(reason) = files.find_manual_reason() {
            return Ok(Replanned::Manual(reason));
        }
        files.apply_explicit_options(self.ancestor, &mut request)?;

        let evidence = SavedEvidence::from_description(&self.pull.body);
        if let Some(evidence) = &evidence
            && files.first_stage().is_some()
        {
            request.keys.reads_secrets &= evidence.reads_target;
            let mut affected = files
                .overlays
                .iter()
                .map(|overlay| &overlay.incident.affected);
            if affected.all(|affected| affected.storages.contains(&evidence.storage)) {
                request.selection.storage = Some(evidence.storage.clone());
            }
        }

        // Try the default options first. Most proposals have them and are up to date, so one plan
        // is usually enough.
        let (recovery, needs_commit) = match replan_recovery(self.workspace, &request, self.now) {
            Ok(recovery) if self.is_up_to_date(&recovery, &files)? => (recovery, false),
            Err(error) if is_external(&error) => return Err(error),
            _ => {
                let original = self.restore_options(&files, &mut request)?;
                let recovery = replan_recovery(self.workspace, &request, self.now)?;
                if let Some(refusal) = failure_if_refused(&recovery, &request) {
                    return Ok(Replanned::Refused(refusal));
                }
                let original = original.ok_or_else(unknown_options_error)?;
                if let Some(refusal) = check_same_target(&original, &recovery, &request) {
                    return Ok(Replanned::Refused(refusal));
                }
                let needs_commit = !self.is_up_to_date(&recovery, &files)?;
                (recovery, needs_commit)
            }
        };

        let is_diagnosed = files
            .first_stage()
            .is_some_and(|overlay| !overlay.incident.cause.name.is_empty());
        Ok(Replanned::Planned(Box::new(NewPlan {
            lacks_evidence: is_diagnosed && evidence.is_none(),
            recovery,
            request,
            evidence,
            needs_commit,
        })))
    }

    /// Gives `request` the options that reproduce the branch. Returns their plan on the earlier base,
    /// or `None` if a guard refuses the change with any options.
    fn restore_options(
        &self,
        files: &BranchFiles<'_>,
        request: &mut RecoveryRequest,
    ) -> anyhow::Result<Option<Recovery>> {
        let earlier = self.workspace.with_base(&self.ancestor.id);
        let tree = earlier.repository()?.tree(self.tip)?;
        let mut remaining = files.list_implicit_options()?.into_iter();
        let mut is_refused = false;
        let mut is_plannable = false;

        loop {
            match replan_recovery(&earlier, request, self.now) {
                Ok(recovery) if self.gives_plan(&tree, &recovery, files)? => {
                    return Ok(Some(recovery));
                }
                Ok(recovery) => {
                    is_refused = recovery.plan.is_refused();
                    is_plannable |= !is_refused;
                }
                Err(error) if is_external(&error) => return Err(error),
                // Wrong options can make a plan impossible.
                Err(_) => {}
            }
            match remaining.next() {
                Some(options) => options.apply_to(request),
                None => break,
            }
        }

        if is_refused && !is_plannable {
            return Ok(None);
        }
        Err(unknown_options_error().into())
    }

    fn is_up_to_date(&self, recovery: &Recovery, files: &BranchFiles<'_>) -> anyhow::Result<bool> {
        let BranchMerge::Clean(merged) = self.merge else {
            return Ok(false);
        };
        // Binlogs can expire during the review, which changes `needs_full_backup`. The branch is
        // then outdated, because the merged `incident.yaml` has to record that.
        let has_same_needs = all_records(recovery, files, |planned, proposed| {
            planned.needs_full_backup == proposed.needs_full_backup
        });
        Ok(has_same_needs && self.gives_plan(merged, recovery, files)?)
    }

    /// Returns whether `tree` builds the planned settings, and the branch records the same changes.
    fn gives_plan(
        &self,
        tree: &Tree<'_>,
        recovery: &Recovery,
        files: &BranchFiles<'_>,
    ) -> anyhow::Result<bool> {
        // Compare only the fields that describe the change. A newer backup or another version of
        // the operator should not cause a commit.
        let has_same_records = all_records(recovery, files, |planned, proposed| {
            planned.affected == proposed.affected
                && planned.destination == proposed.destination
                && planned.schedules == proposed.schedules
                && planned.pitr == proposed.pitr
                && planned.settings == proposed.settings
                && planned.binlogs_remain_on == proposed.binlogs_remain_on
                && (planned.needs_full_backup || !proposed.needs_full_backup)
        });
        if recovery.proven.is_none() || !has_same_records {
            return Ok(false);
        }
        match recovery.prove_edited_branch(tree, self.tip) {
            Err(error) if is_external(&error) => Err(error),
            proof => Ok(proof.is_ok()),
        }
    }

    /// Commits the plan on top of the branch and pushes it. Returns `None` if the branch has moved or
    /// was deleted during this run.
    ///
    /// # Errors
    /// Refuses to overwrite a person's changes.
    pub(crate) fn push(
        &self,
        plan: &NewPlan,
        remote: &Remote<'_>,
        forge: &Forge,
        signing: Signing,
    ) -> anyhow::Result<Option<Commit>> {
        let prepared = self.prepare(plan)?;
        let commit = if let BranchUpdate::AlreadyProposed(commit) = prepared.outcome() {
            // An earlier run in this clone has created the commit, but failed to push it.
            commit.clone()
        } else {
            let message = commit_message(&plan.recovery, &plan.request);
            self.workspace
                .repository()?
                .commit(prepared, &message, self.now, signing)?
        };
        forge.cancel_auto_merge(self.pull.number)?;
        let is_pushed = remote.extend_branch(&self.pull.head, self.tip, &commit)?;
        Ok(is_pushed.then_some(commit))
    }

    /// Computes and checks the commit of [`Self::push`], and moves no branch.
    pub(crate) fn prepare(&self, plan: &NewPlan) -> anyhow::Result<PreparedCommit<'_>> {
        let NewPlan {
            recovery, request, ..
        } = plan;
        let Some(proven) = recovery
            .proven
            .as_ref()
            .filter(|proven| !proven.is_already_merged())
        else {
            let failure = refused("the base has this change already");
            return Err(failure.hint("close the pull request").into());
        };

        let repository = self.workspace.repository()?;
        let base = &recovery.base.commit;
        repository.refuse_unpublished_work(&self.pull.head, self.tip, base)?;
        let prepared = repository.prepare(&CommitRequest {
            base,
            branch: &self.pull.head,
            changes: &proven.changes,
            incident: recovery.plan.incident.as_str(),
        })?;
        match prepared.outcome() {
            BranchUpdate::AlreadyProposed(commit) if commit == self.tip => {
                return Err(
                    refused("other commits on its branch change the planned settings").into(),
                );
            }
            BranchUpdate::AlreadyProposed(_) => {}
            _ => recovery.prove_new_commit(prepared.files(), self.tip, request)?,
        }
        Ok(prepared)
    }

    /// Rewrites the title and the description of the pull request for a merge of `commit`. Returns
    /// whether they have changed.
    pub(crate) fn update_description(
        &self,
        plan: NewPlan,
        commit: &Commit,
        forge: &Forge,
        forge_flag: Option<ForgeKind>,
    ) -> anyhow::Result<bool> {
        let NewPlan {
            mut recovery,
            request,
            evidence,
            lacks_evidence,
            needs_commit,
        } = plan;
        if lacks_evidence || !self.pull.is_ours {
            if !needs_commit {
                return Ok(false);
            }
            let message =
                "its description is about the earlier plan, and leeward cannot write it again";
            return Err(refused(message).hint("review the changed files").into());
        }

        if let Some(evidence) = &evidence {
            let clusters = recovery.plan.clusters.iter().map(|plan| &plan.cluster.id);
            recovery.add_findings(&evidence.probe_findings(clusters));
        }
        let mut report = build_report(&recovery, &request);
        report
            .findings
            .extend(evidence.iter().flat_map(SavedEvidence::diagnosis_findings));
        // Preview the result of the merge, not the tip of the branch. The branch may lack newer
        // commits of the base, which the preview would show as undone.
        let commit = match self.merge {
            BranchMerge::Clean(merged) if !needs_commit => &self
                .workspace
                .repository()?
                .write_merge_result(merged, &recovery.base.commit, commit)?,
            _ => commit,
        };
        let preview = preview_commit(self.workspace, &request, &[], &recovery, &commit.id)?;
        if let Some(preview) = &preview {
            report.add_live_warnings(preview);
        }

        let description = Description {
            recovery: &recovery,
            request: &request,
            report: &report,
            preview: preview.as_ref(),
            evidence: evidence.as_ref(),
            forge_flag,
        };
        let text = description.render(forge.max_body_bytes());
        forge.refresh_text(self.pull, &report.title(), &text, &marker_of(&recovery))
    }
}

/// Returns whether `predicate` holds for each `incident.yaml` of the branch and the planned one.
fn all_records(
    recovery: &Recovery,
    files: &BranchFiles<'_>,
    predicate: impl Fn(&Incident, &Incident) -> bool,
) -> bool {
    let plans = recovery.plan.clusters.iter();
    let planned: BTreeMap<_, _> = plans
        .filter_map(|plan| plan.incident.as_ref())
        .map(|incident| (incident.cluster.id(), incident))
        .collect();
    files.overlays.iter().all(|overlay| {
        let proposed = &overlay.incident;
        planned
            .get(&proposed.cluster.id())
            .is_some_and(|planned| predicate(planned, proposed))
    })
}

/// Refuses a target whose definition has changed, because the saved probes were about the old one.
fn check_same_target(
    original: &Recovery,
    new: &Recovery,
    request: &RecoveryRequest,
) -> Option<Failure> {
    let name = request
        .target
        .name
        .as_ref()
        .filter(|_| request.target.inline.is_none())?;
    let mut clusters = new.plan.clusters.iter().map(|plan| &plan.cluster.id);
    let has_changed =
        clusters.any(|id| original.config.target(id, name) != new.config.target(id, name));
    has_changed.then(|| {
        let propose = request
            .propose_command()
            .flag(Flag::TO, name)
            .optional_flag(
                Flag::RETENTION,
                request.target.retention.map(|count| count.to_string()),
            );
        refused(format!(
            "target `{name}` has changed in `leeward.yaml` since the proposal"
        ))
        .hint(propose.switch(Flag::PR))
    })
}

fn unknown_options_error() -> Failure {
    refused(
        "its branch differs from a new plan, because of an edit, other options or a change in the cluster",
    )
}

fn is_external(error: &anyhow::Error) -> bool {
    to_failure(error).kind == FailureKind::External
}
