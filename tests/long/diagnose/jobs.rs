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
            "`pxc.podSecurityContext.fsGroup`",
        ),
        (
            "socat[14] E connect(5, AF=2 10.96.3.4:3307, 16): Connection refused",
            "restore-src",
        ),
        (
            "0 [ERROR] [MY-012526] [InnoDB] This redo log was created with MySQL 5.7.44.",
            "another version",
        ),
        (
            "0 [ERROR] [MY-012930] [InnoDB] Plugin initialization aborted",
            "cannot open the restored data",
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

fn operator_line(controller: &str, error: &str) -> String {
    let fields = format!(
        r#""controller": "{controller}-controller", "namespace": "shop", "name": "r", "error": {error:?}"#
    );
    format!("2026-11-22T03:00:00.000Z\tERROR\tReconciler error\t{{{fields}}}\n")
}

#[test]
fn the_advice_says_how_far_a_restore_has_come() {
    let repo = TestRepo::empty();
    for (log, progress) in [
        (operator_line("pxcrestore", "failed to validate restore job: no bucket in storage"), "before a Restore changes any data"),
        (operator_line("pxcrestore", "stop cluster db: failed calling webhook"), "continues after your fix"),
        ("$ kubectl logs pitr-job-r-db-x7k2p\nERROR 1153 (08S01) at line 9: Got a packet bigger than allowed\n".to_owned(), "set the sizes"),
    ] {
        let report = diagnose_text(&repo, &log, &[]);
        assert!(report["advice"].as_str().unwrap().contains(progress), "{report}");
    }
}

#[test]
fn a_line_of_the_operator_leads_to_its_restore() {
    let log = operator_line(
        "pxcrestore",
        "stop cluster db: shutdown pvc: exceeded wait limit",
    );
    assert_eq!(
        diagnose_text(&TestRepo::empty(), &log, &[])["next"],
        "kubectl describe pxc-restore r -n shop | leeward diagnose --log -"
    );
}

#[test]
fn a_deletion_without_its_secret_does_not_blame_the_storage() {
    let log = operator_line(
        "pxcbackup",
        r#"failed to delete backup: failed to get secret: Secret "keys" not found"#,
    );
    let report = diagnose_text(&TestRepo::empty(), &log, &[]);
    let answer = ["job", "peer", "calls_for"].map(|field| report[field].clone());
    assert_eq!(answer, ["deletion", "kubernetes", "fix-wiring"]);
}
