//! The flags and examples that `-h` shows for each command. They have to fit 24 lines of 80 columns.
//!
//! The examples use the names of the repository in `overlays/gitops`.

pub(super) struct ShortHelp {
    pub(super) command: &'static str,
    /// The argument ids of the main flags, in display order.
    pub(super) flags: &'static [&'static str],
    /// Pairs of a description and a command line.
    pub(super) examples: &'static [(&'static str, &'static str)],
}

pub(super) const SHORT_HELP: [ShortHelp; 19] = [
    ShortHelp {
        command: "advance",
        flags: &["dry_run", "wait", "context", "read_secrets"],
        examples: &[
            (
                "Show what the next run would do",
                "leeward advance --dry-run",
            ),
            (
                "Continue until a person has to approve something",
                "leeward advance --wait",
            ),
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
            ("Check every cluster and its targets", "leeward check"),
            (
                "Save the result as a web page",
                "leeward check --format html > check.html",
            ),
        ],
    },
    ShortHelp {
        command: "drill",
        flags: &["wait", "dry_run", "cluster", "context"],
        examples: &[
            (
                "Print the manifests of the next drill",
                "leeward drill --dry-run",
            ),
            ("Follow the next drill to its end", "leeward drill --wait"),
        ],
    },
    ShortHelp {
        command: "init",
        flags: &["ci", "release_url", "cronjob", "context"],
        examples: &[
            ("Draft leeward.yaml", "leeward init"),
            (
                "Also write a pipeline for GitHub Actions",
                "leeward init --ci github",
            ),
        ],
    },
    ShortHelp {
        command: "rbac",
        flags: &["script", "context", "account"],
        examples: &[
            (
                "Print the manifests for one site",
                "leeward rbac --context prod-a",
            ),
            (
                "Print a script that sets up every site and the pipeline's secrets",
                "leeward rbac --script",
            ),
        ],
    },
    ShortHelp {
        command: "demo",
        flags: &["dir"],
        examples: &[
            ("Follow an outage from start to end", "leeward demo"),
            (
                "Show more of each step, and keep the files in a folder of your choice",
                "leeward demo --details --dir leeward-demo",
            ),
        ],
    },
    ShortHelp {
        command: "diagnose",
        flags: &["context", "cluster", "probe", "read_secrets"],
        examples: &[
            (
                "Diagnose every cluster of a site",
                "leeward diagnose --context prod-a",
            ),
            ("Diagnose a saved log", "leeward diagnose backup.log"),
        ],
    },
    ShortHelp {
        command: "plan",
        flags: &["storage", "to", "cluster", "incident", "stage"],
        examples: &[
            (
                "Plan a failover to a target in leeward.yaml",
                "leeward plan --storage minio-a --to minio-b",
            ),
            (
                "Plan a switch to the keys in another Secret",
                "leeward plan --action rotate --storage minio-a --credentials-secret new-keys",
            ),
        ],
    },
    ShortHelp {
        command: "propose",
        flags: &["storage", "context", "pr"],
        examples: &[
            (
                "Send the backups to volumes (a buffer), each large enough for one backup",
                "leeward propose --storage minio-a --size 100Gi --pr",
            ),
            (
                "Send them to a bucket on a second server, whose key is in a Secret",
                "leeward propose --storage minio-a --endpoint https://s3.example:9000 \\\n    --bucket pxc-dr --region us-east-1 --credentials-secret dr-key --pr",
            ),
            (
                "Keep the storage, and use the new key in another Secret",
                "leeward propose --storage minio-a --action rotate \\\n    --credentials-secret new-key --pr",
            ),
        ],
    },
    ShortHelp {
        command: "preview",
        flags: &["head", "context", "git_only", "server_dry_run", "comment"],
        examples: &[
            (
                "Compare the checked-out branch with the live cluster",
                "leeward preview --context prod-a",
            ),
            (
                "Show only what it changes in Git",
                "leeward preview --git-only",
            ),
        ],
    },
    ShortHelp {
        command: "verify",
        flags: &[
            "incident",
            "context",
            "test_backup",
            "read_secrets",
            "wait_timeout",
        ],
        examples: &[
            (
                "Start a backup, wait for it, and check it in the bucket",
                "leeward verify --context prod-a --test-backup --read-secrets",
            ),
            (
                "Check once, without waiting",
                "leeward verify --context prod-a --wait-timeout 0",
            ),
        ],
    },
    ShortHelp {
        command: "status",
        flags: &["context", "incident", "cluster", "show_pr"],
        examples: &[
            ("List the open incidents", "leeward status"),
            (
                "Add the state of the clusters and the pull requests",
                "leeward status --context prod-a --show-pr",
            ),
        ],
    },
    ShortHelp {
        command: "withdraw",
        flags: &["stage", "remote"],
        examples: &[
            (
                "Withdraw the open proposal of an incident that `leeward status` lists",
                "leeward withdraw minio-a-1122",
            ),
            (
                "Withdraw only the proposal for the stage resume",
                "leeward withdraw minio-a-1122 --stage resume",
            ),
        ],
    },
    ShortHelp {
        command: "backups",
        flags: &[
            "context",
            "cluster",
            "verify",
            "read_secrets",
            "url",
            "copy_to",
        ],
        examples: &[
            (
                "List the backups of a site",
                "leeward backups --context prod-a",
            ),
            (
                "Find out which backups can be restored",
                "leeward backups --context prod-a --verify --read-secrets",
            ),
        ],
    },
    ShortHelp {
        command: "key",
        flags: &["storage", "to", "credentials", "read_secrets", "revoke"],
        examples: &[
            (
                "Test a new key; to create it on MinIO, add --admin-credentials FILE",
                "leeward key --storage minio-a --credentials ../new.env --read-secrets",
            ),
            (
                "Disable the old key after the new one is deployed",
                "leeward key --storage minio-a --credentials ../new.env --revoke",
            ),
        ],
    },
    ShortHelp {
        command: "build",
        flags: &["base", "builder"],
        examples: &[
            ("Build a folder", "leeward build clusters/prod-a/pxc"),
            (
                "Build it as it is on a branch",
                "leeward build clusters/prod-a/pxc --base main",
            ),
        ],
    },
    ShortHelp {
        command: "schema",
        flags: &[],
        examples: &[
            (
                "Save the schema of leeward.yaml for an editor",
                "leeward schema > leeward.schema.json",
            ),
            (
                "Describe the output of `leeward status --format json`",
                "leeward schema status",
            ),
        ],
    },
    ShortHelp {
        command: "completions",
        flags: &[],
        examples: &[
            (
                "Add this line to ~/.bashrc",
                "source <(leeward completions bash)",
            ),
            (
                "Add this line to ~/.config/fish/config.fish",
                "leeward completions fish | source",
            ),
        ],
    },
    ShortHelp {
        command: "man",
        flags: &[],
        examples: &[
            ("Read the manual page", "leeward man | man -l -"),
            ("Save it to a file", "leeward man > leeward.1"),
        ],
    },
];

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::SHORT_HELP;
    use crate::cli::CommandLine;
    use crate::cli::tests::parse_without_variables;

    #[test]
    fn every_example_parses() {
        for (_, line) in SHORT_HELP.iter().flat_map(|help| help.examples) {
            // Cut the leeward command out of shell syntax such as `source <(...)` or
            // `... | source`.
            let leeward = &line[line.find("leeward").expect("an example names the program")..];
            let words: Vec<&str> = leeward
                .split([' ', ')', '\\', '\n'])
                .filter(|word| !word.is_empty())
                .take_while(|word| !["|", ">"].contains(word))
                .collect();
            let parsed = parse_without_variables(&words);

            assert!(
                parsed.is_ok(),
                "{line}: {}",
                parsed.err().map_or_default(|error| error.to_string())
            );
        }
    }

    #[test]
    fn every_main_flag_exists() {
        let program = CommandLine::command();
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
