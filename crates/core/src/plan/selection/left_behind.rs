//! Decides which clusters outside a plan still write to the old storage after the merge.

use std::collections::{BTreeMap, BTreeSet};

use crate::discovery::{ClusterOrigin, UnmanagedCluster};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Stage};
use crate::model::repair::RepairSettings;
use crate::model::server_id::{ServerId, ServerMatch};
use crate::plan::{ClusterInstance, Plan, would_change};
use crate::redact;
use crate::redact::Resolved;
use crate::suggestion::Hint;

/// How sure it is that a cluster writes to the old storage. `Certain` sorts first, so `min` picks
/// the strongest evidence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Usage {
    Certain,
    /// Git does not have all of the cluster's settings, or does not show that it is deployed.
    Possible,
}

/// The storage that the plan moves backups away from, or whose key it rotates.
#[derive(Default)]
pub struct OldStorage<'a> {
    names: BTreeSet<&'a str>,
    /// Empty if no selected cluster has the storage. Its name then identifies it.
    endpoints: BTreeSet<String>,
    servers: BTreeSet<ServerId>,
    /// For a rotation, the Secrets that have the old key.
    secrets: BTreeSet<&'a str>,
    is_repaired: bool,
    /// Whether Helm values that leeward cannot read may have another endpoint than `endpoints`.
    is_address_unknown: bool,
}

/// A cluster that leeward could change, but that is not in the plan.
pub struct UnselectedCluster<'a> {
    pub cluster: &'a Cluster,
    /// Its instances, if it has several. Variables can give them different settings.
    pub instances: Vec<ClusterInstance>,
    /// Whether a Flux or Argo CD object in Git deploys it.
    pub is_deployed: bool,
}

impl<'a> OldStorage<'a> {
    /// Returns `None` unless the stage takes backups off a storage or key. `storages` has the name
    /// of the failed storage for each cluster of the plan.
    pub fn of_plan(plan: &'a Plan, storages: impl IntoIterator<Item = &'a str>) -> Option<Self> {
        match plan.stage {
            Stage::Resume if plan.action.is_in_place() => return None,
            Stage::Failback | Stage::Cleanup => return None,
            Stage::Protect | Stage::Resume => {}
        }

        let mut old = Self {
            is_repaired: plan.action == Action::Repair,
            ..Self::default()
        };
        for (name, planned) in storages.into_iter().zip(&plan.clusters) {
            old.names.insert(name);
            if let Some(storage) = planned.cluster.backup.storages.get(name) {
                old.endpoints.insert(storage.endpoint());
                old.is_address_unknown |= planned.cluster.is_address_unknown(storage);
                old.servers.insert(planned.cluster.server_of(storage));
                if plan.action == Action::Rotate {
                    old.secrets.extend(storage.credentials_secret());
                }
            }
        }

        Some(old)
    }

    /// Returns whether the plan is a repair whose `settings` would change nothing in `cluster`.
    pub fn needs_no_repair(&self, cluster: &Cluster, settings: &RepairSettings) -> bool {
        let backup = &cluster.backup;
        let is_outdated = |storage: &Storage| {
            self.compare(storage, Some(cluster)).is_some()
                && would_change(settings, backup, &storage.name)
        };
        self.is_repaired && !backup.storages.values().any(is_outdated)
    }

