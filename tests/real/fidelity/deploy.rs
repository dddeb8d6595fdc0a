//! Puts the scenarios into a repository, lets the controller deploy them, and then proposes and
//! merges their changes.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::ControllerMode;
use super::scenario::{FidelityScenario, OwnerSettings, is_full_run};
use crate::support::json::merge_patch;
use crate::testbed::Testbed;
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy, application};
use crate::testbed::flux::{ApplyResults, kustomization};
use crate::testbed::gitea::{FileTree, GiteaRepo};

/// For each folder, whether `argocd app diff` shows a difference, or why the command failed.
pub(crate) type ArgocdDiffs = BTreeMap<String, Result<bool, String>>;

/// The manifests of owners and their variables, each with its path.
type OwnerFiles = Vec<(String, Value)>;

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
        let owners: OwnerFiles = scenarios
            .iter()
            .flat_map(|scenario| deployment.owner_files(scenario, &scenario.owner_before))
            .collect();

        // `preview` finds the controller and its settings in these manifests.
        files.extend(to_file_tree(&owners));
        let initial_commit = deployment.repository.push(&files, "before").unwrap();

        // With self-healing, a second sync sometimes follows the first at once, probably because Argo
        // CD's cache lacks the new objects. With `RespectIgnoreDifferences=true`, that sync fails for
        // a cluster. So self-healing starts only when every `Application` is in sync.
        deployment.apply_owners(without_self_healing(owners));
        let applied = deployment.reconcile(&initial_commit);
        let failures: Vec<_> = applied
            .iter()
            .filter(|(_, outcome)| outcome.is_err())
            .collect();
        assert!(
            failures.is_empty(),
            "the initial state was not applied: {failures:?}"
        );
        if controller == ControllerMode::ArgoHealing {
            let argo = testbed.argo();
            argo.wait_until_synced(&deployment.repository).unwrap();
            argo.enable_self_healing(&deployment.repository).unwrap();
        }

        deployment
    }

    /// Returns the variables, if there are any, and then the owner.
    fn owner_files(&self, scenario: &FidelityScenario, settings: &OwnerSettings) -> OwnerFiles {
        let folder = &scenario.folder;
        let owner = self.owner(scenario, settings);
        let mut files = OwnerFiles::new();

        if let Some(variables) = &settings.variables {
            let config_map = json!({
                "apiVersion": "v1",
                "kind": "ConfigMap",
                "metadata": {"name": scenario.namespace, "namespace": owner["metadata"]["namespace"]},
                "data": variables,
            });
            files.push((format!("owners/{folder}-variables.yaml"), config_map));
        }
        files.push((format!("owners/{folder}.yaml"), owner));
        files
    }

    /// Returns the new files of the owners that the change edits.
    fn changed_owner_files(&self, scenarios: &[FidelityScenario]) -> OwnerFiles {
        scenarios
            .iter()
            .filter(|scenario| scenario.owner_before != scenario.owner_after)
            .flat_map(|scenario| self.owner_files(scenario, &scenario.owner_after))
            .collect()
    }

    /// Does the work of a parent that deploys the folder `owners`.
    fn apply_owners(&self, files: OwnerFiles) {
        let objects: Vec<Value> = files.into_iter().map(|(_, object)| object).collect();
        match self.controller {
            ControllerMode::Flux => self.testbed.flux().deploy(&self.repository, &objects),
            _ => self.testbed.argo().deploy(&objects),
        }
        .unwrap();
    }

    /// Returns the owner of a scenario's folder: the `Kustomization` or `Application` that deploys
    /// it.
    fn owner(&self, scenario: &FidelityScenario, settings: &OwnerSettings) -> Value {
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
        for patch in &settings.spec_patches {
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
                .wait_until_synced(&self.repository)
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

        let mut files: FileTree = scenarios
            .iter()
            .flat_map(|scenario| scenario_files(scenario, &scenario.after))
            .collect();
        files.extend(to_file_tree(&self.changed_owner_files(scenarios)));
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
    pub(crate) fn merge(&self, scenarios: &[FidelityScenario]) -> ApplyResults {
        // The owners come first, so that whoever has applied the merge has used their new settings.
        self.apply_owners(self.changed_owner_files(scenarios));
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
    let mut kustomizations = json!({"kustomization.yaml": {"resources": resources}});
    if scenario.kustomizations.is_object() {
        merge_patch(&mut kustomizations, &scenario.kustomizations);
    }
    for (path, fields) in kustomizations.as_object().unwrap() {
        files.insert(format!("{folder}/{path}"), fields.to_string());
    }

    files
}

fn without_self_healing(mut files: OwnerFiles) -> OwnerFiles {
    for (_, owner) in &mut files {
        if let Some(self_heal) = owner.pointer_mut("/spec/syncPolicy/automated/selfHeal") {
            *self_heal = false.into();
        }
    }
    files
}

fn to_file_tree(files: &OwnerFiles) -> FileTree {
    files
        .iter()
        .map(|(path, object)| (path.clone(), object.to_string()))
        .collect()
}
