//! Parses the command line, and fills in the values that depend on whether a flag or only its
//! variable was set.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, Command, CommandFactory as _, FromArgMatches as _};
use leeward_core::model::incident::Stage;
use leeward_core::redact::redact_url_credentials;
use leeward_core::suggestion::{Arguments, Flag, placeholder};

use super::flag_rules::{find_variable_to_ignore, list_missing_flags, missing_flag_error};
use super::matches::{find_on_command_line, is_on_command_line, is_set, long_name};
use super::settings::has_secrets_flag;
use super::shared_variables::{
    ignore_all_variables, ignore_values_of_other_commands, ignore_variable,
};
use super::{
    ApiServerArgs, CommandArgs, CommandLine, DiagnoseArgs, Format, PlanArgs, ProposeArgs,
    RecoveryArgs, TypedCommand, VerifySecretsArg, repair_rules,
};

/// The flags that select a Kubernetes API server.
const SERVER_FLAGS: &[&str] = &["context", "kubeconfig"];

/// Checks whether the program accepts `args`, which start with its name.
///
/// # Errors
/// Returns a usage error. clap also returns the help and the version as errors.
pub fn validate_arguments(args: impl IntoIterator<Item = OsString>) -> Result<(), clap::Error> {
    CommandLine::parse_args(args).map(drop)
}

impl CommandLine {
    /// Parses `args`, which start with the program's name, and the `LEEWARD_*` variables.
    ///
    /// # Errors
    /// Returns a usage error. clap also returns the help and the version as errors.
    pub(crate) fn parse_args(
        args: impl IntoIterator<Item = impl Into<OsString>>,
    ) -> Result<Self, clap::Error> {
        Self::parse_with(
            ignore_values_of_other_commands(Self::command()),
            &attach_cluster_names(args.into_iter().map(Into::into)),
        )
    }

    /// Parses `args` as [`CommandArgs::Overview`] (`leeward` without a command), if `error` from
    /// [`Self::parse_args`] is about the missing command.
    pub(crate) fn parse_overview(
        args: impl IntoIterator<Item = impl Into<OsString>>,
        error: &clap::Error,
    ) -> Option<Self> {
        if !matches!(
            error.kind(),
            ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand | ErrorKind::MissingSubcommand
        ) {
            return None;
        }

        // The overview reads the same variables as `status`.
        let mut line = Self::parse_args(
            args.into_iter()
                .map(Into::into)
                .chain([OsString::from("status")]),
        )
        .ok()?;
        if let CommandArgs::Status(args) = line.command {
            line.command = CommandArgs::Overview(args);
        }
        Some(line)
    }

    /// Returns the flags of `plan` or `propose`, so that the answer to a prompt can be added.
    pub(crate) fn recovery_args_mut(&mut self) -> Option<&mut RecoveryArgs> {
        match &mut self.command {
            CommandArgs::Plan(args) => Some(&mut args.recovery),
            CommandArgs::Propose(args) => Some(&mut args.recovery),
            _ => None,
        }
    }

    pub(super) fn parse_with(mut program: Command, args: &[OsString]) -> Result<Self, clap::Error> {
        let all_matches = &program
            .clone()
            .try_get_matches_from(args)
            .map_err(|error| name_variable(error, &program, args))?;
        let mut line =
            Self::from_arg_matches(all_matches).map_err(|error| error.format(&mut program))?;
        let Some((name, matches)) = all_matches.subcommand() else {
            return Ok(line);
        };
        let typed = TypedCommand::from_matches(&program, all_matches);

        // An environment variable may have to give way, for example to a conflicting flag.
        let overridden_flag = find_variable_to_ignore(name, matches).map_err(|error| {
            let error = add_corrected_command(error, &program, all_matches);
            add_usage(error, &mut program, name)
        })?;
        if let Some(flag) = overridden_flag {
            // Parse again without that variable, so that the flag gets its default value.
            let program =
                program.mut_subcommand(name, |command| command.mut_arg(flag, ignore_variable));
            return Ok(Self {
                typed,
                ..Self::parse_with(program, args)?
            });
        }

        line.typed = typed;
        line.has_secrets_flag = has_secrets_flag(matches);
        resolve_flags(&mut line.command, matches)
            .map_err(|error| add_usage(error, &mut program, name))?;

        // `LEEWARD_FORMAT` applies only to the commands that have that format.
        if !line.command.supports(line.format) && !is_on_command_line(matches, "format") {
            line.format = Format::Text;
        }
        Ok(line)
    }
}

