//! Tests of backup names and locations that two clusters or schedules would share.
//!
//! In the fixture, a cluster in folder `prod` and namespace `pxc-a` moves its midnight schedule
//! `daily` to `minio-b` (bucket `dr`), as `daily-inc1`. Its schedule `monthly` stays on `archive`.
//! An expected `""` means no finding.

use super::fixture::PlanCase;
use crate::model::path::RepoPath;

/// Returns a failover in a repository with a second cluster whose name has the same first 16
/// characters.
fn with_similar_cluster(patch: &str) -> PlanCase {
    PlanCase::failover()
        .with_subject(|subject| rename(subject, "pxc-production-1"))
        .with_other_cluster("pxc-production-1b", patch)
}

fn rename(subject: &mut crate::plan::PlanSubject, name: &str) {
    name.clone_into(&mut subject.without_overlay.id.name);
    name.clone_into(&mut subject.current.id.name);
}

/// A patch that makes the second cluster write to a storage with the target's name.
const ALREADY_ON_TARGET: &str = "{storages: {minio-b: {type: s3, s3: {bucket: other, endpointUrl: 'https://b:9000'}}}, \
    schedule: [{name: nightly, schedule: 0 0 * * *, storageName: minio-b}], pitr: {enabled: false}}";

/// Returns the expected finding. `root` is the folder of the second cluster.
fn collision_text(level: &str, schedules: [&str; 2], root: &str, storage: &str) -> String {
    let [first, second] = schedules;
    format!(
        "{level}: schedule `{first}` of prod:pxc-a/pxc-production-1 and schedule `{second}` of {root}:pxc-a/pxc-production-1b run at the same time, and their cluster and storage names share the prefixes `pxc-production-1` and `{storage}`: both backups get the same name, and one is lost\n  hint: give the target another name"
    )
}

#[test]
fn refuses_a_new_backup_name_collision() {
    with_similar_cluster(ALREADY_ON_TARGET).assert_findings(
        "backup-name-shared",
        &collision_text("refuse", ["daily-inc1", "nightly"], "prod", "minio-b"),
    );
}

#[test]
fn warns_about_an_existing_backup_name_collision() {
    let monthly = "{schedule: [{name: monthly, schedule: 30 5 1 * *, storageName: archive}], pitr: {enabled: false}}";
    with_similar_cluster(monthly).assert_findings(
        "backup-name-shared",
        &collision_text("warn", ["monthly", "monthly"], "prod", "archive"),
    );
}

#[test]
fn a_collision_is_a_warning_across_roots_and_impossible_across_namespaces() {
    let mut case = with_similar_cluster(ALREADY_ON_TARGET);
    case.others[0].id.root = RepoPath::parse("dr").unwrap();
    case.assert_findings(
        "backup-name-shared",
        &collision_text("warn", ["daily-inc1", "nightly"], "dr", "minio-b"),
    );
    let mut case = with_similar_cluster(ALREADY_ON_TARGET);
    case.others[0].id.namespace = Some("pxc-b".to_owned());
    case.assert_findings("backup-name-shared", "");
}

#[test]
fn adds_the_namespace_to_the_location_if_cluster_names_clash() {
    let bucket = |case: &PlanCase| {
        let desired = case.plan().desired_spec;
        let storage = |name: &str| {
            desired.storages[name]
                .string_field("bucket")
                .unwrap()
                .to_owned()
        };
        [storage("minio-b"), storage("minio-b-binlogs")]
    };

    assert_eq!(
        bucket(&PlanCase::failover()),
        ["dr/prod/cluster1", "dr/prod/cluster1/binlogs"]
    );

    let shared = PlanCase::failover().with_subject(|subject| subject.has_name_clash = true);
    assert_eq!(
        bucket(&shared),
        ["dr/prod/pxc-a/cluster1", "dr/prod/pxc-a/cluster1/binlogs"]
    );
}

#[test]
fn a_schedule_named_binlogs_gets_a_separate_location() {
    let coinciding = "schedule: [{name: binlogs, schedule: 0 0 * * *, storageName: minio-a}, {name: weekly, \
        schedule: 0 0 * * 6, storageName: minio-a}]";
    let case = PlanCase::failover().patch_manifest(coinciding);
    let plan = case.plan();
    assert!(!plan.is_refused(), "{:#?}", plan.findings);
    assert_eq!(
        plan.desired_spec.schedules[0].storage,
        "minio-b-binlogs-backups"
    );
    assert_eq!(
        plan.incident.unwrap().destination.binlog_storage,
        "minio-b-binlogs"
    );
}

#[test]
fn refuses_to_newly_mix_backups_and_binlogs() {
    let case = PlanCase::listed()
        .patch_manifest("pitr: {storageName: archive}")
        .patch_manifest("schedule: [{name: daily, schedule: 0 0 * * *, storageName: minio-a}]");
    case.assert_findings(
        "place-shared",
        "refuse: schedule `daily-inc1` of pxc-a/cluster1 and binlogs of pxc-a/cluster1, \
         backups and binlogs, write to the same place `c.pxc-a.svc:9000/archive` and can overwrite \
         each other\n  \
         hint: add a target to leeward.yaml: there, each cluster gets its own prefix",
    );

    // The fixture already mixes them on `minio-a`, which is not reported.
    PlanCase::rotate(None).assert_findings("place-shared", "");
}
