//! Tests of the text output of `leeward status`.

use serde_json::json;

use super::*;

/// Returns the report of two incidents.
fn report() -> StatusReport {
    serde_json::from_value(json!({
        "base": "origin/main", "commit": "0123456789abcdef", "live": null, "at": "2026-11-22T10:41:00Z", "left_out": 0,
        "incidents": [
            {"incident": "minio-a-1122", "cluster": "pxc/cluster1", "action": "failover", "standing": "in-base",
             "fact": "in origin/main since 4be1c70, merged by 77aa0e3", "stage": "protect", "stages": 2,
             "cause": "EndpointUnreachable: disks gone", "opened_at": "2026-11-22T10:00:00Z", "age_seconds": 2460,
             "from": ["minio-a"], "endpoint": "minio.a.example:9000", "to": "minio-b",
             "proposed": {"stage": "resume", "branch": "leeward/minio-a-1122/resume", "is_abandoned": false, "commit": "abc", "at": "2026-11-22T10:30:00Z",
                "pull_request": {"number": 119, "url": "https://git.example/119", "state": "open"}, "compare_url": null},
             "pull_request": {"number": 118, "url": "https://git.example/118", "state": "merged"},
             "superseded_by": null, "clock": null, "next": "leeward preview --head leeward/minio-a-1122/resume",
             "live": {"state": "ready", "is_observed": false, "confirmed_backup": null, "trouble": ["Backups: forbidden"],
                "backups": [{"name": "cron-1", "storage": "minio-b", "state": "Running", "created": "2026-11-22T10:40:00Z"}]}},
            {"incident": "odd", "cluster": null, "action": null, "standing": "unreadable", "fact": "`x` cannot be read: y",
             "stage": null, "stages": 1, "cause": "", "opened_at": null, "age_seconds": null, "from": [], "endpoint": "",
             "to": "", "proposed": null, "pull_request": null, "superseded_by": null, "live": null, "clock": null,
             "next": null}],
        "next_commands": ["leeward preview --head leeward/minio-a-1122/resume"],
        "findings": [{"id": "branch-unreadable", "level": "warn", "fact": "a | b", "hint": "git fetch"}],
    }))
    .unwrap()
}

#[test]
fn prints_a_table_and_the_next_commands() {
    insta::assert_snapshot!("details", report().text(true));
    insta::assert_snapshot!("short", report().text(false));
}

#[test]
fn says_when_no_incident_is_open() {
    let none = StatusReport {
        incidents: Vec::new(),
        findings: Vec::new(),
        next_commands: Vec::new(),
        ..report()
    };
    assert_eq!(
        none.text(true),
        "No open incident in origin/main 0123456 or on a branch of leeward.\n"
    );

    let page = format!("## Backup incidents\n\n```text\n{}```\n", none.text(true));
    assert_eq!(none.markdown(usize::MAX), page);
}

#[test]
fn describes_the_stage_and_the_route_of_failovers_and_rotations() {
    let mut line = report().incidents.remove(0);
    let cells = |line: &IncidentStatus| (line.describe_stage(), line.describe_route());
    assert_eq!(
        cells(&line),
        (
            "protect, resume proposed".to_owned(),
            "minio-a → minio-b".to_owned()
        )
    );

    line.git_state = IncidentGitState::Proposed;
    line.action = Some(Action::Rotate);
    line.target = String::new();
    assert_eq!(
        cells(&line),
        (
            "protect, proposed".to_owned(),
            "minio-a: new keys".to_owned()
        )
    );

    line.target = "keys-2".to_owned();
    line.git_state = IncidentGitState::WithoutEffect;
    assert_eq!(
        cells(&line),
        (
            "protect, without effect, resume proposed".to_owned(),
            "minio-a: keys of keys-2".to_owned()
        )
    );
}

#[test]
fn the_route_of_a_failback_leads_back_to_the_original_storage() {
    let mut line = report().incidents.remove(0);
    line.stage = Some(Stage::Failback);
    line.failed_storages.push("minio-a-binlogs".to_owned());

    for (action, route) in [
        (Action::Buffer, "back to minio-a and 1 more"),
        (Action::Rotate, "minio-a and 1 more: old keys"),
        (Action::Repair, "minio-a and 1 more: old settings"),
    ] {
        line.action = Some(action);
        assert_eq!(line.describe_route(), route);
    }
}

#[test]
fn only_many_clusters_share_a_row() {
    let table = |count: usize| {
        let mut report = report();
        report.incidents = vec![report.incidents[0].clone(); count];
        report.text(false)
    };

    assert_eq!(table(5).matches("minio-a → minio-b").count(), 5);
    assert!(table(6).contains("minio-a-1122  6 clusters  minio-a → minio-b"));
}
