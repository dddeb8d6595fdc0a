//! Gives the commands of an incident only the rights that docs/reference/security.md lists.

use std::path::PathBuf;

use leeward_core::model::yaml;
use serde_json::{Value, json};

use super::environment::IncidentEnv;
use crate::testbed::process::run_checked;

const VERIFY_ROLES: &str = include_str!("../../../overlays/rbac/verify.yaml");
/// An account with the roles of both accounts of `leeward rbac`.
const PROPOSER: &str = "proposer";

impl IncidentEnv<'_> {
    /// Makes `preview`, `propose` and `verify` run as service accounts. Argo CD must be installed.
    pub(super) fn use_documented_rights(&mut self) {
        let mut objects = parse_objects(&run_checked(&mut self.leeward(&["rbac"])));
        let home = objects[0]["metadata"]["name"].as_str().unwrap().to_owned();
        add_proposer(&mut objects, &home);
        objects.extend(verify_objects(&home, &self.pxc.namespace));

        let documents: Vec<String> = objects.iter().map(Value::to_string).collect();
        let kubernetes = &self.pxc.operator.kubernetes;
        kubernetes.apply(&documents.join("\n---\n")).unwrap();

        for (command, account) in [
            ("preview", "leeward-preview"),
            ("propose", PROPOSER),
            ("verify", "leeward-verify"),
        ] {
            let kubeconfig = self.write_kubeconfig(&home, account);
            self.accounts.insert(command, kubeconfig);
        }
    }

    fn write_kubeconfig(&self, namespace: &str, account: &str) -> PathBuf {
        let kubectl = |args: &[&str]| self.pxc.operator.kubernetes.kubectl(args).unwrap();
        let token = kubectl(&["create", "token", account, "-n", namespace]);
        let config = kubectl(&["config", "view", "--flatten", "-o", "json"]);
        let mut config: Value = serde_json::from_str(&config).unwrap();
        config["users"][0]["user"] = json!({"token": token.trim()});

        let path = self.temp_file(&format!("{account}.kubeconfig"));
        std::fs::write(&path, config.to_string()).unwrap();
        path
    }
}

fn parse_objects(text: &str) -> Vec<Value> {
    yaml::parse_documents(text).unwrap()
}

/// Creates [`PROPOSER`] in `namespace`, and adds it to every binding.
fn add_proposer(objects: &mut Vec<Value>, namespace: &str) {
    let subject = json!({"kind": "ServiceAccount", "name": PROPOSER, "namespace": namespace});
    for object in objects.iter_mut() {
        if let Some(Value::Array(subjects)) = object.get_mut("subjects") {
            subjects.push(subject.clone());
        }
    }

    objects.push(json!({
        "apiVersion": "v1",
        "kind": "ServiceAccount",
        "metadata": {"name": PROPOSER, "namespace": namespace},
    }));
}

/// Returns `verify.yaml` with the changes that its comment asks for.
fn verify_objects(home: &str, cluster_namespace: &str) -> Vec<Value> {
    let text = VERIFY_ROLES
        .replace("namespace: ci\n", &format!("namespace: {home}\n"))
        .replace(
            "namespace: pxc\n",
            &format!("namespace: {cluster_namespace}\n"),
        )
        // In a failback, A is the new storage.
        .replace(r#""minio-b-credentials""#, "minio-a-keys, minio-b-keys");

    let mut objects = parse_objects(&text);
    objects.retain(|object| object["metadata"]["namespace"] != "flux-system");
    // Tests that run side by side share the namespace of Argo CD.
    for object in &mut objects {
        if object["kind"] == "RoleBinding" {
            object["metadata"]["name"] = json!(format!("{home}-verify"));
        }
    }
    objects
}
