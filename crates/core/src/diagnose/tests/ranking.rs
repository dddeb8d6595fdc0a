//! Tests for how the causes in short logs are ranked, and for when an error counts as resolved.

use crate::diagnose::*;

/// Diagnoses the texts as logs named `log0`, `log1` and so on.
fn diagnose_logs(logs: &[&str]) -> Diagnosis {
    let read = |(index, text): (usize, &&str)| {
        let mut scanner = Scanner::new(format!("log{index}"));
        scanner.feed(text.as_bytes());
        scanner.finish()
    };
    diagnose(&Evidence {
        logs: logs.iter().enumerate().map(read).collect(),
        ..Evidence::default()
    })
}

fn leading_suspect(logs: &[&str]) -> Suspect {
    diagnose_logs(logs).leading_suspect
}

fn verdict(suspect: &Suspect) -> (Cause, Confidence) {
    (suspect.cause, suspect.confidence)
}

fn leading_verdict(logs: &[&str]) -> (Cause, Confidence) {
    verdict(&leading_suspect(logs))
}

#[test]
fn s3_error_code_determines_the_cause() {
    let log = "+ xbcloud put\nAn error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: no\nxbcloud: Probe failed. Please check your credentials and endpoint settings.\n";
    let diagnosis = diagnose_logs(&[log]);
    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::AccessKeyUnknown, Confidence::Certain)
    );
    assert_eq!(
        (
            diagnosis.leading_suspect.citations[0].line,
            diagnosis.leading_suspect.operations.as_slice()
        ),
        (Some(2), &["ListObjectsV2".to_owned()][..])
    );
    assert!(
        diagnosis.other_suspects.is_empty()
            && diagnosis.resolved_suspects.is_empty()
            && diagnosis.notes.is_empty()
    );
}

#[test]
fn error_followed_by_success_is_resolved() {
    let log = "xbcloud: S3 error message: SlowDown\nsuccessfully uploaded chunk: a\nxbcloud: Upload completed.\n2026-11-22 03:00:00 [INFO] Backup was finished successfully\n";
    let diagnosis = diagnose_logs(&[log]);
    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::Healthy, Confidence::Likely)
    );
    assert_eq!(diagnosis.resolved_suspects[0].cause, Cause::Throttled);
}

#[test]
fn later_upload_resolves_an_error_unless_a_chunk_was_abandoned() {
    // The upload resolves the throttling, which leaves the database error.
    let log = "xbcloud: S3 error message: SlowDown\nsuccessfully uploaded chunk: a\n[ERROR] Backup was unsuccessful: Donor disappeared\n";
    assert_eq!(
        leading_verdict(&[log]),
        (Cause::DatabaseSide, Confidence::Likely)
    );

    // The client gave up on chunk `a` before it uploaded `b`.
    let log = "xbcloud: S3 error message: SlowDown\nxbcloud: error: failed to upload chunk: a\nsuccessfully uploaded chunk: b\n";
    assert_eq!(leading_suspect(&[log]).cause, Cause::Throttled);
}

#[test]
fn database_error_ranks_below_the_storage_error_before_it() {
    let log = "An error occurred (XMinioStorageFull) when calling the PutObject operation: full\n[ERROR] Cannot find node for backup\n";
    let diagnosis = diagnose_logs(&[log]);
    assert_eq!(diagnosis.leading_suspect.cause, Cause::StorageFull);
    assert_eq!(
        verdict(&diagnosis.other_suspects[0]),
        (Cause::DatabaseSide, Confidence::Possible)
    );
    assert_eq!(
        leading_suspect(&["[ERROR] Cannot find node for backup\n"]).cause,
        Cause::DatabaseSide
    );
}

