//! Tests of the guards for point-in-time recovery (PITR).
//!
//! In the fixture, schedule `daily` and the binlogs fail over from `minio-a` to `minio-b` and
//! `minio-b-binlogs`. `PlanCase::listed` fails over to the cluster's other storage, `archive`.
//! Patches apply to `spec.backup`. An expected `""` means no finding.

use super::fixture::PlanCase;
use crate::model::binlog::BinlogExpiry;

#[test]
fn reports_how_long_pitr_is_paused() {
    let purged = "binlogs that the nodes purge before then are lost (`binlog_expire_logs_seconds`)";
    let assert_gap = |case: PlanCase, until: &str| {
        case.assert_findings(
            "pitr-gap",
            &format!("note: no point-in-time recovery from the outage until {until}: {purged}"),
        );
    };
    assert_gap(PlanCase::failover(), "stage resume");
    assert_gap(PlanCase::buffer(), "the backups are on S3 again");
}

#[test]
fn suggests_raising_a_short_binlog_expiry() {
    const MYSQL_57: bool = true;
    const MYSQL_8: bool = false;

    // Without `days`, binlogs never expire.
    let assert_gap = |is_mysql_57: bool, days: Option<u64>, expected: &str| {
        let case = PlanCase::buffer().with_subject(|subject| {
            subject.without_overlay.is_mysql_57 = is_mysql_57;
            subject.without_overlay.binlog_expiry =
                BinlogExpiry::from_user(days.unwrap_or(0) * 86_400);
        });
        case.assert_findings("pitr-gap", expected);
    };

    let gap = "no point-in-time recovery from the outage until the backups are on S3 again";
    let keep = "Keep them longer, on each node\n  hint: SET";
    assert_gap(MYSQL_8, None, &format!("note: {gap}"));

    let week = format!("warn: {gap}: the nodes purge binlogs after 7 days. {keep}");
    assert_gap(
        MYSQL_8,
        Some(7),
        &format!("{week} PERSIST binlog_expire_logs_seconds = 2592000"),
    );
    assert_gap(
        MYSQL_57,
        Some(7),
        &format!("{week} GLOBAL expire_logs_days = 30"),
    );
}

#[test]
fn warns_about_a_binlog_storage_without_a_secret() {
    let case =
        PlanCase::listed().patch_manifest("storages: {archive: {s3: {credentialsSecret: null}}}");
    case.assert_findings(
        "pitr-without-secret",
        "warn: storage `archive-binlogs` has no Secret, and the binlog collector cannot \
         get its keys from a role\n  \
         hint: choose a target with `credentialsSecret`",
    );
}

#[test]
fn warns_about_a_prefix_that_binlogs_ignore() {
    PlanCase::failover()
        .patch_manifest("storages: {minio-a: {s3: {prefix: c1}}}")
        .assert_findings(
            "pitr-prefix-ignored",
            "warn: point-in-time recovery ignores `prefix: c1` of `minio-a`, so its binlogs \
             are at the top of the bucket\n  \
             hint: bucket: BUCKET/PREFIX",
        );
}

