//! The job decides what an error calls for, and which known bugs can explain it.

use serde_json::{Value, json};

use crate::support::repo::TestRepo;
use crate::support::two_sites::{NO_CONTEXTS, TwoSites};

const OUTAGE: &str = r#"list objects: Get "https://minio:9000/pxc": dial tcp 10.0.0.9:9000: connect: connection refused"#;

pub(super) fn diagnose_text(repo: &TestRepo, text: &str, flags: &[&str]) -> Value {
    repo.write("../input", text);
    repo.leeward(&[&["diagnose", "../input", "--format=json"], flags].concat())
        .json()
}

#[test]
fn an_outage_calls_for_a_failover_unless_the_job_is_a_restore() {
    let repo = TestRepo::empty();
    for (start, job, remedy) in [
        ("+ xbcloud put s3://pxc/a\nERROR: ", "backup", "failover"),
        (
            "2026/11/22 03:00:00 ERROR: collect binlog files: ",
            "collector",
            "failover",
        ),
        ("ERROR failed to delete backup: ", "deletion", "failover"),
        ("+ xbcloud get s3://pxc/a\nERROR: ", "restore", "fix-wiring"),
        (
            "[pod/restore-job-r-db-x7k2p/xtrabackup] ERROR: ",
            "restore",
            "fix-wiring",
        ),
        (
            "2026/11/22 03:00:00 run recover\n2026/11/22 03:00:00 ERROR: ",
            "point-in-time-recovery",
            "fix-wiring",
        ),
    ] {
        let report = diagnose_text(&repo, &format!("{start}{OUTAGE}\n"), &[]);
        let answer = ["job", "peer", "calls_for"].map(|field| report[field].clone());
        assert_eq!(answer, [job, "storage", remedy], "{start}");
    }

    let text = repo.leeward(&["diagnose", "../input"]).stdout;
    assert!(
        text.starts_with("EndpointUnreachable in the point-in-time recovery: "),
        "{text}"
    );
}

#[test]
fn a_refused_key_in_a_restore_is_no_rotation() {
    let log = "+ xbcloud get s3://pxc/a\nAn error occurred (InvalidAccessKeyId) when calling the GetObject operation: no\n";
    let report = diagnose_text(&TestRepo::empty(), log, &[]);
    assert_eq!(
        [&report["cause"], &report["calls_for"]],
        ["AccessKeyUnknown", "fix-wiring"]
    );
}

#[test]
fn an_unknown_error_is_quoted_with_one_command_for_its_job() {
    let report = diagnose_text(
        &TestRepo::empty(),
        "+ rm -rf /datadir/a\nERROR: the frobnicator is off\n",
        &[],
    );

    assert_eq!([&report["side"], &report["peer"]], ["none", "unknown"]);
    assert_eq!(
        report["evidence"][0]["text"],
        "ERROR: the frobnicator is off"
    );
    assert!(report["ruled_out"].is_string());
    assert_eq!(
        report["next"],
        "kubectl describe pod restore-job- | leeward diagnose --log -"
    );
}

#[test]
fn a_bug_is_named_only_for_the_site_whose_version_has_it() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.unshare_base("eu");
    sites.edit("eu/db.yaml", "1.20.0", "1.16.1");
    let log = "ERROR: collect binlog files: read object a//last-binlog-set-1: Object name contains unsupported characters.\n";
    let bugs = |flags: &[&str]| diagnose_text(&sites.repo, log, flags)["known_bugs"].clone();

    assert_eq!(bugs(&[]), json!(["K8SPXC-1567"]));
    assert_eq!(bugs(&["--cluster", "eu:db"]), json!(["K8SPXC-1567"]));
    assert_eq!(bugs(&["--cluster", "us:db"]), Value::Null);
}

#[test]
fn removing_each_schedule_once_is_no_fault() {
    let lines = ["hourly", "daily", "weekly"]
        .map(|name| format!("INFO deleting outdated backup job {{\"name\": \"{name}\"}}\n"));
    let repo = TestRepo::empty();

    assert_eq!(
        diagnose_text(&repo, &lines.concat(), &[])["cause"],
        "CannotTell"
    );
}

#[test]
fn local_errors_of_a_restore_get_their_own_advice() {
    let repo = TestRepo::empty();
    for (line, advice) in [
        (
            "/usr/bin/recovery-cloud.sh: line 98:    61 Killed    xtrabackup --prepare",
            "memory",
        ),
        (
            "xtrabackup: Can't change dir to '/datadir/' (OS errno 13 - Permission denied)",
            "fsGroup",
        ),
        (
            "xb_stream_read_chunk(): wrong chunk magic at offset 0x0.",
            "not a valid xbstream",
        ),
        (
            "encryption: unable to set libgcrypt cipher key",
            "--encrypt-key",
        ),
    ] {
        let report = diagnose_text(
            &repo,
            &format!("+ rm -rf /datadir/ibdata1\n\n{line}\n"),
            &[],
        );
        assert_eq!(report["job"], "restore", "{report}");
        assert!(
            report["advice"].as_str().unwrap().contains(advice),
            "{report}"
        );
    }
}