#[test]
fn unresolvable_bucket_host_alone_is_not_a_cause() {
    // xbcloud tries `bucket.host` first, which often does not resolve even on a healthy storage.
    let dns_error = "xbcloud: error: http request failed: Couldn't resolve host name\n";
    assert_eq!(leading_suspect(&[dns_error]).cause, Cause::CannotTell);

    // The second attempt, with the plain host, gets past DNS.
    let both = format!(
        "{dns_error}xbcloud: error: http request failed: Couldn't connect to server\nxbcloud: Probe failed.\n"
    );
    assert_eq!(leading_suspect(&[&both]).cause, Cause::EndpointUnreachable);

    // xbcloud tries `bucket.host` twice, and prints nothing if the plain host then refuses the key.
    let attempts = |count: usize| dns_error.repeat(count) + "xbcloud: Probe failed.\n";
    assert_eq!(leading_suspect(&[&attempts(2)]).cause, Cause::CannotTell);
    assert_eq!(leading_suspect(&[&attempts(4)]).cause, Cause::DnsFailure);

    // Neither name resolves.
    let unresolvable = format!(
        "Could not connect to the endpoint URL: \"https://x/\"\n{dns_error}{dns_error}xbcloud: Probe failed.\n"
    );
    assert_eq!(leading_suspect(&[&unresolvable]).cause, Cause::DnsFailure);
}

#[test]
fn certain_causes_with_different_remedies_become_likely() {
    let diagnosis = diagnose_logs(&[
        "(NoSuchBucket)\n",
        "(InvalidAccessKeyId)\n",
        "(InvalidAccessKeyId)\n",
    ]);
    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::AccessKeyUnknown, Confidence::Likely)
    );
    assert_eq!(diagnosis.other_suspects[0].cause, Cause::BucketMissing);
}

#[test]
fn log_without_matches_is_not_healthy() {
    assert_eq!(
        leading_verdict(&[""]),
        (Cause::CannotTell, Confidence::Possible)
    );
    assert_eq!(diagnose_logs(&[""]).notes, ["`log0` is empty"]);
    assert_eq!(leading_suspect(&["all quiet\n"]).cause, Cause::CannotTell);
}

#[test]
fn notes_a_successful_log_next_to_a_failed_one() {
    let diagnosis = diagnose_logs(&[
        "(AccessDenied)\n",
        "[INFO] Backup was finished successfully\n",
    ]);
    assert_eq!(diagnosis.leading_suspect.cause, Cause::AccessDenied);
    assert_eq!(
        diagnosis.notes,
        [
            "`log1` shows a successful backup: if it is newer than the failed one, the problem is over"
        ]
    );
}

#[test]
fn internal_error_on_write_suggests_checking_the_quota() {
    let mentions_quota = |operation: &str| {
        let leading = leading_suspect(&[&format!(
            "An error occurred (InternalError) when calling the {operation} operation: try again\n"
        )]);
        assert_eq!(leading.cause, Cause::ServerError);
        leading.advice.text.contains("quota")
    };

    assert!(mentions_quota("PutObject") && !mentions_quota("ListObjectsV2"));
}

#[test]
fn lost_quorum_outranks_missing_bucket() {
    let log = "+ xbcloud put\n\
               An error occurred (NoSuchBucket) when calling the ListObjectsV2 operation: no\n\
               An error occurred (SlowDownRead) when calling the HeadBucket operation: is unreadable\n";
    let diagnosis = diagnose_logs(&[log]);
    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::QuorumLost, Confidence::Certain)
    );
    assert_eq!(
        verdict(&diagnosis.other_suspects[0]),
        (Cause::BucketMissing, Confidence::Possible)
    );
}

/// Diagnoses one log for a cluster whose storage is at `minio.a.example:9000`.
fn diagnose_with_known_storage(log: &str) -> Diagnosis {
    let mut scanner = Scanner::new("log");
    scanner.feed(log.as_bytes());
    let endpoints = vec!["minio.a.example:9000".to_owned()];
    diagnose(&Evidence {
        logs: vec![scanner.finish()],
        endpoints,
        ..Evidence::default()
    })
}

