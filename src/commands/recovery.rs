//! Converts the flags that `plan` and `propose` share into a request.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_core::failure::Failure;
use leeward_core::model::incident::{Action, Stage};
use leeward_core::model::name::{IncidentId, parse_object_name};
use leeward_core::model::target::{SecretKeyRef, Target};
use leeward_core::model::target_entry::{CaEntry, TargetEntry, TargetSyntax, TargetType};
use leeward_core::model::version::Version;
use leeward_core::plan::selection::{may_contradict_incident, refuse_contradiction};
use leeward_core::plan::{Delivery, StorageScope, check_accepted_risks};
use leeward_core::redact;
use leeward_core::redact::sanitize_line;
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::report::{DiagnosisFilter, parse_verdicts};
use leeward_core::suggestion::{Arguments, Subcommand, SuggestedCommand, placeholder};

use super::live_diagnosis::{LIVE_DIAGNOSIS, diagnose_for_recovery};
use super::repair::parse_repair;
use super::session::Session;
use crate::cli::{Activation, IncidentArgs, RecoveryArgs, TargetArgs, repeat_flags};
use crate::state::config::ConfigFile;
use crate::state::incidents::Incidents;
use crate::state::{RepositoryOptions, Workspace, files};
use crate::workflow::recovery::{
    IncidentOptions, KeyOptions, MissingOption, RecoveryFlags, RecoveryRequest, SavedDiagnosis,
    SavedVerdict, SelectionOptions, TargetOptions,
};
use crate::workflow::shared::output_files::MAX_VERDICT_BYTES;

/// Validates the flags and reads the files that they name.
/// Adds a note to `notes` if `--diagnosis live` finds nothing.
pub(super) fn to_recovery_request(
    args: &RecoveryArgs,
    delivery: Delivery,
    now: Timestamp,
    notes: &mut Vec<String>,
) -> anyhow::Result<RecoveryRequest> {
    let RecoveryArgs {
        repository,
        selection,
        target,
        incident,
        keys,
        ..
    } = args;
    // The incident id and the Secret name are parsed only to reject invalid ones early.
    if let Some(id) = &incident.incident {
        IncidentId::parse(id)?;
    }
    check_accepted_risks(&incident.accept_risk)?;

    let diagnosis = match incident.diagnosis.as_deref() {
        // Only the plan is urgent, so a failed diagnosis does not stop it.
        Some(path) if path == Path::new(LIVE_DIAGNOSIS) && !path.exists() => {
            diagnose_for_recovery(args, to_filter(args), now)
                .inspect_err(|error| {
                    notes.push(format!(
                        "no diagnosis is recorded: {}",
                        to_failure(error).message
                    ));
                })
                .ok()
        }
        Some(path) => Some(read_diagnosis_file(path, args)?),
        None => None,
    };
    let repair = parse_repair(args, diagnosis.as_ref())?;
    let is_repair = repair.is_some();
    let inline_target = if is_repair {
        None
    } else {
        parse_inline_target(target)?
    };
    if let Some(name) = &target.credentials_secret {
        parse_object_name("Secret", name)?;
    }

    let build = repository.builder.to_options();
    Ok(RecoveryRequest {
        repository: RepositoryOptions {
            path: repository.repo.clone(),
            base: repository.base.clone(),
        },
        selection: SelectionOptions {
            clusters: selection.cluster.clone(),
            all: selection.all,
            exclude: selection.exclude.clone(),
            storage: selection.storage.clone(),
            scope: if selection.only_storage {
                StorageScope::OnlyStorage
            } else {
                StorageScope::Endpoint
            },
        },
        target: TargetOptions {
            name: target.to.clone(),
            inline: inline_target,
            credentials_secret: target.credentials_secret.clone(),
            key_expires: target.key_expires,
            retention: target.retention,
        },
        repair: repair.unwrap_or_default(),
        incident: IncidentOptions {
            id: incident.incident.clone(),
            action: incident.action.or(is_repair.then_some(Action::Repair)),
            stage: incident.stage,
            reason: incident.reason.clone(),
            confirmed_backup: incident.confirmed_backup.clone(),
        },
        config: repository
            .config
            .as_deref()
            .map(ConfigFile::read)
            .transpose()?,
        build,
        restrictor: repository.load_restrictor.map(Into::into),
        create_kustomization: repository.create_kustomization,
        methods: list_methods(incident.activation),
        operator_version: selection
            .operator_version
            .as_deref()
            .map(Version::parse)
            .transpose()?,
        delivery,
        accepted_risks: Some(incident.accept_risk.clone()),
        diagnosis,
        verdicts: read_verdict_files(&incident.verdict)?,
        access: incident
            .api_server
            .as_ref()
            .map(|api_server| api_server.to_kube_options(build.timeout)),
        keys: KeyOptions {
            reads_secrets: keys.read_secrets,
            credentials: keys.credentials.clone(),
            ca_file: keys.ca_file.clone(),
        },
        flags: repeat_recovery_flags(args),
    })
}

