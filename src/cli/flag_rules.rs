//! The flags that exclude or require each other.
//!
//! clap's `conflicts_with` and `requires` treat a variable like a flag on the command line.
//! Pipelines set `LEEWARD_*` variables once for many commands, so here a flag overrides a
//! conflicting variable, and an unused variable is no error. Flags are named by their argument ids,
//! such as `no_sign`.

use clap::ArgMatches;
use clap::error::ErrorKind;

use super::matches::{find_on_command_line, is_on_command_line, is_set, long_name};
use super::{repair_rules, rotation_rules, shared_variables};

/// Returns the pairs of flags that cannot be used together.
fn conflicts(command: &str) -> &'static [(&'static str, &'static str)] {
    match command {
        "plan" => &[("all", "cluster"), ("size", "endpoint")],
        "propose" => &[
            ("all", "cluster"),
            ("size", "endpoint"),
            ("sign", "no_sign"),
            ("push_to", "pr"),
        ],
        "preview" => &[
            ("live", "context"),
            ("live", "kubeconfig"),
            ("live", "server_dry_run"),
            ("git_only", "live"),
            ("git_only", "context"),
            ("git_only", "kubeconfig"),
            ("git_only", "server_dry_run"),
        ],
        "check" => &[
            ("git_only", "context"),
            ("git_only", "kubeconfig"),
            ("git_only", "write_probe"),
        ],
        "diagnose" => &[("ca_file", "no_verify_tls"), ("probe", "no_probe")],
        "verify" => &[("test_backup", "backup"), ("secrets", "read_secrets")],
        "backups" => &[
            ("verify", "copy_to"),
            ("verify", "delete_script"),
            ("copy_to", "delete_script"),
            ("url", "read_secrets"),
            ("url", "storage"),
            ("ca_file", "no_verify_tls"),
        ],
        "key" => &[
            ("to", "storage"),
            ("local_endpoint", "endpoint"),
            ("revoke", "to"),
            ("revoke", "cluster"),
            ("revoke", "expires"),
            ("revoke", "pr"),
            ("to", "pr"),
        ],
        _ => &[],
    }
}

/// The flags that give access to a cluster. Pipelines set their variables for all jobs, so they
/// give way to a more specific variable, which [`conflicts`] lists first.
const ACCESS_FLAGS: [&str; 3] = ["context", "kubeconfig", "read_secrets"];

/// In each of `commands`, each of `flags` requires at least one of `needs`.
struct FlagRequirement {
    commands: &'static [&'static str],
    flags: &'static [&'static str],
    /// The error message suggests the first one.
    needs: &'static [&'static str],
}

const REQUIREMENTS: &[FlagRequirement] = &[
    FlagRequirement {
        commands: &["rbac"],
        flags: &["token_days"],
        needs: &["script"],
    },
    FlagRequirement {
        commands: &["init"],
        flags: &["release_url"],
        needs: &["ci"],
    },
    FlagRequirement {
        commands: &["plan"],
        flags: &["controller_context"],
        needs: &["direct"],
    },
    FlagRequirement {
        commands: &["plan", "propose"],
        flags: &["endpoint"],
        needs: &["bucket"],
    },
    FlagRequirement {
        commands: &["plan", "propose"],
        flags: &["endpoint"],
        needs: &["credentials_secret"],
    },
    FlagRequirement {
        commands: &["plan", "propose"],
        flags: &["bucket", "region", "prefix", "ca_secret"],
        needs: &["endpoint"],
    },
    FlagRequirement {
        commands: &["plan", "propose"],
        flags: &["storage_class"],
        needs: &["size"],
    },
    FlagRequirement {
        commands: &["propose"],
        flags: &["label", "reviewer", "draft", "reopen", "forge", "live"],
        needs: &["pr"],
    },
    FlagRequirement {
        commands: &["propose"],
        flags: &["remote"],
        needs: &["push", "pr", "push_to"],
    },
    FlagRequirement {
        commands: &["key"],
        flags: &["forge", "remote"],
        needs: &["pr"],
    },
    FlagRequirement {
        commands: &["preview", "verify"],
        flags: &["pull_request", "forge", "remote"],
        needs: &["comment"],
    },
    FlagRequirement {
        commands: &["verify"],
        flags: &["test_storage"],
        needs: &["test_backup"],
    },
    FlagRequirement {
        commands: &["diagnose"],
        flags: &["region", "no_verify_tls"],
        needs: &["probe"],
    },
    FlagRequirement {
        commands: &["backups"],
        flags: &["accept_risk"],
        needs: &["delete_script"],
    },
    FlagRequirement {
        commands: &["backups"],
        flags: &["copy_endpoint"],
        needs: &["copy_to"],
    },
    FlagRequirement {
        commands: &["backups"],
        flags: &["deep", "credentials", "ca_file", "url"],
        needs: &["verify"],
    },
    FlagRequirement {
        commands: &["backups"],
        flags: &["binlogs_url", "region", "no_verify_tls", "restore_manifest"],
        needs: &["url"],
    },
    FlagRequirement {
        commands: &["backups"],
        flags: &["credentials_secret"],
        needs: &["restore_manifest"],
    },
    FlagRequirement {
        commands: &["backups"],
        flags: &["binlogs_credentials"],
        needs: &["binlogs_url"],
    },
    FlagRequirement {
        commands: &["key"],
        flags: &["bucket"],
        needs: &["to"],
    },
    FlagRequirement {
        commands: &["key"],
        flags: &["bucket"],
        needs: &["endpoint"],
    },
    FlagRequirement {
        commands: &["key"],
        flags: &["endpoint", "prefix", "region"],
        needs: &["bucket"],
    },
];

