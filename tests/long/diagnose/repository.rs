//! `diagnose --log` in a GitOps repository, without access to the cluster. Git supplies the name of
//! the failed storage, the possible failover targets and the backup schedules.

use serde_json::Value;

use crate::support::exit_code::EXTERNAL;
use crate::support::gitops::FAILOVER;
use crate::support::repo::{LONG_AGO, TestRepo};

const UNREACHABLE_LOG: &str =
    "Could not connect to the endpoint URL: \"https://minio.a.example:9000/pxc-a?list-type=2\"\n";
const ACCESS_DENIED_LOG: &str =
    "An error occurred (AccessDenied) when calling the PutObject operation: Access Denied.\n";

/// Returns the example repository, with the log in `../pod.log`.
fn repo_with_log(log: &str) -> TestRepo {
    let repo = TestRepo::gitops();
    repo.backdate(LONG_AGO);
    std::fs::write(repo.temp_dir().join("pod.log"), log).unwrap();
    repo
}

/// Diagnoses `../pod.log` and returns the JSON report.
#[track_caller]
fn diagnose_json(repo: &TestRepo, flags: &[&str]) -> Value {
    let run = repo.leeward(
        &[
            &["diagnose", "--log", "../pod.log", "--format", "json"][..],
            flags,
        ]
        .concat(),
    );
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    run.json()
}

/// Replaces the failover targets in `leeward.yaml`.
fn commit_targets(repo: &TestRepo, text: &str) {
    repo.write("leeward.yaml", &format!("version: 1\ntargets: {text}\n"));
    repo.commit("targets");
}

/// Returns an entry of `targets`.
fn s3_target(name: &str, host: &str) -> String {
    format!(
        "{name}: {{type: s3, endpoint: \"https://{host}:9000\", bucket: b, credentialsSecret: k}}"
    )
}

#[test]
fn the_failed_storage_and_the_target_come_from_git() {
    let repo = repo_with_log(UNREACHABLE_LOG);
    let report = diagnose_json(&repo, &["--cluster", "pxc-a/cluster1"]);
    let next = "leeward plan --cluster pxc-a/cluster1 --storage minio-a --to minio-b";
    assert_eq!(report["next"], next);
    assert_eq!(report["calls_for"], "failover");
    assert_eq!(
        diagnose_json(&repo, &[])["next"],
        "leeward plan --storage minio-a --to minio-b"
    );
}

#[test]
fn several_targets_are_listed_and_none_is_chosen() {
    let repo = repo_with_log(UNREACHABLE_LOG);
    commit_targets(
        &repo,
        &format!(
            "{{{}, {}, {}}}",
            s3_target("one", "o.example"),
            s3_target("two", "t.example"),
            s3_target("dead", "minio.a.example")
        ),
    );

    let report = diagnose_json(&repo, &["--cluster", "pxc-a/cluster1"]);
    assert_eq!(
        report["next"],
        "leeward plan --cluster pxc-a/cluster1 --storage minio-a --to TARGET"
    );
    assert_eq!(
        report["notes"],
        serde_json::json!(["backups could move to: `one`, `two`"])
    );
}

/// Returns a repository with one cluster that backs up to the failed storage `a`. `storages`
/// appends YAML entries.
fn minimal_repo(storages: &str) -> TestRepo {
    let repo = TestRepo::empty();
    std::fs::write(repo.temp_dir().join("pod.log"), UNREACHABLE_LOG).unwrap();
    repo.write("kustomization.yaml", "resources: [cluster.yaml]\n");
    let cluster = format!(
        "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {{name: c1, namespace: pxc}}\n\
         spec: {{backup: {{storages: {{a: {{type: s3, s3: {{bucket: b, endpointUrl: 'https://minio.a.example:9000'}}}}{storages}}}, \
         schedule: [{{name: daily, schedule: '0 0 * * *', storageName: a}}]}}}}\n"
    );
    repo.write("cluster.yaml", &cluster);
    repo.commit_at("first", LONG_AGO);

    repo
}

#[test]
fn a_volume_is_suggested_if_no_other_s3_storage_is_known() {
    let repo = minimal_repo(", local: {type: filesystem}");
    let assert_suggests_buffer = |report: &Value, target: &str| {
        assert_eq!(report["calls_for"], "buffer");
        assert_eq!(
            report["next"],
            format!("leeward plan --cluster pxc/c1 --storage a --to {target}")
        );
    };

    let report = diagnose_json(&repo, &[]);
    assert_suggests_buffer(&report, "local");
    assert!(
        report["advice"]
            .as_str()
            .unwrap()
            .contains("move backups to volumes, because no other S3 storage is known"),
        "{report}"
    );

    commit_targets(&repo, "{nas: {type: filesystem, size: 10Gi}}");
    assert_suggests_buffer(&diagnose_json(&repo, &[]), "nas");

    commit_targets(
        &repo,
        "{nas: {type: filesystem, size: 10Gi}, san: {type: filesystem, size: 10Gi}}",
    );
    let report = diagnose_json(&repo, &[]);
    assert_suggests_buffer(&report, "TARGET");

    let note = "no other S3 storage is known; backups could go to volumes: `nas`, `san`";
    assert_eq!(report["notes"], serde_json::json!([note]));
}

