//! Tests of the preconditions of each stage: a valid storage and target, the right order of stages,
//! and no conflicting edits since the last one. Also tests what a key rotation records.
//!
//! In the fixture, incident `inc1` moves backups from `minio-a` at `a:9000` to `minio-b`, or to the
//! cluster's other storage `archive` in `PlanCase::listed`. `patch_manifest` edits the user's
//! `spec.backup`, `patch_overlay` edits leeward's patch, and `merged()` simulates a merge.

use serde_json::json;

use super::fixture::PlanCase;
use crate::model::backup::BackupSpec;
use crate::model::incident::Stage;
use crate::plan::StorageScope;

#[test]
fn accepts_the_default_failover() {
    let plan = PlanCase::failover().plan();
    assert!(!plan.is_refused(), "{:#?}", plan.findings);
    let ids: Vec<&str> = plan.findings.iter().map(|finding| finding.id).collect();
    assert_eq!(
        ids,
        [
            "retention-frozen",
            "bucket-lifecycle",
            "pitr-gap",
            "secret-declared",
            "not-checked"
        ]
    );
}

#[test]
fn refuses_a_storage_that_is_not_there_or_not_in_use() {
    let case = PlanCase::failover().with_subject(|subject| subject.storage = "minio-x".to_owned());
    case.assert_findings(
        "storage-missing",
        "refuse: the cluster has no storage `minio-x`, only `archive`, `minio-a`\n  \
         hint: --storage minio-a",
    );
    let idle =
        PlanCase::failover().patch_manifest("storages: {idle: {type: s3, s3: {bucket: idle}}}");

    idle.with_subject(|subject| subject.storage = "idle".to_owned())
        .assert_findings(
            "storage-unused",
            "refuse: no schedule and no point-in-time recovery uses `idle`, only `archive`, \
             `minio-a`\n  \
             hint: --storage NAME",
        );
}

#[test]
fn refuses_to_leave_binlogs_on_the_failed_endpoint() {
    let entry = "{type: s3, s3: {bucket: binlogs, endpointUrl: 'https://a:9000', credentialsSecret: a-keys}}";
    let base = format!(
        "{{storages: {{minio-a-binlogs: {entry}}}, pitr: {{storageName: minio-a-binlogs}}}}"
    );
    let case = PlanCase::failover()
        .patch_manifest(&base)
        .with_request(|request| request.scope = StorageScope::OnlyStorage);

    case.assert_findings(
        "pitr-left-behind",
        "refuse: point-in-time recovery would stay on `minio-a-binlogs`, on the failed \
         endpoint, and stop every backup\n  \
         hint: leave out --only-storage",
    );
}

#[test]
fn a_rotation_leaves_binlogs_with_another_secret_alone() {
    let entry = "{type: s3, s3: {bucket: binlogs, endpointUrl: 'https://a:9000', credentialsSecret: binlog-keys}}";
    let base = format!(
        "{{storages: {{minio-a-binlogs: {entry}}}, pitr: {{storageName: minio-a-binlogs}}}}"
    );

    let plan = PlanCase::rotate(Some("new-keys"))
        .patch_manifest(&base)
        .plan();

    assert!(!plan.is_refused(), "{:?}", plan.findings);
    let desired = &plan.desired_spec;
    let secret_of = |storage: &str| desired.storages[storage].credentials_secret();
    assert_eq!(secret_of("minio-a"), Some("new-keys"));
    assert_eq!(secret_of("minio-a-binlogs"), Some("binlog-keys"));
    assert!(desired.pitr.enabled);
}

#[test]
fn refuses_without_a_target() {
    PlanCase::failover()
        .with_subject(|subject| subject.target = None)
        .assert_findings(
            "target-missing",
            "refuse: the target is missing\n  hint: --to TARGET",
        );
    let case = PlanCase::listed().patch_manifest("storages: {archive: null}");

    case.patch_manifest("schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}]")
        .assert_findings(
            "target-missing",
            "refuse: there is no target `archive` in leeward.yaml, and no storage of that name \
             in the cluster\n  \
             hint: --endpoint URL --bucket NAME --credentials-secret NAME",
        );
}

