//! Makes Argo CD deploy, sync and diff folders of a Gitea repository. `argocd_processes` starts
//! Argo CD.
//!
//! Each folder has its own `Application`. All those of a repository are synced together, to save
//! time.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::testbed::argocd_processes::{ArgoCd, NAMESPACE, argocd_search_path};
use crate::testbed::flux::{ApplyResults, deployer_name};
use crate::testbed::gitea::GiteaRepo;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::program_command;
use crate::testbed::sandbox::unique_number;
use crate::testbed::wait::wait_until;

const SETTLE_TIMEOUT: Duration = Duration::from_mins(4);
const REFRESH_INTERVAL: Duration = Duration::from_secs(30);
/// The API path of the `Applications`.
const APPLICATIONS: &str = "argoproj.io/v1alpha1/namespaces/argocd/applications";
/// The label with the name of the repository that an `Application` deploys.
const REPOSITORY_LABEL: &str = "testbed/follows";
/// The annotation that requests a refresh. Argo CD removes it afterwards.
const REFRESH: &str = "argocd.argoproj.io/refresh";

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum ArgoApplyMode {
    /// A three-way merge with the last applied configuration.
    ClientSide,
    ServerSide,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum ArgoSyncPolicy {
    /// Syncs only on [`ArgoCd::sync`].
    Manual,
    /// Syncs after a commit.
    Automated,
    /// Syncs after a commit and after an edit of the live object.
    SelfHealed,
}

impl ArgoCd {
    /// Creates an `Application` for each folder of branch `main`.
    pub(crate) fn deploy_folders(
        &self,
        repository: &GiteaRepo<'_>,
        folders: &[&str],
        mode: ArgoApplyMode,
        policy: ArgoSyncPolicy,
    ) -> Result<(), String> {
        let applications: Vec<_> = folders
            .iter()
            .map(|folder| application(repository, folder, mode, policy))
            .collect();
        self.deploy(&applications)
    }

    /// Registers another API server, which an `Application` can then name as its destination.
    pub(crate) fn add_cluster(&self, name: &str, server: &ControlPlane) -> Result<(), String> {
        let text = server.kubectl(&["config", "view", "--flatten", "-o", "json"])?;
        let kubeconfig: Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
        let cluster = &kubeconfig["clusters"][0]["cluster"];
        let user = &kubeconfig["users"][0]["user"];

        let config = json!({"tlsClientConfig": {
            "caData": cluster["certificate-authority-data"],
            "certData": user["client-certificate-data"],
            "keyData": user["client-key-data"],
        }});
        let secret = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {
                "name": name,
                "namespace": NAMESPACE,
                "labels": {"argocd.argoproj.io/secret-type": "cluster"},
            },
            "stringData": {"name": name, "server": cluster["server"], "config": config.to_string()},
        });
        self.kubernetes.apply(&secret.to_string()).map(drop)
    }

    pub(crate) fn deploy(&self, applications: &[Value]) -> Result<(), String> {
        let stream: Vec<String> = applications.iter().map(Value::to_string).collect();
        let stream = stream.join("\n---\n");
        self.kubernetes.apply(&stream).map(drop)
    }

    /// Syncs the repository's `Applications` to `revision`, with pruning, and waits until each has
    /// finished.
    ///
    /// # Errors
    /// Fails on a timeout. A folder that Argo CD cannot apply is reported in the returned map
    /// instead.
    pub(crate) fn sync(
        &self,
        repository: &GiteaRepo<'_>,
        revision: &str,
    ) -> Result<ApplyResults, String> {
        let request_id = format!("{revision}-{}", unique_number());
        let list = self.list(repository)?;
        // A refresh starts the automated syncs. The other Applications need an explicit operation.
        if list.iter().any(is_automated) {
            self.refresh(repository)?;
        }

        for (options, names) in
            group_by_sync_options(list.iter().filter(|item| !is_automated(item)))
        {
            let options: Value = serde_json::from_str(&options).expect("it was written as JSON");
            let sync = json!({"revision": revision, "prune": true, "syncOptions": options});
            let patch = json!({
                "operation": {"sync": sync, "info": [{"name": "request", "value": request_id}]},
            })
            .to_string();
            self.patch(names.iter().map(String::as_str), &patch)?;
        }

        let mut refreshed_at = Instant::now();
        wait_until(SETTLE_TIMEOUT, || {
            let list = self.list(repository)?;
            // If a busy API server times out, Argo CD does not compare again by itself.
            let is_stuck =
                |item: &Value| is_automated(item) && item["status"]["sync"]["status"] == "Unknown";
            if list.iter().any(is_stuck) && refreshed_at.elapsed() > REFRESH_INTERVAL {
                self.refresh(repository)?;
                refreshed_at = Instant::now();
            }

            list.iter()
                .map(|item| sync_result(item, &repository.name, revision, &request_id))
                .collect()
        })
    }

    /// Refreshes the repository's `Applications` and returns the status of each folder: `Synced` or
    /// `OutOfSync`.
    pub(crate) fn refresh_status(
        &self,
        repository: &GiteaRepo<'_>,
    ) -> Result<BTreeMap<String, String>, String> {
        self.refresh(repository)?;
        wait_until(SETTLE_TIMEOUT, || {
            let folder_status = |item: &Value| {
                let metadata = &item["metadata"];
                let status = &item["status"]["sync"]["status"];
                let name = metadata["name"].as_str().unwrap_or_default();
                let folder = name
                    .strip_prefix(&format!("{}.", repository.name))
                    .unwrap_or(name)
                    .to_owned();
                let is_refreshed = metadata["annotations"].get(REFRESH).is_none();

                match status.as_str() {
                    Some(status) if is_refreshed => Ok((folder, status.to_owned())),
                    _ => Err(format!("{name}: {}", item["status"])),
                }
            };

            self.list(repository)?.iter().map(folder_status).collect()
        })
    }

    /// Runs `argocd app diff --local` for a folder of `checkout`. The output is empty if nothing
    /// differs.
    pub(crate) fn diff(
        &self,
        repository: &GiteaRepo<'_>,
        folder: &str,
        checkout: &Path,
    ) -> Result<String, String> {
        let mut argocd = program_command(&self.sandbox, "argocd")?;
        argocd.env("PATH", argocd_search_path()).args([
            "app",
            "diff",
            &deployer_name(&repository.name, folder),
            "--plaintext",
        ]);
        argocd.arg(format!("--server=127.0.0.1:{}", self.port));
        argocd
            .arg("--local")
            .arg(checkout.join(folder))
            .arg("--local-repo-root")
            .arg(checkout);
        let output = argocd.output().map_err(|error| error.to_string())?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();

        match output.status.code() {
            // `argocd` exits with 1 if it finds a difference.
            Some(0 | 1) => Ok(text),
            code => Err(format!(
                "{code:?}: {text}{}",
                String::from_utf8_lossy(&output.stderr)
            )),
        }
    }

    /// Turns self-healing on for the repository's `Applications`. It sends a patch, because an apply
    /// conflicts with the fields that Argo CD has normalized.
    pub(crate) fn enable_self_healing(&self, repository: &GiteaRepo<'_>) -> Result<(), String> {
        let patch = json!({"spec": {"syncPolicy": {"automated": {"selfHeal": true}}}}).to_string();
        let list = self.list(repository)?;
        let automated = list.iter().filter(|item| is_automated(item));
        let names = automated.filter_map(|item| item["metadata"]["name"].as_str());
        self.patch(names, &patch)
    }

    /// Applies a merge patch to the `Applications` with these names.
    fn patch<'a>(
        &self,
        names: impl Iterator<Item = &'a str>,
        patch: &'a str,
    ) -> Result<(), String> {
        let mut args = vec![
            "patch",
            "-n",
            NAMESPACE,
            "application",
            "--type=merge",
            "-p",
            patch,
        ];
        args.extend(names);
        self.kubernetes.kubectl(&args).map(drop)
    }

    /// Refreshes the repository's `Applications`, and waits until all are in sync.
    pub(crate) fn wait_until_synced(&self, repository: &GiteaRepo<'_>) -> Result<(), String> {
        self.refresh(repository)?;
        wait_until(SETTLE_TIMEOUT, || {
            let is_synced = |item: &Value| {
                item["status"]["sync"]["status"] == "Synced" && item.get("operation").is_none()
            };
            let is_refreshed =
                |item: &Value| item["metadata"]["annotations"].get(REFRESH).is_none();
            let pending = self
                .list(repository)?
                .into_iter()
                .find(|item| !is_synced(item) || !is_refreshed(item));

            pending.map_or(Ok(()), |item| {
                Err(format!("{}: {}", item["metadata"]["name"], item["status"]))
            })
        })
    }

    /// Requests a refresh of the repository's `Applications`.
    fn refresh(&self, repository: &GiteaRepo<'_>) -> Result<(), String> {
        let label = format!("{REPOSITORY_LABEL}={}", repository.name);
        let annotation = format!("{REFRESH}=normal");
        self.kubernetes
            .kubectl(&[
                "annotate",
                "--overwrite",
                "-n",
                NAMESPACE,
                "application",
                "-l",
                &label,
                &annotation,
            ])
            .map(drop)
    }

    /// Lists the repository's `Applications`.
    pub(crate) fn list(&self, repository: &GiteaRepo<'_>) -> Result<Vec<Value>, String> {
        self.kubernetes
            .list_by_label(APPLICATIONS, REPOSITORY_LABEL, &repository.name)
    }
}

