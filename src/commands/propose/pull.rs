//! The pull request of a proposal. leeward updates an open one, leaves a closed one alone and reports a merged one. If the
//! forge does not answer, the branch stays pushed, and the answer says what failed.

use super::publish::Published;
use crate::cli::ProposeArgs;
use crate::commands::recovery::follow_up;
use crate::forge::{Did, Draft, Forge, Kept, Marker, Past, State};
use crate::git::{Remote, Repository};
use crate::report::{PlanReport, PreviewReport, ProposalLine, pull_body, pull_title};
use crate::workflow::errors::causes;
use crate::workflow::forges::{bare, connect, project, pull_line};
use crate::workflow::{RepositoryOptions, preview};

/// What is asked for.
pub(super) struct Request<'a> {
    pub(super) repository: &'a Repository,
    pub(super) remote: &'a Remote<'a>,
    /// The flags.
    pub(super) args: &'a ProposeArgs,
    pub(super) published: &'a Published,
    /// What the run says.
    pub(super) report: &'a PlanReport,
    /// leeward's branch.
    pub(super) branch: &'a str,
}

impl Request<'_> {
    /// Opens or updates the pull request, or finds the merged one if the base has the change already. The proposal's line
    /// then has the result, or the page that opens one by hand.
    pub(super) fn keep(&self, proposal: &mut ProposalLine, notes: &mut Vec<String>) -> anyhow::Result<()> {
        let base = bare(self.remote, &self.published.recovery.base.name);
        let is_in_base = self.report.files.is_empty();
        let project = project(self.remote, self.args.pull.forge).inspect_err(|_| {
            let branch = self.branch;
            let remote = self.remote.name();
            let fact = format!("`{branch}` is on `{remote}`; open the pull request there by hand");
            notes.extend((!is_in_base).then_some(fact));
        })?;
        proposal.compare_url = (!is_in_base).then(|| project.compare_url(base, self.branch));
        let forge = connect(project, self.args.recovery.repository.builder.timeout)?;
        let plan = &self.published.recovery.plan;
        let marker = Marker::new(&plan.incident, plan.stage);
        if is_in_base {
            let pull = forge.find(self.branch, base, &marker)?;
            proposal.pull_request = pull.map(|pull| pull_line(&pull, Did::Nothing));
            return Ok(());
        }
        let draft = self.draft(&forge, base, notes);
        let mut kept = forge.keep(&draft, &marker, self.past(false))?;
        if let State::Merged { commit } = &kept.pull.state
            && self.is_taken_back(commit.as_deref(), base)?
        {
            kept = forge.keep(&draft, &marker, self.past(true))?;
        }
        notes.extend(remarks(&kept));
        (proposal.pull_request, proposal.compare_url) = (Some(pull_line(&kept.pull, kept.did)), None);
        Ok(())
    }

    /// Returns what is done about one that is over. Whoever moved the branch has something that is not in the base.
    fn past(&self, is_taken_back: bool) -> Past {
        Past { reopen: self.args.pull.reopen, open_another: self.published.is_moved || is_taken_back }
    }

    /// Returns whether the base had a merge, as it was planned on, and lacks its change all the same. One that was merged
    /// since is in no base that was read.
    fn is_taken_back(&self, merge: Option<&str>, base: &str) -> anyhow::Result<bool> {
        let planned = &self.published.recovery.base.commit;
        let is_known = merge.map_or(Ok(false), |merge| self.repository.has_below(planned, merge))?;
        Ok(is_known || self.remote.is_at(base, planned)?)
    }

    /// Returns what the pull request should say.
    fn draft(&self, forge: &Forge, base: &str, notes: &mut Vec<String>) -> Draft {
        let pull = &self.args.pull;
        let stage = self.published.recovery.plan.stage.word();
        // The text is the same wherever it is made: a path of this machine means nothing to who reads it.
        let mut args = self.args.recovery.clone();
        args.repository.repo = ".".into();
        let follow_up = follow_up(&self.published.recovery, &args);
        let preview = self.preview(notes);
        // True of a rerun alone: a text that said so would change although nothing did.
        let mut report = self.report.clone();
        report.findings.retain(|finding| finding.id != "incident-continued");
        let own = ["leeward".to_owned(), format!("leeward/{stage}")];
        Draft {
            title: pull_title(&report),
            body: pull_body(&report, preview.as_ref(), &follow_up, forge.body_room()),
            head: self.branch.to_owned(),
            base: base.to_owned(),
            labels: own.into_iter().chain(pull.label.iter().cloned()).collect(),
            reviewers: pull.reviewer.clone(),
            is_draft: pull.draft,
            is_moved: self.published.is_moved,
        }
    }

    /// Returns the preview for the text, if a cluster or live objects were given.
    fn preview(&self, notes: &mut Vec<String>) -> Option<PreviewReport> {
        let pull = &self.args.pull;
        if pull.live.is_empty() && self.args.recovery.incident.look.is_none() {
            return None;
        }
        let recovery = &self.args.recovery;
        let head = self.report.proposal.as_ref();
        let build = recovery.repository.builder.to_options();
        let request = preview::PreviewRequest {
            repository: RepositoryOptions {
                path: recovery.repository.repo.clone(),
                base: Some(self.published.recovery.base.name.clone()),
            },
            head: head.map(|proposal| proposal.commit.clone()),
            clusters: Vec::new(),
            restrictor: recovery.repository.load_restrictor.map(Into::into),
            build,
            live: preview::LiveOptions {
                files: pull.live.clone(),
                access: recovery.incident.look.clone().unwrap_or_default().to_access(build.timeout),
                operator_version: recovery.selection.operator_version.clone(),
                ..Default::default()
            },
        };
        match preview::run(self.repository, &request) {
            Ok(seen) => Some(seen.report),
            Err(error) => {
                notes.push(format!("the pull request has no preview: {}", causes(&error).join(": ")));
                None
            }
        }
    }
}

/// Returns what a person has to know of a pull request that was kept.
fn remarks(kept: &Kept) -> Vec<String> {
    let number = kept.pull.number;
    let own = match &kept.pull.state {
        State::Closed => Some(format!("pull request {number} was closed; --reopen opens it again")),
        State::Open | State::Draft if !kept.pull.is_ours => {
            Some(format!("pull request {number} belongs to somebody else, so its text did not change"))
        }
        _ => None,
    };
    let remarks = kept.remarks.iter().map(|failure| match &failure.hint {
        Some(hint) => format!("{} ({hint})", failure.fact),
        None => failure.fact.clone(),
    });
    own.into_iter().chain(remarks).collect()
}
