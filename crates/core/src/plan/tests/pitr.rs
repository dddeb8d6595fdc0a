//! Point-in-time recovery: what stops every backup, and what leaves a hole.

use super::fixture::Case;
use crate::model::binlog::BinlogExpiry;

#[test]
fn says_from_when_to_when_there_is_none() {
    let purged = "binlogs that the nodes purge before then are lost (`binlog_expire_logs_seconds`)";
    let says = |case: Case, until: &str| {
        case.says("pitr-gap", &format!("note: no point-in-time recovery from the outage until {until}: {purged}"));
    };
    says(Case::failover(), "stage resume");
    says(Case::buffer(), "the backups are on S3 again");
}

#[test]
fn says_how_nodes_keep_binlogs_longer() {
    let says = |is_mysql_57: bool, days: Option<u64>, text: &str| {
        let case = Case::buffer().know(|subject| {
            subject.bare.is_mysql_57 = is_mysql_57;
            subject.bare.binlog_expiry = BinlogExpiry::told(days.unwrap_or(0) * 86_400);
        });
        case.says("pitr-gap", text);
    };
    let gap = "no point-in-time recovery from the outage until the backups are on S3 again";
    let keep = "Keep them longer, on each node\n  hint: SET";
    says(false, None, &format!("note: {gap}"));
    let week = format!("warn: {gap}: the nodes purge binlogs after 7 days. {keep}");
    says(false, Some(7), &format!("{week} PERSIST binlog_expire_logs_seconds = 2592000"));
    says(true, Some(7), &format!("{week} GLOBAL expire_logs_days = 30"));
}

#[test]
fn says_that_binlogs_need_keys() {
    let case = Case::listed().base("storages: {archive: {s3: {credentialsSecret: null}}}");
    case.says(
        "pitr-without-secret",
        "warn: storage `archive-binlogs` has no Secret, and the binlog collector cannot get its keys from a role\n  hint: choose a target with `credentialsSecret`",
    );
}

#[test]
fn warns_about_a_prefix_that_binlogs_ignore() {
    Case::failover().base("storages: {minio-a: {s3: {prefix: c1}}}").says(
        "pitr-prefix-ignored",
        "warn: point-in-time recovery ignores `prefix: c1` of `minio-a`, so its binlogs are at the top of the bucket\n  hint: bucket: BUCKET/PREFIX",
    );
}

#[test]
fn refuses_a_filesystem_schedule_beside_binlogs() {
    let nas = "{type: filesystem, volume: {persistentVolumeClaim: {accessModes: [ReadWriteMany], \
        resources: {requests: {storage: 1Gi}}}}}";
    let base = format!(
        "{{storages: {{nas: {nas}}}, schedule: [{{name: daily, schedule: 0 0 * * *, storageName: \
            minio-a}}, {{name: local, schedule: 1 1 * * *, storageName: nas}}]}}"
    );
    Case::resume().base(&base).says(
        "filesystem-beside-pitr",
        "warn: schedule `local` writes to a filesystem while point-in-time recovery is on: a gap in the binlogs would make every reconcile fail\n  hint: storageName: STORAGE",
    );
    Case::resume().base(&base).operator("1.18.0").says("filesystem-beside-pitr", "");
    let archived = format!("{{pitr: {{storageName: archive}}, {}", base.strip_prefix('{').unwrap());
    Case::failover().base(&archived).says(
        "filesystem-beside-pitr",
        "warn: schedule `local` writes to a filesystem while point-in-time recovery is on: a gap in the binlogs would make every reconcile fail\n  hint: storageName: STORAGE",
    );
    let moves = Case::listed()
        .base(&archived)
        .base("{pitr: {storageName: archive}, schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}]}");
    moves.know(|subject| subject.target = Some(crate::model::target::Target::Listed("nas".to_owned()))).says(
        "filesystem-beside-pitr",
        "refuse: schedule `daily-inc1` writes to a filesystem while point-in-time recovery is on: a gap in the binlogs would make every reconcile fail\n  hint: choose a target on S3",
    );
}

#[test]
fn refuses_binlogs_on_a_filesystem_that_the_base_has_already() {
    let nas = "{type: filesystem, volume: {persistentVolumeClaim: {accessModes: [ReadWriteMany], \
        resources: {requests: {storage: 1Gi}}}}}";
    let case = Case::failover().base(&format!("{{storages: {{nas: {nas}}}, pitr: {{storageName: nas}}}}"));
    case.says(
        "pitr-filesystem",
        "refuse: point-in-time recovery would use `nas`, a filesystem: then no backup runs\n  hint: pitr.enabled: false",
    );
}

#[test]
fn asks_whether_the_place_for_binlogs_is_empty() {
    let unknown = |case: Case| case.know(|subject| subject.has_empty_binlog_place = false);
    unknown(Case::failover()).says(
        "binlogs-not-declared-empty",
        "note: `b:9000/dr/prod/cluster1/binlogs` may already contain binlogs, which would be mistaken for this cluster's: set `binlogsEmpty: true` if it is empty\n  hint: leeward.yaml: {version: 1, clusters: {\"prod:pxc-a/cluster1\": {binlogsEmpty: true}}}",
    );
    unknown(Case::resume()).says(
        "binlogs-not-declared-empty",
        "warn: `b:9000/dr/prod/cluster1/binlogs` may already contain binlogs, which would be mistaken for this cluster's: set `binlogsEmpty: true` if it is empty\n  hint: leeward.yaml: {version: 1, clusters: {\"prod:pxc-a/cluster1\": {binlogsEmpty: true}}}",
    );
}

