//! Tests of the conversion of a step into a command.

use super::invocation;
use crate::next_step::{BackupChoice, Invocation, Keys, Step, Verification};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

fn on_site() -> Invocation<'static> {
    Invocation {
        base: Some("main"),
        access: Flag::CONTEXT.with("eu"),
        ..invocation()
    }
}

#[test]
fn flags_are_ordered_by_their_purpose() {
    let step = Step::Verify(Verification {
        incident: "outage",
        backup: BackupChoice::Test,
        keys: Keys::without_files(true),
        ..Verification::default()
    });

    assert_eq!(
        on_site().command(&step).to_string(),
        "leeward verify --base main --incident outage --test-backup --context eu --secrets values"
    );
}

#[test]
fn a_build_gets_no_access_flags() {
    let command = on_site().command(&Step::Build { root: "" });

    assert_eq!(command.to_string(), "leeward build . --base main");
}

#[test]
fn the_access_of_the_run_replaces_a_placeholder() {
    let mut command =
        SuggestedCommand::leeward(Subcommand::Plan).flag(Flag::CONTEXT, placeholder("NAME"));
    on_site().carry_into(&mut command, Keys::without_files(true));

    assert_eq!(
        command.to_string(),
        "leeward plan --context eu --read-secrets"
    );
}
