//! `verify`: follows a merged change to a backup that succeeded on the new target. Writes nothing but, each on request: one
//! Backup object, the annotation that has the controller look now, files that flags name, a comment.

mod backup;
mod bytes;
mod choose;
mod collector;
mod files;
mod intended;
mod kept;
mod live;
mod lock;
mod look;
mod memory;
mod next;
mod operator;
mod pods;
mod proposal;
mod site;
mod wait;

use std::time::{Duration, Instant};

use jiff::Timestamp;

use super::Answer;
use super::outputs::{self, Ended, StepOutputs};
use crate::builder::Builder;
use crate::cli::{BuilderArgs, Format, ProposalArgs, VerifyArgs};
use crate::failure::{Failure, refused};
use crate::fleet::Fleet;
use crate::git::Repository;
use crate::kubernetes::Cluster;
use crate::model::name::nearest;
use crate::model::shell::quoted;
use crate::report::{ClusterLine, Report as _, VerdictReport};
use crate::s3::Keys;
use crate::suggestion::Hint;
use crate::verify::Outcome;
use crate::workflow::files::{certificates, keys, keys_of_environment};
use crate::workflow::forges::access;
use crate::workflow::recovery::{config_in, load_fleet};
use crate::workflow::roots::builder;
use crate::workflow::sites::access_for_single;
use memory::{Look, Memory};
use proposal::Proposal;
use site::Site;
use wait::{Clock, LOOK};

/// What the next steps of a pipeline are told, beside what the exit code means.
const OUTPUTS: [&str; 4] = ["verdict", "backup", "pull-request-number", "operation"];

/// Runs the verb; `tell` says what is waited for.
pub(super) fn run(args: &VerifyArgs, format: Format, now: Timestamp, tell: &dyn Fn(&str)) -> anyhow::Result<Answer> {
    outputs::written(&args.pipeline, &OUTPUTS, verified(args, format, now, tell))
}

/// Looks until the outcome is sure, and keeps of it what is asked for.
fn verified(args: &VerifyArgs, format: Format, now: Timestamp, tell: &dyn Fn(&str)) -> Ended {
    let repository = Repository::open(&args.proposal.repo)?;
    let mut memory = Memory::default();
    let mut run = Run::begin(args, &repository, now, &mut memory)?;
    let look = run.look_until_sure(&mut memory, tell)?;
    let report = run.report(&look);
    let mut answer = Answer { code: report.verdict.exit_code(), ..Answer::of(&report, format) };
    let backup = report.backup.as_ref().map(|backup| backup.name.clone()).unwrap_or_default();
    let mut told = StepOutputs {
        values: vec![("verdict", report.verdict.word().replace(' ', "-")), ("backup", backup)],
        summary: Some(report.markdown(usize::MAX)),
        found: Some("failed"),
        ..StepOutputs::default()
    };
    kept::verdict(args.wait.verdict_out.as_deref(), &report).unwrap_or_else(|error| answer.missed(&error));
    answer.notes.append(&mut memory.notes);
    match kept::manifest(&run, &memory) {
        Ok(note) => answer.notes.extend(note),
        Err(error) => answer.missed(&error),
    }
    kept::comment(&run, &report, (&mut answer, &mut told))?;
    answer.notes.extend(run.builder.notes());
    Ok((answer, told))
}

/// A run, from look to look.
struct Run<'a> {
    args: &'a VerifyArgs,
    /// The flags of the proposal, its base as it was fetched.
    asked: ProposalArgs,
    repository: &'a Repository,
    /// The keys of the storage, of a file that a flag names.
    keys: Option<Keys>,
    /// The keys of the environment, which may be those of another storage: the last to be tried.
    environment: Option<Keys>,
    /// The certificates that the storage is trusted by.
    pem: Option<Vec<u8>>,
    builder: Builder,
    proposal: Proposal,
    /// The cluster as Git means it to be.
    site: Site,
    /// All clusters of the base.
    fleet: Fleet,
    /// The API server.
    cluster: Cluster,
    clock: Clock,
    /// When this look began.
    now: Timestamp,
}

impl<'a> Run<'a> {
    /// Finds the proposal, builds its root, and opens the way to the cluster.
    fn begin(
        args: &'a VerifyArgs,
        repository: &'a Repository,
        now: Timestamp,
        memory: &mut Memory,
    ) -> anyhow::Result<Self> {
        let keys = args.backup.credentials.as_deref().map(keys).transpose()?;
        let pem = certificates(args.backup.ca_file.as_deref())?;
        files::look(args)?;
        let clock = Clock::start(now, Duration::from_secs(args.wait.timeout));
        let mut asked = args.proposal.clone();
        memory.notes.extend(fetched(args, &mut asked, repository, clock.look())?);
        let builder = builder(&BuilderArgs { builder: args.proposal.builder, timeout: LOOK.as_secs() });
        let proposal = Proposal::find(repository, &asked, args.live.cluster.context.as_deref())?;
        // Whatever becomes of it in Git, it stays the one that is followed.
        asked.incident = Some(proposal.standing.incident.id.clone());
        asked.cluster = Some(proposal.standing.incident.cluster.shown());
        let site = site(args, repository, (&asked, &proposal), &builder)?;
        refuse_storage(args, &proposal)?;
        let fleet = fleet_of_base(repository, &proposal, &builder)?;
        let flags = access(&args.live.cluster, LOOK);
        let cluster = Cluster::connect(&access_for_single(&fleet, &site.cluster.id, &flags)?)?;
        let environment = keys_of_environment();
        Ok(Self {
            args,
            asked,
            repository,
            keys,
            environment,
            pem,
            builder,
            proposal,
            site,
            fleet,
            cluster,
            clock,
            now,
        })
    }