/// Returns an `Application` that deploys a folder of the repository.
pub(crate) fn application(
    repository: &GiteaRepo<'_>,
    folder: &str,
    mode: ArgoApplyMode,
    policy: ArgoSyncPolicy,
) -> Value {
    let mut application = json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {
            "name": deployer_name(&repository.name, folder),
            "namespace": NAMESPACE,
            "labels": {REPOSITORY_LABEL: repository.name},
        },
        "spec": {
            "project": "default",
            "source": {"repoURL": repository.url(), "path": folder, "targetRevision": "main"},
            "destination": {"server": "https://kubernetes.default.svc", "namespace": "default"},
            "syncPolicy": {
                "retry": {"limit": 0},
                "syncOptions": [format!("ServerSideApply={}", mode == ArgoApplyMode::ServerSide)],
            },
        },
    });

    if policy != ArgoSyncPolicy::Manual {
        application["spec"]["syncPolicy"]["automated"] =
            json!({"prune": true, "selfHeal": policy == ArgoSyncPolicy::SelfHealed});
    }

    application
}

/// Groups the names of `Applications` by their sync options, serialized as JSON.
fn group_by_sync_options<'a>(
    items: impl Iterator<Item = &'a Value>,
) -> BTreeMap<String, Vec<String>> {
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for item in items {
        let name = item["metadata"]["name"]
            .as_str()
            .unwrap_or_default()
            .to_owned();
        groups
            .entry(item["spec"]["syncPolicy"]["syncOptions"].to_string())
            .or_default()
            .push(name);
    }

    groups
}

