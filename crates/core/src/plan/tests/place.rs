//! Places: entries that the operator reads otherwise than written, and places that two write to.

use super::fixture::{Case, rules};
use crate::model::target::Target;
use crate::plan::{LeftStorage, Returned, Scope};

#[test]
fn refuses_a_listed_storage_without_a_bucket() {
    Case::listed().base("storages: {archive: {s3: {bucket: ''}}}").says(
        "bucket-empty",
        "refuse: storage `archive` has no bucket: the operator writes the backup into the pod and reports success\n  hint: storages.archive.s3.bucket",
    );
}

#[test]
fn refuses_another_storage_without_a_bucket() {
    Case::failover().base("storages: {archive: {s3: {bucket: /}}}").says(
        "bucket-empty",
        "refuse: storage `archive` has no bucket below `s3`, and backups would still go there\n  hint: storages.archive.s3.bucket",
    );
}

#[test]
fn judges_endpoints_by_whether_the_recovery_depends_on_them() {
    Case::listed().base("storages: {archive: {s3: {endpointUrl: 'c:9000'}}}").says(
        "endpoint-unusable",
        "refuse: endpoint `c:9000` of storage `archive` has no scheme: the operator would use plain http\n  hint: storages.archive.s3.endpointUrl",
    );
    Case::failover().base("storages: {archive: {s3: {endpointUrl: 'https://c:9000/archive'}}}").says(
        "endpoint-unusable",
        "warn: endpoint `https://c:9000/archive` of storage `archive` has a path: bucket and prefix have fields of their own\n  hint: storages.archive.s3.endpointUrl",
    );
    let with_key = "storages: {archive: {s3: {endpointUrl: 'https://key:sesame@c:9000'}}}";
    Case::listed().base(with_key).says(
        "endpoint-unusable",
        "refuse: endpoint `https://***@c:9000` of storage `archive` contains a user or password, which would be committed\n  hint: storages.archive.s3.endpointUrl",
    );
}

#[test]
fn refuses_a_prefix_with_a_leading_slash() {
    Case::listed().base("{storages: {archive: {s3: {prefix: /c1}}}, pitr: {enabled: false}}").says(
        "prefix-slash",
        "refuse: the prefix of storage `archive` starts with a slash: the backup is not written where the operator records it\n  hint: storages.archive.s3.prefix",
    );
}

#[test]
fn says_who_can_read_backups_on_the_way() {
    Case::failover().base("storages: {archive: {verifyTLS: false}}").says(
        "tls-unverified",
        "warn: storage `archive` does not verify certificates: others on the network can read and change backups\n  hint: ca: {secret: NAME, key: ca.crt}",
    );
}

#[test]
fn refuses_the_place_that_failed_as_target() {
    let same = "{type: s3, endpoint: 'https://A:9000', bucket: other, credentialsSecret: b-keys}";
    Case::failover().target("minio-b", same).says(
        "target-is-failed-place",
        "refuse: target `minio-b` is on `a:9000`, the failed endpoint\n  hint: choose a target on another endpoint",
    );
    let itself = Target::Listed("minio-a".to_owned());
    Case::failover().know(|subject| subject.target = Some(itself)).says(
        "target-is-failed-place",
        "refuse: target `minio-a` is on `a:9000`, the failed endpoint\n  hint: choose a target on another endpoint",
    );
}

