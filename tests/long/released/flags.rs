//! Checks that every released flag still exists, including hidden ones, unless the changelog names its successor.

use std::collections::{BTreeMap, BTreeSet};

use clap::Arg;

use super::{V0_1_SECOND, V0_1_THIRD, V0_2, V0_3, V0_4, V0_5, fixture};

/// The flags that were removed, each with its successor.
const REPLACED_FLAGS: [(&str, &str); 5] = [
    ("backups --endpoint", "backups --copy-endpoint"),
    ("preview --dry-run", "preview --server-dry-run"),
    ("status --pr", "status --show-pr"),
    ("verify --storage", "verify --test-storage"),
    ("verify --timeout", "verify --wait-timeout"),
];

/// Lists the properties of an argument that a script can depend on.
fn properties(arg: &Arg) -> BTreeSet<String> {
    let mut properties = BTreeSet::new();
    properties.extend(arg.get_short().map(|letter| format!("-{letter}")));
    properties.extend(arg.get_env().map(|name| format!("${}", name.display())));
    if let Some(delimiter) = arg.get_value_delimiter() {
        properties.insert(format!("delimiter={delimiter}"));
    }
    for value in arg.get_default_values() {
        properties.insert(format!("default={}", value.display()));
    }
    for value in arg.get_possible_values() {
        properties.insert(format!("value={}", value.get_name()));
    }

    properties
}

/// Returns the properties of each argument, under a key such as `plan --to` or `build OPERAND`.
fn current_arguments() -> BTreeMap<String, BTreeSet<String>> {
    let mut cli = leeward::command_definition();
    // This copies the global flags to each subcommand.
    cli.build();

    let mut arguments = BTreeMap::new();
    for command in std::iter::once(&cli).chain(cli.get_subcommands()) {
        for arg in command.get_arguments() {
            let key = match arg.get_long() {
                Some(long) => format!("{} --{long}", command.get_name()),
                None => format!("{} OPERAND", command.get_name()),
            };
            arguments.insert(key, properties(arg));
        }
    }

    arguments
}

#[test]
fn every_flag_keeps_its_variable_default_and_values() {
    let current = current_arguments();
    // Each line is a command, an argument, and that argument's properties.
    let released = [V0_1_SECOND, V0_1_THIRD, V0_2, V0_3, V0_4, V0_5]
        .map(|release| std::fs::read_to_string(fixture(release, "flags.txt")).unwrap());
    assert!(!released.iter().any(String::is_empty));

    let mut missing = Vec::new();
    for line in released.concat().lines() {
        let mut words = line.split(' ');
        let key = format!("{} {}", words.next().unwrap(), words.next().unwrap());
        let Some(properties) = current.get(&key) else {
            let successor = REPLACED_FLAGS.iter().find(|(removed, _)| *removed == key);
            if !successor.is_some_and(|(_, successor)| current.contains_key(*successor)) {
                missing.push(key);
            }
            continue;
        };

        let lost = words.filter(|property| !properties.contains(*property));
        missing.extend(lost.map(|property| format!("{key} {property}")));
    }

    assert!(missing.is_empty(), "{missing:#?}");
}