    /// Warns about the unselected clusters that use, or may use, the old storage.
    pub fn check_unselected(&self, clusters: &[UnselectedCluster<'_>]) -> Vec<Finding> {
        let mut by_usage: BTreeMap<Usage, Vec<String>> = BTreeMap::new();
        for unselected in clusters {
            if let Some(usage) = self.usage_by_unselected(unselected) {
                let name = format!("`{}`", unselected.cluster.id);
                by_usage.entry(usage).or_default().push(name);
            }
        }

        let mut findings = Vec::new();
        for (usage, names) in by_usage {
            let message = format!(
                "not in this change, and {}: {}",
                self.describe(usage),
                names.join(", ")
            );
            findings.push(Finding::warn(ids::CLUSTER_LEFT_BEHIND, message));
        }
        findings
    }

    /// Warns about the unmanaged clusters that use, or may use, the old storage. `advise` says how
    /// to change them by hand.
    pub fn check_unmanaged(
        &self,
        clusters: &[UnmanagedCluster],
        advise: impl Fn(&[&UnmanagedCluster]) -> Hint,
    ) -> Vec<Finding> {
        let mut by_usage: BTreeMap<Usage, Vec<&UnmanagedCluster>> = BTreeMap::new();
        for cluster in clusters {
            if let Some(usage) = self.usage_by_unmanaged(cluster) {
                by_usage.entry(usage).or_default().push(cluster);
            }
        }

        let mut findings = Vec::new();
        for (usage, clusters) in by_usage {
            let message = format!(
                "left out, and {}: {}",
                self.describe(usage),
                list_unmanaged(&clusters)
            );
            findings.push(Finding::warn(ids::CLUSTER_LEFT_BEHIND, message).hint(advise(&clusters)));
        }
        findings
    }

    fn describe(&self, usage: Usage) -> String {
        let endpoints = self.endpoints.iter().map(Resolved::new);
        let mut locations: Vec<String> = endpoints.map(|endpoint| endpoint.to_string()).collect();
        if locations.is_empty() || self.is_address_unknown {
            locations = self.names.iter().map(ToString::to_string).collect();
        }

        let certainty = if usage == Usage::Certain {
            "still"
        } else {
            "possibly still"
        };
        let detail = if self.is_repaired {
            " without this repair"
        } else if self.secrets.is_empty() {
            ""
        } else {
            " with a Secret of the same name"
        };

        redact::redact_url_credentials(&format!(
            "{certainty} backing up to `{}`{detail}",
            locations.join("`, `")
        ))
    }

    fn usage_by_unselected(&self, unselected: &UnselectedCluster<'_>) -> Option<Usage> {
        // The instances of a cluster run on several sites or in several namespaces.
        let placed = unselected
            .instances
            .is_empty()
            .then_some(unselected.cluster);

        let of_instances = unselected.instances.iter().map(|instance| &instance.backup);
        let usage = of_instances
            .chain([&unselected.cluster.backup])
            .filter_map(|backup| self.usage_by(backup, placed))
            .min()?;
        Some(if unselected.is_deployed {
            usage
        } else {
            Usage::Possible
        })
    }

    fn usage_by_unmanaged(&self, cluster: &UnmanagedCluster) -> Option<Usage> {
        let backup = match &cluster.backup {
            Some(backup) if cluster.unread_inputs.is_empty() => backup,
            // Some or all of its settings could not be read.
            _ => return Some(Usage::Possible),
        };

        let may_not_be_deployed = matches!(
            cluster.origin,
            ClusterOrigin::Manifest
                | ClusterOrigin::Values
                | ClusterOrigin::Spec(_)
                | ClusterOrigin::Applied(_)
        );
        self.usage_by(backup, None).map(|usage| {
            if may_not_be_deployed {
                Usage::Possible
            } else {
                usage
            }
        })
    }

    fn usage_by(&self, backup: &BackupSpec, cluster: Option<&Cluster>) -> Option<Usage> {
        let used = backup
            .schedules
            .iter()
            .map(|schedule| schedule.storage.as_str())
            .chain(backup.active_pitr_storage());
        used.filter_map(|name| match backup.storages.get(name) {
            Some(storage) if !storage.kind().is_empty() => self.compare(storage, cluster),
            // The storage is used but not fully defined in Git, so it could point anywhere.
            _ => Some(Usage::Possible),
        })
        .min()
    }

    /// Returns `None` if `storage` is known to differ from the old storage. Without its `cluster`, the
    /// site is unknown, and only the endpoint can be compared.
    fn compare(&self, storage: &Storage, cluster: Option<&Cluster>) -> Option<Usage> {
        let is_rotation = !self.secrets.is_empty();
        let has_other_secret = storage
            .credentials_secret()
            .is_some_and(|name| !self.secrets.contains(name));
        if is_rotation && has_other_secret {
            return None;
        }

        // The name of the Secret may be in values that leeward cannot read.
        let usage = self.compare_server(storage, cluster)?;
        let is_secret_unknown = is_rotation && storage.credentials_secret().is_none();
        Some(if is_secret_unknown {
            Usage::Possible
        } else {
            usage
        })
    }

    fn compare_server(&self, storage: &Storage, cluster: Option<&Cluster>) -> Option<Usage> {
        if let Some(server) = cluster.map(|cluster| cluster.server_of(storage))
            && let Some(closest) = self.servers.iter().map(|old| old.compare(&server)).min()
        {
            return match closest {
                ServerMatch::Same => Some(Usage::Certain),
                ServerMatch::Unknown => Some(Usage::Possible),
                ServerMatch::Different => None,
            };
        }

        let has_name = self.names.contains(storage.name.as_str());
        // An endpoint with a variable or a template expression cannot be compared.
        let is_old_unresolved = self
            .endpoints
            .iter()
            .any(|old| old.contains(['$', '{', '<']));
        if storage.has_unresolved_endpoint() || (has_name && is_old_unresolved) {
            return Some(Usage::Possible);
        }

        let is_same = if self.endpoints.is_empty() {
            has_name
        } else {
            self.endpoints.contains(&storage.endpoint())
        };
        is_same.then_some(Usage::Certain)
    }
}

/// Names each cluster with its files.
pub fn list_unmanaged(clusters: &[&UnmanagedCluster]) -> String {
    let descriptions: BTreeSet<String> = clusters
        .iter()
        .map(|cluster| redact::redact_url_credentials(&cluster.to_string()))
        .collect();
    Vec::from_iter(descriptions).join("; ")
}
