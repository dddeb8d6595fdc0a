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
Start with `leeward demo`, then run `leeward init` in your GitOps repository.
If backups are failing now, run `leeward advance`. Without any setup,
`leeward diagnose --context NAME` finds the cause.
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
            "{usage-heading} {usage}",
            &groups.join("\n\n"),
            &format!("{header}Options:{header:#}\n{{options}}{{after-help}}"),
        ];

        self.help_template(sections.join("\n\n"))
            .after_help(WHERE_TO_START)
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
