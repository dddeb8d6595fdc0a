//! Puts the scenarios into a repository, lets the controller deploy them, and then proposes and
//! merges their changes.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::ControllerMode;
use super::scenario::{FidelityScenario, is_full_run};
use crate::support::json::merge_patch;
use crate::testbed::Testbed;
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy, application};
use crate::testbed::flux::{ApplyResults, kustomization};
use crate::testbed::gitea::{FileTree, GiteaRepo};

/// For each folder, whether `argocd app diff` shows a difference, or why the command failed.
pub(crate) type ArgocdDiffs = BTreeMap<String, Result<bool, String>>;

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

        // `preview` finds the controller and its settings in these manifests.
        for (owner, scenario) in owners.iter().zip(scenarios) {
            files.insert(
                format!("owners/{}.json", scenario.folder),
                owner.to_string(),
            );
        }

        let initial_commit = deployment.repository.push(&files, "before").unwrap();
        match controller {
            ControllerMode::Flux => testbed
                .flux()
                .deploy(&deployment.repository, &owners)
                .unwrap(),
            _ => testbed.argo().deploy(&owners).unwrap(),
        }

        let applied = deployment.reconcile(&initial_commit);
        let failures: Vec<_> = applied
            .iter()
            .filter(|(_, outcome)| outcome.is_err())
            .collect();
        assert!(
            failures.is_empty(),
            "the initial state was not applied: {failures:?}"
        );

        deployment
    }

    /// Returns the owner of a scenario's folder: the `Kustomization` or `Application` that deploys
    /// it.
    fn owner(&self, scenario: &FidelityScenario) -> Value {
        let folder = scenario.folder.as_str();
        let argo = |mode, policy| application(&self.repository, folder, mode, policy);
        let mut owner = match self.controller {
            ControllerMode::Flux => kustomization(&self.repository, folder),
            ControllerMode::Argo => argo(ArgoApplyMode::ClientSide, ArgoSyncPolicy::Automated),
            ControllerMode::ArgoServerSide => {
                argo(ArgoApplyMode::ServerSide, ArgoSyncPolicy::Automated)
            }
            ControllerMode::ArgoHealing => {
                argo(ArgoApplyMode::ClientSide, ArgoSyncPolicy::SelfHealed)
            }
        };

        let apply_mode_options = owner
            .pointer("/spec/syncPolicy/syncOptions")
            .cloned()
            .unwrap_or_default();
        if let Some(patch) = &scenario.owner_spec_patch {
            merge_patch(&mut owner["spec"], patch);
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

    /// Runs `argocd app diff` on each folder, to compare it with `preview`. Does nothing except in
    /// a full run with Argo CD.
    pub(crate) fn argocd_diffs(&self, scenarios: &[FidelityScenario]) -> ArgocdDiffs {
        if self.controller == ControllerMode::Flux || !is_full_run() {
            return BTreeMap::new();
        }

        let diff_folder = |scenario: &FidelityScenario| {
            let diff = self.testbed.argo().diff(
                &self.repository,
                &scenario.folder,
                self.repository.folder(),
            );
            (
                scenario.folder.clone(),
                diff.map(|text| !text.trim().is_empty()),
            )
        };

        scenarios.iter().map(diff_folder).collect()
    }

    /// Merges the branch and waits until the controller has applied it.
    pub(crate) fn merge(&self) -> ApplyResults {
        self.repository.merge("change", "after").unwrap();
        self.repository.git(&["fetch", "-q", "origin"]).unwrap();
        let merge_commit = self.repository.git(&["rev-parse", "origin/main"]).unwrap();
        self.reconcile(&merge_commit)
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
