//! Flags that go together or not, checked after parsing: a typed flag beats the environment, and a variable that has
//! nothing to add to the typed flags is as if it were not set. clap's own rules cannot tell the two apart.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgMatches, Command, CommandFactory as _, FromArgMatches as _};

use super::{Cli, ClusterArgs, RecoveryArgs, Verb};
use crate::model::incident::Stage;

/// Verbs, and two flags of theirs that contradict each other.
const CONFLICTS: [(&[&str], &str, &str); 14] = [
    (&["plan", "propose"], "all", "cluster"),
    (&["plan", "propose"], "size", "endpoint"),
    (&["propose"], "sign", "no_sign"),
    (&["propose"], "push_to", "pr"),
    (&["preview"], "live", "context"),
    (&["preview"], "live", "kubeconfig"),
    (&["preview"], "live", "dry_run"),
    (&["diagnose"], "ca_file", "no_verify_tls"),
    (&["diagnose"], "probe", "no_probe"),
    (&["verify"], "test_backup", "backup"),
    (&["key"], "to", "storage"),
    (&["key"], "revoke", "to"),
    (&["key"], "revoke", "cluster"),
    (&["key"], "revoke", "expires"),
];

/// Verbs, their flags, and the flags of which they need one. The error names the first of those.
const NEEDS: [(&[&str], &[&str], &[&str]); 13] = [
    (&["plan"], &["controller_context"], &["direct"]),
    (&["plan", "propose"], &["endpoint"], &["bucket"]),
    (&["plan", "propose"], &["endpoint"], &["credentials_secret"]),
    (&["plan", "propose"], &["bucket", "region", "prefix", "ca_secret"], &["endpoint"]),
    (&["plan", "propose"], &["storage_class"], &["size"]),
    (&["propose"], &["label", "reviewer", "draft", "reopen", "forge", "live"], &["pr"]),
    (&["propose"], &["remote"], &["push", "pr", "push_to"]),
    (&["preview", "verify"], &["pull_request", "forge", "remote"], &["comment"]),
    (&["verify"], &["storage"], &["test_backup"]),
    (&["diagnose"], &["region", "no_verify_tls"], &["probe"]),
    (&["key"], &["bucket"], &["to"]),
    (&["key"], &["bucket"], &["endpoint"]),
    (&["key"], &["prefix", "region"], &["bucket"]),
];

/// What is wrong with a combination.
type Fault = (ErrorKind, String);

