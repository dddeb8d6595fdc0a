//! The rollout of a failover from storage `old` to `new`, for each kind of installer.

use std::collections::BTreeMap;

use serde_json::json;

use super::*;
use crate::discovery::Root;
use crate::model::cluster::Cluster;
use crate::model::helm::version::ChartVersion;
use crate::model::helm::{Installer, OtherLayers, Release, ValuesLocation};
use crate::model::incident::{Incident, Stage};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::version::{Version, VersionRules};
use crate::preview::RootChange;
use crate::verify::{SpecComparison, check_applied, find_controller};

const INCIDENT: &str = r#"
apiVersion: leeward/v1
kind: Incident
id: "old-1122"
stage: "protect"
action: "failover"
cause: {name: "", reason: ""}
opened_at: "2026-11-22T10:00:00Z"
cluster: {root: "eu", namespace: "shop", name: "db", crVersion: ""}
from: {storages: ["old"], endpoint: "old.example:9000"}
to: {target: "new", storages: ["new"], binlogs: ""}
schedules: [{was: "daily-old", now: "daily-new", storage_was: "old", retention_was: null}]
pitr: {was_enabled: false, storage_was: ""}
confirmed_backup: null
"#;
const BEFORE_MERGE: &str = "2026-11-22T09:00:00Z";
const MERGE: &str = "2026-11-22T10:05:00Z";
const AFTER_MERGE: &str = "2026-11-22T10:14:07Z";

fn backup(storage: &str) -> Value {
    json!({
        "pitr": {"enabled": false},
        "storages": {storage: {"type": "s3", "s3": {"bucket": storage}}},
        "schedule": [{"name": format!("daily-{storage}"), "schedule": "0 3 * * *", "storageName": storage}],
    })
}

fn values(storage: &str) -> Value {
    let mut values = json!({"fullnameOverride": "db", "backup": backup(storage)});
    values["backup"]["pitr"]["storageName"] = storage.into();
    values
}

fn live_cluster(storage: &str) -> Value {
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": "shop"}, "spec": {"backup": backup(storage)},
    })
}

fn helm_release(storage: &str) -> Value {
    json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease",
        "metadata": {"name": "db", "namespace": "shop", "generation": 2},
        "spec": {"values": values(storage)},
    })
}

fn source(storage: &str) -> Value {
    json!({"chart": "pxc-db", "helm": {"valuesObject": values(storage)}})
}

fn application(storage: &str) -> Value {
    json!({
        "apiVersion": "argoproj.io/v1alpha1", "kind": "Application",
        "metadata": {"name": "db", "namespace": "argocd"},
        "spec": {"source": source(storage), "destination": {"name": "in-cluster"}},
    })
}

fn desired(document: Value) -> DesiredCluster {
    let document = Object::new(document);
    let (installer, pointer) = match document.id.kind.as_str() {
        "HelmRelease" => (Installer::Flux(document.id.clone()), "/spec/values"),
        "Application" => (
            Installer::ArgoCd(document.id.clone()),
            "/spec/source/helm/valuesObject",
        ),
        _ => (Installer::Other, ""),
    };
    let release = Release {
        name: "db".to_owned(),
        is_name_assumed: false,
        file: RepoPath::default(),
        namespace: Some("shop".to_owned()),
        installer,
        chart_version: ChartVersion::resolve(Some("1.20.0")).unwrap(),
        alias: None,
        location: ValuesLocation {
            object: document.id.clone(),
            file: None,
            pointer: pointer.to_owned(),
            is_text: false,
            key: String::new(),
        },
        other_layers: OtherLayers::default(),
        reader: None,
        unread: Vec::new(),
        findings: Vec::new(),
    };

    let path = RepoPath::parse("eu").unwrap();
    DesiredCluster {
        root: Root::default(),
        cluster: Cluster::from_release(&path, release, &document, None).unwrap(),
        empty_change: RootChange {
            path,
            before: Vec::new(),
            after: Vec::new(),
            in_base: true,
            in_head: true,
        },
        namespace: "shop".to_owned(),
        rules: VersionRules::new(Version::parse("1.20.0").ok(), None).unwrap(),
    }
}

fn live_data(objects: &[Value]) -> LiveData {
    let entry = |value: &Value| {
        (
            Object::new(value.clone()).id,
            ReadResult::Found(value.clone()),
        )
    };
    LiveData {
        objects: objects.iter().map(entry).collect(),
        ..LiveData::default()
    }
}

#[track_caller]
fn assert_applied(in_git: Value, objects: &[Value], outcome: Outcome, text: &str) {
    let desired = desired(in_git);
    let live = live_data(objects);
    let change = ExpectedChange {
        incident: &Incident::parse(INCIDENT).unwrap(),
        stage: Stage::Protect,
        desired: &desired,
        storages: &[],
        merged_at: MERGE.parse().ok(),
        digest: "",
    };

    let owner = find_controller(&live, &desired);
    let rollout = ReleaseRollout::new(&change, &live).unwrap();
    let check = rollout.check_applied(&owner, check_applied(&owner, &BTreeMap::new()));

    assert_eq!(check.outcome, outcome, "{check:?}");
    assert!(format!("{check:?}").contains(text), "{check:?}");
}

/// Returns the `HelmRelease` with conditions in the form `TYPE=STATUS:REASON`.
fn with_conditions(generation: i64, conditions: &str) -> Value {
    let parse = |text: &str| {
        let parts: Vec<&str> = text.split(['=', ':']).collect();
        json!({"type": parts[0], "status": parts[1], "reason": parts[2], "observedGeneration": generation})
    };
    let mut release = helm_release("new");
    release["status"]["conditions"] = conditions.split(' ').map(parse).collect();
    release
}