    /// Looks until the outcome is sure, or the time is over.
    fn look_until_sure(&mut self, memory: &mut Memory, tell: &dyn Fn(&str)) -> anyhow::Result<Look> {
        loop {
            self.cluster.give(self.clock.look());
            self.now = self.clock.now();
            let look = self.look(memory)?;
            let Some(pause) = self.clock.pause(&look, self.args.proposal.fetch) else { return Ok(look) };
            if let Some(text) = wait::told(&look) {
                tell(&text);
            }
            wait::wait(&self.cluster, &look, pause);
            self.read_git_again(memory)?;
        }
    }

    /// Reads Git again, where somebody may have moved it.
    fn read_git_again(&mut self, memory: &mut Memory) -> anyhow::Result<()> {
        let mut asked = self.asked.clone();
        drop(fetched(self.args, &mut asked, self.repository, self.clock.fetch())?);
        let again = Proposal::find(self.repository, &asked, None)?;
        if again.bounds != self.proposal.bounds {
            // What was followed proves what Git had before.
            memory.followed = None;
        }
        if again.base.commit != self.proposal.base.commit {
            self.site = site(self.args, self.repository, (&asked, &again), &self.builder)?;
            self.fleet = fleet_of_base(self.repository, &again, &self.builder)?;
            self.clock.hurry();
        }
        (self.asked, self.proposal) = (asked, again);
        Ok(())
    }

    /// Returns what the run says.
    fn report(&self, look: &Look) -> VerdictReport {
        let site = &self.site;
        let incident = &self.proposal.standing.incident;
        let report = VerdictReport {
            incident: incident.id.clone(),
            action: incident.action,
            stage: self.proposal.stage,
            cluster: ClusterLine {
                root: site.root.path.as_str().to_owned(),
                namespace: site.namespace.clone(),
                name: site.cluster.id.name.clone(),
            },
            verdict: Outcome::CannotTell,
            checks: Vec::new(),
            backup: look.backup.clone(),
            base: self.proposal.base.name.clone(),
            commit: self.proposal.base.commit.id.clone(),
            live: self.cluster.describe(),
            change: Some(self.proposal.bounds.change.clone()),
            at: self.clock.now().strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
            opened_at: incident.opened_at.clone(),
            next: next::command(self, look).map(Into::into),
        };
        let mut report = report.with(&look.verdict);
        for check in &mut report.checks {
            check.hint = check.hint.take().and_then(|hint| self.typed(hint));
        }
        report
    }

    /// Returns a hint as it is typed after this run: `--timeout` is for the whole wait here, and what was asked for already
    /// is no help.
    fn typed(&self, hint: Hint) -> Option<Hint> {
        if let Hint::Flags(flags) = &hint {
            if flags.has_flag("--timeout") || flags.has_flag("--reconcile") && self.args.wait.reconcile {
                return None;
            }
            if flags.has_flag("--test-backup") && self.args.backup.backup.is_some() {
                return Some("leave out --backup".into());
            }
        }
        Some(hint.in_repository(&self.args.proposal.repo, self.args.proposal.base.as_deref()))
    }
}

fn fleet_of_base(repository: &Repository, proposal: &Proposal, builder: &Builder) -> anyhow::Result<Fleet> {
    let tree = repository.tree(&proposal.base.commit)?;
    load_fleet(&tree, builder, config_in(&tree)?.unwrap_or_default())
}

/// Builds the root of a proposal's cluster from its base.
fn site(
    args: &VerifyArgs,
    repository: &Repository,
    (asked, proposal): (&ProposalArgs, &Proposal),
    builder: &Builder,
) -> anyhow::Result<Site> {
    let of = (&proposal.base.commit, &proposal.standing.incident.cluster);
    Site::build(repository, of, (asked, args.live.operator_version.as_deref()), builder)
}

/// Fetches the base and leeward's branches, where that is asked for, in so long a time; returns what a person has to know.
fn fetched(
    args: &VerifyArgs,
    asked: &mut ProposalArgs,
    repository: &Repository,
    time: Duration,
) -> anyhow::Result<Option<String>> {
    if !args.proposal.fetch {
        return Ok(None);
    }
    let began = Instant::now();
    let remote = repository.remote_for(args.comment.remote.as_deref(), time)?;
    let start = remote.start(args.proposal.base.as_deref())?;
    let base = repository.base(Some(&start))?;
    asked.base = Some(start);
    // A remote that hung until the time was over is not asked again whether it is there.
    let is_there = began.elapsed() < time && remote.is_at(remote.bare(&base.name), &base.commit)?;
    Ok((!is_there)
        .then(|| format!("remote `{}` did not answer: using `{}` as of the last fetch", remote.name(), base.name)))
}

/// Refuses a test backup on a storage that proves nothing.
fn refuse_storage(args: &VerifyArgs, proposal: &Proposal) -> Result<(), Failure> {
    // A backup on a storage that failed proves that backups can return.
    let known: Vec<&str> = proposal.homes.iter().chain(proposal.left.keys()).map(String::as_str).collect();
    match &args.backup.storage {
        Some(name) if !known.contains(&name.as_str()) => {
            let name_shown = name.escape_debug();
            let known_shown = known.join("`, `");
            let fact = format!("a backup on `{name_shown}` proves nothing here, only one on `{known_shown}`");
            let nearest = nearest(name, known.iter().copied()).or(known.first().copied());
            Err(refused(fact).hint(format!("--storage {}", quoted(nearest.unwrap_or("NAME")))))
        }
        _ => Ok(()),
    }
}
