//! Runs the command of a generated `CronJob` with its service account.
//!
//! No container starts. The command and its variables come from the objects in the API server. Only
//! the pod's folders, its host names and the API server's address are replaced.

use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value;

use super::environment::TwoSiteEnv;
use crate::testbed::Testbed;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::sandbox::unique_number;

const ACCOUNT_FOLDER: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

pub(super) struct CronJobPods<'a> {
    testbed: &'a Testbed,
    kubernetes: &'a ControlPlane,
    namespace: String,
    advance: Value,
    check: Value,
    /// The content of the pods' `/etc/hosts`, if it differs from that of this machine.
    pub(super) hosts: Option<String>,
    pub(super) api_port: u16,
}

impl<'a> CronJobPods<'a> {
    /// Takes the pod templates from the `CronJob`s in `namespace`, and deletes those so that they
    /// start no simulated pods.
    pub(super) fn take(
        testbed: &'a Testbed,
        kubernetes: &'a ControlPlane,
        namespace: &str,
    ) -> Self {
        let [advance, check] = ["leeward-advance", "leeward-check"].map(|name| {
            let name = ["cronjob", name, "--namespace", namespace];
            let mut cronjob = kubernetes.get(&name).unwrap();
            kubernetes
                .kubectl(&[&["delete"], &name[..]].concat())
                .unwrap();
            cronjob["spec"]["jobTemplate"]["spec"]["template"]["spec"].take()
        });

        Self {
            testbed,
            kubernetes,
            namespace: namespace.to_owned(),
            advance,
            check,
            hosts: None,
            api_port: kubernetes.api_port(),
        }
    }

    pub(super) fn advance(&self, exit_code: i32) -> Value {
        self.run(&self.advance, exit_code)
    }

    pub(super) fn check(&self, exit_code: i32) -> Value {
        self.run(&self.check, exit_code)
    }

    /// Returns an entry of a Secret in the pods' namespace.
    pub(super) fn read_secret(&self, name: &str, key: &str) -> Option<String> {
        let secret = self
            .kubernetes
            .get(&["secret", name, "--namespace", &self.namespace]);
        let bytes = BASE64_STANDARD.decode(secret.unwrap()["data"][key].as_str()?);
        Some(String::from_utf8(bytes.unwrap()).unwrap())
    }

    fn run(&self, pod: &Value, exit_code: i32) -> Value {
        let folder = self.testbed.folder(&format!("pod-{}", unique_number()));
        let account = pod["serviceAccountName"].as_str().unwrap();
        let create_token = ["create", "token", account, "--namespace", &self.namespace];
        let token = self.kubernetes.kubectl(&create_token).unwrap();
        std::fs::write(folder.join("token"), token).unwrap();
        std::fs::copy(self.kubernetes.ca_file(), folder.join("ca.crt")).unwrap();

        let path = folder.to_str().unwrap();
        let localize = |value: &Value| {
            let text = value.as_str().unwrap();
            text.replace("/tmp/", &format!("{path}/"))
                .replace(ACCOUNT_FOLDER, path)
        };
        let container = &pod["containers"][0];
        let mut words = self.name_resolution(&folder);
        for field in ["command", "args"] {
            words.extend(container[field].as_array().unwrap().iter().map(localize));
        }

        let mut command = self.testbed.command(&words[0]);
        command
            .args(&words[1..])
            .env("PATH", TwoSiteEnv::search_path());
        for variable in container["env"].as_array().unwrap() {
            let source = &variable["valueFrom"]["secretKeyRef"];
            let value = match (source["name"].as_str(), source["key"].as_str()) {
                (Some(name), Some(key)) => self.read_secret(name, key),
                _ => Some(localize(&variable["value"])),
            };
            assert!(value.is_some() || source["optional"] == true, "{variable}");
            command.envs(value.map(|value| (variable["name"].as_str().unwrap(), value)));
        }
        command
            .env("API_SERVER", format!("127.0.0.1:{}", self.api_port))
            .env("LEEWARD_FORMAT", "json");

        let output = command.output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert_eq!(
            output.status.code(),
            Some(exit_code),
            "{text}\n{}",
            String::from_utf8_lossy(&output.stderr)
        );
        serde_json::from_str(&text).unwrap()
    }

    /// Returns the start of a command line that runs the rest with [`Self::hosts`].
    fn name_resolution(&self, folder: &Path) -> Vec<String> {
        let Some(hosts) = &self.hosts else {
            return Vec::new();
        };
        let file = folder.join("hosts");
        std::fs::write(&file, hosts).unwrap();
        let script = r#"mount --bind "$0" /etc/hosts && exec "$@""#;
        let words = [
            "unshare",
            "--mount",
            "sh",
            "-c",
            script,
            file.to_str().unwrap(),
        ];
        words.map(str::to_owned).into()
    }
}
