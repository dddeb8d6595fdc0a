//! Shell completion. The script that `leeward completions` prints calls leeward again to get the
//! candidates: commands, flags, and names from the current Git repository.
//!
//! Errors are ignored, because they would be printed into the line that the user is typing.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use clap::{Command, CommandFactory as _};
use clap_complete::env::{CompleteEnv, Shells};
use clap_complete::{ArgValueCandidates, CompletionCandidate, Shell};
use leeward_adapters::builder::BuilderChoice;
use leeward_core::suggestion::quoted;

use crate::cli::CommandLine;
use crate::state::{BuildOptions, Deployment, RepositoryOptions, Workspace};
use crate::workflow::completion;

/// The script sets this variable to request candidates.
const REQUEST_VARIABLE: &str = "LEEWARD_COMPLETE";
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

type NameLookup = fn(&Deployment) -> anyhow::Result<BTreeSet<String>>;

/// Prints the candidates if the completion script started this process, and returns whether it did.
pub(crate) fn complete() -> bool {
    let current_dir = std::env::current_dir().ok();
    // An error can only come from a completion request, so it counts as handled.
    CompleteEnv::with_factory(command_with_candidates)
        .var(REQUEST_VARIABLE)
        .try_complete(std::env::args_os(), current_dir.as_deref())
        .unwrap_or(true)
}

/// Returns the completion script. It calls leeward by the name or path that started this process.
pub(super) fn script(shell: Shell) -> anyhow::Result<String> {
    let invoked_as = std::env::args_os().next().unwrap_or_default();
    let path = Path::new(&invoked_as);
    // A relative path must keep working from other folders. A bare name is looked up in `PATH`.
    let program = if path.components().count() > 1 {
        std::env::current_dir()?.join(path)
    } else {
        path.to_owned()
    };
    let mut script = Vec::new();

    if let Some(completer) = Shells::builtins().completer(&shell.to_string()) {
        let script_name = "leeward";
        let completed_command = "leeward";
        completer.write_registration(
            REQUEST_VARIABLE,
            script_name,
            completed_command,
            &program.to_string_lossy(),
            &mut script,
        )?;
    }

    Ok(String::from_utf8(script)?)
}

/// Returns the command line definition, in which flags that take a name look it up in Git.
fn command_with_candidates() -> Command {
    CommandLine::command().mut_subcommands(|command| {
        command.mut_args(|arg| {
            let lookup: NameLookup = match arg.get_id().as_str() {
                "cluster" | "exclude" => completion::cluster_names,
                "storage" => completion::storage_names,
                "to" | "copy_to" => completion::target_names,
                "incident" => completion::incident_ids,
                _ => return arg,
            };
            arg.add(ArgValueCandidates::new(move || candidates(lookup)))
        })
    })
}

/// Returns only the names that need no quotes, because the shell could execute parts of the others.
fn candidates(lookup: NameLookup) -> Vec<CompletionCandidate> {
    // Use a thread, so that a slow repository cannot block the shell beyond the timeout.
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        let build = BuildOptions {
            choice: BuilderChoice::Builtin,
            ..BuildOptions::default()
        };
        let workspace = Workspace::new(&RepositoryOptions::default(), build);
        sender.send(workspace.base().and_then(|base| lookup(base)))
    });

    let names = receiver
        .recv_timeout(LOOKUP_TIMEOUT)
        .ok()
        .and_then(Result::ok)
        .unwrap_or_default();
    names
        .into_iter()
        .filter(|name| quoted(name) == *name)
        .map(CompletionCandidate::new)
        .collect()
}
