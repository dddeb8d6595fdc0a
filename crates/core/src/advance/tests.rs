//! Tests of the decisions that the tests of the command do not reach.

use jiff::Timestamp;
use serde_json::json;

use super::{Rescue, RescueEvidence, has_symptoms};
use crate::diagnose::{Confidence, Remedy, TrackRecord};
use crate::model::backup::BackupSpec;
use crate::model::incident::Action;
use crate::model::observed::{BackupObject, ClusterState};
use crate::model::setting::{Setting, SuggestedSetting};

const OUTAGE: RescueEvidence<'static> = RescueEvidence {
    remedy: Remedy::Failover,
    confidence: Confidence::Likely,
    repair: None,
    track_record: Some(TrackRecord::Worked),
    has_good_backup: true,
};

fn time(clock: &str) -> Timestamp {
    format!("2026-11-22T{clock}:00Z").parse().unwrap()
}

fn backup(storage: &str, state: &str, created: &str) -> BackupObject {
    BackupObject::from_value(&json!({
        "metadata": {"name": created, "creationTimestamp": time(created)},
        "spec": {"storageName": storage},
        "status": {"state": state},
    }))
}

#[test]
fn a_failover_needs_evidence_that_the_storage_worked() {
    let decide = |track_record, has_good_backup| {
        let evidence = RescueEvidence {
            track_record,
            has_good_backup,
            ..OUTAGE
        };
        evidence.decide()
    };

    assert_eq!(OUTAGE.decide(), Rescue::Propose(Action::Failover));
    for record in [
        TrackRecord::NeverWorked,
        TrackRecord::Changed,
        TrackRecord::Unknown,
    ] {
        assert_eq!(decide(Some(record), true), Rescue::AskPerson, "{record:?}");
    }
    assert_eq!(decide(None, true), Rescue::Propose(Action::Failover));
    assert_eq!(decide(None, false), Rescue::AskPerson);

    let uncertain = RescueEvidence {
        confidence: Confidence::Possible,
        ..OUTAGE
    };
    assert_eq!(uncertain.decide(), Rescue::AskPerson);
}

#[test]
fn a_repair_needs_a_value_and_never_weakens_tls() {
    let decide = |field, value: Option<&str>| {
        let value = value.map(str::to_owned);
        let evidence = RescueEvidence {
            remedy: Remedy::FixWiring,
            repair: Some(&SuggestedSetting { field, value }),
            ..OUTAGE
        };
        evidence.decide()
    };

    assert_eq!(
        decide(Setting::Region, Some("eu-1")),
        Rescue::Propose(Action::Repair)
    );
    assert_eq!(decide(Setting::Region, None), Rescue::AskPerson);
    assert_eq!(decide(Setting::VerifyTls, Some("false")), Rescue::AskPerson);
}

#[test]
fn only_the_newest_outcome_on_a_storage_in_use_is_a_symptom() {
    let spec = BackupSpec::from_value(&json!({
        "storages": {"used": {"type": "s3"}, "unused": {"type": "s3"}},
        "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "used"}],
    }))
    .unwrap();
    let check = |state: &str, backups: &[BackupObject]| {
        let cluster = ClusterState::from_value(&json!({"status": {"state": state}}));
        has_symptoms(&cluster, backups, &spec, Some(time("01:00")), time("05:00"))
    };
    let failed = backup("used", "Failed", "03:00");

    assert!(check("error", &[]));
    assert!(check("ready", std::slice::from_ref(&failed)));
    assert!(check(
        "ready",
        &[failed.clone(), backup("used", "Running", "04:00")]
    ));
    assert!(check("ready", &[backup("used", "Starting", "04:00")]));

    assert!(!check("ready", &[]));
    assert!(!check(
        "ready",
        &[failed, backup("used", "Succeeded", "04:00")]
    ));
    assert!(!check("ready", &[backup("unused", "Failed", "03:00")]));
    assert!(!check("ready", &[backup("used", "Failed", "00:30")]));
    assert!(!check("ready", &[backup("used", "Starting", "04:50")]));
}