#[test]
fn error_about_an_unrelated_host_is_noted_but_never_leads() {
    let unrelated_error = "Could not connect to the endpoint URL: \"https://old.example:9000/b\"\n";
    let diagnosis = diagnose_with_known_storage(unrelated_error);
    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::CannotTell, Confidence::Possible)
    );
    assert_eq!(
        verdict(&diagnosis.other_suspects[0]),
        (Cause::EndpointUnreachable, Confidence::Possible)
    );

    let note = "`log`, line 1, is about `old.example:9000`, which is not a storage of the cluster: ignored";
    assert_eq!(diagnosis.notes, [note]);

    // A storage error leads even if it is less certain and less frequent.
    let mixed = format!(
        "{unrelated_error}An error occurred (403) when calling the HeadBucket operation: Forbidden\n{unrelated_error}"
    );
    let diagnosis = diagnose_with_known_storage(&mixed);
    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::AccessDenied, Confidence::Possible)
    );

    // Matches of the same signature are kept apart by host.
    let both = format!(
        "{unrelated_error}{}",
        unrelated_error.replace("old", "minio.a")
    );
    let diagnosis = diagnose_with_known_storage(&both);
    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::EndpointUnreachable, Confidence::Likely)
    );
    assert_eq!(diagnosis.notes, [note]);
}

#[test]
fn error_about_a_storage_is_judged_alike_whether_or_not_its_host_is_known() {
    let storage_error =
        "Could not connect to the endpoint URL: \"https://minio.a.example:9000/b\"\n";
    let with_hosts = diagnose_with_known_storage(storage_error);
    let without_hosts = diagnose_logs(&[storage_error]);
    assert_eq!(
        verdict(&with_hosts.leading_suspect),
        verdict(&without_hosts.leading_suspect)
    );
    assert_eq!(with_hosts.notes, without_hosts.notes);
}

#[test]
fn errors_of_other_services_are_not_blamed_on_the_storage() {
    let version = "ERROR failed to ensure version {\"error\": \"Post \\\"https://check.percona.com/versions/v1\\\": dial tcp: lookup check.percona.com: no such host\"}\n";
    let diagnosis = diagnose_logs(&[version]);
    assert_eq!(diagnosis.leading_suspect.cause, Cause::CannotTell);
    assert!(diagnosis.other_suspects.is_empty());
    assert_eq!(
        diagnosis.notes,
        [
            "`log0`, line 1, is about the version service of the operator at `check.percona.com:443`, which is not a backup storage: ignored"
        ]
    );

    let vault = "Plugin keyring_vault reported: 'Failed to connect to vault.corp port 8200: Connection refused' http://x\n";
    assert_eq!(
        leading_verdict(&[vault]),
        (Cause::DatabaseSide, Confidence::Likely)
    );

    // A storage error ranks higher.
    let forbidden = "An error occurred (403) when calling the HeadBucket operation: Forbidden\n";
    assert_eq!(
        leading_verdict(&[&format!("{forbidden}{vault}")]),
        (Cause::AccessDenied, Confidence::Possible)
    );
}

#[test]
fn much_later_failure_outranks_an_earlier_one() {
    let key_error_on = |day: &str| {
        format!(
            "{day} 01:00:00 ERROR: The Access Key Id you provided does not exist in our records.\n"
        )
    };
    let timeout_on = |day: &str| {
        format!("{day} 03:00:00 Read timeout on endpoint URL: \"https://minio.a.example:9000/b\"\n")
    };
    let diagnosis = diagnose_logs(&[&(key_error_on("2026-11-21") + &timeout_on("2026-11-22"))]);

    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::EndpointUnreachable, Confidence::Likely)
    );
    assert_eq!(
        verdict(&diagnosis.other_suspects[0]),
        (Cause::AccessKeyUnknown, Confidence::Possible)
    );

    let note = "AccessKeyUnknown appears for the last time long before EndpointUnreachable (assuming UTC for times without a time zone)";
    assert_eq!(diagnosis.notes, [note]);

    // Across logs, the timestamps decide and not the order. Without a timestamp, the more certain
    // cause leads.
    assert_eq!(
        leading_suspect(&[&timeout_on("2026-11-22"), &key_error_on("2026-11-21")]).cause,
        Cause::EndpointUnreachable
    );
    assert_eq!(
        leading_suspect(&[&timeout_on("2026-11-22"), &key_error_on("2026-11-23")]).cause,
        Cause::AccessKeyUnknown
    );
    assert_eq!(
        leading_suspect(&[&key_error_on(""), &timeout_on("2026-11-22")]).cause,
        Cause::AccessKeyUnknown
    );
}