/// Returns the first of `flags` that was typed, unless another flag selects an API server.
fn find_flag_without_context(matches: &ArgMatches, flags: &[&'static str]) -> Option<String> {
    let has_context = is_set(matches, "context") || is_set(matches, "kubeconfig");
    typed(matches, flags).filter(|_| !has_context).map(shown)
}

/// Turns `--cluster -/NAME` into `--cluster=-/NAME`. Reports write an unknown namespace as `-`, which clap takes for a flag.
fn attach_cluster_names(words: impl Iterator<Item = OsString>) -> Vec<OsString> {
    let mut attached: Vec<OsString> = Vec::new();
    for word in words {
        match attached.last_mut() {
            Some(flag)
                if (flag == "--cluster" || flag == "--exclude") && word.as_encoded_bytes().starts_with(b"-/") =>
            {
                flag.push("=");
                flag.push(word);
            }
            _ => attached.push(word),
        }
    }
    attached
}

impl Cli {
    /// Returns the command line as typed, with the variables that it leaves room for.
    ///
    /// # Errors
    /// Returns what clap says: a usage error, or the help that was asked for.
    pub fn read(words: impl IntoIterator<Item = impl Into<OsString>>) -> Result<Self, clap::Error> {
        Self::of(Self::command(), attach_cluster_names(words.into_iter().map(Into::into)))
    }

    /// Returns a command line without a verb, which asks for the overview; none if something else is wrong with it.
    pub fn overview(words: impl IntoIterator<Item = impl Into<OsString>>, error: &clap::Error) -> Option<Self> {
        let lacks_verb = [ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand, ErrorKind::MissingSubcommand];
        lacks_verb.contains(&error.kind()).then_some(())?;
        let mut cli = Self::read(words.into_iter().map(Into::into).chain([OsString::from("status")])).ok()?;
        if let Verb::Status(args) = cli.verb {
            cli.verb = Verb::Overview(args);
        }
        Some(cli)
    }

    /// Returns the flags of a recovery, to fill in what a person picked.
    pub fn recovery(&mut self) -> Option<&mut RecoveryArgs> {
        match &mut self.verb {
            Verb::Plan(args) => Some(&mut args.recovery),
            Verb::Propose(args) => Some(&mut args.recovery),
            _ => None,
        }
    }

    /// Returns a command line that no variable has a part in.
    pub(crate) fn without_variables(words: &[&str]) -> Result<Self, clap::Error> {
        let unset = |command: Command| command.mut_args(|arg| arg.env(clap::builder::Resettable::Reset));
        Self::of(unset(Self::command()).mut_subcommands(unset), words.iter().map(OsString::from).collect())
    }

    /// Parses by a command, again without each variable that gives way.
    fn of(mut command: Command, words: Vec<OsString>) -> Result<Self, clap::Error> {
        let matches = command.clone().try_get_matches_from(&words)?;
        let mut cli = Self::from_arg_matches(&matches).map_err(|error| error.format(&mut command))?;
        let Some((verb, matches)) = matches.subcommand() else { return Ok(cli) };
        let gives_way = variable_that_gives_way(verb, matches);
        match gives_way.and_then(|name| if name.is_some() { Ok(name) } else { cli.combine(matches).map(|()| None) }) {
            Ok(None) => Ok(cli),
            Ok(Some(name)) => {
                let unset = |verb: Command| verb.mut_arg(name, |arg| arg.env(clap::builder::Resettable::Reset));
                Self::of(command.mut_subcommand(verb, unset), words)
            }
            Err((kind, text)) => {
                // The usage then names the program too.
                command.build();
                let command = command.find_subcommand_mut(verb).expect("clap found it");
                Err(command.error(kind, text))
            }
        }
    }

    /// Combines what no table says.
    fn combine(&mut self, matches: &ArgMatches) -> Result<(), Fault> {
        match &mut self.verb {
            Verb::Plan(args) => {
                // Pipelines set `LEEWARD_CONTEXT` for other commands, and rely on `plan` working without a cluster.
                let uses_cluster = args.direct || typed(matches, &["context", "kubeconfig"]).is_some();
                args.recovery.incident.look = Some(args.live.clone()).filter(|live| uses_cluster && live.is_named());
                Ok(())
            }
            Verb::Propose(args) => {
                let pull = &args.pull;
                let incident = &mut args.recovery.incident;
                // A backup that proves the target is looked for there: in stage resume, or if the target failed before.
                let look = ClusterArgs { context: pull.context.clone(), kubeconfig: pull.kubeconfig.clone() };
                incident.look = Some(look).filter(ClusterArgs::is_named);
                let cluster = typed(matches, &["context", "kubeconfig"]);
                if let Some(flag) = cluster.filter(|_| !pull.pr && incident.stage == Stage::Protect) {
                    return Err(missing_flag(flag, "pr"));
                }
                args.push.push |= pull.pr || args.push.push_to.is_some();
                Ok(())
            }
            Verb::Backups(args) => {
                args.flag_without_context = find_flag_without_context(matches, &["copy_to"]);
                Ok(())
            }
            Verb::Key(args) => {
                args.flag_without_context = find_flag_without_context(matches, &["revoke", "read_secrets"]);
                Ok(())
            }
            Verb::Diagnose(args) => {
                let files = std::mem::take(&mut args.evidence.files);
                if !files.is_empty() && typed(matches, &["log"]).is_none() {
                    args.evidence.log.clear();
                }
                args.evidence.log.extend(files);
                let is_cluster_named = typed(matches, &["context", "kubeconfig"]).is_some();
                if !is_cluster_named && typed(matches, &["files", "log", "evidence", "probe"]).is_some() {
                    args.live.cluster = ClusterArgs::default();
                }
                let probe = &args.probe;
                let evidence = &args.evidence;
                if probe.probe.as_deref() == Some("")
                    && let Some(flag) = typed(matches, &["region", "no_verify_tls"])
                {
                    return Err(missing_flag(flag, "probe"));
                }
                // `--cluster` alone probes the storages of the cluster. Beside a log or saved evidence it does not.
                let is_alone =
                    !args.subject.cluster.is_empty() && evidence.log.is_empty() && evidence.evidence.is_empty();
                let is_possible = probe.probe.is_some() || is_alone || is_cluster_named;
                let flag = typed(matches, &["timeout"]).filter(|_| !is_possible);
                let asking = || typed(matches, &["ca_file", "credentials", "write_probe"]);
                match flag.or_else(|| asking().filter(|_| !is_possible || probe.no_probe)) {
                    Some(flag) => Err(missing_flag(flag, "probe")),
                    None => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }
}

/// Returns a flag that only the environment has set and that gives way to the others, by the tables.
fn variable_that_gives_way(verb: &str, matches: &ArgMatches) -> Result<Option<&'static str>, Fault> {
    let is_typed = |flag: &str| matches.value_source(flag) == Some(ValueSource::CommandLine);
    let own = |verbs: &[&str]| verbs.contains(&verb);
    for (_, first, second) in CONFLICTS.iter().filter(|(verbs, ..)| own(verbs)) {
        if !is_set(matches, first) || !is_set(matches, second) {
            continue;
        }
        match (is_typed(first), is_typed(second)) {
            (true, false) => return Ok(Some(second)),
            (false, true) => return Ok(Some(first)),
            _ => {
                let text = format!("the argument '{}' cannot be used with '{}'", shown(first), shown(second));
                return Err((ErrorKind::ArgumentConflict, text));
            }
        }
    }
    for (_, flags, needed) in NEEDS.iter().filter(|(verbs, ..)| own(verbs)) {
        if needed.iter().any(|flag| is_set(matches, flag)) {
            continue;
        }
        // A place of the environment is meant if no other target is named.
        let is_meant = flags == &["endpoint"] && is_set(matches, "endpoint") && !is_set(matches, "to");
        if let Some(flag) = typed(matches, flags).or(is_meant.then_some("endpoint")) {
            return Err(missing_flag(flag, needed[0]));
        }
        let half = flags.iter().copied().find(|flag| is_set(matches, flag));
        if half.is_some() && ["bucket", "credentials_secret", "endpoint", "size"].contains(&needed[0]) {
            return Ok(half);
        }
    }
    Ok(None)
}

/// Returns whether a flag has a value that says something.
fn is_set(matches: &ArgMatches, flag: &str) -> bool {
    let is_given = matches.value_source(flag).is_some_and(|source| source != ValueSource::DefaultValue);
    let is_off = matches.try_get_one::<bool>(flag).is_ok_and(|value| value == Some(&false));
    let says_none = || flag == "dry_run" && matches.get_raw(flag).is_some_and(|mut raw| raw.any(|raw| raw == "none"));
    is_given && !is_off && !says_none()
}

/// Returns the first of some flags that was typed.
fn typed(matches: &ArgMatches, flags: &[&'static str]) -> Option<&'static str> {
    flags.iter().copied().find(|flag| matches.value_source(flag) == Some(ValueSource::CommandLine))
}

/// Returns the fault of a flag that needs another.
fn missing_flag(flag: &str, needed: &str) -> Fault {
    let text = format!("the argument '{}' needs '{}'", shown(flag), shown(needed));
    (ErrorKind::MissingRequiredArgument, text)
}

/// Returns a flag as it is typed.
fn shown(flag: &str) -> String {
    format!("--{}", flag.replace('_', "-"))
}
