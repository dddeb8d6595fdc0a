//! `diagnose` reads the tables and descriptions that people paste.

use super::jobs::diagnose_text;
use crate::support::repo::TestRepo;

/// Clusters of the same name. Only that in `shop` has a failure that no success follows.
const BACKUPS: &str = "\
NAMESPACE   NAME   CLUSTER   STORAGE   DESTINATION   STATUS      COMPLETED   AGE
blog        mon    db        minio     s3://b/mon    Failed                  3d2h
blog        wed    db        minio     s3://b/wed    Succeeded   26h         26h
shop        mon    db        minio     s3://s/mon    Succeeded   3d2h        3d2h
shop        tue    db        minio     s3://s/tue    Failed                  2d2h
shop        wed    db                                                        26h
";

#[test]
fn a_table_gives_the_same_row_however_it_was_copied() {
    let map_lines =
        |change: fn(&str) -> String| BACKUPS.lines().map(change).collect::<Vec<_>>().join("\n");
    let repo = TestRepo::empty();
    for text in [
        BACKUPS.to_owned(),
        BACKUPS.replace('\n', "\r\n"),
        map_lines(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")),
        map_lines(|line| format!("│ {line:90} │").replace("NAME ", "NAME↑")),
        map_lines(|line| format!("> {line}")),
        map_lines(|line| format!("\x1b[1m{line}\x1b[0m")),
        map_lines(|line| format!("2026-11-22T03:00:08.1234567Z {line}")),
        format!("```{}```", BACKUPS.trim_end()),
    ] {
        let report = diagnose_text(&repo, &text, &[]);

        assert_eq!(report["lines"], 1, "{text}");
        assert_eq!(report["evidence"][0]["line"], 5, "{text}");
        assert_eq!(
            report["evidence"][0]["text"],
            "shop tue db minio s3://s/tue Failed 2d2h"
        );
        let summary = "1 later Backup never started; the last good backup is `mon`, from 3d2h ago";
        assert!(
            report["advice"].as_str().unwrap().contains(summary),
            "{report}"
        );
        assert_eq!(
            report["next"],
            "kubectl logs job/xb-tue --all-containers -n shop | leeward diagnose --log -"
        );
    }
}

#[test]
fn a_saved_table_gives_the_same_diagnosis() {
    let repo = TestRepo::empty();
    let first = diagnose_text(&repo, BACKUPS, &["--save", "../saved"]);

    assert_eq!(first["job"], "backup");
    assert_eq!(
        repo.leeward(&["diagnose", "--evidence", "../saved", "--format=json"])
            .json(),
        first
    );
}

#[test]
fn foreign_pods_and_retried_pods_are_no_evidence() {
    let pods = "\
NAME                     READY   STATUS             RESTARTS     AGE
web-5d9c7b6f4-abcde      0/1     ImagePullBackOff   0            2h
xb-nightly-aaaaa         0/1     OOMKilled          0            50m
xb-nightly-bbbbb         0/1     Completed          0            40m
db-pitr-6c8f7d9b5-x7k2p  0/1     CrashLoopBackOff   9 (2m ago)   3d
";
    let report = diagnose_text(&TestRepo::empty(), pods, &[]);

    assert_eq!(
        [&report["cause"], &report["job"]],
        ["CannotTell", "collector"]
    );
    assert_eq!([&report["lines"], &report["evidence"][0]["line"]], [1, 5]);
}

#[test]
fn the_state_of_a_restore_selects_the_log_to_fetch() {
    let repo = TestRepo::empty();
    for (state, command) in [
        ("Restoring", "logs job/restore-job-r-db"),
        ("Point-in-time recovering", "logs job/pitr-job-r-db"),
        ("Starting Cluster", "logs pod/db-pxc-0"),
    ] {
        let table =
            format!("NAME CLUSTER STATUS COMPLETED AGE\nold db Failed 9d\nr db {state} 5h\n");
        let description = format!(
            "Name:  r\nKind:  PerconaXtraDBClusterRestore\nSpec:\n  Pxc Cluster:  db\nStatus:\n  State:  {state}\n"
        );
        for text in [table, description] {
            let report = diagnose_text(&repo, &text, &[]);
            assert!(
                report["next"].as_str().unwrap().contains(command),
                "{text}: {report}"
            );
        }
    }
}

#[test]
fn each_kind_of_output_gets_advice_that_cites_one_line() {
    let backups = "\
NAME   CLUSTER   STORAGE   DESTINATION   STATUS      COMPLETED   AGE
mon    db        minio     s3://s/mon    Succeeded   3d2h        3d2h
tue    db        minio     s3://s/tue    Failed                  2d2h
wed    db                                                        26h
thu    db                                                        2h
";
    let pods = "\
NAME           READY   STATUS             RESTARTS   AGE
db-pxc-0       1/1     Running            0          9d
xb-mon-aaaaa   0/1     Completed          0          26h
xb-tue-bbbbb   0/1     ImagePullBackOff   0          2h
";
    let restore = r#"Name:  undo
Kind:  PerconaXtraDBClusterRestore
Status:
  Comments:  get backup mon: PerconaXtraDBClusterBackup.pxc.percona.com "mon" not found
  State:     Failed
"#;

    let repo = TestRepo::empty();
    for (text, job, line, advice) in [
        (backups, "backup", 3, "2 later Backups never started"),
        (pods, "backup", 4, "image cannot be pulled"),
        (restore, "restore", 4, "restore from `backupSource`"),
    ] {
        let report = diagnose_text(&repo, text, &[]);

        assert_eq!(report["job"], job);
        assert_eq!(
            [&report["lines"], &report["evidence"][0]["line"]],
            [1, line]
        );
        assert!(
            report["advice"].as_str().unwrap().contains(advice),
            "{report}"
        );
    }
}

#[test]
fn a_completed_job_does_not_hide_a_failed_one_in_another_namespace() {
    let table = "\
NAMESPACE   NAME     STATUS     COMPLETIONS   DURATION   AGE
blog        xb-tue   Complete   1/1           5m         2h
shop        xb-tue   Failed     0/1           3h         3h
";
    assert_eq!(
        diagnose_text(&TestRepo::empty(), table, &[])["next"],
        "kubectl logs job/xb-tue --all-containers -n shop | leeward diagnose --log -"
    );
}

#[test]
fn pasted_commands_tell_failed_jobs_with_the_same_name_apart() {
    let text = "\
$ kubectl get jobs -n blog
NAME     STATUS   COMPLETIONS   DURATION   AGE
xb-tue   Failed   0/1           3h         3h
$ kubectl --namespace=shop get jobs
NAME     STATUS   COMPLETIONS   DURATION   AGE
xb-tue   Failed   0/1           4m         20m
";
    let report = diagnose_text(&TestRepo::empty(), text, &[]);

    assert_eq!(
        report["next"],
        "kubectl logs job/xb-tue --all-containers -n shop | leeward diagnose --log -"
    );
    let others = "one of at least 2 failed or unfinished objects in the namespaces `blog`, `shop`";
    assert!(report.to_string().contains(others), "{report:#}");
}
