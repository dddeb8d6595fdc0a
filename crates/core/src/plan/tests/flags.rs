//! Flags that have no effect on a stage, or contradict its incident.

use super::fixture::PlanCase;
use crate::model::incident::{Action, Stage};
use crate::plan::selection::{refuse_contradiction, warn_unused_flags};
use crate::suggestion::{Arguments, Flag};

#[test]
fn a_flag_without_an_effect_gives_a_warning() {
    let typed = Flag::CREDENTIALS_SECRET
        .with("keys")
        .flag(Flag::SIZE, "1Gi");
    let warning = |action, stage| {
        let finding = warn_unused_flags(&typed, action, stage)?;
        assert_eq!(finding.id, "flag-unused");
        Some(finding.message)
    };

    assert_eq!(warning(Action::Failover, Stage::Protect), None);
    assert_eq!(
        warning(Action::Buffer, Stage::Protect).unwrap(),
        "`--credentials-secret` has no effect, because volumes need no key"
    );
    assert_eq!(
        warning(Action::Buffer, Stage::Failback).unwrap(),
        "`--credentials-secret`, `--size` have no effect, because only stage protect chooses where backups go"
    );
}

#[test]
fn a_later_stage_refuses_the_flags_of_another_recovery() {
    let incident = PlanCase::failover().plan().incident.unwrap();
    let correction = |typed: Arguments, stage| {
        let failure = refuse_contradiction(&typed, stage, &[&incident]).err()?;
        Some(failure.hint.unwrap().to_string())
    };

    let original = Flag::STORAGE.with("minio-a").flag(Flag::TO, "minio-b");
    assert_eq!(correction(original, Stage::Resume), None);
    for (flag, value) in [
        (Flag::TO, "other"),
        (Flag::SIZE, "1Gi"),
        (Flag::STORAGE, "other"),
    ] {
        let expected = format!("leave out {flag}");
        assert_eq!(correction(flag.with(value), Stage::Resume), Some(expected));
    }

    // A cleanup can remove any unused storage.
    assert_eq!(
        correction(Flag::STORAGE.with("other"), Stage::Cleanup),
        None
    );
}
