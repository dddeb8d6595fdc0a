//! Lays out the help pages. `-h` shows up to five main flags and two examples, and `--help` shows
//! all flags.

use clap::builder::Resettable;
use clap::{Arg, Command};

/// The display order of the first flag that only `--help` shows. Lower numbers are left for the
/// main flags.
const FIRST_DETAIL_ORDER: usize = 10;

struct ShortHelp {
    command: &'static str,
    /// The argument ids of the main flags, in display order.
    flags: &'static [&'static str],
    /// Pairs of a command line and its description.
    examples: &'static [(&'static str, &'static str)],
}

const SHORT_HELP: [ShortHelp; 16] = [
    ShortHelp {
        command: "advance",
        flags: &["dry_run", "wait", "context", "read_secrets"],
        examples: &[
            ("leeward advance", "safe to run every five minutes"),
            ("leeward advance --dry-run", "only say what it would do"),
        ],
    },
    ShortHelp {
        command: "check",
        flags: &[
            "context",
            "cluster",
            "read_secrets",
            "write_probe",
            "git_only",
        ],
        examples: &[
            ("leeward check", "only reads; run it daily"),
            ("leeward check --format html", "a page with timelines"),
        ],
    },
    ShortHelp {
        command: "init",
        flags: &["ci", "release_url", "cronjob", "context"],
        examples: &[
            ("leeward init", "only leeward.yaml"),
            ("leeward init --ci github", "with the whole pipeline"),
        ],
    },
    ShortHelp {
        command: "rbac",
        flags: &["script", "context", "account"],
        examples: &[
            (
                "leeward rbac --script | sh",
                "set up every site, and the secrets of the pipeline",
            ),
            (
                "leeward rbac --context prod-a",
                "the manifests for one site",
            ),
        ],
    },
    ShortHelp {
        command: "demo",
        flags: &["dir"],
        examples: &[
            ("leeward demo", "in a temporary folder"),
            (
                "leeward demo --dir /tmp/demo",
                "in a folder of your own, to try more",
            ),
        ],
    },
    ShortHelp {
        command: "diagnose",
        flags: &["context", "cluster", "probe", "read_secrets", "write_probe"],
        examples: &[
            (
                "leeward diagnose --context prod-a --cluster pxc-a/cluster1",
                "from the cluster",
            ),
            ("leeward diagnose backup.log", "from a saved log"),
        ],
    },
    ShortHelp {
        command: "plan",
        flags: &["storage", "to", "cluster", "incident", "stage"],
        examples: &[
            (
                "leeward plan --storage minio-a --to minio-b",
                "move the backups",
            ),
            (
                "leeward plan --action rotate --storage minio-a --credentials-secret new-keys",
                "change the keys",
            ),
        ],
    },
    ShortHelp {
        command: "propose",
        flags: &["storage", "to", "incident", "stage", "pr"],
        examples: &[
            (
                "leeward propose --storage minio-a --to minio-b --pr",
                "move the backups",
            ),
            (
                "leeward propose --incident minio-a-1122 --stage resume --context prod-a --pr",
                "second stage",
            ),
        ],
    },
    ShortHelp {
        command: "preview",
        flags: &["head", "context", "live", "dry_run", "comment"],
        examples: &[
            (
                "leeward preview --head leeward/minio-a-1122/protect --context prod-a",
                "before merging",
            ),
            ("leeward preview --live objects.yaml", "no cluster access"),
        ],
    },
    ShortHelp {
        command: "verify",
        flags: &["incident", "cluster", "context", "test_backup", "timeout"],
        examples: &[
            (
                "leeward verify --context prod-a --secrets values --test-backup",
                "make a backup now",
            ),
            (
                "leeward verify --cluster pxc-a/cluster1 --context prod-a --timeout 0",
                "check once",
            ),
        ],
    },
    ShortHelp {
        command: "status",
        flags: &["context", "incident", "cluster", "pr", "lifecycle_days"],
        examples: &[
            ("leeward status", "from Git"),
            (
                "leeward status --context prod-a --pr",
                "with the cluster and the pull requests",
            ),
        ],
    },
    ShortHelp {
        command: "withdraw",
        flags: &["stage", "remote"],
        examples: &[
            (
                "leeward withdraw minio-a-1122",
                "the proposal that is not merged yet",
            ),
            (
                "leeward withdraw minio-a-1122 --stage resume",
                "the second stage alone",
            ),
        ],
    },
    ShortHelp {
        command: "backups",
        flags: &[
            "context",
            "cluster",
            "storage",
            "read_secrets",
            "verify",
            "url",
            "copy_to",
        ],
        examples: &[
            (
                "leeward backups --cluster pxc-a/cluster1 --context prod-a",
                "what storages hold",
            ),
            (
                "leeward backups --verify --read-secrets",
                "which backup to restore",
            ),
            (
                "leeward backups --copy-to minio-b --context prod-a",
                "the script to copy it",
            ),
        ],
    },
    ShortHelp {
        command: "key",
        flags: &[
            "storage",
            "credentials",
            "admin_credentials",
            "revoke",
            "context",
        ],
        examples: &[
            (
                "leeward key --storage minio-a --credentials ../new.env",
                "make or test a key",
            ),
            (
                "leeward key --storage minio-a --credentials ../new.env --revoke --context prod-a",
                "end the old one",
            ),
        ],
    },
    ShortHelp {
        command: "build",
        flags: &["base", "load_restrictor", "builder"],
        examples: &[
            ("leeward build clusters/prod-a", "from the folder"),
            ("leeward build clusters/prod-a --base main", "from a branch"),
        ],
    },
    ShortHelp {
        command: "completions",
        flags: &[],
        examples: &[
            ("source <(leeward completions bash)", "for ~/.bashrc"),
            (
                "leeward completions fish | source",
                "for ~/.config/fish/config.fish",
            ),
        ],
    },
];

