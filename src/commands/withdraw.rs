//! `withdraw`: closes the pull request of a proposal and removes its branch. Must never touch what is merged, nor a branch
//! that somebody else committed to.

mod stages;

use std::time::Duration;

use super::Answer;
use super::next::Command;
use crate::cli::{Format, WithdrawArgs};
use crate::failure::refused;
use crate::forge::{Did, Kept, Marker, State};
use crate::git::{Base, Remote, Repository, Withdrawn};
use crate::model::git_address::GitAddress;
use crate::model::incident::Stage;
use crate::model::name::IncidentId;
use crate::report::{RemoteLine, Removal, WithdrawalReport};
use crate::workflow::forges::{bare, connect, outside, project, pull_line};
use crate::workflow::recovery::branches_of;
use stages::{Stages, proposed};

/// A proposal, and where it is.
struct Proposal<'a> {
    args: &'a WithdrawArgs,
    repository: &'a Repository,
    remote: Option<&'a Remote<'a>>,
    base: &'a Base,
    id: &'a IncidentId,
    stage: Stage,
    branch: String,
}

/// Runs the verb.
pub(super) fn run(args: &WithdrawArgs, format: Format) -> anyhow::Result<Answer> {
    let id = IncidentId::parse(&args.incident).map_err(|failure| failure.hint("leeward status"))?;
    let repository = Repository::open(&args.repo)?;
    let has_remote = args.remote.is_some() || !repository.remotes()?.is_empty();
    let time = Duration::from_secs(args.timeout);
    let remote = has_remote.then(|| repository.remote_for(args.remote.as_deref(), time)).transpose()?;
    if let Some(remote) = &remote {
        remote.freshen(args.base.as_deref().map(|base| bare(remote, base)))?;
    }
    let base = repository.base(args.base.as_deref())?;
    // An unreadable file on a branch is no error yet: the commit that broke it is named later.
    let branches = branches_of(&repository, &base, None)?;
    let known = Stages::read((&repository, &base), &branches, &id)?;
    let stage = known.chosen(args.stage, (&id, &base))?;
    let branch = format!("leeward/{id}/{}", stage.word());
    let repository = &repository;
    let remote = remote.as_ref();
    let base = &base;
    let id = &id;
    let proposal = Proposal { args, repository, remote, base, id, stage, branch };
    let gone = repository.withdraw(&proposal.branch, &base.name, remote)?;
    let mut notes = Vec::new();
    let (pull, missed) = match proposal.close(&gone, &mut notes) {
        Ok(pull) => (pull, None),
        Err(error) => (None, Some(outside(&error))),
    };
    let is_closed = pull.as_ref().is_some_and(|pull| pull.did == Did::Closed);
    let is_done = gone.here.is_some() || gone.there.is_some() || is_closed;
    if !is_done && args.stage.is_none() {
        known.refuse_merged((id, base))?;
    }
    // The name may be mistyped, or the proposal may be gone already: the answer fits both.
    let is_nothing = !is_done && gone.failure.is_none() && missed.is_none();
    let open = if is_nothing { proposed(&branches, id) } else { Vec::new() };
    let report = WithdrawalReport {
        incident: id.to_string(),
        stage,
        commit: gone.there.as_ref().or(gone.here.as_ref()).map(|commit| commit.id.clone()),
        local: if gone.here.is_some() { Removal::Removed } else { Removal::Absent },
        remote: remote.map(|remote| RemoteLine {
            name: remote.name().to_owned(),
            branch: match (&gone.there, &gone.failure) {
                (Some(_), _) => Removal::Removed,
                (None, Some(_)) => Removal::Left,
                (None, None) => Removal::Absent,
            },
        }),
        pull_request: pull.map(|kept| pull_line(&kept.pull, kept.did)),
        next: Some(proposal.next(known.failed.as_ref().filter(|_| is_done && missed.is_none()), open.first()).into()),
        open,
        branch: proposal.branch,
    };
    let mut failures = gone.failure.into_iter().chain(missed);
    let failure = failures.next();
    notes.extend(failures.map(|failure| failure.fact));
    let code = failure.as_ref().map_or(0, |failure| failure.kind.exit_code());
    Ok(Answer { code, failure, notes, ..Answer::of(&report, format) })
}

impl Proposal<'_> {
    /// Closes the pull request, if the remote is on a forge.
    fn close(&self, gone: &Withdrawn, notes: &mut Vec<String>) -> anyhow::Result<Option<Kept>> {
        // A folder has no pull requests.
        let Some(remote) = self.remote.filter(|remote| GitAddress::parse(remote.url()).is_some()) else {
            return Ok(None);
        };
        let forge = project(remote, self.args.forge).and_then(|project| connect(project, self.args.timeout));
        let forge = match forge {
            // What was never pushed has no pull request either, as a rule.
            Err(unknown) if gone.there.is_none() && gone.failure.is_none() => {
                notes.push(format!("pull requests of `{}` were not looked for: {}", self.branch, unknown.fact));
                return Ok(None);
            }
            forge => forge?,
        };
        let kept = forge.close(&self.branch, bare(remote, &self.base.name), &Marker::new(self.id, self.stage))?;
        if let Some(State::Merged { commit }) = kept.as_ref().map(|kept| &kept.pull.state)
            && gone.there.is_some()
            && !commit.as_ref().map_or(Ok(false), |commit| self.repository.has_below(&self.base.commit, commit))?
        {
            let fact = format!("the pull request of `{}` was merged in the meantime", self.branch);
            return Err(refused(fact).hint(format!("leeward status --incident {}", self.id)).into());
        }
        Ok(kept)
    }

    /// Returns what to type next. Without stage protect, backups still go to the storage that failed. `open` is what may have
    /// been meant.
    fn next(&self, failed: Option<&String>, open: Option<&String>) -> String {
        let place = |command: &mut Command| command.place(&self.args.repo, self.args.base.as_ref()).line();
        if let Some(open) = open {
            return place(Command::new("withdraw").operand(open).flag("--remote", self.args.remote.as_ref()));
        }
        let failed = failed.filter(|_| self.stage == Stage::Protect);
        place(Command::new(if failed.is_some() { "plan" } else { "status" }).flag("--storage", failed))
    }
}
