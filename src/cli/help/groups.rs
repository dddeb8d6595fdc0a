//! The top-level help, which groups the commands and says where to start.

use clap::Command;

/// Each heading with its commands, in the order in which they are used.
const GROUPS: [(&str, &[&str]); 4] = [
    (
        "Every day",
        &["advance", "check", "drill", "status", "backups"],
    ),
    (
        "By hand",
        &[
            "diagnose", "plan", "propose", "preview", "verify", "withdraw", "key",
        ],
    ),
    ("Setup", &["demo", "init", "rbac"]),
    ("Tools", &["build", "schema", "completions", "man"]),
];

const WHERE_TO_START: &str = "\
If backups fail now, run `leeward diagnose --context NAME` in a clone of your
GitOps repository, and then each command after `Next:`. That needs no set-up.
A recovery is an overlay: a Kustomize patch that you merge by pull request.
It selects a new key, a second storage, or a buffer: volumes in the cluster.";

const FURTHER_HELP: &str = "\
`leeward demo` shows a whole outage, and `leeward init` sets up scheduled jobs.
Add -h to a command for its usual flags and examples, or --help for all flags.";

/// An extension trait, because clap's derive attributes can only call methods.
pub(in crate::cli) trait CommandGroups {
    /// Replaces clap's list of commands, which can have only one heading.
    fn group_commands(self) -> Self;
}

impl CommandGroups for Command {
    fn group_commands(self) -> Self {
        let header = self.get_styles().get_header();
        let groups = GROUPS.map(|(heading, names)| {
            format!(
                "{header}{heading}:{header:#}\n{}",
                format_commands(&self, names)
            )
        });
        let sections = [
            "{about}",
            WHERE_TO_START,
            "{usage-heading} {usage}",
            &groups.join("\n\n"),
            &format!("{header}Options:{header:#}\n{{options}}{{after-help}}"),
        ];

        self.help_template(sections.join("\n\n"))
            .after_help(FURTHER_HELP)
    }
}

fn format_commands(program: &Command, names: &[&str]) -> String {
    let literal = program.get_styles().get_literal();
    let width = program
        .get_subcommands()
        .map(|command| command.get_name().len())
        .max()
        .unwrap_or_default();

    let lines: Vec<String> = names
        .iter()
        .filter_map(|name| {
            let about = program.find_subcommand(name)?.get_about()?;
            Some(format!("  {literal}{name:width$}{literal:#}  {about}"))
        })
        .collect();
    lines.join("\n")
}
