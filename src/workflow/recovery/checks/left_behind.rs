//! Names every cluster that still writes to the old endpoint after the plan is merged.
//!
//! Such a cluster either was not selected, or is "unmanaged": leeward cannot change it, for example
//! because Terraform creates it. The search covers all roots (deployed folders).

use std::collections::{BTreeMap, BTreeSet};

use crate::builder::BuildOutput;
use crate::discovery::{ClusterOrigin, Inventory, Root, UnmanagedCluster};
use crate::errors::to_failure;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::{Action, Stage};
use crate::plan::{Plan, would_change};
use crate::state::unread::{UnreadReason, UnreadSource};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::base::instances::find_multiple_instances;
use crate::workflow::recovery::base::root::LoadedRoot;
use crate::workflow::recovery::selection::clusters::SelectedCluster;
use crate::workflow::recovery::selection::unmanaged::{list_clusters, manual_change_advice};
use crate::{parallel, redact};

const FINDING_ID: &str = "cluster-left-behind";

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
struct OldStorage<'a> {
    names: BTreeSet<&'a str>,
    /// Empty if no selected cluster has the storage. Its name then identifies it.
    endpoints: BTreeSet<String>,
    /// For a rotation, the Secrets that have the old key.
    secrets: BTreeSet<&'a str>,
    is_repaired: bool,
}

/// Returns the warnings about clusters that the plan does not cover. `left_out` lists the clusters
/// that the selection skipped and has already warned about.
pub(crate) fn find_left_behind(
    state: &PlanContext,
    selected: &[SelectedCluster],
    left_out: &[ClusterId],
    plan: &Plan,
) -> Vec<Finding> {
    // Only a stage that takes backups off the old storage or key can leave a cluster behind.
    match plan.stage {
        Stage::Resume if plan.action.is_in_place() => return Vec::new(),
        Stage::Failback | Stage::Cleanup => return Vec::new(),
        Stage::Protect | Stage::Resume => {}
    }

    let old = OldStorage::new(selected, plan);
    let mut findings = Vec::new();
    let other_roots = read_other_roots(state, &mut findings);
    let loaded_roots = state
        .roots
        .iter()
        .map(|(path, root)| (state.clusters_of(path), &root.root, &root.built));
    let roots = loaded_roots.chain(
        other_roots
            .iter()
            .map(|root| (root.clusters.as_slice(), &root.root, &root.built)),
    );

    let selected_ids = selected.iter().map(|selected_cluster| &selected_cluster.id);
    let reported: BTreeSet<&ClusterId> = selected_ids.chain(left_out).collect();
    // No Flux or Argo CD object in Git deploys these roots, so their clusters may not be running.
    let unowned: BTreeSet<_> = state
        .inventory
        .unowned_roots
        .iter()
        .map(|root| &root.path)
        .collect();

    let mut unselected: BTreeMap<Usage, Vec<String>> = BTreeMap::new();
    for (clusters, root, built) in roots {
        for cluster in clusters
            .iter()
            .filter(|cluster| !reported.contains(&cluster.id))
        {
            // A cluster that has the new key or settings keeps its endpoint, but is not left behind.
            let is_done = plan.action.is_in_place()
                && state.merged_overlay(&plan.incident, &cluster.id).is_some();
            let needs_no_repair = plan.action == Action::Repair
                && !(cluster.backup.storages.values()).any(|storage| {
                    old.compare(storage).is_some()
                        && would_change(
                            &state.request.repair.settings,
                            &cluster.backup,
                            &storage.name,
                        )
                });
            if is_done || needs_no_repair {
                continue;
            }
            if let Some(usage) = old.usage_by_instances(state, cluster, root, built) {
                let usage = if unowned.contains(&cluster.id.root) {
                    Usage::Possible
                } else {
                    usage
                };
                unselected
                    .entry(usage)
                    .or_default()
                    .push(format!("`{}`", cluster.id));
            }
        }
    }

    for (usage, names) in unselected {
        let message = format!(
            "not selected, and {}: {}",
            old.describe(usage),
            names.join(", ")
        );
        findings.push(Finding::warn(FINDING_ID, message));
    }

    findings.extend(warn_about_unmanaged(state, &old));
    findings
}

/// Returns the warnings about the unmanaged clusters that use, or may use, the old storage.
fn warn_about_unmanaged(state: &PlanContext, old: &OldStorage<'_>) -> Vec<Finding> {
    let mut unmanaged: BTreeMap<Usage, Vec<&UnmanagedCluster>> = BTreeMap::new();
    for cluster in &state.inventory.unmanaged {
        if let Some(usage) = old.usage_by_unmanaged(cluster) {
            unmanaged.entry(usage).or_default().push(cluster);
        }
    }

    let mut findings = Vec::new();
    for (usage, clusters) in unmanaged {
        let message = format!(
            "left out, and {}: {}",
            old.describe(usage),
            list_clusters(&clusters)
        );
        findings
            .push(Finding::warn(FINDING_ID, message).hint(manual_change_advice(state, &clusters)));
    }

    findings
}

