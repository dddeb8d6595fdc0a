//! Tests of the guards for filesystem storages: volume claims and capacity.
//!
//! `PlanCase::buffer` moves one schedule to the filesystem storage `nas`. It needs three volumes:
//! two kept backups and the one in progress. An expected `""` means no finding.

use super::fixture::PlanCase;

const SCHEDULED: bool = true;
const UNSCHEDULED: bool = false;

/// Returns a failover of a cluster that also has the filesystem storage `local`. `volume` is
/// appended to its YAML.
fn with_local_storage(volume: &str, is_scheduled: bool) -> PlanCase {
    let case = PlanCase::failover().patch_manifest(&format!(
        "storages: {{local: {{type: filesystem{volume}}}}}"
    ));
    let schedule = "schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}, {name: local, \
        schedule: 1 1 * * *, storageName: local}]";
    if is_scheduled {
        case.patch_manifest(schedule)
    } else {
        case
    }
}

#[test]
fn warns_about_volumes_that_the_operator_cannot_make() {
    with_local_storage("", UNSCHEDULED).assert_findings(
        "volume-unusable",
        "warn: storage `local` has no `volume.persistentVolumeClaim`: anything else \
         crashes the operator\n  \
         hint: storages.local.volume.persistentVolumeClaim",
    );
    with_local_storage(", volume: {hostPath: {path: /backup}}", SCHEDULED).assert_findings(
        "volume-unusable",
        "warn: storage `local` has no `volume.persistentVolumeClaim`: anything else \
         crashes the operator\n  \
         hint: storages.local.volume.persistentVolumeClaim",
    );
    with_local_storage(", volume: {emptyDir: {}}", SCHEDULED).assert_findings(
        "volume-unusable",
        "warn: storage `local` has no `volume.persistentVolumeClaim`: anything else \
         crashes the operator\n  \
         hint: storages.local.volume.persistentVolumeClaim",
    );

    with_local_storage(
        ", volume: {persistentVolumeClaim: {accessModes: [ReadWriteOnce]}}",
        SCHEDULED,
    )
    .assert_findings(
        "volume-unusable",
        "warn: storage `local` has a claim without `resources.requests.storage`\n  \
         hint: storages.local.volume.persistentVolumeClaim",
    );
}

#[test]
fn only_an_unscheduled_storage_needs_access_modes() {
    let claim = ", volume: {persistentVolumeClaim: {resources: {requests: {storage: 1Gi}}}}";
    with_local_storage(claim, UNSCHEDULED).assert_findings(
        "volume-unusable",
        "warn: storage `local` has a claim without `accessModes`: the operator sets them \
         only for storages of schedules\n  \
         hint: storages.local.volume.persistentVolumeClaim",
    );
    with_local_storage(claim, SCHEDULED).assert_findings("volume-unusable", "");
}

#[test]
fn refuses_a_listed_volume_that_the_operator_cannot_make() {
    let case = PlanCase::buffer().patch_manifest(
        "storages: {archive: {type: filesystem, s3: null, volume: {hostPath: {path: /b}}}}",
    );
    case.with_subject(|subject| {
        subject.target = Some(crate::model::target::Target::Listed("archive".to_owned()));
    })
    .assert_findings(
        "volume-unusable",
        "refuse: storage `archive` has no `volume.persistentVolumeClaim`: anything else \
         crashes the operator\n  \
         hint: storages.archive.volume.persistentVolumeClaim",
    );
}

#[test]
fn reports_the_capacity_that_a_buffer_needs() {
    let case = PlanCase::buffer();
    case.assert_findings("buffer-capacity", "");
    case.clone()
        .with_target("nas", "{type: filesystem, size: 10Gi}")
        .assert_findings(
            "buffer-capacity",
            "note: `nas` needs up to 8 volumes of 10Gi, 80 GiB, and one more for each failed \
             backup",
        );
    case.clone()
        .with_target(
            "nas",
            "{type: filesystem, size: 10Gi, quota: 20Gi, retention: 1}",
        )
        .assert_findings("buffer-capacity", "");
    case.with_target("nas", "{type: filesystem, size: 10Gi, quota: 20Gi}")
        .assert_findings(
            "buffer-capacity",
            "refuse: `nas` needs up to 8 volumes of 10Gi, 80 GiB, and one more for each failed \
             backup: that exceeds the quota of 20Gi\n  \
             hint: --retention 1",
        );
}

#[test]
fn refuses_clusters_that_fit_alone_and_not_together() {
    let mut case =
        PlanCase::buffer().with_target("nas", "{type: filesystem, size: 10Gi, quota: 90Gi}");
    case.assert_findings("buffer-capacity", "");
    let mut second = case.subject.clone();
    second.without_overlay = case.copy_cluster("cluster2", "{}");
    case.more_subjects.push(second);
    case.assert_findings(
        "buffer-capacity",
        "refuse: `nas` needs up to 160 GiB for 2 clusters: that exceeds the quota of \
         90Gi\n  \
         hint: --retention 1",
    );
}

#[test]
fn warns_about_a_buffer_without_retention() {
    let nas = "{type: filesystem, volume: {persistentVolumeClaim: {accessModes: [ReadWriteMany], \
        resources: {requests: {storage: 1Gi}}}}}";
    let base = format!(
        "{{storages: {{nas: {nas}}}, schedule: [{{name: daily, schedule: 0 0 * * *, storageName: \
            minio-a}}, {{name: local, schedule: 1 1 * * *, storageName: nas}}]}}"
    );
    let case = PlanCase::buffer().patch_manifest(&base);

    case.with_subject(|subject| {
        subject.target = Some(crate::model::target::Target::Listed("nas".to_owned()));
    })
    .assert_findings(
        "buffer-unbounded",
        "warn: a schedule on `nas` never deletes a backup, and each one takes a volume of \
         1Gi\n  \
         hint: --retention 2",
    );
}