#[test]
fn refuses_to_overwrite_a_storage_with_other_settings() {
    let case = PlanCase::failover().patch_manifest(
        "storages: {minio-b: {type: s3, s3: {bucket: mine, endpointUrl: 'https://b:9000'}}}",
    );
    case.assert_findings(
        "storage-taken",
        "refuse: the cluster already has a storage `minio-b` with other settings\n  \
         hint: rename the target in leeward.yaml",
    );
}

#[test]
fn refuses_binlogs_on_a_listed_filesystem() {
    let case =
        PlanCase::listed().patch_manifest("storages: {archive: {type: filesystem, s3: null}}");
    case.assert_findings(
        "pitr-filesystem",
        "refuse: the target cannot hold binlogs: point-in-time recovery needs S3",
    );
}

#[test]
fn refuses_a_storage_name_that_is_not_a_dns_label() {
    let case = PlanCase::listed()
        .patch_manifest("storages: {archive: null, Archive_1: {type: s3, s3: {bucket: x, endpointUrl: 'https://c'}}}");
    let case =
        case.patch_manifest("schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}]");
    case.with_subject(|subject| {
        subject.target = Some(crate::model::target::Target::Listed("Archive_1".to_owned()));
    })
    .assert_findings(
        "storage-name",
        "refuse: storage name `Archive_1-binlogs` is not a DNS label\n  \
         hint: give the target a shorter name",
    );
}

#[test]
fn refuses_to_rotate_a_storage_without_a_secret() {
    PlanCase::rotate(None)
        .patch_manifest("storages: {minio-a: {s3: {credentialsSecret: null}}}")
        .assert_findings(
            "secret-absent",
            "refuse: storage `minio-a` has no Secret: its keys come from the node's role",
        );
}

#[test]
fn refuses_a_rotation_that_changes_nothing_in_git() {
    PlanCase::rotate(None)
        .patch_manifest("pitr: {enabled: false}")
        .assert_findings(
            "nothing-to-change",
            "refuse: nothing in Git has to change: backups read the Secret when they start, \
             and no binlog collector uses it\n  \
             hint: put the new keys into the Secret",
        );
}

#[test]
fn refuses_resume_before_protect_and_where_there_is_nothing_to_resume() {
    PlanCase::failover()
        .with_request(|request| request.stage = Stage::Resume)
        .assert_findings(
            "stage-order",
            "refuse: stage protect of incident `inc1` is not merged yet\n  \
             hint: --stage protect",
        );
    let case = PlanCase::failover()
        .patch_manifest("pitr: {enabled: false}")
        .merged();

    case.with_request(|request| request.stage = Stage::Resume)
        .assert_findings(
            "stage-unknown",
            "refuse: nothing to resume: this incident did not turn point-in-time recovery off",
        );
}

#[test]
fn refuses_resume_after_manual_edits_to_the_overlay() {
    PlanCase::resume()
        .patch_overlay("storages: {minio-b-binlogs: null}")
        .assert_findings(
            "storage-gone",
            "refuse: storage `minio-b-binlogs`, which stage protect added, is no longer in Git\n  \
             hint: leeward propose --incident inc1 --cluster prod:pxc-a/cluster1",
        );
    PlanCase::resume()
        .patch_overlay("pitr: {timeBetweenUploads: 5}")
        .assert_findings(
            "overlay-changed",
            "refuse: `timeBetweenUploads` of pitr differs between the cluster with and without the \
             overlay of this incident\n  \
             hint: leeward propose --incident inc1 --cluster prod:pxc-a/cluster1",
        );

    PlanCase::resume().patch_overlay("storages: {archive: null}").assert_findings(
        "overlay-changed",
        "refuse: storage `archive` is gone between the cluster with and without the overlay of this \
         incident\n  \
         hint: leeward propose --incident inc1 --cluster prod:pxc-a/cluster1",
    );

    PlanCase::resume()
        .patch_overlay(
            "schedule: [{name: daily-inc1, schedule: 0 0 * * *, storageName: archive}, {name: m, \
            schedule: 1 1 * * *, storageName: archive}]",
        )
        .assert_findings(
            "schedule-changed",
            "refuse: schedule `daily-inc1` of stage protect is no longer in Git, or writes to another storage\n  \
             hint: leeward propose --incident inc1 --cluster prod:pxc-a/cluster1",
        );
}

