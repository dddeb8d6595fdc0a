//! The steps that the text of a report ends with.

use crate::diagnose::Remedy;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::model::progress::{Progress, Reason};
use crate::next_step::by_hand::{
    OpenStage, Publication, UserStep, advance, find_alternative, step_after_advance,
    step_before_merge,
};
use crate::report::render_user_steps;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};

fn describe(stage: Stage, publication: Publication<'_>, can_advance: bool) -> String {
    let open = OpenStage {
        incident: "x",
        stage,
        branch: "b",
        publication,
    };
    render_user_steps(&open.remaining_steps(can_advance), false).to_string()
}

#[test]
fn a_merge_is_followed_by_advance_or_without_a_forge_by_a_verification() {
    let pull = || Publication::PullRequest { url: "URL" };
    assert_eq!(
        describe(Stage::Protect, pull(), true),
        "To do: review and merge URL\nNext: leeward advance --wait\n"
    );
    assert_eq!(
        describe(Stage::Cleanup, pull(), true),
        "To do: review and merge URL\n"
    );
    assert_eq!(
        describe(Stage::Resume, Publication::Local { remote: "up" }, false),
        "Next: git push -u up b\n\
         To do: review and merge the branch `b`\n\
         Then: leeward verify --incident x --stage resume --test-backup\n"
    );
}

#[test]
fn a_destination_that_would_fail_has_to_be_repaired_before_the_merge() {
    let harmless = Finding::warn(ids::REGION_MISSING, "");
    let unusable = Finding::warn(ids::TARGET_UNUSABLE, "");

    assert_eq!(step_before_merge([&harmless]), None);
    assert_eq!(
        step_before_merge([&harmless, &unusable]),
        Some(UserStep::Resolve("target-unusable"))
    );
}

#[test]
fn advance_continues_later_only_if_every_awaited_event_is_distant() {
    let idle = Progress::new(Reason::NoFailure, "");
    let repair = Progress::new(Reason::OriginalStorage, "").waiting_for("the storage");
    let schedule = Progress::new(Reason::Backup, "").waiting_for(Progress::NEXT_SCHEDULED_BACKUP);
    let rollout = Progress::new(Reason::Rollout, "").waiting_for("Flux");

    assert_eq!(step_after_advance([&idle]), None);
    assert_eq!(
        step_after_advance([&idle, &repair, &schedule]),
        Some(UserStep::RunLater(advance()))
    );
    assert_eq!(
        step_after_advance([&repair, &rollout]),
        Some(UserStep::Run(advance()))
    );
}

#[test]
fn a_diagnosis_offers_the_other_recovery_that_fits() {
    let propose = SuggestedCommand::leeward(Subcommand::Propose).flag(Flag::STORAGE, "a");
    let alternative = |remedy, suggested: &SuggestedCommand| {
        find_alternative(remedy, suggested).map(|found| found.command.to_string())
    };

    assert_eq!(
        alternative(Remedy::Failover, &propose.clone().flag(Flag::TO, "b")).unwrap(),
        "leeward propose --storage a --action buffer --size SIZE"
    );
    assert_eq!(
        alternative(Remedy::Buffer, &propose.clone().flag(Flag::SIZE, "1Gi")).unwrap(),
        "leeward propose --storage a --action failover --endpoint URL --bucket BUCKET --credentials-secret SECRET"
    );
    assert_eq!(alternative(Remedy::LookFurther, &propose), None);
}