#[test]
fn reports_a_filesystem_schedule_while_pitr_is_on() {
    let nas = "{type: filesystem, volume: {persistentVolumeClaim: {accessModes: [ReadWriteMany], \
        resources: {requests: {storage: 1Gi}}}}}";
    let with_nas_schedule = format!(
        "{{storages: {{nas: {nas}}}, schedule: [{{name: daily, schedule: 0 0 * * *, storageName: \
            minio-a}}, {{name: local, schedule: 1 1 * * *, storageName: nas}}]}}"
    );

    // An existing schedule on volumes gets a warning, from operator 1.19 on.
    PlanCase::resume()
        .patch_manifest(&with_nas_schedule)
        .assert_findings(
            "filesystem-beside-pitr",
            "warn: schedule `local` writes to a filesystem while point-in-time recovery is on: \
             a gap in the binlogs would make every reconcile fail\n  \
             hint: give the schedule a `storageName` on S3",
        );
    PlanCase::resume()
        .patch_manifest(&with_nas_schedule)
        .with_operator("1.18.0")
        .assert_findings("filesystem-beside-pitr", "");

    // The same holds during a failover that leaves PITR on, because its storage is not affected.
    let binlogs_on_archive = format!(
        "{{pitr: {{storageName: archive}}, {}",
        with_nas_schedule.strip_prefix('{').unwrap()
    );
    PlanCase::failover()
        .patch_manifest(&binlogs_on_archive)
        .assert_findings(
            "filesystem-beside-pitr",
            "warn: schedule `local` writes to a filesystem while point-in-time recovery is on: \
             a gap in the binlogs would make every reconcile fail\n  \
             hint: give the schedule a `storageName` on S3",
        );

    // Moving the first schedule to volumes is refused.
    let without_nas_schedule = PlanCase::listed().patch_manifest(&binlogs_on_archive).patch_manifest(
        "{pitr: {storageName: archive}, schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}]}",
    );
    without_nas_schedule
        .with_subject(|subject| {
            subject.target = Some(crate::model::target::Target::Listed("nas".to_owned()));
        })
        .assert_findings(
            "filesystem-beside-pitr",
            "refuse: schedule `daily-inc1` writes to a filesystem while point-in-time recovery \
             is on: a gap in the binlogs would make every reconcile fail\n  \
             hint: choose a target on S3",
        );
}

#[test]
fn refuses_binlogs_on_a_filesystem_that_the_base_has_already() {
    let nas = "{type: filesystem, volume: {persistentVolumeClaim: {accessModes: [ReadWriteMany], \
        resources: {requests: {storage: 1Gi}}}}}";
    let case = PlanCase::failover().patch_manifest(&format!(
        "{{storages: {{nas: {nas}}}, pitr: {{storageName: nas}}}}"
    ));
    case.assert_findings(
        "pitr-filesystem",
        "refuse: point-in-time recovery would use `nas`, a filesystem: then no backup \
         runs\n  \
         hint: pitr.enabled: false",
    );
}

#[test]
fn asks_whether_the_binlog_location_is_empty() {
    let undeclared =
        |case: PlanCase| case.with_subject(|subject| subject.is_binlog_location_empty = false);
    undeclared(PlanCase::failover()).assert_findings(
        "binlogs-not-declared-empty",
        "note: `b:9000/dr/prod/cluster1/binlogs` may already contain binlogs, which would \
         be mistaken for this cluster's: set `binlogsEmpty: true` if it is empty\n  \
         hint: leeward.yaml: {version: 1, clusters: {\"prod:pxc-a/cluster1\": \
         {binlogsEmpty: true}}}",
    );
    undeclared(PlanCase::resume()).assert_findings(
        "binlogs-not-declared-empty",
        "warn: `b:9000/dr/prod/cluster1/binlogs` may already contain binlogs, which would \
         be mistaken for this cluster's: set `binlogsEmpty: true` if it is empty\n  \
         hint: leeward.yaml: {version: 1, clusters: {\"prod:pxc-a/cluster1\": \
         {binlogsEmpty: true}}}",
    );
}

#[test]
fn resume_needs_a_backup_and_notes_if_it_was_not_checked() {
    PlanCase::resume()
        .with_request(|request| request.confirmed_backup = None)
        .assert_findings(
            "unconfirmed",
            "refuse: no successful full backup is known on `minio-b`\n  \
             hint: leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup",
        );
    PlanCase::resume().assert_findings(
        "backup-not-checked",
        "note: assuming that Backup `manual-1` succeeded on `minio-b`: no access to the \
         cluster to check it",
    );
}