/// Returns the ways to activate an overlay, in the order in which they are tried.
fn list_methods(activation: Activation) -> &'static [ActivationMethod] {
    match activation {
        Activation::Auto => &[ActivationMethod::Component, ActivationMethod::Append],
        Activation::Component => &[ActivationMethod::Component],
        Activation::Append => &[ActivationMethod::Append],
    }
}

fn read_diagnosis_file(path: &Path, args: &RecoveryArgs) -> anyhow::Result<SavedDiagnosis> {
    /// A saved list of diagnoses has about 10 KiB for each cluster.
    const MAX_BYTES: u64 = 64 << 20;

    files::read_text(path, MAX_BYTES, SavedDiagnosis::source_command())
        .and_then(|text| SavedDiagnosis::parse(&text, to_filter(args)))
        .with_context(|| format!("failed to read diagnosis `{}`", path.display()))
}

fn to_filter(args: &RecoveryArgs) -> DiagnosisFilter<'_> {
    let target = &args.target;
    let has_destination = target.to.is_some() || target.bucket.is_some() || target.size.is_some();
    DiagnosisFilter {
        action: (args.incident.action).or(has_destination.then_some(Action::Failover)),
        clusters: &args.selection.cluster,
        excluded: &args.selection.exclude,
        storage: args.selection.storage.as_deref(),
    }
}

fn read_verdict_files(paths: &[PathBuf]) -> anyhow::Result<Vec<SavedVerdict>> {
    let hint = SuggestedCommand::leeward(Subcommand::Verify)
        .flag("--incident", placeholder("ID"))
        .switch("--test-backup")
        .flag("--verdict-out", placeholder("FILE"));

    let mut verdicts = Vec::new();
    for path in paths {
        let file = path.display().to_string();
        let reports = files::read_text(path, MAX_VERDICT_BYTES, hint.clone())
            .and_then(|text| parse_verdicts(&text))
            .with_context(|| format!("failed to read verdict `{file}`"))?;
        verdicts.extend(reports.into_iter().map(|report| SavedVerdict {
            file: file.clone(),
            report,
        }));
    }

    Ok(verdicts)
}