#[test]
fn warns_if_the_failed_storage_was_changed_or_removed() {
    PlanCase::resume()
        .patch_manifest("storages: {minio-a: {s3: {endpointUrl: 'https://a2:9000'}}}")
        .assert_findings(
            "storage-changed",
            "warn: storage `minio-a` failed on `a:9000` and is now on `a2:9000`: its backups \
             are still on the old one\n  \
             hint: git log -- prod",
        );
    PlanCase::resume()
        .patch_manifest("storages: {minio-a: null}")
        .assert_findings(
            "storage-changed",
            "warn: the failed storage `minio-a` is no longer in Git, but Backups may still use \
             it\n  \
             hint: git log -- prod",
        );
}

#[test]
fn refuses_an_invalid_backup_spec() {
    let mut case = PlanCase::failover();
    case.subject.without_overlay.backup.value["schedule"] = serde_json::json!("none");
    case.assert_findings(
        "backup-block",
        "refuse: `schedule` of the backup block is not a list",
    );
}

#[test]
fn refuses_to_take_a_merged_rotation_back_to_the_old_name() {
    let again = PlanCase::rotate(Some("a-keys-2"))
        .merged()
        .with_request(|request| request.new_secret = None);
    let findings = again.findings("incident-moved");
    assert!(
        findings.starts_with("refuse: incident `inc1` has already moved the backups to `a-keys-2`"),
        "{findings}"
    );
}

#[test]
fn refuses_to_move_a_merged_incident_elsewhere() {
    let entry = "{type: s3, endpoint: 'https://d:9000', bucket: dr, credentialsSecret: d-keys}";
    PlanCase::failover()
        .merged()
        .with_target("minio-d", entry)
        .assert_findings(
            "incident-moved",
            "refuse: incident `inc1` has already moved the backups to `minio-b`: another move \
             needs a new incident\n  \
             hint: --storage minio-b --incident inc1-2",
        );
}

#[test]
fn refuses_a_stage_before_the_merged_one() {
    let case = PlanCase::resume()
        .merged()
        .with_request(|request| request.stage = Stage::Protect);
    case.assert_findings(
        "stage-passed",
        "refuse: incident `inc1` is already at stage resume\n  hint: --stage resume",
    );
    assert!(case.plan().changes.is_empty());
    assert!(!PlanCase::resume().merged().plan().is_refused());
}

#[test]
fn quotes_names_from_the_repository_in_hints() {
    let case = PlanCase::failover().patch_manifest(
        "storages: {'minio-a; b': {type: s3, s3: {bucket: x}}, archive: null, minio-a: null}",
    );
    let hint = case.findings("storage-missing");
    assert!(hint.ends_with("hint: --storage 'minio-a; b'"), "{hint}");
}

#[test]
fn refuses_to_rotate_the_same_content_twice_in_one_incident() {
    let case = PlanCase::rotate(None).merged();
    case.assert_findings(
        "rotation-done",
        "refuse: incident `inc1` has already rotated the keys: another rotation needs a \
         new incident\n  \
         hint: --incident inc1-2",
    );

    // A new incident on top of the merged one may rotate the keys again.
    let next = case.with_request(|request| {
        request.incident = crate::model::name::IncidentId::parse("inc1-2").unwrap();
    });
    let next = next.with_subject(|subject| {
        subject.without_overlay = subject.current.clone();
        subject
            .other_incidents
            .extend(subject.incident_in_base.take());
    });
    let plan = next.plan();

    assert!(!plan.is_refused(), "{:#?}", plan.findings);
    assert_eq!(plan.changes_on_merge.len(), 1);
}