#[test]
fn refuses_resume_without_a_backup_that_succeeded() {
    Case::resume().ask(|request| request.confirmed_backup = None).says(
        "unconfirmed",
        "refuse: no successful full backup is known on `minio-b`\n  hint: leeward verify --incident inc1 --cluster prod:pxc-a/cluster1 --test-backup",
    );
    Case::resume().says(
        "backup-not-checked",
        "note: assuming that Backup `manual-1` succeeded on `minio-b`: no access to the cluster to check it",
    );
}

#[test]
fn refuses_binlogs_on_a_place_unlike_the_proven_one() {
    for (change, text) in [
        (
            "s3: {endpointUrl: 'https://c:9000'}",
            "refuse: endpoint of `minio-b-binlogs` differs from that of `minio-b`, where a backup succeeded\n  hint: storages.minio-b-binlogs.s3.endpointUrl",
        ),
        (
            "s3: {bucket: other/cluster1}",
            "refuse: bucket of `minio-b-binlogs` differs from that of `minio-b`, where a backup succeeded\n  hint: storages.minio-b-binlogs.s3.bucket",
        ),
        (
            "s3: {credentialsSecret: other}",
            "refuse: Secret of `minio-b-binlogs` differs from that of `minio-b`, where a backup succeeded\n  hint: storages.minio-b-binlogs.s3.credentialsSecret",
        ),
        (
            "verifyTLS: false",
            "refuse: verifyTLS of `minio-b-binlogs` differs from that of `minio-b`, where a backup succeeded\n  hint: storages.minio-b-binlogs.verifyTLS",
        ),
        (
            "s3: {caBundle: {name: ca, key: ca.crt}}",
            "refuse: caBundle of `minio-b-binlogs` differs from that of `minio-b`, where a backup succeeded\n  hint: storages.minio-b-binlogs.s3.caBundle",
        ),
    ] {
        Case::resume()
            .overlay(&format!("storages: {{minio-b-binlogs: {{{change}}}}}"))
            .says("binlogs-unlike-backups", text);
    }
}

#[test]
fn warns_about_a_short_timeout() {
    Case::resume().base("pitr: {timeoutSeconds: 60}").says(
        "pitr-timeout",
        "warn: `pitr.timeoutSeconds` is 60: the first upload sends all binlogs of the node, and starts over if it takes longer\n  hint: timeoutSeconds: 3600",
    );
    Case::resume().base("pitr: {timeoutSeconds: null}").says("pitr-timeout", "");
    Case::resume().operator("1.16.0").says(
        "pitr-timeout",
        "warn: `pitr.timeBetweenUploads` is 60: if the collector needs longer to read all binlogs of the node, it starts over\n  hint: timeBetweenUploads: 300",
    );
    Case::resume().base("pitr: {timeBetweenUploads: 300}").operator("1.14.0").says("pitr-timeout", "");
    Case::resume().operator("1.13.0").says("pitr-timeout", "");
}

#[test]
fn refuses_resources_that_panic_the_operator() {
    let cpu = "pitr: {resources: {requests: {cpu: 100m}}}";
    let fact = "`pitr.resources` sets no memory, which crashes the operator\n  hint: resources.requests.memory";
    Case::resume().base(cpu).says("pitr-resources", &format!("refuse: {fact}"));
    Case::rotate(None).base(cpu).says("pitr-resources", &format!("warn: {fact}"));
    let disk = "pitr: {resources: {requests: {ephemeral-storage: 1Gi}}}";
    Case::resume().base(disk).says("pitr-resources", &format!("refuse: {fact}"));
    let elsewhere = "pitr: {resources: {requests: {cpu: 100m}, limits: {memory: 1Gi}}}";
    Case::resume().base(elsewhere).says("pitr-resources", "");
}

#[test]
fn names_the_place_where_binlogs_stay() {
    Case::failover().base("pitr: {storageName: archive}").says(
        "pitr-stays",
        "warn: point-in-time recovery stays on `archive`, at `c:9000`: if that storage failed too, it stops every backup\n  hint: --storage archive",
    );
    Case::failover().says("pitr-stays", "");
}

#[test]
fn says_that_no_backup_proves_a_place_of_binlogs_alone() {
    let alone = "schedule: [{name: monthly, schedule: 30 5 1 * *, storageName: archive}]";
    let case = Case::failover().base(alone).merged().ask(|request| {
        request.stage = crate::model::incident::Stage::Resume;
        request.confirmed_backup = Some("manual-1".to_owned());
    });
    case.says(
        "binlogs-unproven",
        "warn: no schedule writes to the storage of `minio-b-binlogs`, so only an on-demand Backup proves that it works\n  hint: storageName: minio-b-binlogs",
    );
    Case::resume().says("binlogs-unproven", "");
}