#[test]
fn a_possible_consequence_never_outranks_a_storage_error_however_late_it_is() {
    let full = "2026-11-21 01:00:00 xbcloud: S3 error message: XMinioStorageFull\n";
    assert_eq!(
        leading_suspect(&[
            full,
            "2026-11-22 01:00:00 [ERROR] Cannot find node for backup\n"
        ])
        .cause,
        Cause::StorageFull
    );
}

#[test]
fn log_that_ends_before_a_successful_log_is_resolved() {
    let failed = "2026-11-21T03:00:00Z Could not connect to the endpoint URL: \"https://minio.a.example:9000/b\"\n";
    let success = |start: &str| format!("{start} [INFO] Backup was finished successfully\n");
    let diagnosis = diagnose_logs(&[failed, &success("2026-11-22T03:00:00Z")]);
    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::Healthy, Confidence::Likely)
    );
    assert_eq!(
        diagnosis.resolved_suspects[0].cause,
        Cause::EndpointUnreachable
    );
    assert_eq!(
        diagnosis.notes,
        ["`log0` ends before the successful backup in `log1`"]
    );

    let diagnosis = diagnose_logs(&[failed, &success("2026-11-22 03:00:00")]);
    assert_eq!(diagnosis.leading_suspect.cause, Cause::Healthy);
    assert_eq!(
        diagnosis.notes,
        [
            "`log0` ends before the successful backup in `log1` (assuming UTC for times without a time zone)"
        ]
    );

    // A success resolves nothing if it is older, could be older in another time zone, or has no
    // timestamp.
    let expected_notes = [
        "`log1` shows a successful backup: if it is newer than the failed one, the problem is over",
    ];
    for start in ["2026-11-20T03:00:00Z", "2026-11-21 09:00:00", ""] {
        let diagnosis = diagnose_logs(&[failed, &success(start)]);
        assert_eq!(
            (diagnosis.leading_suspect.cause, diagnosis.notes.as_slice()),
            (
                Cause::EndpointUnreachable,
                &expected_notes.map(str::to_owned)[..]
            )
        );
    }
}

#[test]
fn completed_upload_alone_is_not_a_successful_backup() {
    let upload = "xbcloud: successfully uploaded chunk: c.sst_info/sst_info.0, size: 12\nxbcloud: Upload completed.\n";
    assert_eq!(
        leading_verdict(&[upload]),
        (Cause::CannotTell, Confidence::Possible)
    );
    assert_eq!(
        leading_verdict(&[&format!(
            "{upload}2026-11-22 03:10:00 [INFO] Backup finished\n"
        )]),
        (Cause::Healthy, Confidence::Certain)
    );

    // The upload still resolves the errors before it.
    let refused = "xbcloud: Operation failed. Error: Couldn't connect to server\n";
    let diagnosis = diagnose_logs(&[&format!("{refused}{upload}")]);
    assert_eq!(
        (
            diagnosis.leading_suspect.cause,
            diagnosis.resolved_suspects[0].cause
        ),
        (Cause::CannotTell, Cause::EndpointUnreachable)
    );
}

#[test]
fn full_disk_in_a_probe_means_the_storage_is_full() {
    let mut scanner = Scanner::new(PROBE_LOG_NAME);
    scanner.feed(b"health: /minio/health/live: 500 no space left on device\nprobe: the server answers with errors\n");
    let diagnosis = diagnose(&Evidence {
        logs: vec![scanner.finish()],
        ..Evidence::default()
    });
    assert_eq!(
        verdict(&diagnosis.leading_suspect),
        (Cause::StorageFull, Confidence::Likely)
    );
}

