//! A buffer and the failover after it are one incident to the user: every command accepts either id.

use serde_json::{Value, json};

use super::sites::{follow, merge_at, per_cluster, run, verify_once, verify_test_backups};
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::SITES;

const BUFFER: &str = "old-1122";
const FAILOVER: &str = "buffer-1122";

fn buffered() -> StoredSites {
    let stored = StoredSites::start();
    merge_at(&stored, "09:00", "--storage old --size 10Gi");
    stored
}

fn failed_over() -> StoredSites {
    let stored = buffered();
    merge_at(&stored, "09:30", "--storage old --to new");
    stored
}

/// Runs a command that needs no cluster, and returns its JSON report.
#[track_caller]
fn offline(stored: &StoredSites, line: &str) -> Value {
    let line = format!("{line} --format json");
    let args: Vec<&str> = line.split_whitespace().collect();
    stored.sites.repo.leeward(&args).success().json()
}

fn incident_ids(status: &Value) -> Vec<&str> {
    let incidents = status["incidents"].as_array().unwrap();
    let mut ids: Vec<&str> = incidents
        .iter()
        .map(|incident| incident["incident"].as_str().unwrap())
        .collect();
    ids.dedup();
    ids
}

#[test]
fn a_failover_from_the_failed_storage_starts_at_the_buffer() {
    let stored = buffered();
    let expected = offline(&stored, "plan --storage buffer --to new");
    assert_eq!(expected["incident"], FAILOVER);

    for selection in [
        "--storage old",
        "--storage old-binlogs",
        "--incident old-1122",
    ] {
        let plan = offline(&stored, &format!("plan {selection} --to new"));
        for field in ["incident", "clusters", "files"] {
            assert_eq!(plan[field], expected[field], "{selection}");
        }
    }

    // Without a target on S3, the run still continues the buffer.
    assert_eq!(
        offline(&stored, "plan --storage old --size 10Gi")["incident"],
        BUFFER
    );
}

#[test]
fn a_verified_buffer_leads_to_s3() {
    let stored = buffered();

    let list = verify_test_backups(&stored, "");

    assert_eq!(list["next"], "leeward plan --incident old-1122 --to TARGET");
    let later = &list["next_advice"]["later"];
    assert_eq!(
        later["when"],
        "Or, once old works again and a backup has succeeded there"
    );
}

#[test]
fn either_id_verifies_resumes_and_cleans_up_the_failover() {
    let stored = failed_over();
    let selections = ["", "--incident old-1122", "--incident buffer-1122"];

    for selection in selections {
        let list = verify_test_backups(&stored, selection);
        assert_eq!(
            per_cluster(&list, "/report/incident"),
            json!([FAILOVER, FAILOVER])
        );
        let plan = run(
            &stored,
            &format!("plan {selection} --stage resume --format json"),
        );
        assert_eq!(plan.success().json()["incident"], FAILOVER);
        let status = offline(&stored, &format!("status {selection}"));
        assert_eq!(incident_ids(&status), [BUFFER, FAILOVER]);
    }

    for site in SITES {
        let flags =
            format!("--incident {BUFFER} --stage resume --cluster {site}:db --confirmed-backup b");
        merge_at(&stored, "12:00", &flags);
    }
    for selection in selections {
        let plan = offline(&stored, &format!("plan {selection} --stage cleanup"));
        assert_eq!(plan["incident"], FAILOVER);
    }
}

#[test]
fn either_id_fails_back_to_the_original_storage() {
    let stored = failed_over();
    let list = verify_test_backups(&stored, "--test-storage old --verdict-out ../verdict.json");
    assert_eq!(follow(&stored, &list)["incident"], BUFFER);

    let failback = "--stage failback --verdict ../verdict.json";
    for selection in ["", "--incident old-1122", "--incident buffer-1122"] {
        let plan = run(
            &stored,
            &format!("plan {selection} {failback} --format json"),
        );
        assert_eq!(plan.success().json()["incident"], BUFFER);
    }

    merge_at(
        &stored,
        "12:00",
        &format!("--incident {FAILOVER} {failback}"),
    );
    for site in SITES {
        assert_eq!(
            stored.sites.build_spec(site)["schedule"][0]["storageName"],
            "old"
        );
    }

    // The failback has removed the files of the failover, but its id still works.
    let list = verify_test_backups(&stored, "--incident buffer-1122");
    assert_eq!(
        per_cluster(&list, "/report/stage"),
        json!(["failback", "failback"])
    );
    let second =
        "plan --incident buffer-1122 --stage failback --cluster eu:db --confirmed-backup b";
    assert_eq!(offline(&stored, second)["incident"], BUFFER);
    assert!(incident_ids(&offline(&stored, "status --incident buffer-1122")).contains(&BUFFER));
}

#[test]
fn a_site_that_is_still_on_the_buffer_is_verified_there() {
    let stored = buffered();
    merge_at(&stored, "09:30", "--storage old --to new --cluster eu:db");

    let list = verify_once(&stored, "");
    assert_eq!(
        per_cluster(&list, "/report/incident"),
        json!([FAILOVER, BUFFER])
    );

    // The id of the failover does not bring the other site home.
    let plan = offline(
        &stored,
        "plan --incident buffer-1122 --stage failback --confirmed-backup b",
    );
    assert_eq!(plan["incident"], BUFFER);
    assert_eq!(plan["clusters"].as_array().unwrap().len(), 1);
}

#[test]
fn either_id_withdraws_the_open_proposal() {
    let stored = buffered();
    offline(&stored, "propose --storage old --to new");
    let withdrawal = offline(&stored, "withdraw old-1122");
    assert_eq!(withdrawal["branch"], "leeward/buffer-1122/protect");

    merge_at(&stored, "09:30", "--storage old --to new");
    offline(
        &stored,
        "propose --stage failback --cluster eu:db --confirmed-backup b",
    );
    let withdrawal = offline(&stored, "withdraw buffer-1122");
    assert_eq!(withdrawal["branch"], "leeward/old-1122/failback");
}
