//! Tests of the guards for storage settings, shared locations and targets that have failed before.
//!
//! In the fixture, backups leave `minio-a` at `a:9000`. `PlanCase::failover` moves them to the new
//! storage `minio-b` at `b:9000/dr`, and `PlanCase::listed` to the existing `archive` at `c:9000`.
//! An expected `""` means no finding.

use super::fixture::{PlanCase, rules};
use crate::model::target::Target;
use crate::plan::{PriorStorageFailure, StorageRecovery, StorageScope};

#[test]
fn refuses_a_listed_storage_without_a_bucket() {
    PlanCase::listed()
        .patch_manifest("storages: {archive: {s3: {bucket: ''}}}")
        .assert_findings(
            "bucket-empty",
            "refuse: storage `archive` has no bucket: the operator writes the backup into the \
             pod and reports success\n  \
             hint: storages.archive.s3.bucket",
        );
}

#[test]
fn refuses_a_used_storage_without_a_bucket_even_if_it_is_not_the_target() {
    PlanCase::failover()
        .patch_manifest("storages: {archive: {s3: {bucket: /}}}")
        .assert_findings(
            "bucket-empty",
            "refuse: storage `archive` has no bucket below `s3`, and backups would still go \
             there\n  \
             hint: storages.archive.s3.bucket",
        );
}

#[test]
fn an_invalid_endpoint_is_refused_only_on_the_target() {
    PlanCase::listed()
        .patch_manifest("storages: {archive: {s3: {endpointUrl: 'c:9000'}}}")
        .assert_findings(
            "endpoint-unusable",
            "refuse: endpoint `c:9000` of storage `archive` has no scheme, such as `https://`\n  \
             hint: storages.archive.s3.endpointUrl",
        );
    PlanCase::failover()
        .patch_manifest("storages: {archive: {s3: {endpointUrl: 'https://c:9000/archive'}}}")
        .assert_findings(
            "endpoint-unusable",
            "warn: endpoint `https://c:9000/archive` of storage `archive` has a path: bucket \
             and prefix have fields of their own\n  \
             hint: storages.archive.s3.endpointUrl",
        );
    let with_key = "storages: {archive: {s3: {endpointUrl: 'https://key:sesame@c:9000'}}}";

    PlanCase::listed().patch_manifest(with_key).assert_findings(
        "endpoint-unusable",
        "refuse: endpoint `https://***@c:9000` of storage `archive` contains a user or \
         password, which would be committed\n  \
         hint: storages.archive.s3.endpointUrl",
    );
}

#[test]
fn refuses_a_prefix_with_a_leading_slash() {
    PlanCase::listed()
        .patch_manifest("{storages: {archive: {s3: {prefix: /c1}}}, pitr: {enabled: false}}")
        .assert_findings(
            "prefix-slash",
            "refuse: the prefix of storage `archive` starts with a slash: the backup is not \
             written where the operator records it\n  \
             hint: storages.archive.s3.prefix",
        );
}

#[test]
fn warns_about_disabled_tls_verification() {
    PlanCase::failover()
        .patch_manifest("storages: {archive: {verifyTLS: false}}")
        .assert_findings(
            "tls-unverified",
            "warn: storage `archive` does not verify certificates: others on the network can \
             read and change backups\n  \
             hint: ca: {secret: NAME, key: ca.crt}",
        );
}

#[test]
fn warns_if_backups_would_begin_to_use_plain_http() {
    let plain = "{type: s3, endpoint: 'http://b:9000', bucket: dr, credentialsSecret: b-keys}";

    let plan = PlanCase::failover().with_target("minio-b", plain).plan();

    assert!(plan.has_finding("tls-unverified"), "{:#?}", plan.findings);
}

#[test]
fn refuses_a_target_on_the_failed_endpoint() {
    let same = "{type: s3, endpoint: 'https://A:9000', bucket: other, credentialsSecret: b-keys}";
    PlanCase::failover()
        .with_target("minio-b", same)
        .assert_findings(
            "target-is-failed-place",
            "refuse: target `minio-b` is on `a:9000`, the failed endpoint\n  \
             hint: choose a target on another endpoint",
        );
    let itself = Target::Listed("minio-a".to_owned());
    PlanCase::failover()
        .with_subject(|subject| subject.target = Some(itself))
        .assert_findings(
            "target-is-failed-place",
            "refuse: target `minio-a` is on `a:9000`, the failed endpoint\n  \
             hint: choose a target on another endpoint",
        );
}

