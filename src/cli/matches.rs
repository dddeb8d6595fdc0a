//! Tells whether a parsed flag is set, and whether the command line or a variable has set it. Flags
//! are named by their argument ids, such as `no_sign`.

use clap::ArgMatches;
use clap::parser::ValueSource;

/// Returns whether the command line or a variable sets a flag. `false` counts as not set.
pub(super) fn is_set(matches: &ArgMatches, flag: &str) -> bool {
    let is_given = matches.try_contains_id(flag).is_ok()
        && matches
            .value_source(flag)
            .is_some_and(|source| source != ValueSource::DefaultValue);
    let is_false = matches
        .try_get_one::<bool>(flag)
        .is_ok_and(|value| value == Some(&false));
    is_given && !is_false
}

pub(super) fn is_on_command_line(matches: &ArgMatches, flag: &str) -> bool {
    matches.value_source(flag) == Some(ValueSource::CommandLine)
}

pub(super) fn is_from_variable(matches: &ArgMatches, flag: &str) -> bool {
    matches.value_source(flag) == Some(ValueSource::EnvVariable)
}

pub(super) fn find_on_command_line(
    matches: &ArgMatches,
    flags: &[&'static str],
) -> Option<&'static str> {
    flags
        .iter()
        .copied()
        .find(|flag| is_on_command_line(matches, flag))
}

/// Turns an argument id such as `no_sign` into `--no-sign`.
pub(super) fn long_name(flag: &str) -> String {
    format!("--{}", flag.replace('_', "-"))
}