#[test]
fn a_helm_release_has_to_be_ready_at_its_new_generation() {
    let check = |release, storage, outcome, text| {
        assert_applied(
            helm_release("new"),
            &[release, live_cluster(storage)],
            outcome,
            text,
        );
    };
    let ready = "Ready=True:UpgradeSucceeded";
    let mut suspended = with_conditions(1, ready);
    suspended["spec"]["suspend"] = true.into();

    check(
        helm_release("old"),
        "old",
        Outcome::Waiting,
        "does not have the Helm values",
    );
    check(
        with_conditions(1, ready),
        "old",
        Outcome::Waiting,
        "has not released",
    );
    check(suspended, "old", Outcome::Failed, "is suspended");
    check(
        with_conditions(2, ready),
        "new",
        Outcome::Passed,
        "became ready",
    );
    assert_applied(
        helm_release("new"),
        &[live_cluster("new")],
        Outcome::Failed,
        "is not on this cluster",
    );
}

#[test]
fn a_rolled_back_upgrade_fails() {
    let conditions = "Ready=False:RollbackSucceeded Released=False:UpgradeFailed \
                      Remediated=True:RollbackSucceeded Stalled=True:RetriesExceeded";
    let check = |release, outcome, text| {
        assert_applied(
            helm_release("new"),
            &[release, live_cluster("old")],
            outcome,
            text,
        );
    };
    let mut v2beta1 = helm_release("new");
    v2beta1["status"] = json!({"observedGeneration": 2, "conditions": [
        {"type": "Ready", "status": "False", "reason": "UpgradeFailed"},
        {"type": "Remediated", "status": "True", "reason": "RollbackSucceeded"},
    ]});

    let effect = "rolled back, so backups go to the old storage `old` again";
    check(with_conditions(2, conditions), Outcome::Failed, effect);
    check(v2beta1, Outcome::Failed, effect);
    check(
        with_conditions(1, conditions),
        Outcome::Waiting,
        "has not released",
    );
}

#[test]
fn a_failed_upgrade_counts_only_if_it_will_not_be_rolled_back() {
    let mut release = with_conditions(2, "Ready=False:UpgradeFailed");
    let check = |release: &Value, storage, outcome| {
        assert_applied(
            helm_release("new"),
            &[release.clone(), live_cluster(storage)],
            outcome,
            "UpgradeFailed",
        );
    };

    check(&release, "old", Outcome::Failed);
    check(&release, "new", Outcome::Passed);
    release["spec"]["upgrade"]["remediation"]["retries"] = 3.into();
    check(&release, "new", Outcome::Waiting);
}

#[test]
fn an_application_is_judged_by_the_values_that_it_synced() {
    let check = |status: Value, storage, outcome, text| {
        let mut live = application("new");
        live["status"] = status;
        assert_applied(
            application("new"),
            &[live, live_cluster(storage)],
            outcome,
            text,
        );
    };
    let sync = |status, storage| json!({"status": status, "revision": "1.20.0", "comparedTo": {"source": source(storage)}});
    let history = json!([
        {"id": 1, "deployedAt": AFTER_MERGE, "source": source("new")},
        {"id": 2, "deployedAt": AFTER_MERGE, "source": source("old")},
    ]);

    check(
        json!({"sync": sync("Synced", "old")}),
        "old",
        Outcome::Waiting,
        "has not synced",
    );
    check(
        json!({"sync": sync("OutOfSync", "new")}),
        "old",
        Outcome::Failed,
        "does not sync by itself",
    );
    check(
        json!({"sync": sync("Synced", "new")}),
        "new",
        Outcome::Passed,
        "synced the new values",
    );
    check(
        json!({"sync": sync("OutOfSync", "new"), "history": history}),
        "old",
        Outcome::Failed,
        "old storage `old` again",
    );
}

#[test]
fn the_cluster_is_the_evidence_for_an_application_on_another_site() {
    let mut in_git = application("new");
    in_git["spec"]["destination"]["name"] = "eu".into();

    assert_applied(
        in_git.clone(),
        &[live_cluster("old")],
        Outcome::Waiting,
        "sync `Application argocd/db`",
    );
    assert_applied(
        in_git,
        &[live_cluster("new")],
        Outcome::Passed,
        "got the change",
    );
}

#[test]
fn the_cluster_is_the_evidence_for_a_values_file() {
    let check = |storage, time, outcome, text| {
        let mut cluster = live_cluster(storage);
        cluster["metadata"]["managedFields"] = json!([{"manager": "helm", "time": time}]);
        assert_applied(values("new"), &[cluster], outcome, text);
    };

    check("old", BEFORE_MERGE, Outcome::Waiting, "run the deployment");
    check(
        "new",
        AFTER_MERGE,
        Outcome::Passed,
        "got the change at 10:14:07",
    );
    check(
        "old",
        AFTER_MERGE,
        Outcome::Failed,
        "backups go to the old storage `old` again",
    );
}

#[test]
fn compares_only_the_fields_that_reach_the_cluster() {
    let mut in_git = values("new");
    in_git["backup"]["storages"]["new"]["s3"]["misspelled"] = true.into();
    let desired = desired(in_git);
    let drift = |cluster: Value| match desired
        .compare_with_live(&live_data(&[cluster]), &BTreeMap::new())
    {
        Ok(SpecComparison::Compared { drifted, .. }) => drifted
            .into_iter()
            .map(|field| field.path)
            .collect::<Vec<_>>(),
        other => panic!("{other:?}"),
    };

    assert_eq!(drift(live_cluster("new")), [""; 0]);

    let mut paths = drift(live_cluster("old"));
    paths.sort();
    assert_eq!(paths, ["spec.backup.schedule", "spec.backup.storages.new"]);
}