fn is_automated(item: &Value) -> bool {
    item["spec"]["syncPolicy"].get("automated").is_some()
}

/// Returns whether an `Application` is out of sync only because pruning is disabled.
fn needs_only_pruning(item: &Value) -> bool {
    let is_pruning_off = item["spec"]["syncPolicy"]["automated"]["prune"] != true;
    let mut unsynced = item["status"]["resources"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|resource| resource["status"] != "Synced");
    is_pruning_off
        && item["status"]["sync"]["status"] == "OutOfSync"
        && unsynced.all(|resource| resource["requiresPruning"] == true)
}

/// Returns the folder of an `Application` and its result. The outer error means that the sync has
/// not finished, and the inner one that it failed.
///
/// A manual sync is recognized by `request_id`, and an automated one by `revision`.
fn sync_result(
    application: &Value,
    repository: &str,
    revision: &str,
    request_id: &str,
) -> Result<(String, Result<(), String>), String> {
    let name = application["metadata"]["name"].as_str().unwrap_or_default();
    let status = &application["status"];
    let sync = &status["sync"];
    let state = &status["operationState"];
    let folder = name
        .strip_prefix(&format!("{repository}."))
        .unwrap_or(name)
        .to_owned();
    let mut infos = state["operation"]["info"].as_array().into_iter().flatten();
    let is_expected_sync = if is_automated(application) {
        state["syncResult"]["revision"] == revision
    } else {
        infos.any(|info| info["value"] == request_id)
    };

    // The controller starts no sync where the new revision changes nothing, or only asks for
    // pruning that is off.
    let is_synced = sync["status"] == "Synced" || needs_only_pruning(application);
    let needs_no_sync = is_automated(application) && sync["revision"] == revision && is_synced;

    // Since 3.6, Argo CD uses a server-side diff, and starts no sync if the API server rejects it.
    let message = |condition: &Value| condition["message"].as_str().unwrap_or_default().to_owned();
    let mut condition_messages = status["conditions"]
        .as_array()
        .into_iter()
        .flatten()
        .map(message);
    if let Some(refusal) = condition_messages
        .find(|message| is_automated(application) && message.contains("serverSideDiff error"))
    {
        return Ok((folder, Err(refusal)));
    }

    // Argo CD removes `operation` when it has finished. Until then, the phase may be an old one.
    if application.get("operation").is_some() {
        return Err(format!("{name}: {status}"));
    }

    match state["phase"].as_str() {
        Some("Succeeded") if is_expected_sync || needs_no_sync => Ok((folder, Ok(()))),
        Some("Failed" | "Error") if is_expected_sync => Ok((
            folder,
            Err(state["message"].as_str().unwrap_or_default().to_owned()),
        )),
        _ => Err(format!("{name}: {status}")),
    }
}