/// Sorts the flags of this run into three groups, so that a suggested command can repeat some
/// groups and change others:
/// - `settings`: the builder, the failed storage, the target and the incident.
/// - `clusters`: `--cluster`, `--all` and `--exclude`.
/// - `stage`: `--stage`, the flags that prove that a backup succeeded, the API server and the keys.
///
/// `clusters` and `stage` are what `settings` leaves of the selection and incident flags.
fn repeat_recovery_flags(args: &RecoveryArgs) -> RecoveryFlags {
    let reason = args.incident.reason.as_deref().map(sanitize_line);
    let incident = repeat_flags(
        Subcommand::Propose,
        &IncidentArgs {
            reason,
            ..args.incident.clone()
        },
    );
    let selection = repeat_flags(Subcommand::Propose, &args.selection);

    let settings = repeat_flags(Subcommand::Propose, &args.repository)
        .without(&["--repo", "--base", "--config", "--timeout"])
        .append(&selection)
        .without(&["--cluster", "--all", "--exclude"])
        .append(&repeat_flags(Subcommand::Propose, &args.target))
        .append(&repeat_flags(Subcommand::Propose, &args.repair))
        .append(&incident)
        .without(&["--stage", "--confirmed-backup", "--verdict"]);
    let setting_names: Vec<&str> = settings.flag_names().collect();

    let mut clusters = selection.without(&setting_names);
    // Without `--incident`, `--all` is the default and need not be repeated.
    if args.incident.incident.is_none() {
        clusters = clusters.without(&["--all"]);
    }

    let mut stage = incident.without(&setting_names);
    if let Some(api_server) = &args.incident.api_server {
        stage = stage.append(&api_server.to_flags());
        stage.redact(&redact::redact_url_credentials);
    }
    stage = stage.append(&repeat_flags(Subcommand::Propose, &args.keys));

    RecoveryFlags {
        settings,
        clusters,
        stage,
        plan_only: Arguments::new(),
    }
}

/// Returns the target that flags define: an S3 storage with `--endpoint`, or volumes with `--size`.
fn parse_inline_target(args: &TargetArgs) -> Result<Option<Target>, Failure> {
    let ca = args
        .ca_secret
        .as_deref()
        .map(SecretKeyRef::parse)
        .transpose()?;
    let entry = match (&args.endpoint, &args.size) {
        (None, None) => return Ok(None),
        (Some(_), _) => TargetEntry {
            endpoint: args.endpoint.clone(),
            bucket: args.bucket.clone(),
            prefix: args.prefix.clone(),
            region: args.region.clone(),
            credentials_secret: args.credentials_secret.clone(),
            ca: ca.map(|ca| CaEntry {
                secret: ca.secret,
                key: ca.key,
            }),
            ..TargetEntry::default()
        },
        (None, Some(_)) => TargetEntry {
            r#type: TargetType::Filesystem,
            size: args.size.clone(),
            storage_class: args.storage_class.clone(),
            ..TargetEntry::default()
        },
    };

    // The name of the new storage, unless `--to` gives one.
    let default_name = if args.endpoint.is_some() {
        "secondary"
    } else {
        "buffer"
    };
    entry
        .to_target(
            args.to.as_deref().unwrap_or(default_name),
            TargetSyntax::Flags,
        )
        .map(Some)
}

impl RecoveryArgs {
    /// Sets a flag to the value that the user picked at a prompt.
    pub(crate) fn set_option(&mut self, option: MissingOption, value: String) {
        match option {
            MissingOption::Storage => self.selection.storage = Some(value),
            MissingOption::Target => self.target.to = Some(value),
            MissingOption::VolumeSize => self.target.size = Some(value),
        }
    }
}

/// Refuses typed flags that contradict the incident which a later stage continues.
pub(super) fn check_typed_flags(
    workspace: &Workspace,
    session: &Session<'_>,
    stage: Stage,
) -> anyhow::Result<()> {
    let typed = session.typed_flags();
    if may_contradict_incident(typed, stage)
        && let Ok(base) = workspace.base()
    {
        refuse_contradiction(typed, stage, &Incidents::read(base, None)?.all())?;
    }
    Ok(())
}

/// Replaces the former ids of clusters in `--cluster` and `--exclude`.
pub(super) fn update_selection(workspace: &Workspace, selection: &mut SelectionOptions) {
    workspace.update_selectors(selection.clusters.iter_mut().chain(&mut selection.exclude));
}

pub(super) fn open_workspace(args: &RecoveryArgs) -> anyhow::Result<Workspace> {
    let repository = RepositoryOptions {
        path: args.repository.repo.clone(),
        base: args.repository.base.clone(),
    };
    Workspace::open(&repository, args.repository.builder.to_options())
}
