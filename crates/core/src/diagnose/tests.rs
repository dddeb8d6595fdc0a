//! Diagnoses of small logs: what is over, what is a consequence, what leads.

use super::*;

/// Returns what logs say.
fn judged(logs: &[&str]) -> Diagnosis {
    let read = |(index, text): (usize, &&str)| {
        let mut scanner = Scanner::new(format!("log{index}"));
        scanner.feed(text.as_bytes());
        scanner.finish()
    };
    diagnose(&Evidence { logs: logs.iter().enumerate().map(read).collect(), ..Evidence::default() })
}

/// Returns the cause that leads, and how sure.
fn verdict(logs: &[&str]) -> (Cause, Confidence) {
    let Suspect { cause, confidence, .. } = judged(logs).leading;
    (cause, confidence)
}

#[test]
fn a_code_names_its_cause() {
    let log = "x\nAn error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: no\nxbcloud: Probe failed. Please check your credentials and endpoint settings.\n";
    let said = judged(&[log]);
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::AccessKeyUnknown, Confidence::Certain));
    assert_eq!(
        (said.leading.cites[0].line, said.leading.operations.as_slice()),
        (Some(2), &["ListObjectsV2".to_owned()][..])
    );
    assert!(said.others.is_empty() && said.over.is_empty() && said.notes.is_empty());
}

#[test]
fn what_succeeded_later_is_over() {
    let log = "xbcloud: S3 error message: SlowDown\nsuccessfully uploaded chunk: a\n2026-11-22 03:00:00 [INFO] Backup was finished successfully\n";
    let said = judged(&[log]);
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::Healthy, Confidence::Likely));
    assert_eq!(said.over[0].cause, Cause::Throttled);
    let log = "xbcloud: S3 error message: SlowDown\nsuccessfully uploaded chunk: a\n[ERROR] Backup was unsuccessful: Donor disappeared\n";
    assert_eq!(verdict(&[log]), (Cause::DatabaseSide, Confidence::Likely));
    let log = "xbcloud: S3 error message: SlowDown\nxbcloud: error: failed to upload chunk: a\nsuccessfully uploaded chunk: b\n";
    assert_eq!(verdict(&[log]).0, Cause::Throttled);
}

#[test]
fn what_the_database_says_after_the_storage_failed_is_a_consequence() {
    let log = "An error occurred (XMinioStorageFull) when calling the PutObject operation: full\n[ERROR] Cannot find node for backup\n";
    let said = judged(&[log]);
    assert_eq!(said.leading.cause, Cause::StorageFull);
    assert_eq!((said.others[0].cause, said.others[0].confidence), (Cause::DatabaseSide, Confidence::Possible));
    assert_eq!(verdict(&["[ERROR] Cannot find node for backup\n"]).0, Cause::DatabaseSide);
}

#[test]
fn the_host_of_a_bucket_that_has_no_address_is_no_cause() {
    let probe = "xbcloud: error: http request failed: Couldn't resolve host name\n";
    assert_eq!(verdict(&[probe]).0, Cause::CannotTell);
    let both =
        format!("{probe}xbcloud: error: http request failed: Couldn't connect to server\nxbcloud: Probe failed.\n");
    assert_eq!(verdict(&[&both]).0, Cause::EndpointUnreachable);
    let nameless =
        format!("Could not connect to the endpoint URL: \"https://x/\"\n{probe}{probe}xbcloud: Probe failed.\n");
    assert_eq!(verdict(&[&nameless]).0, Cause::DnsFailure);
}

#[test]
fn two_sure_causes_that_call_for_different_things_are_both_only_likely() {
    let said = judged(&["(NoSuchBucket)\n", "(InvalidAccessKeyId)\n", "(InvalidAccessKeyId)\n"]);
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::AccessKeyUnknown, Confidence::Likely));
    assert_eq!(said.others[0].cause, Cause::BucketMissing);
}

#[test]
fn silence_is_not_health() {
    assert_eq!(verdict(&[""]), (Cause::CannotTell, Confidence::Possible));
    assert_eq!(judged(&[""]).notes, ["`log0` is empty"]);
    assert_eq!(verdict(&["all quiet\n"]).0, Cause::CannotTell);
}

#[test]
fn a_log_that_succeeded_beside_one_that_failed_is_said() {
    let said = judged(&["(AccessDenied)\n", "[INFO] Backup was finished successfully\n"]);
    assert_eq!(said.leading.cause, Cause::AccessDenied);
    assert_eq!(
        said.notes,
        ["`log1` shows a successful backup: if it is newer than the failed one, the problem is over"]
    );
}

