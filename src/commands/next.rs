//! The command to type next, with the flags of this run, quoted for a shell.

use std::path::Path;
use std::sync::LazyLock;

use clap::CommandFactory as _;
use serde::Serialize;
use serde_json::Value;

use crate::cli::{Cli, ClusterArgs, IncidentArgs, ProposeArgs, RecoveryArgs};
use crate::model::incident::Stage;
use crate::model::shell::{git_in, quoted};
use crate::redact::{self, masked_lines};

/// All verbs with their flags. Putting them together takes longer than most of what a run does, so it is done once.
static VERBS: LazyLock<clap::Command> = LazyLock::new(Cli::command);

/// A command being put together.
#[derive(Clone)]
pub(super) struct Command(Vec<String>);

impl Command {
    /// Returns `leeward VERB`.
    pub(super) fn new(verb: &str) -> Self {
        Self(vec!["leeward".to_owned(), verb.to_owned()])
    }

    /// Returns `leeward VERB` with the flags of a recovery; clusters and stage are left to the caller.
    pub(super) fn of(verb: &str, args: &RecoveryArgs) -> Self {
        let reason = args.incident.reason.as_deref().map(one_line);
        let mut command = Self::new(verb);
        command.typed(&args.repository, &["timeout"]).typed(&args.selection, &["cluster", "all", "exclude"]);
        command.typed(&args.target, &[]);
        command.typed(&IncidentArgs { reason, ..args.incident.clone() }, &["stage", "confirmed_backup", "verdict"]);
        command
    }

    /// Adds the clusters as this run selected them. All on the failed storage are the default, unless an incident is named.
    pub(super) fn selected(&mut self, args: &RecoveryArgs) -> &mut Self {
        let all = if args.incident.incident.is_some() { "" } else { "all" };
        self.typed(&args.selection, &["storage", "only_storage", "operator_version", all])
    }

    /// Adds the stage and what confirms it, as this run had them.
    pub(super) fn staged(&mut self, args: &RecoveryArgs) -> &mut Self {
        self.typed(&args.incident, &["action", "incident", "reason", "diagnosis", "activation"]);
        match &args.incident.look {
            Some(look) if args.incident.stage != Stage::Protect => self.cluster(look),
            _ => self,
        }
    }

    /// Adds the flags of this run that the verb has too, but some.
    pub(super) fn typed(&mut self, args: &impl Serialize, but: &[&str]) -> &mut Self {
        let flags = typed(&self.0[1], args, but);
        self.0.extend(flags);
        self
    }

    /// Adds the repository and the base, as a run had them.
    pub(super) fn place(&mut self, repo: &Path, base: Option<&String>) -> &mut Self {
        self.path("--repo", Some(repo).filter(|repo| *repo != Path::new("."))).flag("--base", base)
    }

    /// Adds the way to the API server.
    pub(super) fn cluster(&mut self, args: &ClusterArgs) -> &mut Self {
        self.flag("--context", args.context.as_ref()).path("--kubeconfig", args.kubeconfig.as_ref())
    }

    /// Adds a flag that has a value.
    pub(super) fn flag(&mut self, flag: &str, value: Option<&(impl ToString + ?Sized)>) -> &mut Self {
        self.0.extend(value.into_iter().flat_map(|value| [flag.to_owned(), quoted(&value.to_string())]));
        self
    }

    /// Adds a flag that names a file or a folder.
    pub(super) fn path(&mut self, flag: &str, value: Option<&(impl AsRef<Path> + ?Sized)>) -> &mut Self {
        self.flag(flag, value.map(|path| path.as_ref().display().to_string()).as_ref())
    }

    /// Adds a word that is not a flag.
    pub(super) fn operand(&mut self, text: &str) -> &mut Self {
        self.0.push(quoted(text));
        self
    }

    /// Adds a flag without a value.
    pub(super) fn switch(&mut self, flag: &str, is_set: bool) -> &mut Self {
        self.0.extend(is_set.then(|| flag.to_owned()));
        self
    }

    /// Returns the command as one line.
    pub(super) fn line(&self) -> String {
        redact::text(&self.0.join(" "))
    }
}

/// Returns the flags of a run that a verb has too, but some and those that say their default. Each field is a flag.
pub(super) fn typed(verb: &str, args: &impl Serialize, but: &[&str]) -> Vec<String> {
    // A path that is not UTF-8 cannot be shown. No flag may go missing, so a person has to fill them in.
    let Ok(typed) = serde_json::to_value(args) else { return vec!["...".to_owned()] };
    let own = VERBS.find_subcommand(verb).into_iter().flat_map(clap::Command::get_arguments);
    let mut words = Vec::new();
    for arg in own.filter(|arg| !but.contains(&arg.get_id().as_str())) {
        let flag = format!("--{}", arg.get_long().unwrap_or_default());
        let value = &typed[arg.get_id().as_str()];
        for value in value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice) {
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            match value {
                Value::Null | Value::Bool(false) => {}
                Value::Bool(true) => words.push(flag.clone()),
                _ if arg.get_default_values().iter().any(|default| *default == *text) => {}
                _ => words.extend([flag.clone(), quoted(&text)]),
            }
        }
    }
    words
}

/// Returns the command that pushes a branch, or shows it if there is no remote.
pub(super) fn publish(repo: &Path, remotes: &[String], base: &str, branch: &str) -> String {
    let git = git_in(repo);
    let of_base = |remote: &&String| base.strip_prefix(remote.as_str()).is_some_and(|rest| rest.starts_with('/'));
    let origin = |remote: &&String| *remote == "origin";
    match remotes.iter().find(of_base).or_else(|| remotes.iter().find(origin)).or(remotes.first()) {
        Some(remote) => format!("{git} push -u {} {}", quoted(remote), quoted(branch)),
        None => format!("{git} show {}", quoted(branch)),
    }
}

/// Returns the command that previews a branch, with the live side that this run was given.
pub(super) fn previewed(args: &ProposeArgs, branch: &str) -> String {
    let mut command = Command::new("preview");
    let repository = &args.recovery.repository;
    command.place(&repository.repo, repository.base.as_ref()).flag("--head", Some(branch));
    for path in &args.pull.live {
        command.path("--live", Some(path));
    }
    if let Some(look) = &args.recovery.incident.look {
        command.cluster(look);
    }
    command.line()
}

/// Returns a text on one line and without what could be a secret.
pub(super) fn one_line(text: &str) -> String {
    masked_lines(text).replace(char::is_control, " ").split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn publishes_where_the_base_came_from() {
        let of = |repo: &str, remotes: &[&str], base: &str| {
            let remotes: Vec<String> = remotes.iter().map(|remote| (*remote).to_owned()).collect();
            publish(Path::new(repo), &remotes, base, "leeward/x/protect")
        };
        assert_eq!(of(".", &["origin"], "main"), "git push -u origin leeward/x/protect");
        assert_eq!(of("/a b", &["fork", "up"], "up/main"), "git -C '/a b' push -u up leeward/x/protect");
        assert_eq!(of(".", &["a", "origin"], "main"), "git push -u origin leeward/x/protect");
        assert_eq!(of("r", &[], "main"), "git -C r show leeward/x/protect");
    }
}