#[test]
fn refuses_fields_that_the_operator_drops() {
    // `caBundle` needs both the operator and `crVersion` at 1.19.
    let ca = "{type: s3, endpoint: 'https://b', bucket: dr, credentialsSecret: k, ca: {secret: ca, key: ca.crt}}";
    PlanCase::failover()
        .with_target("minio-b", ca)
        .with_operator("1.18.0")
        .assert_findings(
            "ca-dropped",
            "refuse: `caBundle` of storage `minio-b` has no effect: operator 1.18.0 ignores \
             it\n  \
             hint: verifyTLS: false until the operator is 1.19",
        );
    PlanCase::failover()
        .with_target("minio-b", ca)
        .with_operator("1.19.0")
        .assert_findings("ca-dropped", "");
    let older_cr_version = |subject: &mut crate::plan::PlanSubject| {
        subject.rules.cr_version = rules("1.18.0").cr_version;
    };
    PlanCase::failover()
        .with_target("minio-b", ca)
        .with_subject(older_cr_version)
        .assert_findings(
            "ca-dropped",
            "refuse: `caBundle` of storage `minio-b` has no effect: crVersion 1.18.0 ignores \
             it\n  \
             hint: verifyTLS: false until crVersion is 1.19",
        );

    // `verifyTLS` needs operator 1.11.
    let untrusted =
        "{type: s3, endpoint: 'https://b', bucket: dr, credentialsSecret: k, verifyTLS: false}";
    PlanCase::failover()
        .with_target("minio-b", untrusted)
        .with_operator("1.10.0")
        .assert_findings(
            "field-dropped",
            "refuse: `verifyTLS` of storage `minio-b` has no effect: operator 1.10.0 ignores \
             it\n  \
             hint: use a server with a public certificate",
        );

    // `prefix` and `forcePathStyle` need operator 1.20.
    let case = PlanCase::listed().patch_manifest(
        "{storages: {archive: {s3: {prefix: c1, forcePathStyle: true}}}, pitr: {enabled: false}}",
    );
    case.clone().with_operator("1.19.1").assert_findings(
        "prefix-dropped",
        "refuse: `prefix` of storage `archive` has no effect: operator 1.19.1 ignores \
         it\n  \
         hint: bucket: BUCKET/PREFIX",
    );

    case.with_operator("1.19.1").assert_findings(
        "field-dropped",
        "refuse: `forcePathStyle` of storage `archive` has no effect: operator 1.19.1 \
         ignores it\n  \
         hint: leave out forcePathStyle",
    );
}

#[test]
fn writes_no_field_that_the_operator_does_not_know() {
    let options = "storages: {minio-a: {nodeSelector: {a: b}, containerOptions: {env: []}, topologySpreadConstraints: [{}]}}";
    let written = |version: &str| {
        let storages = PlanCase::failover()
            .patch_manifest(options)
            .with_operator(version)
            .plan()
            .desired_spec
            .storages;
        let fields = storages["minio-b"]
            .value
            .as_object()
            .unwrap()
            .keys()
            .cloned();

        fields.collect::<Vec<_>>().join(" ")
    };

    assert_eq!(
        written("1.14.0"),
        "containerOptions nodeSelector s3 topologySpreadConstraints type verifyTLS"
    );
    assert_eq!(written("1.13.0"), "nodeSelector s3 type verifyTLS");
    assert_eq!(written("1.10.0"), "nodeSelector s3 type");
}

#[test]
fn warns_about_a_target_without_a_region() {
    let target = "{type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: k}";
    PlanCase::failover()
        .with_target("minio-b", target)
        .assert_findings(
            "region-missing",
            "warn: target `minio-b` has no region, so `us-east-1` is written, which not \
             every server accepts\n  \
             hint: name the server's region with `--region`, or with `region` of the target",
        );
    PlanCase::failover().assert_findings("region-missing", "");
}

