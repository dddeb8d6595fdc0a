//! Tests of the guards for clusters that Helm creates.

use serde_json::{Value, json};

use super::fixture::PlanCase;
use crate::model::cluster::Cluster;
use crate::model::finding::Level;
use crate::model::helm::version::ChartVersion;
use crate::model::helm::{Installer, OtherLayers, Release, ValuesLocation};
use crate::model::object::Object;
use crate::model::observed::ClusterState;
use crate::model::path::RepoPath;

/// Moves the backup settings of the fixture, after `edit`, into a lower layer of Helm values.
fn with_inherited_values(case: PlanCase, edit: impl FnOnce(&mut Value)) -> PlanCase {
    let mut backup = case.subject.without_overlay.backup.value.clone();
    edit(&mut backup);

    let source = Object::new(json!({"kind": "HelmRelease", "metadata": {"name": "db"}}));
    let release = Release {
        name: "db".to_owned(),
        is_name_assumed: false,
        namespace: None,
        file: RepoPath::default(),
        installer: Installer::Other,
        chart_version: ChartVersion::resolve(Some("1.19.0")).unwrap(),
        alias: None,
        location: ValuesLocation {
            object: source.id.clone(),
            file: None,
            pointer: "/spec/values".to_owned(),
            is_text: false,
            key: String::new(),
        },
        other_layers: OtherLayers {
            lower: json!({"backup": backup}),
            ..OtherLayers::default()
        },
        reader: None,
        unread: Vec::new(),
        findings: Vec::new(),
    };
    let installed = Cluster::from_release(&RepoPath::default(), release, &source, None).unwrap();

    case.with_subject(|subject| {
        subject.without_overlay.backup_source = installed.backup_source.clone();
        subject.current.backup_source = installed.backup_source;
    })
}

#[test]
fn refuses_to_rotate_a_key_that_is_in_the_values() {
    let with_key = with_inherited_values(PlanCase::rotate(Some("new")), |backup| {
        backup["storages"]["minio-a"]["s3"] =
            json!({"bucket": "b", "credentialsAccessKey": "id", "credentialsSecretKey": "key"});
    });
    assert!(
        with_key
            .findings("helm-inline-keys")
            .starts_with("refuse: ")
    );

    with_inherited_values(PlanCase::rotate(Some("new")), |_| {})
        .assert_findings("helm-inline-keys", "");
}

#[test]
fn copied_schedules_are_a_warning_until_their_original_changes() {
    let case = with_inherited_values(PlanCase::failover(), |_| {});
    assert!(case.findings("schedules-overridden").starts_with("warn: "));

    let edited = with_inherited_values(case.merged().confirm_resume(), |backup| {
        backup["schedule"][0]["schedule"] = "5 5 * * *".into();
    });
    assert!(
        edited
            .findings("schedules-overridden")
            .starts_with("refuse: ")
    );
}

#[test]
fn only_an_unexplained_difference_from_the_live_cluster_refuses() {
    let case = with_inherited_values(PlanCase::failover(), |_| {})
        .merged()
        .confirm_resume();
    let level_for = |backup: &Value| {
        let mut plan = case.plan();
        let live = ClusterState::from_value(&json!({"spec": {"backup": backup}}));
        plan.check_prediction(&case.subject.current, &live);

        let mut findings = plan.findings.iter();
        findings
            .find(|finding| finding.id == "helm-live-differs")
            .map(|finding| finding.level)
    };

    let current = &case.subject.current.backup.value;
    let mut edited = current.clone();
    edited["schedule"][0]["storageName"] = "other".into();

    assert_eq!(level_for(current), None);
    assert_eq!(
        level_for(&case.plan().desired_spec.value),
        Some(Level::Note)
    );
    assert_eq!(
        level_for(&case.subject.without_overlay.backup.value),
        Some(Level::Warn)
    );
    assert_eq!(level_for(&edited), Some(Level::Refuse));
}

#[test]
fn a_difference_that_kubectl_has_made_only_warns() {
    let case = with_inherited_values(PlanCase::failover(), |_| {});
    let level_for = |manager: &str, field: &str| {
        let mut backup = case.subject.current.backup.value.clone();
        backup["schedule"][0]["storageName"] = "other".into();
        let fields = json!({"f:spec": {"f:backup": {field: {}}}});
        let live = ClusterState::from_value(&json!({
            "metadata": {"managedFields": [{"manager": manager, "fieldsV1": fields}]},
            "spec": {"backup": backup},
        }));

        let mut plan = case.plan();
        plan.check_prediction(&case.subject.current, &live);
        let mut findings = plan.findings.iter();
        let finding = findings.find(|finding| finding.id == "helm-live-differs");
        finding.unwrap().level
    };

    assert_eq!(level_for("kubectl-patch", "f:schedule"), Level::Warn);
    assert_eq!(level_for("kubectl-patch", "f:pitr"), Level::Refuse);
    assert_eq!(level_for("helm-controller", "f:schedule"), Level::Refuse);
}