/// The required parts of the definition of a new storage, on S3 or on volumes.
const NEW_STORAGE_FLAGS: [&str; 4] = ["bucket", "credentials_secret", "endpoint", "size"];

/// In a command, the first flag has no effect together with the second. The command still
/// does what was asked, so that is only a warning.
const UNUSED_WITH: &[(&str, &str, &str)] = &[
    ("advance", "wait", "dry_run"),
    ("check", "read_secrets", "git_only"),
    ("preview", "secrets", "git_only"),
    ("preview", "controller", "git_only"),
];

/// Like [`UNUSED_WITH`], for a flag that has no effect without the second.
const UNUSED_WITHOUT: &[(&str, &str, &str)] = &[("advance", "wait_timeout", "wait")];

/// Returns a sentence for each flag on the command line that has no effect because of other flags.
pub(super) fn describe_unused_flags(command: &str, matches: &ArgMatches) -> Vec<String> {
    let mut sentences = Vec::new();
    for (rules, is_other_set, preposition) in [
        (UNUSED_WITH, true, "with"),
        (UNUSED_WITHOUT, false, "without"),
    ] {
        for (_, flag, other) in rules.iter().filter(|(name, ..)| *name == command) {
            if is_on_command_line(matches, flag) && is_set(matches, other) == is_other_set {
                let (flag, other) = (long_name(flag), long_name(other));
                sentences.push(format!("`{flag}` has no effect {preposition} `{other}`"));
            }
        }
    }
    sentences
}

/// Returns whether `flag` conflicts with one for which `has_flag` holds. Both get names with dashes.
pub(super) fn excludes(command: &str, flag: &str, has_flag: impl Fn(&str) -> bool) -> bool {
    conflicts(command).iter().any(|(first, second)| {
        let (first, second) = (long_name(first), long_name(second));
        (first == flag && has_flag(&second)) || (second == flag && has_flag(&first))
    })
}

/// Returns whether `flag` may be added to a command. The arguments are those of [`excludes`].
pub(super) fn allows(command: &str, flag: &str, has_flag: impl Fn(&str) -> bool) -> bool {
    let mut requirements = REQUIREMENTS.iter().filter(|rule| {
        rule.commands.contains(&command) && rule.flags.iter().any(|id| long_name(id) == flag)
    });
    requirements.all(|rule| rule.needs.iter().any(|id| has_flag(&long_name(id))))
        && !excludes(command, flag, has_flag)
}