#[test]
fn refuses_a_binlog_storage_that_differs_from_the_tested_storage() {
    for (change, expected) in [
        (
            "s3: {endpointUrl: 'https://c:9000'}",
            "refuse: endpoint of `minio-b-binlogs` differs from that of `minio-b`, where a \
             backup succeeded\n  \
             hint: storages.minio-b-binlogs.s3.endpointUrl",
        ),
        (
            "s3: {bucket: other/cluster1}",
            "refuse: bucket of `minio-b-binlogs` differs from that of `minio-b`, where a \
             backup succeeded\n  \
             hint: storages.minio-b-binlogs.s3.bucket",
        ),
        (
            "s3: {credentialsSecret: other}",
            "refuse: Secret of `minio-b-binlogs` differs from that of `minio-b`, where a \
             backup succeeded\n  \
             hint: storages.minio-b-binlogs.s3.credentialsSecret",
        ),
        (
            "verifyTLS: false",
            "refuse: verifyTLS of `minio-b-binlogs` differs from that of `minio-b`, where a \
             backup succeeded\n  \
             hint: storages.minio-b-binlogs.verifyTLS",
        ),
        (
            "s3: {caBundle: {name: ca, key: ca.crt}}",
            "refuse: caBundle of `minio-b-binlogs` differs from that of `minio-b`, where a \
             backup succeeded\n  \
             hint: storages.minio-b-binlogs.s3.caBundle",
        ),
    ] {
        PlanCase::resume()
            .patch_overlay(&format!("storages: {{minio-b-binlogs: {{{change}}}}}"))
            .assert_findings("binlogs-unlike-backups", expected);
    }
}

#[test]
fn warns_about_a_short_timeout() {
    PlanCase::resume()
        .patch_manifest("pitr: {timeoutSeconds: 60}")
        .assert_findings(
            "pitr-timeout",
            "warn: `pitr.timeoutSeconds` is 60: the first upload sends all binlogs of the \
             node, and starts over if it takes longer\n  \
             hint: timeoutSeconds: 3600",
        );
    PlanCase::resume()
        .patch_manifest("pitr: {timeoutSeconds: null}")
        .assert_findings("pitr-timeout", "");

    // From 1.14 to 1.16, `timeBetweenUploads` is the timeout. Older versions are not checked.
    PlanCase::resume().with_operator("1.16.0").assert_findings(
        "pitr-timeout",
        "warn: `pitr.timeBetweenUploads` is 60: if the collector needs longer to read all \
         binlogs of the node, it starts over\n  \
         hint: timeBetweenUploads: 300",
    );
    PlanCase::resume()
        .patch_manifest("pitr: {timeBetweenUploads: 300}")
        .with_operator("1.14.0")
        .assert_findings("pitr-timeout", "");

    PlanCase::resume()
        .with_operator("1.13.0")
        .assert_findings("pitr-timeout", "");
}

#[test]
fn reports_collector_resources_without_memory() {
    let cpu = "pitr: {resources: {requests: {cpu: 100m}}}";
    let message = "`pitr.resources` sets no memory, which crashes the operator\n  hint: resources.requests.memory";
    PlanCase::resume()
        .patch_manifest(cpu)
        .assert_findings("pitr-resources", &format!("refuse: {message}"));
    PlanCase::rotate(None)
        .patch_manifest(cpu)
        .assert_findings("pitr-resources", &format!("warn: {message}"));
    let disk = "pitr: {resources: {requests: {ephemeral-storage: 1Gi}}}";
    PlanCase::resume()
        .patch_manifest(disk)
        .assert_findings("pitr-resources", &format!("refuse: {message}"));
    let memory_limit = "pitr: {resources: {requests: {cpu: 100m}, limits: {memory: 1Gi}}}";
    PlanCase::resume()
        .patch_manifest(memory_limit)
        .assert_findings("pitr-resources", "");
}

#[test]
fn warns_if_binlogs_stay_on_another_storage() {
    PlanCase::failover()
        .patch_manifest("pitr: {storageName: archive}")
        .assert_findings(
            "pitr-stays",
            "warn: point-in-time recovery stays on `archive`, at `c:9000`: if that storage \
             failed too, it stops every backup\n  \
             hint: --storage archive",
        );
    PlanCase::failover().assert_findings("pitr-stays", "");
}

#[test]
fn warns_if_no_schedule_tests_the_new_binlog_storage() {
    let unaffected_schedule =
        "schedule: [{name: monthly, schedule: 30 5 1 * *, storageName: archive}]";
    let case = PlanCase::failover()
        .patch_manifest(unaffected_schedule)
        .merged()
        .confirm_resume();
    case.assert_findings(
        "binlogs-unproven",
        "warn: no schedule writes to the storage of `minio-b-binlogs`, so only an \
         on-demand Backup proves that it works\n  \
         hint: storageName: minio-b-binlogs",
    );

    PlanCase::resume().assert_findings("binlogs-unproven", "");
}
