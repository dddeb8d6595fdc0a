//! The findings of a repair.

use serde_json::json;

use super::fixture::PlanCase;
use crate::model::finding::Level;
use crate::model::incident::Stage;
use crate::model::observed::BackupObject;
use crate::model::setting::Setting;
use crate::plan::{AddressEvidence, ClusterReadiness, ReadinessSource};

/// Returns the level of the finding with this id.
fn level(case: &PlanCase, id: &str) -> Option<Level> {
    let mut findings = case.plan().findings.into_iter();
    findings
        .find(|finding| finding.id == id)
        .map(|finding| finding.level)
}

fn with_backup(case: PlanCase, storage: &str, state: &str) -> PlanCase {
    let backup = BackupObject::from_value(&json!({
        "metadata": {"name": "b1"},
        "spec": {"pxcCluster": "cluster1", "storageName": storage},
        "status": {"state": state},
    }));
    case.with_subject(|subject| subject.repair.backups = Some(vec![backup]))
}

#[test]
fn the_pause_follows_the_readiness_of_the_cluster() {
    let source = ReadinessSource::Cluster;
    for (readiness, id, is_on) in [
        (ClusterReadiness::Ready(source), "collector-updated", true),
        (ClusterReadiness::Failing(source), "collector-paused", false),
        (ClusterReadiness::Unknown, "collector-not-checked", false),
    ] {
        let case = PlanCase::repair(Setting::Region, "eu-1")
            .with_subject(|subject| subject.repair.readiness = readiness);
        assert!(level(&case, id).is_some(), "{readiness:?}");
        assert_eq!(
            case.plan().desired_spec.pitr.enabled,
            is_on,
            "{readiness:?}"
        );
    }
}

#[test]
fn without_evidence_only_a_setting_that_can_end_the_collector_pauses_it() {
    for (setting, version, is_on) in [
        (Setting::CollectorTimeout, "1.17.0", false),
        (Setting::CollectorTimeout, "1.16.1", true),
        (Setting::UploadInterval, "1.17.0", true),
        (Setting::UploadInterval, "1.16.1", false),
        (Setting::Region, "1.14.0", false),
        (Setting::Region, "1.13.0", true),
    ] {
        let plan = PlanCase::repair(setting, "900")
            .with_operator(version)
            .plan();
        assert!(!plan.is_refused(), "{:?}", plan.findings);
        assert_eq!(
            plan.desired_spec.pitr.enabled, is_on,
            "{setting:?} {version}"
        );
    }
}

#[test]
fn a_storage_without_binlogs_needs_no_pause_and_has_no_collector_settings() {
    let on_archive = |setting, value| {
        PlanCase::repair(setting, value)
            .with_subject(|subject| subject.storage = "archive".to_owned())
    };
    assert!(
        on_archive(Setting::Region, "eu-1")
            .plan()
            .desired_spec
            .pitr
            .enabled
    );
    on_archive(Setting::CollectorTimeout, "900").assert_findings(
        "setting-inapplicable",
        "refuse: `pitr.timeoutSeconds` belongs to the binlog collector, which writes to `minio-a`, not to `archive`\n  \
         hint: --storage minio-a",
    );
}

#[test]
fn each_kind_of_setting_names_its_side_effect() {
    for (setting, value, id, expected) in [
        (
            Setting::Region,
            "eu-1",
            "backups-keep-settings",
            Some(Level::Warn),
        ),
        // A restore takes `verifyTLS` from the cluster.
        (Setting::VerifyTls, "false", "backups-keep-settings", None),
        (
            Setting::ChecksumAlgorithm,
            "CRC32",
            "setting-ineffective",
            Some(Level::Warn),
        ),
        (
            Setting::UploadInterval,
            "900",
            "upload-interval",
            Some(Level::Note),
        ),
    ] {
        assert_eq!(
            level(&PlanCase::repair(setting, value), id),
            expected,
            "{setting:?}"
        );
    }
}

#[test]
fn a_new_host_needs_evidence_that_it_is_the_same_server() {
    let path = || "cluster1/b1".to_owned();
    for (address, id, expected) in [
        (
            AddressEvidence::NotRequested,
            "same-server-not-checked",
            Level::Refuse,
        ),
        (
            AddressEvidence::NoBackups,
            "same-server-not-checked",
            Level::Warn,
        ),
        (
            AddressEvidence::BackupFound(path()),
            "same-server",
            Level::Note,
        ),
        (
            AddressEvidence::BackupMissing(path()),
            "backups-stranded",
            Level::Refuse,
        ),
    ] {
        let case = PlanCase::repair(Setting::Endpoint, "https://alias:9000")
            .with_subject(|subject| subject.repair.address = address);
        assert_eq!(level(&case, id), Some(expected), "{id}");
    }
}

#[test]
fn the_host_of_a_storage_with_other_keys_is_another_server() {
    let case = PlanCase::repair(Setting::Endpoint, "https://c:9000");
    assert_eq!(level(&case, "repair-is-move"), Some(Level::Refuse));

    let same_keys = case.patch_manifest("storages: {archive: {s3: {credentialsSecret: a-keys}}}");
    assert_eq!(level(&same_keys, "repair-is-move"), None);
}

#[test]
fn only_a_backup_with_a_job_on_the_storage_blocks_a_new_endpoint() {
    for (storage, state, expected) in [
        ("minio-a", "Running", Level::Refuse),
        ("minio-a", "Starting", Level::Refuse),
        ("minio-a", "Suspended", Level::Refuse),
        ("minio-a", "", Level::Note),
        ("minio-a", "Failed", Level::Note),
        ("archive", "Running", Level::Note),
    ] {
        let case = with_backup(
            PlanCase::repair(Setting::Endpoint, "https://a:1"),
            storage,
            state,
        );
        assert_eq!(
            level(&case, "backup-running"),
            Some(expected),
            "{storage} {state}"
        );
    }
}

#[test]
fn an_endpoint_of_amazon_s3_needs_its_region() {
    PlanCase::repair(Setting::Endpoint, "https://s3.eu-west-1.amazonaws.com")
        .patch_manifest("storages: {minio-a: {s3: {endpointUrl: null, region: us-east-1}}}")
        .assert_findings(
            "region-conflict",
            "refuse: `minio-a` would sign for `us-east-1`, but its endpoint serves only `eu-west-1`\n  \
             hint: --region eu-west-1",
        );
}

#[test]
fn a_failback_needs_no_backup_and_warns_that_the_old_settings_are_untested() {
    let case = PlanCase::repair(Setting::Region, "eu-1")
        .merged()
        .with_request(|request| request.stage = Stage::Failback);
    assert_eq!(level(&case, "old-settings"), Some(Level::Warn));
    assert!(!case.plan().is_refused());
}

#[test]
fn a_cleanup_warns_only_if_the_backups_show_that_the_repair_is_unproven() {
    let cleanup = || {
        PlanCase::repair(Setting::Region, "eu-1")
            .with_subject(|subject| {
                subject.repair.readiness = ClusterReadiness::Ready(ReadinessSource::Cluster);
            })
            .merged()
            .with_request(|request| request.stage = Stage::Cleanup)
    };

    assert_eq!(level(&cleanup(), "repair-unproven"), None);
    let with_failure = with_backup(cleanup(), "minio-a", "Failed");
    assert_eq!(level(&with_failure, "repair-unproven"), Some(Level::Warn));
}
