//! `propose`: commits the plan on its own branch. Flags push the branch and open a pull request.
//! Moves that branch alone, and only after the proof.

mod commit;
mod publish;
mod pull;

use anyhow::Context as _;
use jiff::Timestamp;

use super::Answer;
use super::next::{previewed, publish as by_hand};
use super::outputs::{self, StepOutputs};
use super::recovery::{after, answer, request};
use crate::cli::{Format, ProposeArgs};
use crate::git::Repository;
use crate::report::{PlanReport, Report as _};
use crate::workflow::forges::outside;
use crate::workflow::recovery::{recover, summary};
use commit::{PublishMode, branch_of, propose};
use pull::Request;

/// What the next steps of a pipeline are told, beside what the exit code means.
const OUTPUTS: [&str; 5] = ["branch", "commit", "pull-request-url", "pull-request-number", "operation"];
/// How many bytes the summary of a step may have; GitHub takes 1 MiB.
const SUMMARY: usize = 1_000_000;

/// Runs the verb.
pub(super) fn run(args: &ProposeArgs, format: Format, now: Timestamp) -> anyhow::Result<Answer> {
    let ended = if args.push.push { published(args, format, now) } else { here(args, format, now) };
    outputs::written(&args.pipeline, &OUTPUTS, ended.map(|(answer, report)| (answer, told(&report))))
}

/// Returns what a pipeline is told.
fn told(report: &PlanReport) -> StepOutputs {
    let proposal = report.proposal.as_ref();
    let pull = proposal.and_then(|proposal| proposal.pull_request.as_ref());
    let value = |value: Option<String>| value.unwrap_or_default();
    let url = pull.map(|pull| &pull.url).or(proposal.and_then(|proposal| proposal.compare_url.as_ref()));
    let link = url.map(|url| format!("\n<{url}>\n")).unwrap_or_default();
    let of_clusters = report.clusters.iter().flat_map(|cluster| &cluster.findings);
    StepOutputs {
        values: vec![
            ("branch", value(proposal.map(|proposal| proposal.branch.clone()))),
            ("commit", value(proposal.map(|proposal| proposal.commit.clone()))),
            ("pull-request-url", value(pull.map(|pull| pull.url.clone()))),
            ("pull-request-number", value(pull.map(|pull| pull.number.to_string()))),
            ("operation", pull.map_or_else(|| "none".to_owned(), |pull| pull.operation.clone())),
        ],
        summary: Some(format!("{}{link}\n", report.markdown(SUMMARY))),
        findings: report.findings.iter().chain(of_clusters).cloned().collect(),
        found: None,
    }
}

/// Commits in this repository alone.
fn here(args: &ProposeArgs, format: Format, now: Timestamp) -> anyhow::Result<(Answer, PlanReport)> {
    let repository = Repository::open(&args.recovery.repository.repo)?;
    let request = request(&args.recovery)?;
    let recovery = recover(&repository, &request, now)?;
    let is_proven = recovery.proven.is_some();
    let made =
        is_proven.then(|| propose(&repository, (&recovery, &request), (now, args), PublishMode::Here)).transpose()?;
    let proposal = made.map(|(proposal, _)| proposal);
    // After the proposal, which may have built too: the report says who built everything.
    let mut report = summary(&recovery, &request);
    let remotes = repository.remotes()?;
    let repo = &args.recovery.repository.repo;
    report.next = proposal.as_ref().and_then(|proposal| match proposal.branch.as_str() {
        branch if branch.starts_with("leeward/") => Some(by_hand(repo, &remotes, &recovery.base.name, branch).into()),
        branch if branch == recovery.base.name => after(&recovery, &args.recovery),
        // Published already: a review comes next, which is nothing to type.
        _ => None,
    });
    report.proposal = proposal;
    Ok((answer(&recovery, &request, (&report, None), format), report))
}

/// Commits and pushes, and keeps the pull request.
fn published(args: &ProposeArgs, format: Format, now: Timestamp) -> anyhow::Result<(Answer, PlanReport)> {
    let repository = Repository::open(&args.recovery.repository.repo)?;
    let remote = publish::remote(&repository, args)?;
    let published = publish::publish(&repository, &remote, args, now)?;
    let recovery = &published.recovery;
    let request = &published.request;
    let mut report = summary(recovery, request);
    report.proposal.clone_from(&published.proposal);
    let branch = branch_of(recovery);
    let mut failure = published.failure.clone();
    let mut notes = Vec::new();
    if let Some(mut proposal) = published.proposal.clone().filter(|_| args.pull.pr && failure.is_none()) {
        let request = Request {
            repository: &repository,
            remote: &remote,
            args,
            published: &published,
            report: &report,
            branch: &branch,
        };
        failure = request.keep(&mut proposal, &mut notes).err().map(|error| outside(&error));
        report.proposal = Some(proposal);
    }
    let pull = report.proposal.as_ref().and_then(|proposal| proposal.pull_request.as_ref());
    let is_open = pull.is_none_or(|pull| ["open", "draft"].contains(&pull.state.as_str()));
    report.next = match &report.proposal {
        Some(_) if failure.is_some() => None,
        Some(_) if report.files.is_empty() || args.push.push_to.is_some() => after(recovery, &args.recovery),
        Some(proposal) if is_open => {
            let commit = repository.commit_by_id(&proposal.commit).context("the commit is not here")?;
            Some(previewed(args, &repository.name_with(&branch, &commit)?).into())
        }
        _ => None,
    };
    let mut answer = answer(recovery, request, (&report, failure), format);
    answer.notes.extend(notes);
    Ok((answer, report))
}
