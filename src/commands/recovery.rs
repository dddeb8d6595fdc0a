//! What `plan` and `propose` have in common: flags → request, recovery → answer, and the command of the next stage.

use std::time::Duration;

use anyhow::Context as _;

use super::Answer;
use super::next::Command;
use crate::cli::{Activation, Format, RecoveryArgs, TargetArgs};
use crate::failure::Failure;
use crate::lifecycle::{self, BackupEvidence, NextStep, Rollout};
use crate::model::config::Config;
use crate::model::name::{IncidentId, object_name};
use crate::model::target::{SecretKey, Target};
use crate::model::target_entry::{CaEntry, TargetEntry, TargetType, WrittenAs};
use crate::model::version::Version;
use crate::model::yaml;
use crate::plan::ClusterPlan;
use crate::redact;
use crate::render::overlay::ActivationMethod::{Append, Component};
use crate::report::{ClusterFollowUp, FollowUp, PlanReport, RefusalLine, verdict_read};
use crate::suggestion::{Hint, Subcommand, SuggestedCommand};
use crate::workflow::files::text;
use crate::workflow::forges::access;
use crate::workflow::recovery::{Diagnosis, Recovery, RecoveryRequest, refusal};
use crate::workflow::roots::{builder, restrictor};

/// The largest diagnosis or verdict that is read.
const SIZE_MAX: u64 = 4 << 20;
/// What makes a diagnosis.
const DIAGNOSE: &str = "leeward diagnose --log FILE --format json";
/// What makes a verdict.
const VERIFY: &str = "leeward verify --incident ID --test-backup --verdict-out FILE";

/// Returns what flags ask for; reads the files that they name.
///
/// # Errors
/// Refuses values and files that cannot be used.
pub(super) fn request(args: &RecoveryArgs) -> anyhow::Result<RecoveryRequest> {
    let RecoveryArgs { repository, selection, target, incident } = args;
    let config = repository.config.as_deref().map(|path| {
        let text = text(path, yaml::OWN_SIZE_MAX as u64, "--config FILE");
        let config = text.and_then(|text| Config::parse(&text));
        config.with_context(|| format!("failed to read config `{}`", path.display()))
    });
    let diagnosis = incident.diagnosis.as_deref().map(|path| {
        let diagnosis = text(path, SIZE_MAX, DIAGNOSE).and_then(|text| Diagnosis::parse(&text));
        diagnosis.with_context(|| format!("failed to read diagnosis `{}`", path.display()))
    });
    let verdicts = incident.verdict.iter().map(|path| {
        let name = path.display().to_string();
        let verdict = text(path, SIZE_MAX, VERIFY).and_then(|text| verdict_read(&text));
        verdict.with_context(|| format!("failed to read verdict `{name}`")).map(|verdict| (name, verdict))
    });
    incident.incident.as_deref().map(IncidentId::parse).transpose()?;
    let inline_target = inline(target)?;
    target.credentials_secret.as_deref().map(|name| object_name("Secret", name)).transpose()?;
    Ok(RecoveryRequest {
        repository: repository.clone(),
        selection: selection.clone(),
        target: target.clone(),
        incident: incident.clone(),
        config: config.transpose()?,
        builder: builder(&repository.builder),
        restrictor: repository.load_restrictor.map(restrictor),
        operator_version: selection.operator_version.as_deref().map(Version::parse).transpose()?,
        inline_target,
        diagnosis: diagnosis.transpose()?,
        verdicts: verdicts.collect::<anyhow::Result<_>>()?,
        cluster: incident.look.as_ref().map(|look| access(look, Duration::from_secs(repository.builder.timeout))),
        methods: match incident.activation {
            Activation::Auto => &[Component, Append],
            Activation::Component => &[Component],
            Activation::Append => &[Append],
        },
        command: Command::of("propose", args).staged(args).line(),
        plan: plan_line(args),
    })
}

/// Returns a run as a `plan` command.
pub(super) fn plan_line(args: &RecoveryArgs) -> String {
    Command::of("plan", args).selected(args).staged(args).line()
}

