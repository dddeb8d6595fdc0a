//! `plan`: what a recovery would change, its risks, its files. Writes nothing, or a folder that `--out` names.

use std::path::Path;

use anyhow::Context as _;
use jiff::Timestamp;

use super::Answer;
use super::next::Command;
use super::recovery::{after, answer, plan_line, request};
use crate::cli::{Format, PlanArgs, RecoveryArgs};
use crate::git::Repository;
use crate::model::finding::Finding;
use crate::model::shell::quoted;
use crate::workflow::files::check_unused;
use crate::workflow::forges::is_on_forge;
use crate::workflow::recovery::{DirectOptions, Proven, RecoveryRequest, recover, summary, uncommitted_config};

/// Runs the verb.
pub(super) fn run(args: &PlanArgs, format: Format, now: Timestamp) -> anyhow::Result<Answer> {
    let repository = Repository::open(&args.recovery.repository.repo)?;
    let (asked, uses_uncommitted) = with_config(&repository, &args.recovery)?;
    // `plan` finds that file again by itself, `propose` does not.
    let direct = direct_flags(args);
    let request = RecoveryRequest { plan: plan_line(&args.recovery) + &direct, ..request(&asked)? };
    let recovery = recover(&repository, &request, now)?;
    let mut report = summary(&recovery, &request);
    if uses_uncommitted {
        let fact = "this plan uses `leeward.yaml` of the work tree, which is not in the base";
        report.findings.insert(0, Finding::note("config-uncommitted", fact));
    }
    if let Some(proven) = &recovery.proven {
        if let Some(out) = &args.out {
            write_out(out, proven).with_context(|| format!("failed to write to `{}`", out.display()))?;
        }
        let mut propose = Command::of("propose", &asked);
        propose.selected(&asked).staged(&asked).switch("--pr", is_on_forge(&repository));
        if args.direct {
            // Another day would name another incident, and so other schedules.
            let id = recovery.plan.incident.to_string();
            let mut same = propose.clone();
            same.flag("--incident", Some(&id).filter(|_| asked.incident.incident.is_none()));
            let options = DirectOptions {
                access: request.cluster.clone().unwrap_or_default(),
                controller_context: args.controller_context.as_deref(),
                propose: same.line(),
            };
            report.direct = recovery.direct_script(&repository, &options)?;
        }
        let is_in_base = proven.changes.is_empty();
        report.next = if is_in_base { after(&recovery, &asked) } else { Some(propose.line().into()) };
    }
    Ok(answer(&recovery, &request, (&report, None), format))
}

/// Returns the flags of `--direct` to append to a suggested `plan` command.
fn direct_flags(args: &PlanArgs) -> String {
    match (args.direct, &args.controller_context) {
        (false, _) => String::new(),
        (true, None) => " --direct".to_owned(),
        (true, Some(context)) => format!(" --direct --controller-context {}", quoted(context)),
    }
}

/// Returns the flags with the `leeward.yaml` of the work tree if it is not in the base, and whether that is so.
fn with_config(repository: &Repository, args: &RecoveryArgs) -> anyhow::Result<(RecoveryArgs, bool)> {
    let mut asked = args.clone();
    if asked.repository.base.is_none() && asked.repository.config.is_none() {
        let base = repository.base(None)?;
        asked.repository.config = uncommitted_config(repository, &repository.tree(&base.commit)?)?;
        let is_used = asked.repository.config.is_some();
        return Ok((asked, is_used));
    }
    Ok((asked, false))
}

/// Writes every new and edited file below a folder that is empty or absent.
fn write_out(out: &Path, proven: &Proven) -> anyhow::Result<()> {
    check_unused(out, "--out DIR")?;
    for (path, bytes) in &proven.changes {
        if let Some(bytes) = bytes {
            let file = out.join(path.as_str());
            if let Some(folder) = file.parent() {
                std::fs::create_dir_all(folder)?;
            }
            std::fs::write(&file, bytes)?;
        }
    }
    Ok(())
}