#[test]
fn refuses_fields_that_the_operator_drops() {
    let ca = "{type: s3, endpoint: 'https://b', bucket: dr, credentialsSecret: k, ca: {secret: ca, key: ca.crt}}";
    Case::failover().target("minio-b", ca).operator("1.18.0").says(
        "ca-dropped",
        "refuse: `caBundle` of storage `minio-b` has no effect: operator 1.18.0 ignores it\n  hint: verifyTLS: false until the operator is 1.19",
    );
    Case::failover().target("minio-b", ca).operator("1.19.0").says("ca-dropped", "");
    let behind = |subject: &mut crate::plan::Subject| subject.rules.cr = rules("1.18.0").cr;
    Case::failover().target("minio-b", ca).know(behind).says(
        "ca-dropped",
        "refuse: `caBundle` of storage `minio-b` has no effect: crVersion 1.18.0 ignores it\n  hint: verifyTLS: false until crVersion is 1.19",
    );
    let untrusted = "{type: s3, endpoint: 'https://b', bucket: dr, credentialsSecret: k, verifyTLS: false}";
    Case::failover().target("minio-b", untrusted).operator("1.10.0").says(
        "field-dropped",
        "refuse: `verifyTLS` of storage `minio-b` has no effect: operator 1.10.0 ignores it\n  hint: choose a target with a public certificate",
    );
    let case =
        Case::listed().base("{storages: {archive: {s3: {prefix: c1, forcePathStyle: true}}}, pitr: {enabled: false}}");
    case.clone().operator("1.19.1").says(
        "prefix-dropped",
        "refuse: `prefix` of storage `archive` has no effect: operator 1.19.1 ignores it\n  hint: bucket: BUCKET/PREFIX",
    );
    case.operator("1.19.1").says(
        "field-dropped",
        "refuse: `forcePathStyle` of storage `archive` has no effect: operator 1.19.1 ignores it\n  hint: leave out forcePathStyle",
    );
}

#[test]
fn writes_no_field_that_the_operator_does_not_know() {
    let options =
        "storages: {minio-a: {nodeSelector: {a: b}, containerOptions: {env: []}, topologySpreadConstraints: [{}]}}";
    let written = |version: &str| {
        let storages = Case::failover().base(options).operator(version).plan().desired.storages;
        let fields = storages["minio-b"].value.as_object().unwrap().keys().cloned();
        fields.collect::<Vec<_>>().join(" ")
    };
    assert_eq!(written("1.14.0"), "containerOptions nodeSelector s3 topologySpreadConstraints type verifyTLS");
    assert_eq!(written("1.13.0"), "nodeSelector s3 type verifyTLS");
    assert_eq!(written("1.10.0"), "nodeSelector s3 type");
}

#[test]
fn warns_about_a_place_without_a_region() {
    let target = "{type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: k}";
    Case::failover().target("minio-b", target).says(
        "region-missing",
        "warn: target `minio-b` has no region, so `us-east-1` is written: only some servers take any\n  hint: region: us-east-1",
    );
    Case::failover().says("region-missing", "");
}

#[test]
fn says_what_was_copied_and_whether_it_holds_a_secret() {
    let options = "storages: {minio-a: {containerOptions: {env: [{name: TOKEN, value: sesame}, {name: A, \
        value: b}]}}}";
    Case::failover()
        .base(options)
        .says("container-options-copied", "note: `containerOptions` of `minio-b` are copied from the failed storage");
    Case::failover().base(options).says(
        "secret-in-git",
        "warn: `containerOptions` of `minio-b` may contain a secret, which would be copied as it is\n  hint: valueFrom: {secretKeyRef: {name: SECRET, key: KEY}}",
    );
    let named = "storages: {minio-a: {containerOptions: {env: [{name: VERIFY_TLS, value: 'false'}]}}}";
    Case::failover().base(named).says("secret-in-git", "");
}

#[test]
fn refuses_a_writer_without_a_storage() {
    let lost = "{name: lost, schedule: 1 1 * * *, storageName: gone}";
    let base = format!("schedule: [{{name: daily, schedule: 0 0 * * *, storageName: minio-a}}, {lost}]");
    Case::failover().base(&base).says(
        "storage-dangling",
        "refuse: schedule `lost` uses storage `gone`, which the cluster does not have\n  hint: storages.gone",
    );
    let case = Case::failover().base("pitr: {storageName: gone}");
    case.says(
        "storage-dangling",
        "refuse: point-in-time recovery uses storage `gone`, which the cluster does not have\n  hint: storages.gone",
    );
}

#[test]
fn refuses_a_place_that_another_cluster_writes_to() {
    let other = "storages: {mine: {type: s3, s3: {bucket: dr/prod/cluster1, endpointUrl: 'https://b:9000'}}}";
    let schedule = "schedule: [{name: nightly, schedule: 7 7 * * *, storageName: mine}]";
    let case = Case::failover().beside("cluster2", &format!("{{{other}, {schedule}, pitr: {{enabled: false}}}}"));
    case.says(
        "place-shared",
        "refuse: schedule `daily-inc1` of pxc-a/cluster1 and schedule `nightly` of pxc-a/cluster2, of two clusters, write to the same place `b:9000/dr/prod/cluster1` and can overwrite each other\n  hint: add a target to leeward.yaml: there, each cluster gets its own prefix",
    );
}

