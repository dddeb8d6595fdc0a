//! A stand-in for Flux's helm-controller. It runs real Helm with the values of the live
//! `HelmRelease`, and writes the status that helm-controller documents for the result.

use std::process::Command;

use serde_json::{Value, json};

use crate::incident::environment::IncidentEnv;
use crate::support::helm_chart;
use crate::testbed::process::run_checked;
use crate::testbed::program;

/// The name of the `HelmRelease` and of its Helm release.
pub(super) const RELEASE: &str = "shop";

pub(super) struct HelmController<'a> {
    env: &'a IncidentEnv<'a>,
}

impl<'a> HelmController<'a> {
    pub(super) fn new(env: &'a IncidentEnv<'a>) -> Self {
        Self { env }
    }

    /// Installs or upgrades the release, and marks the `HelmRelease` as ready.
    pub(super) fn upgrade(&self) {
        let release = self.get("helmrelease", RELEASE);
        let mut helm = self.helm(&["upgrade", "--install", RELEASE]);
        helm.arg(helm_chart::folder());
        for (index, layer) in self.values_layers(&release).iter().enumerate() {
            let file = self.env.temp_file(&format!("values-{index}.yaml"));
            std::fs::write(&file, layer).unwrap();
            helm.arg("--values").arg(file);
        }
        run_checked(&mut helm);

        let (action, reason) = if release["status"].is_null() {
            ("install", "InstallSucceeded")
        } else {
            ("upgrade", "UpgradeSucceeded")
        };
        let message = format!("Helm {action} succeeded for release {RELEASE}");
        let conditions = [
            ("Ready", "True", reason, message.as_str()),
            ("Released", "True", reason, message.as_str()),
        ];
        self.write_status(release, action, &conditions);
    }

    /// Rolls the last upgrade back, and reports it as failed after its last retry.
    pub(super) fn roll_back(&self) {
        run_checked(&mut self.helm(&["rollback", "--force-conflicts", RELEASE]));

        let failure = format!("Helm upgrade failed for release {RELEASE}: timeout waiting");
        let rollback = format!("Helm rollback to previous release {RELEASE} succeeded");
        let retries = "Failed to upgrade after 2 attempt(s)";
        let conditions = [
            ("Stalled", "True", "RetriesExceeded", retries),
            ("Ready", "False", "RollbackSucceeded", rollback.as_str()),
            ("Released", "False", "UpgradeFailed", failure.as_str()),
            ("Remediated", "True", "RollbackSucceeded", rollback.as_str()),
        ];
        self.write_status(self.get("helmrelease", RELEASE), "upgrade", &conditions);
    }

    /// Returns the values of `valuesFrom` and then those of `spec.values`, as YAML.
    fn values_layers(&self, release: &Value) -> Vec<String> {
        let references = release["spec"]["valuesFrom"].as_array().unwrap().iter();
        references
            .map(|reference| self.get("configmap", reference["name"].as_str().unwrap()))
            .map(|map| map["data"]["values.yaml"].as_str().unwrap().to_owned())
            .chain([release["spec"]["values"].to_string()])
            .collect()
    }

    /// Replaces the status. Each condition is a type, a status, a reason and a message.
    fn write_status(
        &self,
        mut release: Value,
        action: &str,
        conditions: &[(&str, &str, &str, &str)],
    ) {
        let generation = release["metadata"]["generation"].clone();
        let history = self.history();
        let conditions = conditions.iter().map(|(kind, status, reason, message)| {
            json!({
                "type": kind,
                "status": status,
                "reason": reason,
                "message": message,
                "observedGeneration": generation,
                "lastTransitionTime": history[0]["lastDeployed"],
            })
        });
        release["status"] = json!({
            "observedGeneration": generation,
            "lastAttemptedGeneration": generation,
            "lastAttemptedReleaseAction": action,
            "lastAttemptedRevision": helm_chart::VERSION,
            "storageNamespace": self.env.pxc.namespace,
            "conditions": conditions.collect::<Vec<_>>(),
            "history": history,
        });

        let replace = ["replace", "--subresource=status", "--filename=-"];
        let kubernetes = &self.env.pxc.operator.kubernetes;
        kubernetes
            .kubectl_with_input(&replace, &release.to_string())
            .unwrap();
    }

    /// Returns Helm's history of the release in the form of `status.history`, newest first.
    fn history(&self) -> Vec<Value> {
        let output = run_checked(&mut self.helm(&["history", RELEASE, "--output=json"]));
        let revisions: Vec<Value> = serde_json::from_str(&output).unwrap();
        let snapshot = |revision: &Value| {
            json!({
                "name": RELEASE,
                "namespace": self.env.pxc.namespace,
                "version": revision["revision"],
                "status": revision["status"],
                "lastDeployed": revision["updated"],
                "chartName": "pxc-db",
                "chartVersion": helm_chart::VERSION,
            })
        };
        revisions.iter().rev().map(snapshot).collect()
    }

    pub(super) fn get(&self, kind: &str, name: &str) -> Value {
        let pxc = &self.env.pxc;
        let get = [kind, name, "-n", &pxc.namespace];
        pxc.operator.kubernetes.get(&get).unwrap()
    }

    fn helm(&self, args: &[&str]) -> Command {
        let pxc = &self.env.pxc;
        let program = program::path("helm").unwrap();
        let mut helm = self.env.testbed.command(program.to_str().unwrap());
        helm.env("KUBECONFIG", pxc.operator.kubernetes.kubeconfig())
            .args(["--namespace", &pxc.namespace])
            .args(args);
        helm
    }
}