#[test]
fn without_any_target_a_note_explains_how_to_add_one() {
    let report = diagnose_json(&minimal_repo(""), &[]);
    assert_eq!(
        report["next"],
        "leeward plan --cluster pxc/c1 --storage a --action buffer --size SIZE"
    );
    let note = "no other storage is known: add one to `leeward.yaml`, or pass --endpoint URL --bucket NAME --credentials-secret NAME";
    assert_eq!(report["notes"], serde_json::json!([note]));
    assert_eq!(report["calls_for"], "failover");
}

#[test]
fn a_cause_that_git_cannot_fix_suggests_another_diagnosis() {
    let repo = repo_with_log(ACCESS_DENIED_LOG);
    let report = diagnose_json(
        &repo,
        &["--cluster", "pxc-a/cluster1", "--storage", "minio-a"],
    );
    assert_eq!(report["cause"], "AccessDenied");
    assert_eq!(
        report["next"],
        "leeward diagnose --cluster pxc-a/cluster1 --storage minio-a --probe"
    );

    // Without any known error, the hint reads the cluster instead of asking for the log again.
    let repo = repo_with_log("x\n");
    let run = repo.leeward(&[
        "diagnose",
        "--log",
        "../pod.log",
        "--cluster",
        "pxc-a/cluster1",
    ]);
    let hint = "hint: leeward diagnose --cluster pxc-a/cluster1\n";
    assert!(
        run.code == EXTERNAL && run.stderr.ends_with(hint),
        "{run:?}"
    );
}

/// The risk clock is the part of the report about restorable data and upcoming backups.
#[test]
fn the_risk_clock_from_git_has_schedules_but_no_backup_times() {
    let repo = repo_with_log(UNREACHABLE_LOG);
    let clock = diagnose_json(&repo, &["--cluster", "pxc-a/cluster1"])["clock"][0].clone();
    assert_eq!(clock["cluster"], "pxc-a/cluster1");
    assert_eq!(clock["from"], "git");
    assert_eq!(clock["newest_backup"], Value::Null);
    assert_eq!(clock["at_risk_seconds"], Value::Null);
    assert_eq!(clock["schedules"][0]["next"], "2026-11-23T00:00:00Z");

    let markdown = [
        "diagnose",
        "--log",
        "../pod.log",
        "--cluster",
        "pxc-a/cluster1",
        "--format",
        "markdown",
    ];

    let run = repo.leeward(&markdown);
    assert!(
        run.stdout.contains("\n  clock     point in time: on\n"),
        "{run:?}"
    );
    assert_eq!(diagnose_json(&repo, &[])["clock"], serde_json::json!([]));
}

#[test]
fn saved_evidence_gives_the_same_report_outside_the_repository() {
    let repo = repo_with_log(UNREACHABLE_LOG);
    let saved = repo.leeward(&[
        "diagnose",
        "--log",
        "../pod.log",
        "--cluster",
        "pxc-a/cluster1",
        "--save",
        "../kept",
    ]);

    assert_eq!((saved.code, saved.stderr.as_str()), (0, ""), "{saved:?}");

    let in_repo = repo.leeward(&["diagnose", "--evidence", "../kept"]);
    let elsewhere = TestRepo::empty();
    let kept = repo.temp_dir().join("kept");
    let outside_repo = elsewhere.leeward(&["diagnose", "--evidence", kept.to_str().unwrap()]);
    assert_eq!((&in_repo, &outside_repo), (&saved, &saved));
}

#[test]
fn the_markdown_plan_includes_the_risk_clock_of_the_diagnosis() {
    let repo = repo_with_log(UNREACHABLE_LOG);
    let diagnosis = repo.leeward(&[
        "diagnose",
        "--log",
        "../pod.log",
        "--cluster",
        "pxc-a/cluster1",
        "--format",
        "json",
    ]);

    // Put a password and a pipe into a schedule's name, to check that the plan masks the password.
    let text = diagnosis
        .stdout
        .replace("\"daily\"", "\"https://pat:sesame@h|x\"");
    std::fs::write(repo.temp_dir().join("diagnosis.json"), text).unwrap();
    let plan = [
        "plan",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ];

    let markdown = repo.leeward(
        &[
            &plan[..],
            &["--diagnosis", "../diagnosis.json", "--format", "markdown"],
        ]
        .concat(),
    );

    assert!(
        markdown
            .stdout
            .contains("\n  clock     point in time: on\n"),
        "{markdown:?}"
    );
    assert!(
        markdown
            .stdout
            .contains("due next: `https://***@h|x` 2026-11-2"),
        "{markdown:?}"
    );

    let without = repo.leeward(&[&plan[..], &["--format", "markdown"]].concat());
    assert!(!without.stdout.contains("  clock "), "{without:?}");
}

