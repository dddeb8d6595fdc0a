//! Tests of the conversion of a step into a command.

use super::invocation;
use crate::next_step::{BackupChoice, FlagOrder, Invocation, Keys, Step, Verification};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

fn on_site(order: FlagOrder) -> Invocation<'static> {
    Invocation {
        base: Some("main"),
        access: Flag::CONTEXT.with("eu"),
        ..invocation(order)
    }
}

#[test]
fn each_report_keeps_its_order_of_flags() {
    let step = Step::Verify(Verification {
        incident: "outage",
        backup: BackupChoice::Test,
        keys: Keys::without_files(true),
        ..Verification::default()
    });
    let line = |order| on_site(order).command(&step).to_string();

    assert_eq!(
        line(FlagOrder::Plan),
        "leeward verify --base main --incident outage --context eu --test-backup --secrets values"
    );
    assert_eq!(
        line(FlagOrder::StatusRow),
        "leeward verify --incident outage --secrets values --test-backup --base main --context eu"
    );
    assert_eq!(
        line(FlagOrder::Diagnosis),
        "leeward verify --incident outage --test-backup --secrets values --base main --context eu"
    );
}

#[test]
fn a_build_gets_no_access_flags() {
    let command = on_site(FlagOrder::StatusRow).command(&Step::Build { root: "" });

    assert_eq!(command.to_string(), "leeward build . --base main");
}

#[test]
fn the_access_of_the_run_replaces_a_placeholder() {
    let mut command =
        SuggestedCommand::leeward(Subcommand::Plan).flag(Flag::CONTEXT, placeholder("NAME"));
    on_site(FlagOrder::Plan).carry_into(&mut command, Keys::without_files(true));

    assert_eq!(
        command.to_string(),
        "leeward plan --context eu --read-secrets"
    );
}