#[test]
fn an_internal_error_of_a_write_says_where_to_look() {
    let notes = |operation: &str| {
        let said = judged(&[&format!(
            "An error occurred (InternalError) when calling the {operation} operation: try again\n"
        )]);
        assert_eq!(said.leading.cause, Cause::CannotTell);
        said.notes.iter().filter(|note| note.contains("quota")).count()
    };
    assert_eq!((notes("PutObject"), notes("ListObjectsV2")), (1, 0));
}

#[test]
fn a_server_without_its_drives_knows_no_bucket() {
    let log = "An error occurred (NoSuchBucket) when calling the ListObjectsV2 operation: no\n\
               An error occurred (SlowDownRead) when calling the HeadBucket operation: is unreadable\n";
    let said = judged(&[log]);
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::QuorumLost, Confidence::Certain));
    assert_eq!((said.others[0].cause, said.others[0].confidence), (Cause::BucketMissing, Confidence::Possible));
}

/// Returns what one log says where the storages of the cluster are at `minio.a.example:9000`.
fn placed(log: &str) -> Diagnosis {
    let mut scanner = Scanner::new("log");
    scanner.feed(log.as_bytes());
    let places = vec!["minio.a.example:9000".to_owned()];
    diagnose(&Evidence { logs: vec![scanner.finish()], places, ..Evidence::default() })
}

#[test]
fn a_host_where_no_storage_is_never_leads_and_is_named() {
    let stranger = "Could not connect to the endpoint URL: \"https://old.example:9000/b\"\n";
    let said = placed(stranger);
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::CannotTell, Confidence::Possible));
    assert_eq!((said.others[0].cause, said.others[0].confidence), (Cause::EndpointUnreachable, Confidence::Possible));
    let note = "`log`, line 1, is about `old.example:9000`, which is not a storage of the cluster: ignored";
    assert_eq!(said.notes, [note]);
    // What is said of a storage leads, however unsure, and however often the other is said.
    let beside =
        format!("{stranger}An error occurred (403) when calling the HeadBucket operation: Forbidden\n{stranger}");
    let said = placed(&beside);
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::AccessDenied, Confidence::Possible));
    // The same row of one and of the other is told apart.
    let both = format!("{stranger}{}", stranger.replace("old", "minio.a"));
    let said = placed(&both);
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::EndpointUnreachable, Confidence::Likely));
    assert_eq!(said.notes, [note]);
    let own = "Could not connect to the endpoint URL: \"https://minio.a.example:9000/b\"\n";
    let with = placed(own);
    let without = judged(&[own]);
    assert_eq!((with.leading.cause, with.leading.confidence), (without.leading.cause, without.leading.confidence));
    assert_eq!(with.notes, without.notes);
}

#[test]
fn a_party_that_is_no_storage_is_blamed_for_what_it_means_or_not_at_all() {
    let version = "ERROR failed to ensure version {\"error\": \"Post \\\"https://check.percona.com/versions/v1\\\": dial tcp: lookup check.percona.com: no such host\"}\n";
    let said = judged(&[version]);
    assert_eq!(said.leading.cause, Cause::CannotTell);
    assert!(said.others.is_empty());
    assert_eq!(
        said.notes,
        [
            "`log0`, line 1, is about the version service of the operator at `check.percona.com:443`, which is not a backup storage: ignored"
        ]
    );
    let vault =
        "Plugin keyring_vault reported: 'Failed to connect to vault.corp port 8200: Connection refused' http://x\n";
    assert_eq!(verdict(&[vault]), (Cause::DatabaseSide, Confidence::Likely));
    // Beside what speaks of the storage it never leads.
    let refused = "An error occurred (403) when calling the HeadBucket operation: Forbidden\n";
    assert_eq!(verdict(&[&format!("{refused}{vault}")]), (Cause::AccessDenied, Confidence::Possible));
}