#[test]
fn warns_where_the_base_shares_a_place_already() {
    let case = Case::failover().beside(
        "cluster2",
        "{schedule: [{name: monthly, schedule: 7 7 * * *, storageName: archive}], pitr: {enabled: false}}",
    );
    case.says(
        "place-shared",
        "warn: schedule `monthly` of pxc-a/cluster1 and schedule `monthly` of pxc-a/cluster2, of two clusters, write to the same place `c:9000/archive` and can overwrite each other\n  hint: add a target to leeward.yaml: there, each cluster gets its own prefix",
    );
}

#[test]
fn refuses_a_listed_storage_that_two_clusters_of_the_set_would_share() {
    let mut case = Case::listed().base("pitr: {enabled: false}");
    let mut second = case.subject.clone();
    second.bare = case.twin(
        "cluster2",
        "{storages: {archive: {s3: {bucket: archive}}}, schedule: [{name: daily, schedule: 5 5 * * \
        *, storageName: minio-a}]}",
    );
    second.current = second.bare.clone();
    case.set.push(second);
    case.says(
        "place-shared",
        "refuse: schedule `daily-inc1` of pxc-a/cluster1 and schedule `daily-inc1` of pxc-a/cluster2, of two clusters, write to the same place `c:9000/archive` and can overwrite each other\n  hint: add a target to leeward.yaml: there, each cluster gets its own prefix\nrefuse: schedule `monthly` of pxc-a/cluster1 and schedule `daily-inc1` of pxc-a/cluster2, of two clusters, write to the same place `c:9000/archive` and can overwrite each other\n  hint: add a target to leeward.yaml: there, each cluster gets its own prefix",
    );
}

#[test]
fn gives_schedules_that_meet_on_a_listed_storage_places_of_their_own() {
    let meeting = "schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}, {name: monthly, \
        schedule: 0 0 1 * *, storageName: archive}]";
    let case = Case::listed().base(meeting).ask(|request| request.scope = Scope::Endpoint);
    case.says("place-shared", "");
    assert_eq!(case.plan().desired.schedules[0].storage, "archive-daily");
}

/// Returns a storage at the place of the usual target that an incident left.
fn left(bucket: Option<&str>, returned: Returned) -> LeftStorage {
    let bucket = bucket.map(str::to_owned);
    LeftStorage { endpoint: "b:9000".to_owned(), bucket, incident: "b-1120".to_owned(), returned }
}

#[test]
fn refuses_a_storage_that_an_open_incident_left_until_a_backup_succeeded_there() {
    let known = |left: LeftStorage| Case::failover().know(|subject| subject.left = vec![left]);
    let refusal = "refuse: `b:9000/dr/prod/cluster1` failed in incident `b-1120`, and no successful backup there is known since\n  hint: --confirmed-backup NAME";
    for bucket in [Some("dr"), None] {
        known(left(bucket, Returned::Unproven)).says("target-failed-before", refusal);
    }
    let beside = known(left(Some("other"), Returned::Unproven));
    beside.says("target-failed-before", "");
    beside.says(
        "target-endpoint-failed-before",
        "warn: `minio-b` is on `b:9000`, where another bucket failed in incident `b-1120`: this one may not work either",
    );
    let own = LeftStorage { endpoint: "a:9000".to_owned(), ..left(None, Returned::Unproven) };
    Case::rotate(Some("new")).know(|subject| subject.left = vec![own]).says("target-failed-before", "");
    known(left(Some("dr"), Returned::Claimed("x".to_owned()))).says(
        "target-return-not-checked",
        "warn: `b:9000/dr/prod/cluster1` failed in incident `b-1120`: whether Backup `x` succeeded there since was not checked",
    );
    known(left(Some("dr"), Returned::Seen("x".to_owned()))).says(
        "target-returned",
        "note: `b:9000/dr/prod/cluster1` failed in incident `b-1120` and works again: Backup `x` succeeded there",
    );
}