/// Makes an error about the value of a variable name that variable. clap names its flag.
fn name_variable(mut error: clap::Error, program: &Command, args: &[OsString]) -> clap::Error {
    let is_about_value = |error: &clap::Error| {
        matches!(
            error.kind(),
            ErrorKind::InvalidValue | ErrorKind::ValueValidation
        )
    };
    let is_value_typed = || {
        let result = ignore_all_variables(program.clone()).try_get_matches_from(args);
        result.as_ref().is_err_and(is_about_value)
    };

    if is_about_value(&error)
        && !is_value_typed()
        && let Some(ContextValue::String(usage)) = error.get(ContextKind::InvalidArg)
        && let Some(variable) = find_variable(program, usage)
    {
        error.insert(ContextKind::InvalidArg, ContextValue::String(variable));
    }
    error
}

/// Returns the variable of a flag, given its usage, such as `--timeout <DURATION>`.
fn find_variable(program: &Command, usage: &str) -> Option<String> {
    let name = usage.strip_prefix("--")?.split([' ', '[', '=']).next();
    let flag = program
        .get_subcommands()
        .flat_map(Command::get_arguments)
        .chain(program.get_arguments())
        .find(|arg| arg.get_long() == name)?;
    Some(flag.get_env()?.to_string_lossy().into_owned())
}

/// Adds the command that was probably meant to an error about a missing flag. clap does not print it.
fn add_corrected_command(
    mut error: clap::Error,
    program: &Command,
    all_matches: &ArgMatches,
) -> clap::Error {
    let Some((name, matches)) = all_matches.subcommand() else {
        return error;
    };
    let missing_flags = || {
        let command = program.find_subcommand(name)?;
        let mut flags = None;
        for id in list_missing_flags(name, matches) {
            let arg = command.get_arguments().find(|arg| arg.get_id() == id)?;
            let others: Arguments = flags.unwrap_or_default();
            flags = Some(match arg.get_value_names() {
                Some([value]) if arg.get_action().takes_values() => {
                    others.flag(&long_name(id), placeholder(value.as_str()))
                }
                _ => others.switch(&long_name(id)),
            });
        }
        flags
    };

    if error.kind() == ErrorKind::MissingRequiredArgument
        && let Some(correction) = repair_rules::find_correction(name, matches)
            .or_else(|| find_local_endpoint(name, matches))
            .or_else(missing_flags)
        && let Some(command) =
            TypedCommand::from_matches(program, all_matches).corrected(&correction)
    {
        let line = ContextValue::String(command.to_string());
        error.insert(ContextKind::SuggestedCommand, line);
    }
    error
}

/// Returns the flag that was meant by `key --endpoint` without a new storage.
fn find_local_endpoint(command_name: &str, matches: &ArgMatches) -> Option<Arguments> {
    if command_name != "key" || is_set(matches, "to") || is_set(matches, "bucket") {
        return None;
    }
    find_on_command_line(matches, &["endpoint"])?;

    let url = matches.get_one::<String>("endpoint")?;
    let mut flags = Flag::LOCAL_ENDPOINT.with(url);
    flags.redact(&redact_url_credentials);
    Some(flags)
}

fn add_usage(error: clap::Error, program: &mut Command, command_name: &str) -> clap::Error {
    // Building adds the program's name to the usage of each command.
    program.build();
    error.format(
        program
            .find_subcommand_mut(command_name)
            .expect("clap matched this command"),
    )
}

/// Turns `--cluster -/NAME` into `--cluster=-/NAME`. Reports write an unknown namespace as `-`,
/// which looks like a flag.
fn attach_cluster_names(args: impl Iterator<Item = OsString>) -> Vec<OsString> {
    let mut attached: Vec<OsString> = Vec::new();
    for arg in args {
        match attached.last_mut() {
            Some(flag)
                if (flag == "--cluster" || flag == "--exclude")
                    && arg.as_encoded_bytes().starts_with(b"-/") =>
            {
                flag.push("=");
                flag.push(arg);
            }
            _ => attached.push(arg),
        }
    }

    attached
}

/// Fills in the fields that depend on several flags, or on where a value came from.
fn resolve_flags(command: &mut CommandArgs, matches: &ArgMatches) -> Result<(), clap::Error> {
    match command {
        CommandArgs::Plan(args) => resolve_plan(args, matches),
        CommandArgs::Propose(args) => resolve_propose(args, matches),
        CommandArgs::Backups(args) => {
            args.flag_without_context = find_flag_without_context(matches, &["copy_to"]);
        }
        CommandArgs::Key(args) => {
            args.flag_without_context =
                find_flag_without_context(matches, &["revoke", "read_secrets"]);
        }
        CommandArgs::Status(args) => {
            // Pipelines set the variables for other commands, and may create the files later.
            let is_typed = |flag| is_on_command_line(matches, flag);
            let keys = &mut args.keys;
            keys.are_files_from_variables = !is_typed("credentials") && !is_typed("ca_file");
        }
        CommandArgs::Verify(args) if args.live.read_secrets => {
            args.live.secrets = VerifySecretsArg::Values;
        }
        CommandArgs::Diagnose(args) => {
            resolve_evidence(args, matches);
            if let Some(flag) = find_unused_probe_flag(args, matches) {
                return Err(missing_flag_error(flag, "probe"));
            }
        }
        _ => {}
    }

    Ok(())
}

