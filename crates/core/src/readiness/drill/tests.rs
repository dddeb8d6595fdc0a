use jiff::SignedDuration;
use serde_json::{Value, json};

use super::*;
use crate::model::drill::SOURCE_ANNOTATION;
use crate::model::live::Absence;
use crate::model::path::RepoPath;
use crate::readiness::Readiness;

const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);

fn hours_ago(hours: i64) -> Timestamp {
    NOW - SignedDuration::from_hours(hours)
}

/// With the cleanup, a turn takes up to two hours.
fn settings() -> DrillSettings {
    serde_json::from_value(json!({"namespace": "drills", "every": "10h", "timeout": "90m"}))
        .unwrap()
}

fn site<'a>(settings: &'a DrillSettings, age: i64, attempt: Option<&Value>) -> SiteDrills<'a> {
    let data =
        attempt.map(|attempt| json!({"shop.db": json!({"last_attempt": attempt}).to_string()}));
    let config_map = json!({"metadata": {"creationTimestamp": hours_ago(age)}, "data": data});
    SiteDrills {
        settings,
        records: SiteDrills::parse_records(ReadResult::Found(config_map)),
        copy: ReadResult::Absent(Absence::Object),
        claim: ReadResult::Absent(Absence::Object),
        queue_length: 1,
        access: Arguments::new().flag(Flag::CONTEXT, "eu"),
        setup: "apply the set-up".into(),
        now: NOW,
    }
}

/// Assesses a cluster whose namespace is not in Git.
fn assess(site: &SiteDrills<'_>, age: i64) -> DrillAssessment {
    let id = ClusterId {
        root: RepoPath::parse("eu").unwrap(),
        namespace: None,
        name: "db".to_owned(),
    };
    let metadata = json!({"namespace": "shop", "name": "db", "creationTimestamp": hours_ago(age)});
    site.assess(&id, &Meta::from_object(&json!({"metadata": metadata})))
}

fn copy(age: i64) -> Value {
    json!({"metadata": {
        "name": NAME,
        "namespace": "drills",
        "creationTimestamp": hours_ago(age),
        "annotations": {SOURCE_ANNOTATION: "shop/gone"},
    }})
}

fn hints(problems: &[CheckResult]) -> Vec<String> {
    problems
        .iter()
        .map(|problem| problem.hint.as_ref().unwrap().to_string())
        .collect()
}

#[test]
fn a_drill_is_overdue_once_every_cluster_has_had_its_turn() {
    let settings = settings();
    for (queue_length, age, expected) in [
        (1, 12, DrillStanding::Passed),
        (1, 13, DrillStanding::Overdue),
        (3, 16, DrillStanding::Passed),
        (3, 17, DrillStanding::Overdue),
    ] {
        let mut site = site(&settings, 99, Some(&json!({"finished_at": hours_ago(age)})));
        site.queue_length = queue_length;

        assert_eq!(assess(&site, 99).state, expected, "{queue_length} {age}");
    }
}

#[test]
fn the_first_drill_counts_from_the_later_creation() {
    let settings = settings();
    let state = |setup, cluster| assess(&site(&settings, setup, None), cluster).state;

    assert_eq!(state(99, 12), DrillStanding::NeverDrilled);
    assert_eq!(state(12, 99), DrillStanding::NeverDrilled);
    assert_eq!(state(13, 13), DrillStanding::Overdue);
}

#[test]
fn a_failure_does_not_hide_that_drills_have_stopped() {
    let failure =
        json!({"cause": "timeout", "fault": "unknown", "fact": "slow", "hint": "raise it"});
    let attempt = json!({"finished_at": hours_ago(13), "failure": failure});

    let assessment = assess(&site(&settings(), 99, Some(&attempt)), 99);

    assert_eq!(assessment.state, DrillStanding::Failed);
    assert_eq!(
        hints(&assessment.problems),
        [
            "leeward drill --context eu --cluster eu:-/db --wait",
            "raise it"
        ]
    );
}

#[test]
fn a_damaged_record_does_not_hide_a_leftover() {
    let settings = settings();
    let mut site = site(&settings, 99, Some(&json!("damaged")));
    site.copy = ReadResult::Found(copy(3));

    assert_eq!(assess(&site, 99).problems[0].state, Readiness::CannotTell);
    assert_eq!(site.check_leftovers()[0].state, Readiness::NotReady);
}

#[test]
fn only_an_old_copy_of_a_drill_is_left_behind() {
    let settings = settings();
    let mut site = site(&settings, 99, None);
    let mut check = |copy| {
        site.copy = ReadResult::Found(copy);
        hints(&site.check_leftovers())
    };
    let mut foreign = copy(3);
    foreign["metadata"]["annotations"].take();
    let mut stuck = copy(2);
    stuck["metadata"]["deletionTimestamp"] = json!(hours_ago(1));

    assert!(check(copy(2)).is_empty());
    assert!(check(foreign).is_empty());
    assert_eq!(check(copy(3)), ["leeward drill --context eu"]);
    assert_eq!(
        check(stuck),
        ["kubectl describe pxc leeward-drill --namespace drills --context eu"]
    );
}

#[test]
fn only_a_site_without_drills_may_forbid_the_reads() {
    let settings = settings();
    for (queue_length, reason, problems) in [
        (0, ErrorReason::Forbidden, 0),
        (0, ErrorReason::CannotTell, 1),
        (1, ErrorReason::Forbidden, 1),
    ] {
        let mut site = site(&settings, 99, None);
        site.queue_length = queue_length;
        site.claim = ReadResult::Unread(RequestError::new(reason, "no"));

        assert_eq!(site.check_leftovers().len(), problems);
    }
}