#[test]
fn a_later_failure_of_another_kind_beats_an_earlier_one_where_times_tell() {
    let key =
        |day: &str| format!("{day} 01:00:00 ERROR: The Access Key Id you provided does not exist in our records.\n");
    let refused =
        |day: &str| format!("{day} 03:00:00 Read timeout on endpoint URL: \"https://minio.a.example:9000/b\"\n");
    let said = judged(&[&(key("2026-11-21") + &refused("2026-11-22"))]);
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::EndpointUnreachable, Confidence::Likely));
    assert_eq!((said.others[0].cause, said.others[0].confidence), (Cause::AccessKeyUnknown, Confidence::Possible));
    let note = "AccessKeyUnknown appears for the last time long before EndpointUnreachable (assuming UTC for times without a time zone)";
    assert_eq!(said.notes, [note]);
    // The same of two logs, in whatever order they are given; and not where the key was refused again since, or no time is told.
    assert_eq!(verdict(&[&refused("2026-11-22"), &key("2026-11-21")]).0, Cause::EndpointUnreachable);
    assert_eq!(verdict(&[&refused("2026-11-22"), &key("2026-11-23")]).0, Cause::AccessKeyUnknown);
    assert_eq!(verdict(&[&key(""), &refused("2026-11-22")]).0, Cause::AccessKeyUnknown);
    // What only may follow from a storage does not stand in its place, however late.
    let full = "2026-11-21 01:00:00 xbcloud: S3 error message: XMinioStorageFull\n";
    assert_eq!(verdict(&[full, "2026-11-22 01:00:00 [ERROR] Cannot find node for backup\n"]).0, Cause::StorageFull);
}

#[test]
fn a_log_that_ends_before_another_succeeded_is_past_where_both_tell_the_time() {
    let failed = "2026-11-21T03:00:00Z Could not connect to the endpoint URL: \"https://minio.a.example:9000/b\"\n";
    let good = |start: &str| format!("{start} [INFO] Backup was finished successfully\n");
    let said = judged(&[failed, &good("2026-11-22T03:00:00Z")]);
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::Healthy, Confidence::Likely));
    assert_eq!(said.over[0].cause, Cause::EndpointUnreachable);
    assert_eq!(said.notes, ["`log0` ends before the successful backup in `log1`"]);
    let said = judged(&[failed, &good("2026-11-22 03:00:00")]);
    assert_eq!(said.leading.cause, Cause::Healthy);
    assert_eq!(
        said.notes,
        ["`log0` ends before the successful backup in `log1` (assuming UTC for times without a time zone)"]
    );
    // An older success, one whose zone could undo it, one without a time: as if nothing were known.
    let maybe = ["`log1` shows a successful backup: if it is newer than the failed one, the problem is over"];
    for start in ["2026-11-20T03:00:00Z", "2026-11-21 09:00:00", ""] {
        let said = judged(&[failed, &good(start)]);
        assert_eq!(
            (said.leading.cause, said.notes.as_slice()),
            (Cause::EndpointUnreachable, &maybe.map(str::to_owned)[..])
        );
    }
}

#[test]
fn only_its_own_last_line_ends_a_run_well() {
    let upload = "xbcloud: successfully uploaded chunk: c.sst_info/sst_info.0, size: 12\nxbcloud: Upload completed.\n";
    assert_eq!(verdict(&[upload]), (Cause::CannotTell, Confidence::Possible));
    assert_eq!(
        verdict(&[&format!("{upload}2026-11-22 03:10:00 [INFO] Backup finished\n")]),
        (Cause::Healthy, Confidence::Certain)
    );
    // What went wrong before an upload got through is over all the same.
    let refused = "xbcloud: Operation failed. Error: Couldn't connect to server\n";
    let said = judged(&[&format!("{refused}{upload}")]);
    assert_eq!((said.leading.cause, said.over[0].cause), (Cause::CannotTell, Cause::EndpointUnreachable));
}

#[test]
fn of_a_full_disk_a_probe_hears_from_the_server_alone() {
    let mut scanner = Scanner::new(PROBE);
    scanner.feed(b"health: /minio/health/live: 500 no space left on device\nprobe: the server answers with errors\n");
    let said = diagnose(&Evidence { logs: vec![scanner.finish()], ..Evidence::default() });
    assert_eq!((said.leading.cause, said.leading.confidence), (Cause::StorageFull, Confidence::Likely));
}

