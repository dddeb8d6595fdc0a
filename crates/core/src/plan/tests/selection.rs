//! Tests for choosing the failed storage and the target, and for the checks of that choice.

use super::fixture::PlanCase;
use crate::model::cause::{Cause, Confidence};
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::incident::{Action, Incident, Stage};
use crate::model::placement::Placement;
use crate::model::repair::RepairSettings;
use crate::model::server_id::SiteId;
use crate::model::setting::Setting;
use crate::plan::plan;
use crate::plan::selection::{
    ComparedCluster, DiagnosedSubject, OldStorage, Outage, Recommendation, Support, TargetRanking,
    UnselectedCluster, candidate_endpoints, describe_open_incidents, storages_in_use,
    warn_assumed_storage,
};

const ON_OTHER_ENDPOINT: &str = "storages: {minio-a: {s3: {endpointUrl: 'https://z:9000'}}}";
const ONLY_ON_ARCHIVE: &str =
    "schedule: [{name: daily, schedule: 0 0 * * *, storageName: archive}]";

fn cluster(patch: &str) -> Cluster {
    PlanCase::failover().copy_cluster("other", patch)
}

fn settings(setting: Setting, value: &str) -> RepairSettings {
    PlanCase::repair(setting, value).subject.repair.settings
}

#[test]
fn a_named_storage_needs_the_same_endpoint_in_all_clusters() {
    let outage = Outage::from_name(&[&cluster("{}")], "minio-a").unwrap();
    assert_eq!(outage.servers, [cluster("{}").server_at("a:9000")].into());

    let clusters = [cluster("{}"), cluster(ON_OTHER_ENDPOINT)];
    let failure = Outage::from_name(&clusters.each_ref(), "minio-a").unwrap_err();
    assert!(failure.message.contains("is on different servers"));
}

#[test]
fn an_unknown_storage_gets_the_closest_name_as_a_hint() {
    let failure = Outage::from_name(&[&cluster("{}")], "minio-x").unwrap_err();
    assert_eq!(
        failure.message,
        "no storage `minio-x`; the clusters have `archive`, `minio-a`"
    );
    assert_eq!(failure.hint.unwrap().to_string(), "--storage minio-a");
}

#[test]
fn an_unused_storage_counts_as_failed_only_in_a_cleanup() {
    let outage = Outage::from_name(&[&cluster("{}")], "minio-a").unwrap();
    let moved = cluster(&format!(
        "{ONLY_ON_ARCHIVE}\npitr: {{storageName: archive}}"
    ));
    let failed_at = |stage| outage.failed_storage_in(&moved, stage, &[], None);

    assert_eq!(failed_at(Stage::Protect), None);
    assert_eq!(failed_at(Stage::Cleanup).as_deref(), Some("minio-a"));
}

#[test]
fn a_failback_of_several_incidents_suggests_the_oldest() {
    let older = PlanCase::failover().plan().incident.unwrap();
    let newer = Incident {
        id: "inc2".to_owned(),
        opened_at: "2026-11-23T10:00:00Z".to_owned(),
        ..older.clone()
    };
    let outage_at = |stage| {
        Outage::from_incidents(&[&newer, &older], &[], stage, |incident| {
            cluster("{}").server_at(&incident.affected.endpoint)
        })
    };

    assert_eq!(
        outage_at(Stage::Protect).unwrap().unwrap().storage,
        "minio-a"
    );
    let failure = outage_at(Stage::Failback).unwrap_err();
    assert_eq!(failure.hint.unwrap().to_string(), "--incident inc1");
}

#[test]
fn a_repair_of_the_collector_ignores_busier_endpoints_without_binlogs() {
    let cluster = cluster(ONLY_ON_ARCHIVE);
    assert_eq!(storages_in_use(&[&cluster]), ["archive", "minio-a"]);

    let candidates = candidate_endpoints(&[&cluster], &settings(Setting::CollectorTimeout, "7200"));
    assert_eq!(candidates.len(), 1);
    assert_eq!(candidates[0].endpoint, "a:9000");
}

#[test]
fn volumes_are_preferred_only_on_request_or_without_an_s3_target() {
    let config = Config::parse(
        "
version: 1
targets:
  minio-b: {type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: b-keys}
  nas: {type: filesystem, size: 10Gi}
",
    )
    .unwrap();
    let preferred = |action, failed_endpoint| -> Vec<String> {
        let cluster = cluster("{}");
        let failed = [cluster.server_at(failed_endpoint)].into();
        let ranking = TargetRanking::new(&config, &[&cluster], action, &failed);
        ranking
            .preferred
            .into_iter()
            .map(|target| target.name)
            .collect()
    };

    assert_eq!(preferred(None, "a:9000"), ["minio-b"]);
    assert_eq!(preferred(Some(Action::Buffer), "a:9000"), ["nas"]);
    assert_eq!(preferred(None, "b:9000"), ["nas"]);
    assert_eq!(preferred(Some(Action::Failover), "b:9000"), [""; 0]);
}

