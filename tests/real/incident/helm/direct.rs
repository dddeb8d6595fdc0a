//! Runs the script of `plan --direct` for a cluster whose values file an Argo CD `Application` reads.
//!
//! The parent applies its folder as plain manifests, so leeward edits the values file in place.

use serde_json::json;

use super::{backup_values, paused_pitr, prepare, to_yaml};
use crate::incident::environment::IncidentEnv;
use crate::incident::stages::StagedIncident;
use crate::support::helm_chart;
use crate::testbed::Testbed;
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy, application};
use crate::testbed::gitea::FileTree;
use crate::testbed::operator::CLUSTER;

const CHART: &str = "charts/shop";

pub(crate) fn the_application_stays_suspended_until_the_merge(testbed: &Testbed) {
    let env = prepare(testbed, ["helm-direct-a", "helm-direct-b"]);
    let application_for = |folder| {
        let (mode, policy) = (ArgoApplyMode::ClientSide, ArgoSyncPolicy::SelfHealed);
        application(&env.repository, folder, mode, policy)
    };
    let mut parent = application_for("apps");
    parent["spec"]["source"]["directory"] = json!({"recurse": true});
    let mut child = application_for(CHART);
    child["spec"]["destination"]["namespace"] = json!(env.pxc.namespace);
    child["spec"]["source"]["helm"] = json!({"releaseName": "shop", "valueFiles": ["prod.yaml"]});
    let name = child["metadata"]["name"].as_str().unwrap().to_owned();

    let values = json!({"pxc-db": {"fullnameOverride": CLUSTER, "backup": backup_values(&env)}});
    let mut files: FileTree = helm_chart::umbrella_files(CHART, None)
        .into_iter()
        .collect();
    files.insert(format!("{CHART}/prod.yaml"), to_yaml(&[values]));
    files.insert("apps/shop.yaml".to_owned(), to_yaml(&[child]));
    files.insert(
        "argocd/apps.yaml".to_owned(),
        to_yaml(std::slice::from_ref(&parent)),
    );
    let first_commit = env.push_first_commit(files);
    testbed.operator_argo().deploy(&[parent]).unwrap();
    super::argocd::sync(&env, &first_commit);

    let incident = StagedIncident::begin(env, super::argocd::sync);
    let env = &incident.env;
    let script = incident.run_direct_script();
    let patched = incident.live_settings();
    assert_eq!(skip_annotation(env, &name).as_deref(), Some("true"));

    let revision = incident.merge_protect();
    assert_eq!(incident.live_settings(), patched);
    incident.run_later_steps(&script);
    super::argocd::sync(env, &revision);

    assert_eq!(skip_annotation(env, &name), None);
    assert_eq!(incident.live_settings(), patched);
    incident.verify_protect(&paused_pitr());
}

fn skip_annotation(env: &IncidentEnv<'_>, name: &str) -> Option<String> {
    let kubernetes = &env.pxc.operator.kubernetes;
    let live = kubernetes.get(&["app", name, "-n", "argocd"]).unwrap();
    let annotation = &live["metadata"]["annotations"]["argocd.argoproj.io/skip-reconcile"];
    annotation.as_str().map(str::to_owned)
}