/// An error of `minio-b`, the target of the failover.
const TARGET_UNREACHABLE_LOG: &str =
    "Could not connect to the endpoint URL: \"https://minio.b.example:9000/pxc-dr?list-type=2\"\n";

#[test]
fn a_storage_that_an_open_incident_moved_away_from_is_not_proposed() {
    let repo = repo_with_log(TARGET_UNREACHABLE_LOG);
    let next = |report: &Value| report["next"].as_str().unwrap().to_owned();
    let flags = ["--cluster", "pxc-a/cluster1"];
    // Makes `other` the only target. On the host of `minio-a`, it has that storage's bucket too.
    let set_target_host = |host: &str| {
        commit_targets(
            &repo,
            &format!(
                "{{{}}}",
                s3_target("other", host).replace("bucket: b,", "bucket: pxc-a,")
            ),
        );
    };

    // A failover moves the backups away from `minio-a`, and nothing shows that it has recovered.
    let run = repo.leeward(&FAILOVER);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");

    repo.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/protect"]);
    // A target that was added just now may never have worked, which is no reason to move again.
    repo.backdate(LONG_AGO);
    set_target_host("minio.a.example");
    let report = diagnose_json(&repo, &flags);
    assert!(next(&report).ends_with(" --to archive"), "{report}");

    let note = "`other` is not proposed: incident `minio-a-1122` moved backups away from it, and no successful write there is known since";
    assert!(
        report["notes"].as_array().unwrap().contains(&note.into()),
        "{report}"
    );

    set_target_host("minio.c.example");
    assert!(next(&diagnose_json(&repo, &flags)).ends_with(" --to other"));

    // An error of the original storage needs no new plan.
    std::fs::write(repo.temp_dir().join("pod.log"), UNREACHABLE_LOG).unwrap();
    let report = diagnose_json(&repo, &flags);
    let advice =
        "incident `minio-a-1122` has already moved backups away from `minio.a.example:9000`";
    assert_eq!(report["advice"], advice, "{report}");
    assert_eq!(report["next"], "leeward status", "{report}");
}

#[test]
fn the_storage_flag_is_ignored_if_the_evidence_is_about_another_storage() {
    let repo = repo_with_log(UNREACHABLE_LOG);
    let run = repo.leeward(&[
        "diagnose",
        "--log",
        "../pod.log",
        "--no-probe",
        "--storage",
        "archive",
    ]);

    let note =
        "note: the evidence is about storage `minio-a`, `minio-a-binlogs`, not about `archive`\n";
    assert_eq!((run.code, run.stderr.as_str()), (0, note), "{run:?}");
    assert!(
        run.stdout
            .contains("\nNext: leeward plan --storage minio-a --to minio-b "),
        "{run:?}"
    );

    // If the log has errors for `archive` too, the flag is respected.
    let both = UNREACHABLE_LOG.to_owned()
        + &UNREACHABLE_LOG.replace("minio.a.example:9000", "s3.eu-central-1.amazonaws.com");
    std::fs::write(repo.temp_dir().join("pod.log"), both).unwrap();
    assert_eq!(
        diagnose_json(&repo, &["--storage", "archive"])["next"],
        "leeward plan --storage archive --to minio-b"
    );
}

#[test]
fn the_working_directory_does_not_change_the_cause() {
    let unknown_host_log = UNREACHABLE_LOG.replace("minio.a", "minio.z");
    let inside = repo_with_log(&unknown_host_log);
    let outside = TestRepo::empty();
    std::fs::write(outside.temp_dir().join("pod.log"), &unknown_host_log).unwrap();
    let in_repo = diagnose_json(&inside, &[]);
    let outside_repo = diagnose_json(&outside, &[]);

    assert_eq!(in_repo["cause"], outside_repo["cause"]);
    assert_eq!(in_repo["confidence"], outside_repo["confidence"]);
    assert_eq!(in_repo["cause"], "EndpointUnreachable");
    assert!(
        in_repo["notes"][0]
            .as_str()
            .unwrap()
            .contains("has a storage at `minio.z.example:9000`"),
        "{in_repo}"
    );

    // With `--cluster`, an error about a host that this cluster does not use is not a cause.
    let with_cluster_flag = inside.leeward(&[
        "diagnose",
        "--log",
        "../pod.log",
        "--cluster",
        "pxc-a/cluster1",
    ]);

    assert!(
        with_cluster_flag.code == EXTERNAL && with_cluster_flag.stdout.starts_with("CannotTell: "),
        "{with_cluster_flag:?}"
    );
}