fn resolve_plan(args: &mut PlanArgs, matches: &ArgMatches) {
    // `LEEWARD_CONTEXT` alone does not make `plan` contact an API server. Pipelines set it for
    // other commands, and rely on `plan` working offline.
    let uses_api_server =
        args.direct || args.manual || find_on_command_line(matches, SERVER_FLAGS).is_some();
    if uses_api_server && args.api_server.is_explicit() {
        args.recovery.incident.api_server = Some(args.api_server.clone());
    }
    ignore_foreign_key_variables(&mut args.recovery, matches);
}

/// Ignores the variables for keys where they would stop a recovery that works without them.
/// Pipelines set them for other commands, which also accept `STORAGE=FILE` or create the file.
fn ignore_foreign_key_variables(args: &mut RecoveryArgs, matches: &ArgMatches) {
    let is_typed = |flag| find_on_command_line(matches, &[flag]).is_some();
    let RecoveryArgs { keys, incident, .. } = args;

    // The variable holds the keys of the target, and these stages read another server.
    let reads_other_server = matches!(incident.stage, Stage::Failback | Stage::Cleanup);
    keys.credentials
        .take_if(|file| !is_typed("credentials") && (reads_other_server || !file.exists()));
    keys.ca_file
        .take_if(|file| !is_typed("ca_file") && !file.exists());

    let names_backup = incident.confirmed_backup.is_some() || !incident.verdict.is_empty();
    let is_offline = names_backup && incident.api_server.is_none();
    keys.read_secrets &= is_typed("read_secrets") || !is_offline;
}

fn resolve_propose(args: &mut ProposeArgs, matches: &ArgMatches) {
    let pull = &args.pull;
    let incident = &mut args.recovery.incident;
    let api_server = ApiServerArgs {
        context: pull.context.clone(),
        kubeconfig: pull.kubeconfig.clone(),
    };
    incident.api_server = api_server.is_explicit().then_some(api_server);
    // `--pr` and `--push-to` imply `--push`.
    args.push.push |= pull.pr || args.push.push_to.is_some();
    ignore_foreign_key_variables(&mut args.recovery, matches);
}

/// Returns the first of `flags` that is on the command line, unless an API server is selected.
fn find_flag_without_context(matches: &ArgMatches, flags: &[&'static str]) -> Option<String> {
    if SERVER_FLAGS.iter().any(|flag| is_set(matches, flag)) {
        return None;
    }
    find_on_command_line(matches, flags).map(long_name)
}

/// Adds the file operands to `--log`. Evidence on the command line overrides the variables for logs
/// and the API server.
fn resolve_evidence(args: &mut DiagnoseArgs, matches: &ArgMatches) {
    let evidence = &mut args.evidence;
    if !evidence.files.is_empty() && !is_on_command_line(matches, "log") {
        // These logs came from `LEEWARD_LOG`.
        evidence.log.clear();
    }
    evidence.log.append(&mut evidence.files);

    let has_evidence_on_command_line =
        find_on_command_line(matches, &["files", "log", "evidence", "probe"]).is_some();
    if has_evidence_on_command_line && find_on_command_line(matches, SERVER_FLAGS).is_none() {
        args.live.api_server = ApiServerArgs::default();
    }
}

/// Returns a flag on the command line that configures a probe which will not run.
fn find_unused_probe_flag(args: &DiagnoseArgs, matches: &ArgMatches) -> Option<&'static str> {
    // `--cluster` implies a probe of its storages, unless logs or saved evidence are given too.
    let has_only_cluster = !args.subject.cluster.is_empty()
        && args.evidence.log.is_empty()
        && args.evidence.evidence.is_empty();
    let sends_requests = args.probe.probe.is_some()
        || has_only_cluster
        || find_on_command_line(matches, SERVER_FLAGS).is_some();
    let is_probe_without_url = args.probe.probe.as_deref() == Some("");

    let mut unused_flags = Vec::new();
    if is_probe_without_url {
        // The storages' own settings supply the region and the TLS mode.
        unused_flags.extend(["region", "no_verify_tls"]);
    }
    // Without any evidence, the contexts in `leeward.yaml` are read.
    let has_files = !args.evidence.log.is_empty() || !args.evidence.evidence.is_empty();
    if !sends_requests && has_files {
        unused_flags.push("timeout");
    }
    if !sends_requests || args.probe.no_probe {
        unused_flags.extend(["ca_file", "credentials", "write_probe"]);
    }

    find_on_command_line(matches, &unused_flags)
}