/// Lists the main flags of a command first, hides the others from `-h`, and adds the examples.
pub(super) fn arrange(command: Command) -> Command {
    let Some(help) = SHORT_HELP
        .iter()
        .find(|help| help.command == command.get_name())
    else {
        return command;
    };

    command.after_help(format_examples(help)).mut_args(|arg| {
        if arg.is_positional() {
            return arg.help_heading(Resettable::Reset);
        }

        // Every flag has a variable with a predictable name, so the help does not list them.
        let arg = arg.hide_env(true);
        let detail_order = FIRST_DETAIL_ORDER + arg.get_display_order();
        // Resetting the heading moves a main flag into clap's default section, which comes first.
        match help.flags.iter().position(|flag| arg.get_id() == flag) {
            Some(position) => arg.display_order(position).help_heading(Resettable::Reset),
            None => arg.display_order(detail_order).hide_short_help(true),
        }
    })
}

/// Replaces the help of the shared `--context` flag in one command. `-h` shows only the first
/// paragraph.
pub(super) fn describe_context(help: &'static str) -> impl Fn(Arg) -> Arg {
    let first_paragraph = help.split("\n\n").next();
    move |arg| {
        if arg.get_id() == "context" {
            arg.help(first_paragraph).long_help(help)
        } else {
            arg
        }
    }
}

/// Moves the global flags that control presentation under their own heading.
pub(super) fn group_output_flag(arg: Arg) -> Arg {
    match arg.get_id().as_str() {
        "format" | "color" | "verbose" => arg.help_heading("Output").hide_short_help(true),
        _ => arg,
    }
}

fn format_examples(help: &ShortHelp) -> String {
    let width = help
        .examples
        .iter()
        .map(|(line, _)| line.len())
        .max()
        .unwrap_or_default();
    let lines = help
        .examples
        .iter()
        .map(|(line, description)| format!("\n  {line:width$}  # {description}"));

    format!("Examples:{}", lines.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::SHORT_HELP;
    use crate::cli::Cli;

    #[test]
    fn every_example_parses() {
        for (line, _) in SHORT_HELP.iter().flat_map(|help| help.examples) {
            // Cut the leeward command out of shell syntax such as `source <(...)` or
            // `... | source`.
            let leeward = &line[line.find("leeward").expect("an example names the program")..];
            let words: Vec<&str> = leeward
                .split([' ', ')'])
                .take_while(|word| !["", "|"].contains(word))
                .collect();
            let parsed = Cli::parse_without_variables(&words);

            assert!(
                parsed.is_ok(),
                "{line}: {}",
                parsed
                    .err()
                    .map(|error| error.to_string())
                    .unwrap_or_default()
            );
        }
    }

    #[test]
    fn every_main_flag_exists() {
        let program = <Cli as clap::CommandFactory>::command();
        for help in &SHORT_HELP {
            let command = program
                .find_subcommand(help.command)
                .expect("the command exists");
            for flag in help.flags {
                assert!(
                    command.get_arguments().any(|arg| arg.get_id() == flag),
                    "{} has no `{flag}`",
                    help.command
                );
            }
        }
    }
}
