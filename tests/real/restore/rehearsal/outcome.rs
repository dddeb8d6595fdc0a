//! Finds out what happens to a Restore.
//!
//! Each pod gets only the Secrets and the CA that the operator gave it. The real recoverer opens both
//! storages, and `curl` connects in place of xbcloud. No data is restored.

use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use serde_json::{Value, json};

use crate::restore::container::{PitrContainer, Variables};
use crate::restore::mysql::unique_address;
use crate::testbed::operator::PodExit;
use crate::testbed::pxc_cluster::{PxcCluster, object_name};
use crate::testbed::sandbox::Sandbox;

const CA_FILE: &str = "/etc/s3/certs/ca.crt";
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Applies a Restore, and returns why it has failed or stayed in one state for `patience`.
pub(super) fn run_restore(
    pxc: &PxcCluster<'_>,
    file: &str,
    replays: bool,
    patience: Duration,
) -> Result<(), String> {
    pxc.operator.kubernetes.apply(file).unwrap();
    let outcome = follow_restore(pxc, patience);
    let jobs = pxc.list("/apis/batch/v1", "jobs").unwrap();
    release_operator(pxc);
    outcome?;

    if replays
        && !jobs
            .iter()
            .any(|job| object_name(job).starts_with("pitr-job-"))
    {
        return Err("succeeded without a replay".to_owned());
    }
    Ok(())
}

fn follow_restore(pxc: &PxcCluster<'_>, patience: Duration) -> Result<(), String> {
    let mut state = Value::Null;
    let mut changed_at = Instant::now();
    while changed_at.elapsed() < patience {
        let restores = pxc
            .list("/apis/pxc.percona.com/v1", "perconaxtradbclusterrestores")
            .unwrap();
        let status = &restores[0]["status"];
        match status["state"].as_str() {
            Some("Succeeded") => return Ok(()),
            Some("Failed") => return Err(format!("failed: {}", status["comments"])),
            _ if status["state"] == state => {}
            _ => {
                state = status["state"].clone();
                changed_at = Instant::now();
            }
        }

        for pod in pxc.list("/api/v1", "pods").unwrap() {
            if object_name(&pod).contains("-job-") && pod["status"]["phase"] == "Running" {
                run_pod(pxc, &pod)?;
                pxc.operator
                    .terminate_pod(&pod, PodExit::Succeeded)
                    .unwrap();
            }
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Err(format!("hangs in {state}"))
}

/// Deletes the Restore, and ends the operator's wait for a volume claim.
fn release_operator(pxc: &PxcCluster<'_>) {
    pxc.run_shell(&format!(
        "kubectl -n {} delete pxc-restore r --wait=false",
        pxc.namespace
    ));
    if !pxc
        .list("/api/v1", "persistentvolumeclaims")
        .unwrap()
        .is_empty()
    {
        return;
    }

    let kubernetes = &pxc.operator.kubernetes;
    let nodes = kubernetes
        .get(&["statefulset", "db-pxc", "-n", &pxc.namespace])
        .unwrap();
    let claim = json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim",
        "metadata": {"name": "release", "namespace": pxc.namespace, "labels": nodes["spec"]["selector"]["matchLabels"]},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1G"}}},
    });
    kubernetes.apply(&claim.to_string()).unwrap();
}

fn run_pod(pxc: &PxcCluster<'_>, pod: &Value) -> Result<(), String> {
    let variables = read_variables(pxc, pod)?;
    let mut volumes = pod["spec"]["volumes"].as_array().into_iter().flatten();
    let ca = volumes
        .find(|volume| volume["name"] == "ca-bundle")
        .map(|volume| {
            read_secret(
                pxc,
                &volume["secret"]["secretName"],
                &volume["secret"]["items"][0]["key"],
            )
        })
        .transpose()?;

    match object_name(pod).split_once("-job-") {
        Some(("restore", _)) => connect(pxc, &variables, ca.as_deref()),
        Some(("pitr", _)) => open_storages(variables, ca.as_deref()),
        _ => Ok(()),
    }
}

fn connect(pxc: &PxcCluster<'_>, variables: &Variables, ca: Option<&str>) -> Result<(), String> {
    let mut curl = pxc.testbed.command("curl");
    curl.args(["--silent", "--show-error", &variables["ENDPOINT"]]);
    if variables["VERIFY_TLS"] == "false" {
        curl.arg("--insecure");
    }
    if let Some(pem) = ca {
        let file = pxc.testbed.folder("rehearsal-job-cas").join(&pxc.namespace);
        std::fs::write(&file, pem).unwrap();
        curl.arg("--cacert").arg(file);
    }

    let output = curl.output().unwrap();
    if output.status.success() {
        return Ok(());
    }
    Err(format!(
        "the restore Job: {}",
        String::from_utf8_lossy(&output.stderr)
    ))
}

fn open_storages(variables: Variables, ca: Option<&str>) -> Result<(), String> {
    let sandbox = Arc::new(Sandbox::new());
    let container = PitrContainer::new(&sandbox, &unique_address(), variables);
    if let Some(pem) = ca {
        container.add_file(CA_FILE, pem);
    }

    // No database listens, so the recoverer fails at the latest after it has read the backup's metadata.
    let log = container.recover(&sandbox).unwrap_err();
    if log.contains("backup timeline UUID: ") {
        return Ok(());
    }
    Err(format!(
        "the replay Job: {}",
        log.lines().last().unwrap_or_default()
    ))
}

fn read_variables(pxc: &PxcCluster<'_>, pod: &Value) -> Result<Variables, String> {
    let mut variables = Variables::new();
    for variable in pod["spec"]["containers"][0]["env"]
        .as_array()
        .into_iter()
        .flatten()
    {
        let reference = &variable["valueFrom"]["secretKeyRef"];
        let value = if reference.is_null() {
            variable["value"].as_str().unwrap_or_default().to_owned()
        } else {
            match read_secret(pxc, &reference["name"], &reference["key"]) {
                Err(_) if reference["optional"] == true => continue,
                value => value?,
            }
        };
        variables.insert(variable["name"].as_str().unwrap().to_owned(), value);
    }
    Ok(variables)
}

fn read_secret(pxc: &PxcCluster<'_>, name: &Value, key: &Value) -> Result<String, String> {
    let secrets = pxc.list("/api/v1", "secrets").unwrap();
    let encoded = secrets
        .iter()
        .find(|secret| secret["metadata"]["name"] == *name)
        .and_then(|secret| secret["data"][key.as_str()?].as_str())
        .ok_or_else(|| format!("a Job lacks {key} of Secret {name}"))?;
    let bytes = base64::engine::general_purpose::STANDARD.decode(encoded);
    Ok(String::from_utf8(bytes.unwrap()).unwrap())
}