#[test]
fn records_and_preserves_the_key_expiry_date() {
    let expiry = |case: &PlanCase| {
        let plan = case.plan();
        let storages = &plan.desired_spec.storages;
        storages["minio-a"].value["annotations"]["leeward/key-expires"]
            .as_str()
            .map(str::to_owned)
    };
    let expiring = PlanCase::rotate(Some("a-keys-2"))
        .with_request(|request| request.key_expires = Some("2027-03-01".parse().unwrap()));

    assert_eq!(expiry(&expiring).as_deref(), Some("2027-03-01"));

    // Proposing the merged rotation again without a date keeps the recorded one.
    let repeated = expiring
        .merged()
        .with_request(|request| request.key_expires = None);
    assert_eq!(expiry(&repeated).as_deref(), Some("2027-03-01"));

    // The date of the old key does not apply to the new one.
    let old = "storages: {minio-a: {annotations: {leeward/key-expires: '2026-12-01'}}}";
    assert_eq!(
        expiry(&PlanCase::rotate(Some("a-keys-2")).patch_manifest(old)).as_deref(),
        Some("never")
    );
    assert_eq!(expiry(&PlanCase::rotate(Some("a-keys-2"))), None);
}

#[test]
fn warns_about_a_schedule_added_on_the_failed_storage() {
    let case = PlanCase::resume().merged().with_subject(|subject| {
        for backup in [
            &mut subject.without_overlay.backup,
            &mut subject.current.backup,
        ] {
            let mut spec = backup.value.clone();
            let added = json!({"name": "added", "schedule": "7 7 * * 0", "storageName": "minio-a"});
            spec["schedule"].as_array_mut().unwrap().push(added);
            *backup = BackupSpec::from_value(&spec).unwrap();
        }
    });

    case.assert_findings(
        "schedule-left-behind",
        "warn: schedule `added` of `prod:pxc-a/cluster1` still writes to `minio-a`, which incident `inc1` left\n  \
         hint: leeward propose --incident inc1-2 --cluster prod:pxc-a/cluster1 --storage minio-a --to minio-b",
    );
}

fn failover_from_placeholder() -> PlanCase {
    PlanCase::failover()
        .patch_manifest("storages: {minio-a: {s3: {endpointUrl: '<path:kv/s3#url>'}}}")
}

#[test]
fn a_placeholder_that_cannot_name_a_folder_does_not_prevent_a_failover() {
    let plan = failover_from_placeholder().plan();

    assert!(!plan.is_refused(), "{:?}", plan.findings);
    assert!(
        plan.findings
            .iter()
            .any(|finding| finding.id == "sites-share-location")
    );
}

#[test]
fn an_incident_with_a_cut_placeholder_continues() {
    let mut case = failover_from_placeholder().merged();
    let merged = case.subject.incident_in_base.as_mut().unwrap();
    assert_eq!(merged.affected.endpoint, "<path:kv/s3#url>");
    merged.affected.endpoint = "<path:kv".to_owned();

    for plan in [case.plan(), case.confirm_resume().plan()] {
        assert!(!plan.is_refused(), "{:?}", plan.findings);
        assert_eq!(plan.incident.unwrap().affected.endpoint, "<path:kv");
    }
}

#[test]
fn an_incident_with_a_variable_in_lower_case_continues() {
    let mut case = PlanCase::failover()
        .patch_manifest("storages: {minio-a: {s3: {endpointUrl: 'https://s3.${DOMAIN}:9000'}}}")
        .merged();
    let merged = case.subject.incident_in_base.as_mut().unwrap();
    assert_eq!(merged.affected.endpoint, "s3.${DOMAIN}:9000");
    merged.affected.endpoint.make_ascii_lowercase();

    for plan in [case.plan(), case.confirm_resume().plan()] {
        assert!(!plan.is_refused(), "{:?}", plan.findings);
        assert_eq!(
            plan.incident.unwrap().affected.endpoint,
            "s3.${domain}:9000"
        );
    }
}
