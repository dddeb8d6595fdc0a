//! Does the work of the operator's collector and backup pods, which `kwok` only simulates.
//!
//! Each pod runs with the environment that the operator gave it. There is no background thread:
//! pods make progress while a test waits in [`RestoreEnv::run_pods_until`].

use std::path::PathBuf;
use std::sync::LazyLock;

use base64::Engine as _;
use regex::{Captures, Regex};
use serde_json::Value;

use super::collector::Collector;
use super::container::{PitrContainer, Variables};
use super::environment::RestoreEnv;
use super::xtrabackup::BackupInfo;
use super::{xbcloud, xtrabackup};
use crate::testbed::operator::{PodExit, START_TIMEOUT};
use crate::testbed::pxc_cluster::object_name;
use crate::testbed::wait::wait_until;

const COMPONENT_LABEL: &str = "app.kubernetes.io/component";
const BACKUP_LABEL: &str = "percona.com/backup-name";

impl RestoreEnv<'_> {
    /// Runs the cluster's pods until `condition` succeeds.
    #[track_caller]
    pub(super) fn run_pods_until<T>(
        &mut self,
        mut condition: impl FnMut(&mut Self) -> Result<T, String>,
    ) -> T {
        let result = wait_until(START_TIMEOUT, || {
            let pods = self.running_pods();
            self.sync_collector(&pods);
            for pod in &pods {
                if let Some(backup) = label(pod, BACKUP_LABEL) {
                    self.run_backup_pod(pod, backup);
                }
            }
            condition(self)
        });

        match result {
            Ok(value) => value,
            Err(error) => {
                let log = self.collector.as_ref().map(Collector::log_tail);
                panic!(
                    "{error}\n--- the collector's log ---\n{}",
                    log.unwrap_or_default()
                )
            }
        }
    }

    /// Returns the running pods, oldest first. Terminating pods are left out.
    pub(super) fn running_pods(&self) -> Vec<Value> {
        let mut pods = self.incident.pxc.list("/api/v1", "pods").unwrap();
        pods.retain(|pod| {
            pod["status"]["phase"] == "Running" && pod["metadata"]["deletionTimestamp"].is_null()
        });
        pods.sort_by_key(|pod| pod["metadata"]["creationTimestamp"].to_string());
        pods
    }

    /// Returns the environment of a pod's first container, with the values of Secrets.
    pub(super) fn pod_variables(&self, pod: &Value) -> Variables {
        let namespace = pod["metadata"]["namespace"].as_str().unwrap();
        let mut variables = Variables::new();
        for variable in pod["spec"]["containers"][0]["env"].as_array().unwrap() {
            let reference = &variable["valueFrom"]["secretKeyRef"];
            let value = match (reference["name"].as_str(), reference["key"].as_str()) {
                (Some(secret), Some(key)) => self.read_secret_in(namespace, secret, key),
                _ => variable["value"]
                    .as_str()
                    .map(|text| expand(text, &variables)),
            };
            if let Some(value) = value {
                variables.insert(variable["name"].as_str().unwrap().to_owned(), value);
            }
        }
        variables
    }

    /// Returns `None` if the Secret lacks this key.
    pub(super) fn read_secret(&self, name: &str, key: &str) -> Option<String> {
        self.read_secret_in(&self.incident.pxc.namespace, name, key)
    }

    pub(super) fn read_secret_in(&self, namespace: &str, name: &str, key: &str) -> Option<String> {
        let path = format!("/api/v1/namespaces/{namespace}/secrets/{name}");
        let secret = self.incident.pxc.operator.kubernetes.read(&path).unwrap();
        let bytes = base64::engine::general_purpose::STANDARD.decode(secret["data"][key].as_str()?);
        Some(String::from_utf8(bytes.unwrap()).unwrap())
    }

    /// Runs the collector of the newest collector pod, and no other.
    fn sync_collector(&mut self, pods: &[Value]) {
        let operator = self.incident.pxc.operator;
        let is_collector = |pod: &&Value| label(pod, COMPONENT_LABEL) == Some("pitr");
        let Some(pod) = pods.iter().rfind(is_collector) else {
            self.collector = None;
            return;
        };

        match &mut self.collector {
            Some(collector) if object_name(&collector.pod) == object_name(pod) => {
                collector.supervise(&self.sandbox, operator);
            }
            _ => {
                self.collector = None;
                let variables = self.pod_variables(pod);
                let container = PitrContainer::new(&self.sandbox, &self.address, variables);
                self.collector = Some(Collector::start(&self.sandbox, operator, pod, container));
            }
        }
    }

    /// Writes a backup to the pod's volume claim if it has one, and otherwise to S3.
    fn run_backup_pod(&mut self, pod: &Value, backup: &str) {
        let info = match claim_name(pod) {
            Some(claim) => xtrabackup::back_up(&self.sandbox, self.database(), &self.volume(claim)),
            None => self.upload_backup(&self.pod_variables(pod)),
        };

        self.backed_up_transactions
            .insert(backup.to_owned(), info.transactions);
        let operator = self.incident.pxc.operator;
        operator.terminate_pod(pod, PodExit::Succeeded).unwrap();
    }

    /// Uploads a backup in the layout of the operator's `run_backup.sh`.
    fn upload_backup(&self, variables: &Variables) -> BackupInfo {
        let storage = self.storage_at(&variables["ENDPOINT"]);
        let destination = format!("{}/{}", variables["S3_BUCKET"], variables["S3_BUCKET_PATH"]);

        let work = tempfile::tempdir_in(self.sandbox.path()).unwrap();
        let data = work.path().join("data");
        let info = xtrabackup::back_up(&self.sandbox, self.database(), &data);

        let sst = work.path().join("sst");
        std::fs::create_dir(&sst).unwrap();
        std::fs::write(sst.join("sst_info"), &info.sst_info).unwrap();
        let sst_destination = format!("{destination}.sst_info");
        xbcloud::put(&self.sandbox, &sst, storage, &sst_destination);
        xbcloud::put(&self.sandbox, &data, storage, &destination);
        info
    }

    /// Returns the folder that stands in for the volume of a claim.
    pub(super) fn volume(&self, claim: &str) -> PathBuf {
        self.sandbox.folder("volumes").join(claim)
    }
}

/// Replaces `$$` and each defined `$(NAME)`, as the kubelet does in variables and commands.
pub(super) fn expand(text: &str, variables: &Variables) -> String {
    static REFERENCE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\$\$|\$\(([^)]*)\)").unwrap());

    let replace = |found: &Captures<'_>| match found.get(1) {
        Some(name) => variables
            .get(name.as_str())
            .map_or(&found[0], String::as_str)
            .to_owned(),
        None => "$".to_owned(),
    };
    REFERENCE.replace_all(text, replace).into_owned()
}

fn claim_name(pod: &Value) -> Option<&str> {
    let mut volumes = pod["spec"]["volumes"].as_array()?.iter();
    volumes.find_map(|volume| volume["persistentVolumeClaim"]["claimName"].as_str())
}

pub(super) fn label<'a>(object: &'a Value, name: &str) -> Option<&'a str> {
    object["metadata"]["labels"][name].as_str()
}
