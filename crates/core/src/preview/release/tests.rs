//! Tests the preview of the cluster object that a `HelmRelease` creates.

use serde_json::json;

use super::*;
use crate::model::helm::version::ChartVersion;
use crate::model::helm::{OtherLayers, ValuesLocation};
use crate::model::path::RepoPath;
use crate::preview::ApplyMethod;

fn values(storage: &str) -> Value {
    let s3 =
        json!({"bucket": "b", "credentialsAccessKey": "access", "credentialsSecretKey": "canary"});
    json!({"pxc": {"size": 3}, "backup": {
        "storages": {"old": {"type": "s3", "s3": s3}, "new": {"type": "s3", "s3": {"bucket": "c"}}},
        "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": storage}],
    }})
}

fn predict(values: &Value) -> PredictedCluster {
    let source = Object::new(json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease",
        "metadata": {"name": "db", "namespace": "shop"}, "spec": {"values": values},
    }));
    let release = Release {
        name: "db".to_owned(),
        is_name_assumed: false,
        file: RepoPath::default(),
        namespace: None,
        installer: Installer::Flux(source.id.clone()),
        chart_version: ChartVersion::resolve(Some("1.20.0")).unwrap(),
        alias: None,
        location: ValuesLocation {
            object: source.id.clone(),
            file: None,
            pointer: "/spec/values".to_owned(),
            is_text: false,
            key: String::new(),
        },
        other_layers: OtherLayers::default(),
        reader: None,
        unread: Vec::new(),
        findings: Vec::new(),
    };
    let cluster = Cluster::from_release(&RepoPath::default(), release, &source, None).unwrap();
    PredictedCluster::new(&cluster).unwrap()
}

/// Previews the change from `values("old")` to `after`. The live object was installed from `live`,
/// and has fields that the model lacks.
fn preview(after: &Value, live: &Value) -> Vec<ObjectPreview> {
    let mut object = predict(live).object;
    object.value["spec"]["haproxy"] = json!({"enabled": true});
    object.value["spec"]["backup"]["unknown"] = json!(1);
    let live = LiveData {
        objects: [(object.id, ReadResult::Found(object.value))].into(),
        ..LiveData::default()
    };
    let root = RootPreview {
        path: RepoPath::default(),
        context: None,
        is_git_only: false,
        method: ApplyMethod::Flux,
        detection_reason: String::new(),
        owner: None,
        read_error: None,
        findings: Vec::new(),
        objects: Vec::new(),
    };

    let changes = ReleaseChange::pair(vec![predict(&values("old"))], vec![predict(after)]);
    (changes.iter())
        .map(|change| preview_release(change, &root, &live, &mut change.origins(&live)))
        .collect()
}

fn finding_ids(preview: &ObjectPreview) -> Vec<&str> {
    preview.findings.iter().map(|finding| finding.id).collect()
}

#[test]
fn only_the_fields_of_the_model_are_compared() {
    let cluster = preview(&values("new"), &values("old")).remove(0);

    let [change] = cluster.effective_changes.as_slice() else {
        panic!("{cluster:?}");
    };
    assert_eq!(change.path, "spec.backup.schedule");
    assert_eq!(
        change.after,
        Some(values("new")["backup"]["schedule"].take())
    );
    assert_eq!(cluster.action, ObjectAction::Change);
    assert_eq!(finding_ids(&cluster), ["chart-predicted"]);
}

#[test]
fn a_cluster_that_already_has_the_change_stays_as_it_is() {
    let cluster = preview(&values("new"), &values("new")).remove(0);

    assert_eq!(cluster.action, ObjectAction::Unchanged);
    assert_eq!(finding_ids(&cluster), ["chart-predicted"]);
}

#[test]
fn a_live_difference_is_a_warning() {
    let cluster = preview(&values("new"), &values("manual")).remove(0);

    assert_eq!(finding_ids(&cluster), ["release-drift", "chart-predicted"]);
}

#[test]
fn a_value_outside_the_model_is_named_but_not_shown() {
    for pointer in ["/pxc/size", "/backup/storages/old/s3/credentialsSecretKey"] {
        let mut after = values("old");
        *after.pointer_mut(pointer).unwrap() = "canary-2".into();

        let cluster = preview(&after, &values("old")).remove(0);

        assert_eq!(cluster.action, ObjectAction::CannotTell);
        assert!(
            cluster.findings[0]
                .message
                .contains(&pointer[1..].replace('/', "."))
        );
        assert!(!format!("{cluster:?}").contains("canary"));
    }
}

#[test]
fn renaming_the_cluster_warns_of_its_deletion() {
    let mut after = values("old");
    after["fullnameOverride"] = "renamed".into();

    let old_cluster = preview(&after, &values("old")).remove(0);

    assert_eq!(old_cluster.id.name, "db-pxc-db");
    assert_eq!(finding_ids(&old_cluster)[0], "deletes-data");
}
