//! Compares the predictions of `preview` with what the real Flux and Argo CD do after the merge.
//!
//! Each scenario in `scenarios.yaml` starts from objects in `bases.yaml`, edits them in the live
//! cluster, and changes them in Git. A scenario is one folder of a shared repository, so each step
//! handles all scenarios at once. By default one scenario of each class runs.
//! `LEEWARD_FIDELITY=all` runs and prints all of them.

mod compare;
mod deploy;
mod edit;
mod exact;
mod scenario;
mod table;

use std::collections::BTreeMap;

use serde_json::Value;

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::testbed::{Testbed, pxc_objects};
use compare::{LiveObjectMap, ObjectComparison};
use deploy::DeployedScenarios;
pub(crate) use scenario::is_full_run;
use scenario::{FidelityScenario, scenarios};

/// The controller and apply mode under test.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ControllerMode {
    Flux,
    /// Argo CD, client-side.
    Argo,
    /// Argo CD, server-side.
    ArgoServerSide,
    /// Argo CD, client-side, with self-healing.
    ArgoHealing,
}

impl ControllerMode {
    /// Returns the name that `preview --controller` and `scenarios.yaml` use.
    pub(crate) fn controller_id(self) -> &'static str {
        match self {
            Self::Flux => "flux",
            Self::Argo | Self::ArgoHealing => "argocd",
            Self::ArgoServerSide => "argocd-ssa",
        }
    }

    /// Returns the name of the repository, which is also the prefix of the namespaces.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Flux => "flux-table",
            Self::Argo => "argo-table",
            Self::ArgoServerSide => "argo-server-table",
            Self::ArgoHealing => "argo-heal-table",
        }
    }
}

pub(crate) fn flux_matches_the_preview(testbed: &Testbed) {
    run(testbed, ControllerMode::Flux);
}

pub(crate) fn argo_cd_client_side_matches_the_preview(testbed: &Testbed) {
    run(testbed, ControllerMode::Argo);
}

pub(crate) fn argo_cd_server_side_matches_the_preview(testbed: &Testbed) {
    run(testbed, ControllerMode::ArgoServerSide);
}

pub(crate) fn argo_cd_self_healing_matches_the_preview(testbed: &Testbed) {
    run(testbed, ControllerMode::ArgoHealing);
}

/// Runs the scenarios with one controller.
fn run(testbed: &Testbed, controller: ControllerMode) {
    pxc_objects::install_crds(testbed.kubernetes());

    let scenarios = scenarios(controller);
    let deployment = DeployedScenarios::start(testbed, controller, &scenarios);
    for scenario in &scenarios {
        edit::apply_edits(testbed, controller, scenario);
    }
    deployment.wait_for_self_healing();

    deployment.propose(&scenarios);
    let before = read_live_objects(testbed, &scenarios);
    let without_dry_run = preview(testbed, &deployment, &[]);
    let with_dry_run = preview(testbed, &deployment, &["--server-dry-run"]);
    let argocd_diffs = deployment.argocd_diffs(&scenarios);

    let apply_results = deployment.merge(&scenarios);
    let after = read_live_objects(testbed, &scenarios);
    let comparisons: Vec<ObjectComparison> = scenarios
        .iter()
        .flat_map(|scenario| {
            compare::compare_scenario(scenario, &without_dry_run, &with_dry_run, &before, &after)
        })
        .collect();

    table::print(
        controller,
        &scenarios,
        &comparisons,
        &apply_results,
        &argocd_diffs,
    );

    table::assert_accurate(&comparisons);
    for previews in [&without_dry_run, &with_dry_run] {
        exact::assert_exact(&scenarios, previews, &comparisons);
    }
}

/// Runs `leeward preview` and returns the report of each root (deployed folder), by path.
fn preview(
    testbed: &Testbed,
    deployment: &DeployedScenarios<'_>,
    extra_args: &[&str],
) -> BTreeMap<String, Value> {
    let mut leeward = testbed.leeward(deployment.repository.folder());
    leeward
        .args([
            "preview",
            "--head",
            "change",
            "--format",
            "json",
            "--secrets",
            "keyed-digest",
        ])
        .args(extra_args);

    let output = leeward.output().unwrap();
    let stdout = String::from_utf8_lossy(&output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        matches!(output.status.code(), Some(FOUND | EXTERNAL)),
        "{}\n{stdout}\n{stderr}",
        output.status
    );
    // The secret values in the scenarios contain "canary".
    assert!(
        !stdout.contains("canary") && !stderr.contains("canary"),
        "a secret is shown"
    );

    let report: Value = serde_json::from_str(&stdout)
        .map_err(|error| format!("{error}: {stdout}{stderr}"))
        .unwrap();
    let roots = report["roots"].as_array().unwrap().iter();
    roots
        .map(|root| (root["path"].as_str().unwrap().to_owned(), root.clone()))
        .collect()
}

/// Reads the live objects of all scenarios.
fn read_live_objects(testbed: &Testbed, scenarios: &[FidelityScenario]) -> LiveObjectMap {
    // Every kind that the scenarios use.
    let kinds = "pxc,configmap,pvc,service,deployment,secret,role,cronjob,pdb";
    let list = testbed
        .kubernetes()
        .get(&[kinds, "--all-namespaces"])
        .unwrap();
    let mut objects = LiveObjectMap::new();

    for item in list["items"].as_array().unwrap() {
        let text = |pointer: &str| {
            item.pointer(pointer)
                .and_then(Value::as_str)
                .unwrap_or_default()
                .to_owned()
        };
        let namespace = text("/metadata/namespace");

        if scenarios
            .iter()
            .any(|scenario| scenario.namespace == namespace)
        {
            objects.insert(
                (namespace, text("/kind"), text("/metadata/name")),
                item.clone(),
            );
        }
    }

    objects
}