#[test]
fn the_message_of_an_error_outranks_the_code_beside_it() {
    let full = "Cannot upload files, storage cap exceeded.";
    for log in [
        format!("ERROR: {full}\n  Code: AccessDenied, status code: 403\n"),
        format!("<Error>\n<Code>AccessDenied</Code>\n<Message>{full}</Message>\n</Error>\n"),
        format!("xbcloud: Failed to upload object. Error message: {full}\nAccessDenied\n")
            .repeat(3),
    ] {
        assert_eq!(
            leading_verdict(&[&format!("+ xbcloud put\n{log}")]),
            (Cause::QuotaExceeded, Confidence::Certain),
            "{log}"
        );
    }

    // Errors of different requests, or several lines apart, count separately.
    let denied = "An error occurred (AccessDenied) when calling the PutObject operation: no\n";
    let bucket = "An error occurred (NoSuchBucket) when calling the ListObjectsV2 operation: no\n";
    assert_eq!(
        leading_verdict(&[&format!("{bucket}{denied}")]),
        (Cause::AccessDenied, Confidence::Likely)
    );
    assert_eq!(
        leading_suspect(&[&format!("{full}\n\n\n\n\nAccess Denied\n")]).confidence,
        Confidence::Likely
    );
}

#[test]
fn signature_error_after_a_successful_upload_is_only_possible() {
    let signature_error = "S3 error: SignatureDoesNotMatch: check your key and signing method\n";
    for success in [
        "xbcloud: successfully uploaded chunk: a.00000000000000000000\n",
        "Successfully wrote binlog file x\n",
    ] {
        assert_eq!(
            leading_verdict(&[&format!("{success}{signature_error}")]),
            (Cause::SecretKeyWrong, Confidence::Possible)
        );
    }

    assert_eq!(
        leading_verdict(&[signature_error]),
        (Cause::SecretKeyWrong, Confidence::Likely)
    );
}

#[test]
fn connection_and_key_errors_of_manual_commands_are_only_possible() {
    let dial = "Get \"https://minio.a.example:9000/pxc/\": dial tcp 10.0.0.1:9000: i/o timeout\n";
    let aws = "Connect timeout on endpoint URL: \"https://minio.a.example:9000/pxc\"\n";
    let mc = format!("mc: <ERROR> Unable to list folder. {dial}");
    let typed = format!("aws --endpoint-url https://minio.a.example:9000 s3 ls s3://pxc\n\n{aws}");
    for log in [&mc, &typed] {
        let leading = diagnose_logs(&[log]).leading_suspect;
        assert_eq!(
            verdict(&leading),
            (Cause::EndpointUnreachable, Confidence::Possible),
            "{log}"
        );
        assert!(leading.is_only_possible_from_here());
    }

    // Backup scripts run the same clients. A shell trace (`+`) or an xbcloud error shows that a pod
    // failed.
    let curl =
        "* Failed to connect to minio.a.example port 9000 after 9 ms: Couldn't connect to server\n";
    assert_eq!(leading_suspect(&[curl]).confidence, Confidence::Possible);

    let scripts = [
        format!("+ mc -C /tmp/mc ls dest\n{mc}"),
        format!("+ {typed}"),
        format!("{mc}xbcloud: {dial}"),
    ];
    for log in scripts {
        let leading = diagnose_logs(&[&log]).leading_suspect;
        assert_eq!(
            verdict(&leading),
            (Cause::EndpointUnreachable, Confidence::Likely),
            "{log}"
        );
    }

    // The user may have tried a different key than backups use.
    for log in [
        "mc: <ERROR> Unable to list folder. Access Denied.\n",
        "Fatal: unable to open config file: Stat: The Access Key Id you provided does not exist in our records.\n",
    ] {
        assert_eq!(
            leading_suspect(&[log]).confidence,
            Confidence::Possible,
            "{log}"
        );
    }

    assert_eq!(
        leading_suspect(&["mc: <ERROR> Unable to list folder. Bucket `pxc` does not exist.\n"])
            .confidence,
        Confidence::Likely
    );
}