#[test]
fn reports_copied_container_options_and_secrets_in_them() {
    let options = "storages: {minio-a: {containerOptions: {env: [{name: TOKEN, value: sesame}, {name: A, \
        value: b}]}}}";
    PlanCase::failover()
        .patch_manifest(options)
        .assert_findings(
            "container-options-copied",
            "note: `containerOptions` of `minio-b` are copied from the failed storage",
        );

    PlanCase::failover()
        .patch_manifest(options)
        .assert_findings(
            "secret-in-git",
            "warn: `containerOptions` of `minio-b` may contain a secret, which would be copied \
             as it is\n  \
             hint: valueFrom: {secretKeyRef: {name: SECRET, key: KEY}}",
        );
    let harmless =
        "storages: {minio-a: {containerOptions: {env: [{name: VERIFY_TLS, value: 'false'}]}}}";

    PlanCase::failover()
        .patch_manifest(harmless)
        .assert_findings("secret-in-git", "");
}

#[test]
fn refuses_to_guess_the_server_of_an_encrypted_endpoint() {
    PlanCase::failover()
        .patch_manifest("storages: {minio-a: {s3: {endpointUrl: 'ENC[AES256_GCM,data:AA==]'}}}")
        .assert_findings(
            "endpoint-unusable",
            "refuse: SOPS has encrypted the endpoint of storage `minio-a`, so Git does not show \
             which storages share its server\n  \
             hint: write the host as a Flux variable, or get the block to paste from `plan --manual --context NAME`",
        );
}

#[test]
fn settings_and_references_are_no_secrets_in_git() {
    let options = "storages: {minio-a: {containerOptions: {args: {xtrabackup: \
        ['--encrypt-key=${KEY}', --ssl-key=/etc/tls.key, --key-buffer-size=256M]}}}}";
    PlanCase::failover()
        .patch_manifest(options)
        .assert_findings("secret-in-git", "");
}

#[test]
fn names_the_encryption_that_the_new_storage_would_lack() {
    let with_option = |option: &str| {
        format!(
            "storages: {{minio-a: {{containerOptions: {{args: {{xtrabackup: ['{option}']}}}}}}}}"
        )
    };

    PlanCase::failover()
        .patch_manifest(&with_option("--encrypt=AES256"))
        .assert_findings("encryption-dropped", "");
    PlanCase::listed()
        .patch_manifest(&with_option("--encrypt=AES256"))
        .assert_findings(
            "encryption-dropped",
            "warn: backups on `archive` would not be encrypted: `storages.minio-a.containerOptions` \
             has `--encrypt`, and leeward cannot carry that over\n  \
             hint: write these options into `storages.archive.containerOptions` in Git, with the \
             key in a `secretKeyRef`",
        );
    PlanCase::failover()
        .patch_manifest(&with_option("ENC[AES256_GCM,data:AA==,type:str]"))
        .assert_findings(
            "encryption-dropped",
            "refuse: storage `minio-b` needs the `containerOptions` of the old one, which SOPS has \
             encrypted and leeward cannot copy\n  \
             hint: add the storage with `sops edit`, including `containerOptions`, and name it with --to",
        );
}

#[test]
fn refuses_a_reference_to_a_missing_storage() {
    let lost = "{name: lost, schedule: 1 1 * * *, storageName: gone}";
    let base =
        format!("schedule: [{{name: daily, schedule: 0 0 * * *, storageName: minio-a}}, {lost}]");
    PlanCase::failover().patch_manifest(&base).assert_findings(
        "storage-dangling",
        "refuse: schedule `lost` uses storage `gone`, which the cluster does not have, so the \
         operator rejects the cluster and no backup runs\n  \
         hint: correct its `storageName`",
    );
    let case = PlanCase::failover().patch_manifest("pitr: {storageName: gone}");

    case.assert_findings(
        "storage-dangling",
        "refuse: point-in-time recovery uses storage `gone`, which the cluster does not \
         have, so the operator rejects the cluster and no backup runs\n  \
         hint: correct its `storageName`",
    );
}

