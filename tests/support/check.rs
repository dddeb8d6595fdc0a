//! Healthy sites for `check`, and a way to run it on them.

use serde_json::Value;

use crate::support::stored_sites::{StoredSites, operator_pod};
use crate::support::two_sites::SITES;

pub(crate) fn healthy_sites() -> StoredSites {
    let stored = StoredSites::start();
    stored
        .sites
        .edit("leeward.yaml", "targets:", "readSecrets: true\ntargets:");
    for name in SITES {
        stored.site(name).api.put(operator_pod("1.20.0"));
        stored.site(name).add_backup("daily", "03:00", 100);
        stored.site(name).add_binlog("09:00", "91-150");
    }
    stored
}

#[track_caller]
pub(crate) fn check(stored: &StoredSites, flags: &[&str], exit_code: i32) -> Value {
    let run = stored.leeward(&[&["check", "--format", "json"], flags].concat());
    assert_eq!(run.code, exit_code, "{run:?}");
    run.json()
}