/// Builds the roots that the run has not read, and adds findings for those that cannot be read.
fn read_other_roots(state: &PlanContext, findings: &mut Vec<Finding>) -> Vec<LoadedRoot> {
    let Inventory {
        discovery,
        unowned_roots: unowned,
        ..
    } = &*state.inventory;
    let mut roots = unowned.clone();

    if !state.has_all_roots {
        roots.extend(discovery.roots.iter().cloned());
        findings.extend(
            discovery
                .findings
                .iter()
                .filter(|finding| finding.id == "kustomization-unreadable")
                .cloned(),
        );
    }

    let root_paths: BTreeSet<_> = discovery.roots.iter().map(|root| &root.path).collect();
    // A kustomization that is created for a plain folder includes the roots inside it.
    let mut loaded: BTreeSet<_> = state
        .roots
        .values()
        .flat_map(|built| &built.root.manifests)
        .collect();
    loaded.extend(state.roots.keys());

    roots.retain(|root| !loaded.contains(&root.path));
    for root in &mut roots {
        root.restrictor = state.request.restrictor.unwrap_or(root.restrictor);
        // Leave out nested roots, whose clusters would otherwise be counted twice.
        root.manifests.retain(|path| !root_paths.contains(path));
    }

    // A builder of its own keeps these builds out of the report's `builder` field.
    let builder = state.builder.fork();
    let deployment = state.deployment;
    let results = parallel::map_on_cores(&roots, |root| {
        LoadedRoot::load(deployment, &builder, root.clone())
    });

    let mut built = Vec::new();
    for (root, result) in roots.into_iter().zip(results) {
        match result {
            Ok(root) => built.push(root),
            Err(error) => {
                let source = UnreadSource {
                    name: root.path.to_string(),
                    reason: UnreadReason::Unbuildable(to_failure(&error)),
                };
                findings.push(source.to_finding());
            }
        }
    }
    built
}

impl<'a> OldStorage<'a> {
    fn new(selected: &'a [SelectedCluster], plan: &'a Plan) -> Self {
        let mut old = Self {
            is_repaired: plan.action == Action::Repair,
            ..Self::default()
        };
        for (selected_cluster, planned) in selected.iter().zip(&plan.clusters) {
            old.names.insert(&selected_cluster.storage);
            if let Some(storage) = planned
                .cluster
                .backup
                .storages
                .get(&selected_cluster.storage)
            {
                old.endpoints.insert(storage.endpoint());
                if plan.action == Action::Rotate {
                    old.secrets.extend(storage.credentials_secret());
                }
            }
        }

        old
    }

    fn describe(&self, usage: Usage) -> String {
        let mut locations: Vec<&str> = self.endpoints.iter().map(String::as_str).collect();
        if locations.is_empty() {
            locations.extend(&self.names);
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

    /// Checks all instances of a cluster, since variables can give them different settings.
    fn usage_by_instances(
        &self,
        state: &PlanContext,
        cluster: &Cluster,
        root: &Root,
        built: &BuildOutput,
    ) -> Option<Usage> {
        let instances = find_multiple_instances(
            cluster,
            root,
            built,
            state.inventory.installations(&cluster.id.root),
        );
        let backups = instances
            .iter()
            .map(|instance| &instance.backup)
            .chain([&cluster.backup]);
        backups.filter_map(|backup| self.usage_by(backup)).min()
    }

    fn usage_by_unmanaged(&self, cluster: &UnmanagedCluster) -> Option<Usage> {
        let backup = match &cluster.backup {
            Some(backup) if cluster.unread_inputs.is_empty() => backup,
            // Some or all of its settings could not be read.
            _ => return Some(Usage::Possible),
        };

        let may_not_be_deployed = matches!(
            cluster.origin,
            ClusterOrigin::Manifest | ClusterOrigin::Values
        );
        self.usage_by(backup).map(|usage| {
            if may_not_be_deployed {
                Usage::Possible
            } else {
                usage
            }
        })
    }

    fn usage_by(&self, backup: &BackupSpec) -> Option<Usage> {
        let used = backup
            .schedules
            .iter()
            .map(|schedule| schedule.storage.as_str())
            .chain(backup.active_pitr_storage());
        used.filter_map(|name| match backup.storages.get(name) {
            Some(storage) if !storage.kind().is_empty() => self.compare(storage),
            // The storage is used but not fully defined in Git, so it could point anywhere.
            _ => Some(Usage::Possible),
        })
        .min()
    }

    /// Returns `None` if `storage` is known to differ from the old storage.
    fn compare(&self, storage: &Storage) -> Option<Usage> {
        let is_rotation = !self.secrets.is_empty();
        let has_other_secret = storage
            .credentials_secret()
            .is_some_and(|name| !self.secrets.contains(name));
        if is_rotation && has_other_secret {
            return None;
        }

        let has_name = self.names.contains(storage.name.as_str());
        // An endpoint with a variable or a template expression cannot be compared.
        let is_old_unresolved = self.endpoints.iter().any(|old| old.contains(['$', '{']));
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