#[test]
fn the_message_of_an_error_outranks_the_code_beside_it() {
    let full = "Cannot upload files, storage cap exceeded.";
    for log in [
        format!("ERROR: {full}\n  Code: AccessDenied, status code: 403\n"),
        format!("<Error>\n<Code>AccessDenied</Code>\n<Message>{full}</Message>\n</Error>\n"),
        format!("xbcloud: Failed to upload object. Error message: {full}\nAccessDenied\n").repeat(3),
    ] {
        assert_eq!(verdict(&[&log]), (Cause::QuotaExceeded, Confidence::Certain), "{log}");
    }
    // Two requests are two errors, and what is far away is another one.
    let denied = "An error occurred (AccessDenied) when calling the PutObject operation: no\n";
    let bucket = "An error occurred (NoSuchBucket) when calling the ListObjectsV2 operation: no\n";
    assert_eq!(verdict(&[&format!("{bucket}{denied}")]), (Cause::AccessDenied, Confidence::Likely));
    assert_eq!(verdict(&[&format!("{full}\n\n\n\n\nAccess Denied\n")]).1, Confidence::Likely);
}

#[test]
fn a_key_that_signed_before_is_not_surely_wrong() {
    let refused = "S3 error: SignatureDoesNotMatch: check your key and signing method\n";
    for good in ["xbcloud: successfully uploaded chunk: a.00000000000000000000\n", "Successfully wrote binlog file x\n"]
    {
        assert_eq!(verdict(&[&format!("{good}{refused}")]), (Cause::SecretKeyWrong, Confidence::Possible));
    }
    assert_eq!(verdict(&[refused]), (Cause::SecretKeyWrong, Confidence::Certain));
}

#[test]
fn what_a_person_cannot_reach_is_too_little_to_move_backups() {
    let dial = "Get \"https://minio.a.example:9000/pxc/\": dial tcp 10.0.0.1:9000: i/o timeout\n";
    let aws = "Connect timeout on endpoint URL: \"https://minio.a.example:9000/pxc\"\n";
    let mc = format!("mc: <ERROR> Unable to list folder. {dial}");
    let typed = format!("aws --endpoint-url https://minio.a.example:9000 s3 ls s3://pxc\n\n{aws}");
    for log in [&mc, &typed] {
        let leading = judged(&[log]).leading;
        assert_eq!((leading.cause, leading.confidence), (Cause::EndpointUnreachable, Confidence::Possible), "{log}");
        assert!(leading.is_only_possible_from_here());
    }
    // The script of a backup runs such clients too, and traces them; what a pod says beside them stands.
    let curl = "* Failed to connect to minio.a.example port 9000 after 9 ms: Couldn't connect to server\n";
    assert_eq!(verdict(&[curl]).1, Confidence::Possible);
    let scripts = [format!("+ mc -C /tmp/mc ls dest\n{mc}"), format!("+ {typed}"), format!("{mc}xbcloud: {dial}")];
    for log in scripts {
        let leading = judged(&[&log]).leading;
        assert_eq!((leading.cause, leading.confidence), (Cause::EndpointUnreachable, Confidence::Certain), "{log}");
    }
    // Another key may be refused where that of backups is not.
    for log in [
        "mc: <ERROR> Unable to list folder. Access Denied.\n",
        "Fatal: unable to open config file: Stat: The Access Key Id you provided does not exist in our records.\n",
    ] {
        assert_eq!(verdict(&[log]).1, Confidence::Possible, "{log}");
    }
    assert_eq!(verdict(&["mc: <ERROR> Unable to list folder. Bucket `pxc` does not exist.\n"]).1, Confidence::Certain);
}

#[test]
fn a_pod_that_succeeded_ends_the_trouble_of_another_only_where_times_tell() {
    let refused = |time: &str| {
        format!(
            "[pod/xb-a/xtrabackup] {time}Could not connect to the endpoint URL: \"https://minio.a.example:9000/b\"\n"
        )
    };
    let good = "[pod/xb-b/xtrabackup] 2026-11-22 03:10:42 [INFO] Backup was finished successfully\n";
    let part = "[pod/xb-b/xtrabackup] xbcloud: successfully uploaded chunk: a.00000000000000000000\n";
    let beside = refused("2026-11-22 03:00:01 ") + good;
    for log in [refused("") + good, good.to_owned() + &refused(""), refused("") + part, beside] {
        let said = judged(&[&log]);
        assert_eq!(
            (said.leading.cause, said.others[0].cause),
            (Cause::CannotTell, Cause::EndpointUnreachable),
            "{log}"
        );
    }
    assert_eq!(verdict(&[&(refused("2026-11-22 01:00:01 ") + good)]).0, Cause::Healthy);
    assert_eq!(verdict(&[&(refused("2026-11-22 04:00:01 ") + good)]).0, Cause::EndpointUnreachable);
    assert_eq!(verdict(&[&(refused("") + &good.replace("xb-b", "xb-a"))]).0, Cause::Healthy);
}
