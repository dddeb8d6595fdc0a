//! Puts the scenarios into a repository, lets the controller deploy them, and then proposes and
//! merges their changes.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::ControllerMode;
use super::scenario::{FidelityScenario, is_full_run};
use crate::support::json::merge_patch;
use crate::testbed::Testbed;
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy};
use crate::testbed::flux::ApplyResults;
use crate::testbed::gitea::{FileTree, GiteaRepo};

/// A repository with all scenarios, deployed by one controller.
pub(crate) struct DeployedScenarios<'a> {
    /// Has `main` checked out until [`Self::propose`].
    pub(crate) repository: GiteaRepo<'a>,
    testbed: &'a Testbed,
    controller: ControllerMode,
}

impl<'a> DeployedScenarios<'a> {
    /// Deploys the state before the change.
    pub(crate) fn start(
        testbed: &'a Testbed,
        controller: ControllerMode,
        scenarios: &[FidelityScenario],
    ) -> Self {
        let namespaces = scenarios.iter().map(|scenario| {
            json!({
                "apiVersion": "v1",
                "kind": "Namespace",
                "metadata": {"name": scenario.namespace},
            })
            .to_string()
        });
        testbed
            .kubernetes()
            .apply(&namespaces.collect::<Vec<_>>().join("\n---\n"))
            .unwrap();

        let repository = testbed
            .gitea()
            .create_repository(controller.name())
            .unwrap();
        let deployment = Self {
            repository,
            testbed,
            controller,
        };
        let mut files: FileTree = scenarios
            .iter()
            .flat_map(|scenario| scenario_files(scenario, &scenario.before))
            .collect();
        let owners: Vec<Value> = scenarios
            .iter()
            .map(|scenario| deployment.owner(scenario))
            .collect();

        for (owner, scenario) in owners.iter().zip(scenarios) {
            files.insert(
                format!("owners/{}.json", scenario.folder),
                owner.to_string(),
            );
        }

        let first = deployment.repository.push(&files, "before").unwrap();
        match controller {
            ControllerMode::Flux => testbed
                .flux()
                .deploy(&deployment.repository, &owners)
                .unwrap(),
            _ => testbed.argo().deploy(&owners).unwrap(),
        }

        let applied = deployment.reconcile(&first);
        let refused: Vec<_> = applied
            .iter()
            .filter(|(_, outcome)| outcome.is_err())
            .collect();
        assert!(
            refused.is_empty(),
            "the initial state was not applied: {refused:?}"
        );

        deployment
    }

    /// Returns the owner of a scenario's folder: the `Kustomization` or `Application` that deploys
    /// it.
    fn owner(&self, scenario: &FidelityScenario) -> Value {
        let folder = scenario.folder.as_str();
        let mut owner = match self.controller {
            ControllerMode::Flux => crate::testbed::flux::kustomization(&self.repository, folder),
            ControllerMode::Argo => crate::testbed::argocd::application(
                &self.repository,
                folder,
                ArgoApplyMode::ClientSide,
                ArgoSyncPolicy::Automated,
            ),
            ControllerMode::ArgoServerSide => crate::testbed::argocd::application(
                &self.repository,
                folder,
                ArgoApplyMode::ServerSide,
                ArgoSyncPolicy::Automated,
            ),
            ControllerMode::ArgoHealing => crate::testbed::argocd::application(
                &self.repository,
                folder,
                ArgoApplyMode::ClientSide,
                ArgoSyncPolicy::SelfHealed,
            ),
        };

        let apply_mode_options = owner
            .pointer("/spec/syncPolicy/syncOptions")
            .cloned()
            .unwrap_or_default();
        if scenario.spec.is_object() {
            merge_patch(&mut owner["spec"], &scenario.spec);
        }

        // The patch replaces lists, so add the option that selects the apply mode again.
        let patched_options = owner
            .pointer_mut("/spec/syncPolicy/syncOptions")
            .and_then(Value::as_array_mut);
        if let Some(patched_options) = patched_options {
            patched_options.extend(apply_mode_options.as_array().into_iter().flatten().cloned());
            patched_options.dedup();
        }
        owner
    }

    /// Makes the controller apply a revision, and waits for it.
    fn reconcile(&self, revision: &str) -> ApplyResults {
        match self.controller {
            ControllerMode::Flux => self
                .testbed
                .flux()
                .reconcile(&self.repository, revision)
                .unwrap(),
            _ => self
                .testbed
                .argo()
                .sync(&self.repository, revision)
                .unwrap(),
        }
    }

    /// Waits until self-healing has undone the live edits, if it is enabled.
    pub(crate) fn wait_for_self_healing(&self) {
        if self.controller == ControllerMode::ArgoHealing {
            self.testbed
                .argo()
                .wait_until_healed(&self.repository)
                .unwrap();
        }
    }

    /// Pushes the changes as the branch `change`.
    pub(crate) fn propose(&self, scenarios: &[FidelityScenario]) {
        self.repository.git(&["fetch", "-q", "origin"]).unwrap();
        self.repository
            .git(&["remote", "set-head", "origin", "main"])
            .unwrap();
        self.repository
            .git(&["checkout", "-q", "-b", "change"])
            .unwrap();

        for scenario in scenarios {
            for name in scenario
                .before
                .keys()
                .filter(|name| !scenario.after.contains_key(*name))
            {
                self.repository
                    .git(&["rm", "-q", &format!("{}/{name}.json", scenario.folder)])
                    .unwrap();
            }
        }

        let files: FileTree = scenarios
            .iter()
            .flat_map(|scenario| scenario_files(scenario, &scenario.after))
            .collect();
        self.repository.push(&files, "after").unwrap();
    }

    /// Returns for each folder whether `argocd app diff` shows a difference. Empty except in a full
    /// run with Argo CD.
    pub(crate) fn argocd_diffs(&self, scenarios: &[FidelityScenario]) -> BTreeMap<String, bool> {
        if self.controller == ControllerMode::Flux || !is_full_run() {
            return BTreeMap::new();
        }

        let has_diff = |scenario: &FidelityScenario| {
            let diff = self.testbed.argo().diff(
                &self.repository,
                &scenario.folder,
                self.repository.folder(),
            );
            diff.ok()
                .map(|text| (scenario.folder.clone(), !text.trim().is_empty()))
        };

        scenarios.iter().filter_map(has_diff).collect()
    }

    /// Merges the branch and waits until the controller has applied it.
    pub(crate) fn merge(&self) -> ApplyResults {
        self.repository.merge("change", "after").unwrap();
        self.repository.git(&["fetch", "-q", "origin"]).unwrap();
        let merged = self.repository.git(&["rev-parse", "origin/main"]).unwrap();
        self.reconcile(&merged)
    }
}

/// Returns the files of a scenario's folder.
fn scenario_files(scenario: &FidelityScenario, objects: &BTreeMap<String, Value>) -> FileTree {
    let folder = &scenario.folder;
    let mut files: FileTree = objects
        .iter()
        .map(|(name, object)| (format!("{folder}/{name}.json"), object.to_string()))
        .collect();
    let resources: Vec<String> = objects.keys().map(|name| format!("{name}.json")).collect();
    files.insert(
        format!("{folder}/kustomization.yaml"),
        json!({"resources": resources}).to_string(),
    );

    files
}
