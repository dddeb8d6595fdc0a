//! Checks the conventions that all flags follow.

use clap::error::{ContextKind, ErrorKind};
use clap::{Arg, ArgAction, Command, CommandFactory as _};
use leeward_core::suggestion::{Subcommand, writing_flags};

use super::shared_variables::ignore_all_variables;
use super::{CommandArgs, CommandLine, repeat_flags};

fn all_flags() -> Vec<Arg> {
    let program = CommandLine::command();
    let args = program
        .get_subcommands()
        .flat_map(Command::get_arguments)
        .chain(program.get_arguments());
    args.filter(|arg| arg.get_index().is_none())
        .cloned()
        .collect()
}

#[test]
fn every_flag_and_its_variable_are_named_after_the_field() {
    for flag in all_flags() {
        let id = flag.get_id().as_str();
        // GitHub Actions sets variables such as `GITHUB_OUTPUT` itself, so they have no prefix.
        let prefix = if id.starts_with("github_") {
            ""
        } else {
            "LEEWARD_"
        };
        let variable = format!("{prefix}{}", id.to_uppercase());

        assert_eq!(flag.get_long(), Some(id.replace('_', "-").as_str()));
        // Only the command line can give up a backup or accept a risk.
        let has_variable = !["delete_script", "accept_risk"].contains(&id);
        let expected = has_variable.then_some(std::ffi::OsStr::new(&variable));
        assert_eq!(flag.get_env(), expected);
    }
}

#[test]
fn lists_accept_commas_and_switches_accept_1() {
    for flag in all_flags() {
        match flag.get_action() {
            ArgAction::Append => {
                assert_eq!(flag.get_value_delimiter(), Some(','), "{}", flag.get_id());
            }
            ArgAction::SetTrue => {
                let mut values = flag.get_value_parser().possible_values().unwrap();
                assert!(
                    values.any(|value| value.get_name() == "1"),
                    "{}",
                    flag.get_id()
                );
            }
            _ => {}
        }
    }
}

#[test]
fn every_flag_with_declared_side_effects_exists() {
    let program = CommandLine::command();

    for subcommand in Subcommand::ALL {
        let command = program.find_subcommand(subcommand.name()).unwrap();
        let flags: Vec<String> = command
            .get_arguments()
            .filter_map(Arg::get_long)
            .map(|name| format!("--{name}"))
            .collect();

        for (flag, _) in writing_flags(subcommand) {
            assert!(
                flags.iter().any(|known| known == flag),
                "`{}` has no `{flag}`",
                subcommand.name()
            );
        }
    }
}

/// Parses `args` and ignores the environment.
pub(super) fn parse_without_variables(args: &[&str]) -> Result<CommandLine, clap::Error> {
    let program = ignore_all_variables(CommandLine::command());
    CommandLine::parse_with(program, &args.iter().map(Into::into).collect::<Vec<_>>())
}

fn parse(line: &str) -> CommandArgs {
    let words: Vec<&str> = line.split(' ').collect();
    parse_without_variables(&words).unwrap().command
}

#[test]
fn suggested_commands_repeat_the_typed_flags() {
    let repeat = |line: &str| match parse(line) {
        CommandArgs::Backups(args) => repeat_flags(Subcommand::Backups, &args),
        CommandArgs::Key(args) => repeat_flags(Subcommand::Key, &args),
        CommandArgs::Verify(args) => repeat_flags(Subcommand::Verify, &args.live)
            .append(&repeat_flags(Subcommand::Verify, &args.backup))
            .append(&repeat_flags(Subcommand::Verify, &args.wait)),
        other => panic!("{other:?}"),
    };

    for (command, flag) in [
        ("backups --copy-to b", "--copy-endpoint a"),
        ("key --credentials f", "--local-endpoint a"),
        ("verify --test-backup", "--test-storage a"),
        ("verify", "--wait-timeout 5"),
    ] {
        let repeated = repeat(&format!("leeward {command} {flag}"));
        assert!(repeated.to_string().contains(flag), "{repeated}");
    }

    assert_eq!(
        repeat("leeward verify --read-secrets"),
        repeat("leeward verify --secrets values")
    );

    let new_storage = repeat("leeward key --credentials f --to t --endpoint a --bucket b");
    assert!(new_storage.has_flag("--endpoint"), "{new_storage}");
}

#[test]
fn key_takes_an_endpoint_only_for_a_new_storage() {
    let args = ["leeward", "key", "--credentials", "f", "--endpoint", "a"];

    let error = parse_without_variables(&args).unwrap_err();

    assert_eq!(error.kind(), ErrorKind::MissingRequiredArgument);
    let corrected = error.get(ContextKind::SuggestedCommand).unwrap();
    assert_eq!(
        corrected.to_string(),
        "leeward key --credentials f --local-endpoint a"
    );
}