#[test]
fn refuses_a_location_that_another_cluster_writes_to() {
    let other = "storages: {mine: {type: s3, s3: {bucket: dr/prod/cluster1, endpointUrl: 'https://b:9000'}}}";
    let schedule = "schedule: [{name: nightly, schedule: 7 7 * * *, storageName: mine}]";
    let case = PlanCase::failover().with_other_cluster(
        "cluster2",
        &format!("{{{other}, {schedule}, pitr: {{enabled: false}}}}"),
    );
    case.assert_findings(
        "place-shared",
        "refuse: schedule `daily-inc1` of pxc-a/cluster1 and schedule `nightly` of \
         pxc-a/cluster2, of two clusters, write to the same place \
         `b.pxc-a.svc:9000/dr/prod/cluster1` and can overwrite each other\n  \
         hint: add a target to leeward.yaml: there, each cluster gets its own prefix",
    );
}

#[test]
fn refuses_a_clash_with_the_last_of_many_clusters_at_a_location() {
    let storages = "storages: {mine: {type: s3, s3: {bucket: dr/prod/cluster1, endpointUrl: 'https://b:9000'}}}";
    let schedule = "schedule: [{name: nightly, schedule: 7 7 * * *, storageName: mine}]";

    // Twelve clusters are more than the guard compares one by one. Their binlogs do not clash with
    // the moved schedule.
    let mut case = PlanCase::failover();
    for number in 0..12 {
        case = case.with_other_cluster(
            &format!("binlogs{number}"),
            &format!("{{{storages}, pitr: {{storageName: mine}}}}"),
        );
    }
    assert!(!case.findings("place-shared").contains("refuse:"));

    let findings = case
        .with_other_cluster("last", &format!("{{{storages}, {schedule}}}"))
        .findings("place-shared");
    let refusal =
        "refuse: schedule `daily-inc1` of pxc-a/cluster1 and schedule `nightly` of pxc-a/last";
    assert!(findings.contains(refusal), "{findings}");
}

#[test]
fn warns_about_an_already_shared_location() {
    let case = PlanCase::failover().with_other_cluster(
        "cluster2",
        "{schedule: [{name: monthly, schedule: 7 7 * * *, storageName: archive}], pitr: {enabled: false}}",
    );
    case.assert_findings(
        "place-shared",
        "warn: schedule `monthly` of pxc-a/cluster1 and schedule `monthly` of \
         pxc-a/cluster2, of two clusters, write to the same place `c.pxc-a.svc:9000/archive` and can \
         overwrite each other\n  \
         hint: add a target to leeward.yaml: there, each cluster gets its own prefix",
    );
}

#[test]
fn refuses_a_listed_storage_that_two_planned_clusters_would_share() {
    let mut case = PlanCase::listed().patch_manifest("pitr: {enabled: false}");
    let mut second = case.subject.clone();
    second.without_overlay = case.copy_cluster(
        "cluster2",
        "{storages: {archive: {s3: {bucket: archive}}}, schedule: [{name: daily, schedule: 5 5 * * \
        *, storageName: minio-a}]}",
    );
    second.current = second.without_overlay.clone();
    case.more_subjects.push(second);

    case.assert_findings(
        "place-shared",
        "refuse: schedule `daily-inc1` of pxc-a/cluster1 and schedule `daily-inc1` of \
         pxc-a/cluster2, of two clusters, write to the same place `c.pxc-a.svc:9000/archive` and can \
         overwrite each other\n  \
         hint: add a target to leeward.yaml: there, each cluster gets its own \
         prefix\nrefuse: schedule `monthly` of pxc-a/cluster1 and schedule `daily-inc1` of \
         pxc-a/cluster2, of two clusters, write to the same place `c.pxc-a.svc:9000/archive` and can \
         overwrite each other\n  \
         hint: add a target to leeward.yaml: there, each cluster gets its own prefix",
    );
}

#[test]
fn coinciding_schedules_get_separate_locations_on_a_listed_storage() {
    let coinciding = "schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}, {name: monthly, \
        schedule: 0 0 1 * *, storageName: archive}]";
    let case = PlanCase::listed()
        .patch_manifest(coinciding)
        .with_request(|request| request.scope = StorageScope::Endpoint);
    case.assert_findings("place-shared", "");
    assert_eq!(
        case.plan().desired_spec.schedules[0].storage,
        "archive-daily"
    );
}

