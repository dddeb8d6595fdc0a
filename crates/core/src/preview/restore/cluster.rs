//! Checks the cluster that a Restore overwrites.

use serde_json::Value;

use super::pending::{backup_spec, read_result};
use super::review::Review;
use crate::model::finding::ids;
use crate::model::live::ReadResult;
use crate::model::name::{MAX_RESTORE_AND_CLUSTER_CHARS, abbreviate_list, parse_object_name};
use crate::model::object::ObjectId;
use crate::model::observed::ClusterState;
use crate::model::server::{ServerSettings, describe_local_volume};
use crate::model::substitution::has_variable_or_placeholder;
use crate::version_check::Setup;

const DEPLOY_FIRST: &str = "merge the cluster first, and the Restore when the cluster is `ready`";

impl Review<'_> {
    pub(super) fn check_cluster(&mut self) {
        let Some(id) = self.restore.cluster_id() else {
            self.fail("the Restore names no cluster", "set `spec.pxcCluster`");
            return;
        };

        if id.namespace.is_none() {
            self.skip(
                "which namespace's cluster is erased",
                "the Restore has no `metadata.namespace`",
            );
        }
        self.check_name(&id.name);
        self.check_state(&id);
        self.check_other_restores(&id.name);
        if let Some(error) = &self.evidence.operator_error {
            self.skip_unread("which version of the operator runs", error);
        }
        if self.evidence.changes_versions {
            self.warn(
                ids::RESTORE_INTERRUPTED,
                "the merge also changes the version of the operator or the cluster, and the Restore does not wait for that",
                "restore before an upgrade to a newer MySQL series than the backup's, such as 8.0 to 8.4; merge any other upgrade first",
            );
        }
        match self.restore.cluster(self.live) {
            Some(cluster) => self.check_settings(cluster),
            None => self.skip(
                "the cluster's settings and images",
                "the cluster was not read, and Git does not show it on the site of the Restore",
            ),
        }
    }

    fn check_name(&mut self, cluster: &str) {
        if let Some(name) = self.restore.manifest["metadata"]["name"].as_str()
            && !has_variable_or_placeholder(name)
            && parse_object_name("Restore", name).is_err()
        {
            return self.fail(
                "the API server rejects the name of the Restore",
                "use only lower-case letters, digits and, between them, `-`",
            );
        }

        let limit = MAX_RESTORE_AND_CLUSTER_CHARS.saturating_sub(cluster.len());
        if self.restore.id.name.len() > limit {
            self.fail(
                "the name of the restore Job would exceed 63 characters, so the Restore fails after it has stopped the cluster",
                format!("shorten the Restore's name to {limit} characters"),
            );
        }
    }

    fn check_state(&mut self, id: &ObjectId) {
        let name = self.restore.describe_cluster();
        let declared = self.restore.declared_cluster.as_ref();
        let is_created = format!(
            "cluster `{name}` is created together with the Restore, which then fails or waits for ever"
        );
        let mut is_paused =
            declared.is_some_and(|cluster| cluster.manifest["spec"]["pause"] == true);

        match read_result(self.live, id) {
            ReadResult::Absent(_) if declared.is_some() => self.fail(is_created, DEPLOY_FIRST),
            ReadResult::Unread(_) if declared.is_some_and(|cluster| cluster.earlier.is_none()) => {
                self.fail(is_created, DEPLOY_FIRST);
            }
            ReadResult::Absent(_) => self.fail(
                format!("cluster `{name}` does not exist, and a failed Restore is never retried"),
                format!(
                    "correct `spec.pxcCluster` or the namespace; for a new cluster, {DEPLOY_FIRST}"
                ),
            ),
            ReadResult::Unread(_) if !self.restore.other_clusters.is_empty() => self.fail(
                format!(
                    "Git deploys no cluster `{name}` to this site, only {}, so the Restore fails unless something else deploys it",
                    abbreviate_list(&self.restore.other_clusters)
                ),
                "check the name and the namespace with `kubectl get pxc -A`; the cluster that you name is erased",
            ),
            ReadResult::Unread(error) => self.skip_unread("whether the cluster is ready", error),
            ReadResult::Found(cluster) => {
                let cluster = ClusterState::from_value(cluster);
                is_paused |= cluster.is_paused;
                if !is_paused && !cluster.is_ready() {
                    let state = if cluster.state.is_empty() {
                        "new"
                    } else {
                        &cluster.state
                    };
                    self.may_fail(
                        format!("cluster `{name}` is `{state}`, not `ready`; the operator does not wait for it, and the restore may hang"),
                        "wait until it is `ready`, unless its damaged data is the reason for this restore",
                    );
                }
            }
        }

        if is_paused {
            self.may_fail(
                format!("cluster `{name}` is paused, so the operator can record its size as 0 and report success without starting a node"),
                "resume the cluster before the restore",
            );
        }
    }

    fn check_other_restores(&mut self, cluster: &str) {
        let mut other = self.restore.competitor.as_deref();
        match &self.evidence.restores {
            Ok(restores) => {
                let running = restores.iter().find(|restore| {
                    restore["spec"]["pxcCluster"] == cluster
                        && restore["metadata"]["name"] != self.restore.id.name.as_str()
                        && !matches!(
                            restore["status"]["state"].as_str(),
                            Some("Succeeded" | "Failed")
                        )
                });
                other = other.or(running.and_then(|restore| restore["metadata"]["name"].as_str()));
            }
            Err(error) => self.skip_unread("whether another Restore is running", error),
        }

        if let Some(name) = other {
            self.refuse(
                ids::RESTORE_UNFINISHED,
                format!("Restore `{name}` of the same cluster has not ended, so the operator would fail it or a new one"),
                "wait for that Restore to end, or delete it if it hangs",
            );
        }
    }

    fn check_settings(&mut self, cluster: &Value) {
        if !backup_spec(cluster).is_some_and(|backup| backup.value.is_object()) {
            self.fail(
                "the cluster has no `spec.backup`, so the operator panics and the Restore never ends",
                "set `spec.backup.image` in the cluster; Helm values need `backup.enabled: true`",
            );
        }

        // Check the cluster from before the merge too. Switching to volume claims in the same merge
        // does not help, because Kubernetes does not add them to an existing StatefulSet.
        let running = self.restore.cluster_before_merge(self.live);
        let local_volume = |cluster| ServerSettings::from_cluster(cluster).local_volume;
        if let Some(volume) = running.and_then(local_volume).or(local_volume(cluster)) {
            self.fail(
                describe_local_volume(volume),
                "restore into a new cluster with `pxc.volumeSpec.persistentVolumeClaim`; Helm values need `pxc.persistence` without `hostPath`",
            );
        }
    }

    pub(super) fn check_versions(&mut self) {
        let (Some(name), Some(cluster)) = (
            self.restore.text("/pxcCluster"),
            self.restore.cluster(self.live),
        ) else {
            return;
        };
        let Some(backup) = backup_spec(cluster).filter(|backup| backup.value.is_object()) else {
            return;
        };

        let setup = Setup {
            name,
            server: &ServerSettings::from_cluster(cluster),
            backup: &backup,
            versions: self.versions,
            crds: &self.evidence.crds,
            has_namesake: false,
        };
        self.findings.extend(setup.check_versions());
    }
}