/// Returns the target that flags describe.
fn inline(args: &TargetArgs) -> Result<Option<Target>, Failure> {
    let ca = args.ca_secret.as_deref().map(SecretKey::parse).transpose()?;
    let entry = match (&args.endpoint, &args.size) {
        (None, None) => return Ok(None),
        (Some(_), _) => TargetEntry {
            endpoint: args.endpoint.clone(),
            bucket: args.bucket.clone(),
            prefix: args.prefix.clone(),
            region: args.region.clone(),
            credentials_secret: args.credentials_secret.clone(),
            ca: ca.map(|ca| CaEntry { secret: ca.secret, key: ca.key }),
            ..TargetEntry::default()
        },
        (None, Some(_)) => TargetEntry {
            r#type: TargetType::Filesystem,
            size: args.size.clone(),
            storage_class: args.storage_class.clone(),
            ..TargetEntry::default()
        },
    };
    let name = if args.endpoint.is_some() { "secondary" } else { "buffer" };
    entry.target(args.to.as_deref().unwrap_or(name), WrittenAs::Flags).map(Some)
}

/// Returns the command to run once the stage is merged. A cluster that waits for a test backup comes first.
pub(super) fn after(recovery: &Recovery, args: &RecoveryArgs) -> Option<Hint> {
    let clusters = &recovery.plan.clusters;
    let waiting = clusters.iter().find(|plan| step_after_merge(plan) == Some(NextStep::TakeTestBackup));

    verify_command(recovery, waiting.or(clusters.first())?, args).map(Into::into)
}

/// Returns the input for the closing sections of the pull request.
pub(super) fn follow_up(recovery: &Recovery, args: &RecoveryArgs) -> FollowUp {
    let clusters = recovery.plan.clusters.iter().filter_map(|plan| {
        Some(ClusterFollowUp { state: plan.state?, verify_command: verify_command(recovery, plan, args) })
    });
    let plan_command = match plan_line(args).into() {
        Hint::Command(command) => *command,
        _ => SuggestedCommand::leeward(Subcommand::Plan),
    };

    FollowUp { plan_command, base: args.repository.base.clone(), clusters: clusters.collect() }
}

fn step_after_merge(plan: &ClusterPlan) -> Option<NextStep> {
    Some(lifecycle::next_step(plan.state?, Rollout::Merged(BackupEvidence::Unknown)))
}

fn verify_command(recovery: &Recovery, plan: &ClusterPlan, args: &RecoveryArgs) -> Option<SuggestedCommand> {
    let step = step_after_merge(plan)?;
    if step == NextStep::Done {
        return None;
    }

    let mut command = SuggestedCommand::leeward(Subcommand::Verify)
        .in_repository(&args.repository.repo, args.repository.base.as_deref())
        .flag("--incident", &recovery.plan.incident)
        .flag("--cluster", &plan.cluster.id);
    if let Some(access) = &args.incident.look {
        command = command.append(&access.for_context(recovery.config.context(&plan.cluster.id)).to_flags());
    }

    Some(command.switch_if("--test-backup", step == NextStep::TakeTestBackup))
}

/// Returns the answer: the report, and a failure if a guard refused or if the remote or the forge did.
pub(super) fn answer(
    recovery: &Recovery,
    request: &RecoveryRequest,
    (report, failure): (&PlanReport, Option<Failure>),
    format: Format,
) -> Answer {
    let failure = failure.or_else(|| recovery.plan.is_refused().then(|| refusal(recovery, request)));
    let line = |failure: &Failure| RefusalLine {
        error: redact::text(&failure.fact),
        hint: failure.hint.clone().map(|hint| hint.redacted(redact::text)),
    };
    let report = &PlanReport { refusal: failure.as_ref().map(line), ..report.clone() };
    let code = failure.as_ref().map_or(0, |failure| failure.kind.exit_code());
    Answer { code, failure, ..Answer::of(report, format) }
}