#[test]
fn success_of_another_pod_resolves_an_error_only_if_clearly_later() {
    let refused = |time: &str| {
        format!(
            "[pod/xb-a/xtrabackup] {time}Could not connect to the endpoint URL: \"https://minio.a.example:9000/b\"\n"
        )
    };
    let success =
        "[pod/xb-b/xtrabackup] 2026-11-22 03:10:42 [INFO] Backup was finished successfully\n";
    let chunk_upload =
        "[pod/xb-b/xtrabackup] xbcloud: successfully uploaded chunk: a.00000000000000000000\n";
    let close_in_time = refused("2026-11-22 03:00:01 ") + success;

    // The order is unclear: a timestamp is missing, or the pods may have run in parallel.
    for log in [
        refused("") + success,
        success.to_owned() + &refused(""),
        refused("") + chunk_upload,
        close_in_time,
    ] {
        let diagnosis = diagnose_logs(&[&log]);
        assert_eq!(
            (
                diagnosis.leading_suspect.cause,
                diagnosis.other_suspects[0].cause
            ),
            (Cause::CannotTell, Cause::EndpointUnreachable),
            "{log}"
        );
    }

    // The success is two hours later.
    assert_eq!(
        leading_suspect(&[&(refused("2026-11-22 01:00:01 ") + success)]).cause,
        Cause::Healthy
    );
    // The error is later.
    assert_eq!(
        leading_suspect(&[&(refused("2026-11-22 04:00:01 ") + success)]).cause,
        Cause::EndpointUnreachable
    );
    // Within one pod, the order of the lines is enough.
    let retry =
        format!("[pod/xb-b/xtrabackup] 261122 03:10:41 xbcloud: Upload completed.\n{success}");
    assert_eq!(
        leading_suspect(&[&(refused("") + &retry.replace("xb-b", "xb-a"))]).cause,
        Cause::Healthy
    );
}

#[test]
fn the_inner_scripts_last_line_does_not_resolve_an_abandoned_upload() {
    let log = "xbcloud: S3 error message: Access Denied.\nxbcloud: Upload failed.\n[INFO] Backup finished\n";
    assert_eq!(leading_suspect(&[log]).cause, Cause::AccessDenied);
}

#[test]
fn a_waiting_state_ends_when_the_operator_proceeds() {
    let line =
        |message: &str| format!("INFO\t{message}\t{{\"controller\": \"pxcbackup-controller\"}}\n");
    let waiting = line("Another backup is holding the lock");
    assert_eq!(leading_suspect(&[&waiting]).cause, Cause::BackupWaiting);

    let diagnosis = diagnose_logs(&[&(waiting + &line("Created a new backup job"))]);
    assert_eq!(diagnosis.leading_suspect.cause, Cause::CannotTell);
    assert_eq!(diagnosis.resolved_suspects[0].cause, Cause::BackupWaiting);
}

#[test]
fn an_idle_round_of_the_collector_resolves_its_earlier_error() {
    let error = "2026/11/22 03:00:01 ERROR: new collector: Head \"https://minio/b/\": dial tcp: connection refused\n";
    assert_eq!(leading_suspect(&[error]).cause, Cause::EndpointUnreachable);
    let log = format!("{error}2026/11/22 03:05:00 no binlogs to upload\n");
    assert_eq!(leading_suspect(&[&log]).cause, Cause::Healthy);
}

#[test]
fn an_address_that_suggests_a_mistake_does_not_call_for_a_failover() {
    let advice = |url: &str| {
        leading_suspect(&[&format!(
            "Head \"{url}\": dial tcp: lookup host: no such host\n"
        )])
        .advice
    };
    let setting = |url: &str| advice(url).repair.map(|repair| repair.field.as_str());

    assert_eq!(advice("https://minio.example/b/").remedy, Remedy::Failover);
    assert_eq!(
        advice("https://b.s3.eu-west-1.amazonaws.com/").remedy,
        Remedy::LookFurther
    );
    assert_eq!(
        setting("https://b.s3.minio.amazonaws.com/"),
        Some("s3.region")
    );
    assert_eq!(
        setting("https://b.minio.example/"),
        Some("s3.forcePathStyle")
    );
}

#[test]
fn a_success_does_not_count_if_errors_after_it_may_have_been_skipped() {
    let flood = "ERROR something new\n".repeat(1500);
    let success = "[INFO] Backup was finished successfully\n";
    assert_eq!(
        leading_suspect(&[&format!("{flood}{success}")]).cause,
        Cause::Healthy
    );

    let log = format!(
        "{flood}{success}ERROR something new\n{}",
        "INFO quiet\n".repeat(500)
    );
    let diagnosis = diagnose_logs(&[&log]);
    assert_eq!(diagnosis.leading_suspect.cause, Cause::CannotTell);
    assert!(diagnosis.notes[0].contains("very many unknown errors"));
}
