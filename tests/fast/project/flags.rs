//! Checks that the code refers to leeward's flags through `Flag`, and that each of those exists.

use std::collections::BTreeSet;

use clap::{Arg, Command};
use leeward_core::suggestion::Flag;
use regex::Regex;

use super::sources::{searchable_lines, source_files};

/// The modules that may spell a flag of leeward. `program` looks for `--format` if parsing fails.
const SPELLING_MODULES: [&str; 4] = ["cli", "commands", "program", "suggestion"];

/// The arguments for other programs that have the name of one of leeward's flags, by the end of
/// the file's path.
const FOREIGN_ARGUMENTS: &[(&str, &[&str])] = &[
    // helm and kubectl in the scripts of a repository
    ("discovery/script/mod.rs", &["--dry-run", "--kubeconfig"]),
    // helm
    ("drill/operator.rs", &["--repo"]),
    // git
    ("git/remote.rs", &["--all", "--push"]),
    // kustomize
    ("builder/program.rs", &["--load-restrictor"]),
    // sops and kubeseal
    ("keys/encrypt.rs", &["--config", "--format"]),
    // kubectl
    ("keys/delivery/request.rs", &["--context", "--kubeconfig"]),
    ("command/diagnosis.rs", &["--context", "--prefix"]),
    ("direct_script/kubectl.rs", &["--context", "--kubeconfig"]),
    ("guard/repair_backups.rs", &["--context"]),
    ("plan/site_check.rs", &["--context"]),
];

fn accepted_flags() -> BTreeSet<String> {
    let program = leeward::command_definition();
    program
        .get_subcommands()
        .flat_map(Command::get_arguments)
        .chain(program.get_arguments())
        .filter_map(Arg::get_long)
        .map(|name| format!("--{name}"))
        .collect()
}

#[test]
fn the_command_line_accepts_every_flag() {
    let accepted = accepted_flags();
    let mut unknown = Flag::KNOWN.to_vec();
    unknown.retain(|flag| !accepted.contains(flag.name()));

    assert!(unknown.is_empty(), "{unknown:?}");
}

#[test]
fn flags_are_spelled_only_where_they_are_defined() {
    let accepted = accepted_flags();
    let literal = Regex::new(r#""(--[a-z0-9-]+)""#).unwrap();

    let mut violations = Vec::new();
    for file in source_files() {
        if SPELLING_MODULES.contains(&file.module.as_str()) {
            continue;
        }

        for captures in literal.captures_iter(&searchable_lines(&file.text).join("\n")) {
            let name = &captures[1];
            let is_foreign = FOREIGN_ARGUMENTS
                .iter()
                .any(|(path, names)| file.path.ends_with(path) && names.contains(&name));
            if accepted.contains(name) && !is_foreign {
                violations.push(format!("{}: use `Flag` for {name}", file.path.display()));
            }
        }
    }

    assert!(violations.is_empty(), "{}", violations.join("\n"));
}
