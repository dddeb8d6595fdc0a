//! Tests that the released request still gives safe answers.

use super::*;
use crate::backups::fixture::{Case, NOW, complete, day, gone, unreadable};
use crate::suggestion::Arguments;

fn with_request<T>(case: &Case, call: impl FnOnce(DeletionRequest<'_>) -> T) -> T {
    call(DeletionRequest {
        backups: &case.backups,
        spec: &case.spec(),
        storages: &["new".to_owned()],
        checked: &case.checked,
        owns_folders: false,
        access_flags: &Arguments::new(),
        now: NOW.parse().unwrap(),
    })
}

#[test]
fn decide_follows_the_review() {
    let decide = |case: Case| with_request(&case, |request| request.decide());
    let outage = || Case::new().backup("new", 22, &complete());

    assert_eq!(
        decide(outage().backup("old", 24, &gone())),
        DeletionDecision::Blocked(DeletionBlocker::OnlyBackups)
    );
    assert_eq!(
        decide(outage().backup("old", 24, &unreadable())),
        DeletionDecision::Blocked(DeletionBlocker::NoCompleteBackup)
    );

    let DeletionDecision::Keep(kept) = decide(outage().backup("old", 24, &complete())) else {
        panic!("retention keeps the backup");
    };
    assert_eq!(kept.periods, [day(22)..=day(22)]);
    assert_eq!(kept.until, Some(day(27)));

    let DeletionDecision::Delete(deletions) = decide(outage().three_days_later()) else {
        panic!("retention would have deleted the backup");
    };
    assert_eq!(deletions[0].names, ["new-22"]);
    assert_eq!(deletions[0].lost_restore_points, ["2026-11-22 03:00 UTC"]);
}

/// Returns a case with a backup on a volume from the 22nd, and an older one on S3.
fn case_with_volume() -> Case {
    Case::new()
        .backup("old", 20, &complete())
        .backup("new", 22, &unreadable())
        .edit_backup(|backup| backup.destination = "pvc/xb-new-22".to_owned())
}

#[test]
#[expect(deprecated, reason = "it tests the deprecated method")]
fn plan_needs_a_complete_replacement_only_for_a_volume() {
    let plan = |case: Case| {
        let deletions = with_request(&case, |request| request.plan())?;
        Ok(deletions[0].lost_restore_points.clone())
    };
    let on_s3 = || Case::new().backup("new", 22, &complete());

    assert_eq!(
        plan(on_s3().backup("old", 24, &unreadable())),
        Ok(Vec::new())
    );
    assert_eq!(
        plan(on_s3().backup("old", 24, &gone())),
        Err(DeletionBlocker::OnlyBackups)
    );
    assert_eq!(
        plan(case_with_volume().backup("old", 24, &complete())),
        Ok(vec!["the end of `new-22`".to_owned()])
    );
    assert_eq!(
        plan(case_with_volume().backup("old", 24, &unreadable())),
        Err(DeletionBlocker::NoCompleteBackup)
    );
}

#[test]
fn the_replacements_of_a_volume_are_newer_and_sorted() {
    let names = |case: Case| {
        with_request(&case, |request| {
            let backups = request.volume_replacements()?;
            let names = backups.iter().map(|backup| backup.meta.name.as_str());
            Some(names.collect::<Vec<_>>().join(" "))
        })
    };
    let replaced = case_with_volume()
        .backup("old", 23, &complete())
        .backup("old", 24, &complete());

    assert_eq!(names(replaced).as_deref(), Some("old-24 old-23"));
    assert_eq!(names(Case::new().backup("new", 22, &complete())), None);
}
