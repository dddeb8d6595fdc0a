//! Completion in a shell. The script of `leeward completions` asks leeward itself what fits: verbs, flags, and the names that the
//! Git repository around the current folder knows. Must only read, and must stay silent if anything fails.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use clap::{Command, CommandFactory as _};
use clap_complete::env::{CompleteEnv, Shells};
use clap_complete::{ArgValueCandidates, CompletionCandidate, Shell};

use crate::builder::Choice;
use crate::cli::{BuilderArgs, Cli};
use crate::discovery;
use crate::git::{Repository, Tree};
use crate::model::cluster::Cluster;
use crate::model::shell::quoted;
use crate::workflow::recovery::config_in;
use crate::workflow::roots::{builder, clusters_of};

/// The variable by which the script asks.
const VARIABLE: &str = "LEEWARD_COMPLETE";
/// How long a person waits for names.
const PATIENCE: Duration = Duration::from_secs(2);

/// Answers the script of a shell; returns whether it asked.
pub fn complete() -> bool {
    let here = std::env::current_dir().ok();
    // An error is none to show: it would appear in the line that is being typed.
    CompleteEnv::with_factory(command).var(VARIABLE).try_complete(std::env::args_os(), here.as_deref()).unwrap_or(true)
}

/// Returns the script for a shell. It runs the program by the name or path that was typed.
pub(super) fn script(shell: Shell) -> anyhow::Result<String> {
    let typed = std::env::args_os().next().unwrap_or_default();
    let path = Path::new(&typed);
    let program = if path.components().count() > 1 { std::env::current_dir()?.join(path) } else { path.to_owned() };
    let mut script = Vec::new();
    if let Some(shell) = Shells::builtins().completer(&shell.to_string()) {
        shell.write_registration(VARIABLE, "leeward", "leeward", &program.to_string_lossy(), &mut script)?;
    }
    Ok(String::from_utf8(script)?)
}

/// Returns the command line, with the names of the repository for the flags that take them.
fn command() -> Command {
    Cli::command().mut_subcommands(|verb| {
        verb.mut_args(|arg| {
            let names: fn(&Repository) -> anyhow::Result<BTreeSet<String>> = match arg.get_id().as_str() {
                "cluster" | "exclude" => clusters,
                "storage" => storages,
                "to" | "copy_to" => targets,
                "incident" => incidents,
                _ => return arg,
            };
            arg.add(ArgValueCandidates::new(move || candidates(names)))
        })
    })
}

/// Returns the names that can be typed without quotes. Others could run as commands.
fn candidates(names: fn(&Repository) -> anyhow::Result<BTreeSet<String>>) -> Vec<CompletionCandidate> {
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || sender.send(Repository::open(Path::new(".")).and_then(|here| names(&here))));
    let names = receiver.recv_timeout(PATIENCE).ok().and_then(Result::ok).unwrap_or_default();
    names.into_iter().filter(|name| quoted(name) == *name).map(CompletionCandidate::new).collect()
}

/// Returns the clusters of the folders that can be built.
fn built(tree: &Tree<'_>) -> anyhow::Result<Vec<Cluster>> {
    let builder = builder(&BuilderArgs { builder: Choice::Builtin, timeout: PATIENCE.as_secs() });
    let roots = discovery::survey(tree, &tree.walk()?, &tree.remote_addresses()?)?.roots;
    Ok(roots.iter().filter_map(|root| clusters_of(tree, root, &builder).ok()).flatten().collect())
}

fn clusters(repository: &Repository) -> anyhow::Result<BTreeSet<String>> {
    let clusters = built(&repository.tree(&repository.base(None)?.commit)?)?;
    let is_unique = |name: &str| clusters.iter().filter(|other| other.id.short() == name).count() == 1;
    let name = |cluster: &Cluster| Some(cluster.id.short()).filter(|name| is_unique(name));
    Ok(clusters.iter().map(|cluster| name(cluster).unwrap_or_else(|| cluster.id.to_string())).collect())
}

fn storages(repository: &Repository) -> anyhow::Result<BTreeSet<String>> {
    let clusters = built(&repository.tree(&repository.base(None)?.commit)?)?;
    Ok(clusters.iter().flat_map(|cluster| cluster.backup.storages.keys().cloned()).collect())
}

fn targets(repository: &Repository) -> anyhow::Result<BTreeSet<String>> {
    let config = config_in(&repository.tree(&repository.base(None)?.commit)?)?.unwrap_or_default();
    let own = config.clusters.values().flat_map(|entry| entry.targets.keys());
    Ok(config.targets.keys().chain(own).cloned().collect())
}

fn incidents(repository: &Repository) -> anyhow::Result<BTreeSet<String>> {
    let branches = repository.leeward_branches()?;
    let proposed = branches.iter().filter_map(|(name, _)| name.split('/').nth(1).map(str::to_owned));
    let tree = repository.tree(&repository.base(None)?.commit)?;
    let merged = discovery::incidents(&tree, &tree.walk()?)?;
    Ok(merged.iter().filter_map(|file| Some(file.read().ok()?.id)).chain(proposed).collect())
}