/// Returns the ids of all flags that those on the command line require, and that are not set.
pub(super) fn list_missing_flags(command: &str, matches: &ArgMatches) -> Vec<&'static str> {
    let mut missing: Vec<&str> = Vec::new();
    loop {
        let is_violated = |rule: &&FlagRequirement| {
            let is_wanted = |id: &&str| is_on_command_line(matches, id) || missing.contains(id);
            let is_present = |id: &&str| is_set(matches, id) || missing.contains(id);
            rule.commands.contains(&command)
                && rule.flags.iter().any(is_wanted)
                && !rule.needs.iter().any(is_present)
        };
        match REQUIREMENTS.iter().find(is_violated) {
            Some(rule) => missing.push(rule.needs[0]),
            None => return missing,
        }
    }
}

/// Checks the rules of a command. Returns the first flag whose variable has to be ignored to
/// satisfy them.
///
/// # Errors
/// Fails if ignoring a variable cannot satisfy a rule.
pub(super) fn find_variable_to_ignore(
    command: &str,
    matches: &ArgMatches,
) -> Result<Option<&'static str>, clap::Error> {
    if let Some(flag) = shared_variables::find_variable_to_ignore(command, matches) {
        return Ok(Some(flag));
    }
    if let Some(flag) = repair_rules::find_variable_to_ignore(command, matches)? {
        return Ok(Some(flag));
    }
    if let Some(flag) = rotation_rules::find_variable_to_ignore(command, matches) {
        return Ok(Some(flag));
    }

    match resolve_conflicts(command, matches)? {
        Some(flag) => Ok(Some(flag)),
        None => resolve_requirements(command, matches),
    }
}

/// Returns a flag that a variable sets and that conflicts with a flag on the command line.
fn resolve_conflicts(
    command: &str,
    matches: &ArgMatches,
) -> Result<Option<&'static str>, clap::Error> {
    for (first, second) in conflicts(command) {
        if is_set(matches, first) && is_set(matches, second) {
            return match (
                is_on_command_line(matches, first),
                is_on_command_line(matches, second),
            ) {
                (true, false) => Ok(Some(second)),
                (false, true) => Ok(Some(first)),
                (false, false) if ACCESS_FLAGS.contains(second) => Ok(Some(second)),
                // Both come from the same source, so neither takes precedence.
                _ => Err(conflict_error(first, second)),
            };
        }
    }

    Ok(None)
}

/// Returns a flag that a variable sets and that would define only part of a new storage.
fn resolve_requirements(
    command: &str,
    matches: &ArgMatches,
) -> Result<Option<&'static str>, clap::Error> {
    for FlagRequirement {
        commands,
        flags,
        needs,
    } in REQUIREMENTS
    {
        if !commands.contains(&command) || needs.iter().any(|flag| is_set(matches, flag)) {
            continue;
        }
        let missing_flag = needs[0];
        // In a repair, the flags that describe a new storage stand alone.
        if NEW_STORAGE_FLAGS.contains(&missing_flag) && repair_rules::is_repair(command, matches) {
            continue;
        }
        if let Some(flag) = find_on_command_line(matches, flags) {
            return Err(missing_flag_error(flag, missing_flag));
        }

        // None of `flags` is on the command line, so any that is set comes from a variable.
        let Some(flag_from_variable) = flags.iter().copied().find(|flag| is_set(matches, flag))
        else {
            continue;
        };
        // Without `--to`, `LEEWARD_ENDPOINT` is the only destination that the user named for a
        // recovery. Ignoring it could send the backups somewhere else, so report what is missing.
        if flag_from_variable == "endpoint" && command != "key" && !is_set(matches, "to") {
            return Err(missing_flag_error(flag_from_variable, missing_flag));
        }
        // Other unused variables have no effect, so they can stay set.
        if NEW_STORAGE_FLAGS.contains(&missing_flag) {
            return Ok(Some(flag_from_variable));
        }
    }

    Ok(None)
}

fn conflict_error(first: &str, second: &str) -> clap::Error {
    let message = format!(
        "the argument '{}' cannot be used with '{}'",
        long_name(first),
        long_name(second)
    );
    clap::Error::raw(ErrorKind::ArgumentConflict, message)
}

pub(super) fn missing_flag_error(flag: &str, needed: &str) -> clap::Error {
    let message = format!(
        "the argument '{}' needs '{}'",
        long_name(flag),
        long_name(needed)
    );
    clap::Error::raw(ErrorKind::MissingRequiredArgument, message)
}
