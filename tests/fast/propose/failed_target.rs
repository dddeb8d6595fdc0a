//! Moving backups to a storage that failed in an earlier incident, which is still open. That needs
//! a verdict, the saved result of `leeward verify`, which shows that the storage works again.

use serde_json::json;

use crate::support::exit_code::REFUSED;
use crate::support::repo::Run;
use crate::support::two_sites::{CONTEXTS, TwoSites};

/// Fails over from `old` to `second` at 10:00. At 13:00, plans a failover back to `old`, with a
/// verdict from 12:00 about a backup on `old` that completed at the given time.
fn plan_return(backup_completed_at: &str) -> Run {
    let sites = TwoSites::new(CONTEXTS);
    sites.add_targets(&["second"]);
    sites.propose_and_merge("--incident first --storage old --to second");

    let verdict = json!({
        "version": 1,
        "kind": "Verdict",
        "incident": "first",
        "action": "failover",
        "stage": "protect",
        "cluster": {"root": "eu", "namespace": "shop", "name": "db"},
        "verdict": "passed",
        "checks": [],
        "backup": {
            "name": "manual-1",
            "storage": "old",
            "state": "Succeeded",
            "destination": "s3://pxc/full/db-full",
            "completed": backup_completed_at,
        },
        "base": "main",
        "commit": sites.repo.rev_parse("main"),
        "live": "context `eu`",
        "at": "2026-11-22T12:00:00Z",
        "opened_at": "2026-11-22T10:00:00Z",
        "next": null,
    });
    let file = sites.repo.temp_dir().join("verdict.json");
    std::fs::write(file, verdict.to_string()).unwrap();

    let command = "plan --cluster eu:db --storage second --to old --verdict ../verdict.json";
    let args: Vec<&str> = command.split(' ').collect();
    let env = [
        ("LEEWARD_NOW", "2026-11-22T13:00:00Z"),
        ("LEEWARD_DETAILS", "1"),
    ];
    sites.repo.leeward_with_env(&args, &env)
}

#[test]
fn a_backup_after_the_failure_shows_that_the_storage_works_again() {
    let run = plan_return("2026-11-22T11:00:00Z").success();

    assert!(run.stdout.contains("target-returned"), "{run:?}");
}

#[test]
fn a_new_verdict_about_a_backup_before_the_failure_is_no_evidence() {
    let run = plan_return("2026-11-22T09:00:00Z");

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(run.stderr.contains("target-failed-before"), "{run:?}");
}