#[test]
fn a_repair_needs_a_setting_that_may_fix_the_cause() {
    let recommendation = Recommendation {
        cause: Cause::TlsNameMismatch,
        confidence: Confidence::Certain,
        remedy: Cause::TlsNameMismatch.remedy(),
        advice: "",
        repair: None,
    };
    let check =
        |setting, value| recommendation.check_action(Action::Repair, &settings(setting, value));

    assert_eq!(check(Setting::PathStyle, "true"), None);
    assert_eq!(
        check(Setting::Region, "eu-west-1").unwrap().id,
        "diagnosis-contradicts"
    );
}

#[test]
fn a_diagnosis_without_names_is_compared_by_its_host() {
    let cluster = cluster("{}");
    let selected = [ComparedCluster {
        name: "other".to_owned(),
        cluster: Some(&cluster),
        storage: "minio-a",
        support: Support::NotDiagnosed,
    }];
    let about = |host| DiagnosedSubject {
        clusters: &[],
        storages: &[],
        host: Some(host),
    };

    assert_eq!(about("bucket.a:9000").check(&selected), None);
    let finding = about("c:9000").check(&selected).unwrap();
    assert_eq!(finding.id, "diagnosis-foreign");
    assert_eq!(
        finding.message,
        "the diagnosis is about `c:9000`, not about `a:9000`: it does not support this plan"
    );
}

#[test]
fn an_unselected_cluster_on_the_old_endpoint_is_left_behind() {
    let case = PlanCase::failover();
    let plan = plan(&case.request, vec![case.subject], &[]);
    let old = OldStorage::of_plan(&plan, ["minio-a"]).unwrap();
    let warning = |patch, is_deployed| {
        let unselected = UnselectedCluster {
            cluster: &cluster(patch),
            instances: Vec::new(),
            is_deployed,
        };
        old.check_unselected(&[unselected])
            .pop()
            .filter(|finding| finding.id == "cluster-left-behind")
            .map(|finding| finding.message)
    };

    assert!(
        warning("{}", true)
            .unwrap()
            .contains("and still backing up to `a:9000`")
    );
    assert!(warning("{}", false).unwrap().contains("possibly still"));
    assert_eq!(warning(ON_OTHER_ENDPOINT, true), None);
}

#[test]
fn a_diagnosis_without_a_cause_does_not_contradict_an_action() {
    let recommendation = Recommendation {
        cause: Cause::CannotTell,
        confidence: Confidence::Certain,
        remedy: Cause::CannotTell.remedy(),
        advice: "",
        repair: None,
    };

    let finding = recommendation.check_action(Action::Failover, &RepairSettings::default());
    assert_eq!(finding.unwrap().id, "diagnosis-open");
}

#[test]
fn an_open_incident_of_the_endpoint_is_either_continued_or_warned_about() {
    let open = [PlanCase::failover().plan().incident.unwrap()];
    let ids = |continued, endpoint: &str| -> Vec<&str> {
        let findings = describe_open_incidents(&open, continued, |incident| {
            incident.affected.endpoint == endpoint
        });
        findings.iter().map(|finding| finding.id).collect()
    };

    assert_eq!(ids(open.first(), "a:9000"), ["incident-continued"]);
    assert_eq!(ids(None, "a:9000"), ["incident-open"]);
    assert!(ids(None, "z:9000").is_empty());
}

#[test]
fn an_assumed_storage_gets_the_busiest_one_as_a_hint() {
    let finding = warn_assumed_storage("minio-a", &[&cluster(ONLY_ON_ARCHIVE)]).unwrap();

    assert_eq!(finding.id, "storage-assumed");
    assert_eq!(finding.hint.unwrap().to_string(), "--storage archive");
}

#[test]
fn the_outage_of_a_service_covers_its_spellings_but_no_other_site() {
    let on_site = |context: &str, host: &str| {
        let mut cluster = cluster(&format!(
            "storages: {{minio-a: {{s3: {{endpointUrl: 'http://{host}'}}}}}}"
        ));
        cluster.set_placement(Placement::new(SiteId::Context(Some(context.to_owned()))));
        cluster
    };
    let outage = Outage::from_storage(&on_site("eu", "minio.s3.svc"), "minio-a");
    let is_affected = |cluster| {
        outage
            .failed_storage_in(&cluster, Stage::Protect, &[], None)
            .is_some()
    };

    assert!(is_affected(on_site("eu", "minio.s3")));
    assert!(!is_affected(on_site("us", "minio.s3.svc")));
}