/// Returns a storage on the default target's endpoint that failed in another incident.
fn failed_target(bucket: Option<&str>, recovery: StorageRecovery) -> PriorStorageFailure {
    let bucket = bucket.map(str::to_owned);
    PriorStorageFailure {
        endpoint: "b:9000".to_owned(),
        bucket,
        incident: "b-1120".to_owned(),
        recovery,
    }
}

#[test]
fn refuses_a_previously_failed_target_until_a_backup_succeeds_there() {
    let with_failure = |failed: PriorStorageFailure| {
        PlanCase::failover().with_subject(|subject| subject.failed_storages = vec![failed])
    };
    let refusal = "refuse: `b:9000/dr/prod/cluster1` failed in incident `b-1120`, and no successful backup there is known since\n  hint: --confirmed-backup NAME";

    // An unknown bucket matches any.
    for bucket in [Some("dr"), None] {
        with_failure(failed_target(bucket, StorageRecovery::Unproven))
            .assert_findings("target-failed-before", refusal);
    }

    let other_bucket = with_failure(failed_target(Some("other"), StorageRecovery::Unproven));
    other_bucket.assert_findings("target-failed-before", "");
    other_bucket.assert_findings(
        "target-endpoint-failed-before",
        "warn: `minio-b` is on `b:9000`, where another bucket failed in incident `b-1120`: \
         this one may not work either",
    );

    // A key rotation moves no backups, so an earlier failure of its storage does not matter.
    let same_endpoint = PriorStorageFailure {
        endpoint: "a:9000".to_owned(),
        ..failed_target(None, StorageRecovery::Unproven)
    };
    PlanCase::rotate(Some("new"))
        .with_subject(|subject| subject.failed_storages = vec![same_endpoint])
        .assert_findings("target-failed-before", "");

    // A Backup that the user names gives a warning, and one that leeward has seen gives a note.
    with_failure(failed_target(
        Some("dr"),
        StorageRecovery::Claimed("x".to_owned()),
    ))
    .assert_findings(
        "target-return-not-checked",
        "warn: `b:9000/dr/prod/cluster1` failed in incident `b-1120`: whether Backup `x` \
         succeeded there since was not checked",
    );

    with_failure(failed_target(
        Some("dr"),
        StorageRecovery::Seen("x".to_owned()),
    ))
    .assert_findings(
        "target-returned",
        "note: `b:9000/dr/prod/cluster1` failed in incident `b-1120` and works again: \
         Backup `x` succeeded there",
    );
}

#[test]
fn refuses_point_in_time_recovery_without_a_storage() {
    let plan = PlanCase::failover()
        .patch_manifest("pitr: {storageName: ''}")
        .plan();
    assert_eq!(plan.findings[0].id, "storage-dangling");
    assert!(plan.is_refused());
}

#[test]
fn names_each_field_that_the_new_storage_does_not_get() {
    PlanCase::failover().assert_findings("field-dropped", "");
    PlanCase::failover()
        .patch_manifest(
            "storages: {minio-a: {resources: {limits: {cpu: 1}}, s3: {checksumAlgorithm: MD5}}}",
        )
        .assert_findings(
            "field-dropped",
            "note: storage `minio-b` does not get `checksumAlgorithm` of `minio-a`",
        );
}

#[test]
fn warns_if_a_dropped_field_is_unknown() {
    let patch = "storages: {minio-a: {encryptionKeySecret: {name: key}, s3: {sse: kms}}}";
    for case in [PlanCase::failover(), PlanCase::listed(), PlanCase::buffer()] {
        let findings = case.patch_manifest(patch).findings("field-dropped");

        assert!(
            findings.starts_with("warn: ")
                && findings.contains("`encryptionKeySecret`, `sse` of `minio-a`"),
            "{findings}"
        );
    }
    PlanCase::rotate(Some("new-keys"))
        .patch_manifest(patch)
        .assert_findings("field-dropped", "");
}
