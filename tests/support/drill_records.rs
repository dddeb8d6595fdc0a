//! The results that `drill` stores, for the tests of `check`.

use leeward_core::model::drill::NAME;
use serde_json::{Value, json};

use crate::support::stored_sites::{StoredSites, operator_pod};
use crate::support::two_sites::SITES;

/// Returns healthy sites whose drills passed yesterday. `settings` are further fields of `drill`.
pub(crate) fn drilled_sites(settings: &str) -> StoredSites {
    let stored = StoredSites::start();
    let config = format!("readSecrets: true\ndrill: {{namespace: drills, {settings}}}\ntargets:");
    stored.sites.edit("leeward.yaml", "targets:", &config);
    for site in SITES.map(|name| stored.site(name)) {
        site.api.put(operator_pod("1.20.0"));
        site.add_backup("daily", "03:00", 100);
        site.add_binlog("09:00", "91-150");
        site.api.put(config_map(Some(passed("21"))));
    }
    stored
}

pub(crate) fn config_map(record: Option<Value>) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": NAME, "namespace": "drills", "creationTimestamp": "2026-11-21T00:00:00Z"},
        "data": record.map(|record| json!({"shop.db": record.to_string()})),
    })
}

/// Returns the record of a drill that passed on a day of November 2026.
pub(crate) fn passed(day: &str) -> Value {
    json!({
        "last_attempt": {"finished_at": format!("2026-11-{day}T05:05:00Z")},
        "last_success": {
            "backup": format!("daily-{day}"),
            "storage": "old",
            "restored_at": format!("2026-11-{day}T05:00:00Z"),
            "restored_until": format!("2026-11-{day}T04:40:00Z"),
            "duration_seconds": 720,
            "sql_checks": 0,
            "limitations": ["no binlogs were replayed"],
        },
    })
}

/// Returns the record of a drill that failed today, a week after one passed.
pub(crate) fn failed() -> Value {
    let mut record = passed("15");
    record["last_attempt"] = json!({
        "finished_at": "2026-11-22T06:00:00Z",
        "failure": {
            "cause": "transactions-missing",
            "fault": "backup",
            "fact": "the copy lacks 20 transactions",
            "hint": "take a new full backup",
        },
    });
    record
}
