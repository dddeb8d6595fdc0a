//! Finds the files that define a live cluster, and the form that its backup settings have there.

use std::collections::BTreeSet;

use leeward_core::discovery::{ClusterOrigin, Tool, UnmanagedCluster};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::object::Object;
use leeward_core::render::manual::BlockForm;

use crate::workflow::recovery::base::PlanContext;

/// The pointer to the backup settings in the values of Percona's chart.
const VALUES_POINTER: &str = "/backup";

pub(super) struct Definition {
    /// Several if Git does not show which one defines the cluster.
    pub(crate) files: Vec<String>,
    pub(crate) form: BlockForm,
}

impl Definition {
    /// Finds the definition of the `live` cluster. `in_git` is the cluster that a root builds for
    /// it, if there is one.
    pub(super) fn find(state: &PlanContext, live: &Object, in_git: Option<&Cluster>) -> Self {
        if let Some(cluster) = in_git {
            return Self::of_declared(state, cluster);
        }

        let candidates = find_candidates(&state.inventory.unmanaged, live);
        let files: BTreeSet<String> = (candidates.iter())
            .map(|cluster| (cluster.settings_files.last()).unwrap_or(&cluster.file))
            .map(ToString::to_string)
            .collect();

        let mut forms: Vec<BlockForm> = candidates.into_iter().map(form_of).collect();
        forms.dedup();
        Self {
            files: files.into_iter().collect(),
            form: match forms.as_slice() {
                [only] => only.clone(),
                _ => form_from_labels(live),
            },
        }
    }

    fn of_declared(state: &PlanContext, cluster: &Cluster) -> Self {
        if let Some(release) = cluster.backup_source.release() {
            let location = &release.location;
            let file = location.file.as_ref().map(|document| &document.path);
            return Self {
                files: vec![file.unwrap_or(&release.file).to_string()],
                form: BlockForm::Values(format!("{}{VALUES_POINTER}", location.key)),
            };
        }

        let root = state.roots.get(&cluster.id.root).map(|built| &built.root);
        let manifests = root.into_iter().flat_map(|root| &root.cluster_manifests);
        let mut files: Vec<String> = manifests.map(ToString::to_string).collect();
        if files.is_empty() {
            files.push(cluster.id.root.to_string());
        }

        Self {
            files,
            form: BlockForm::Spec,
        }
    }
}

/// Returns the definitions with the name of `live`, or else those without a name, or else all.
fn find_candidates<'a>(
    unmanaged: &'a [UnmanagedCluster],
    live: &Object,
) -> Vec<&'a UnmanagedCluster> {
    let name = &live.id.name;
    let qualified = format!("{}/{name}", live.id.namespace.as_deref().unwrap_or("-"));
    let filters: [&dyn Fn(&UnmanagedCluster) -> bool; 4] = [
        &|cluster| cluster.matches_selector(&qualified),
        &|cluster| cluster.matches_selector(name),
        &|cluster| cluster.name.is_none() && may_have_storages(cluster, live),
        // A chart may name the cluster in any way.
        &|cluster| !cluster.is_unreferenced() && may_have_storages(cluster, live),
    ];

    let select = |filter: &dyn Fn(&UnmanagedCluster) -> bool| -> Vec<&'a UnmanagedCluster> {
        unmanaged
            .iter()
            .filter(|cluster| takes_block(cluster) && filter(cluster))
            .collect()
    };
    (filters.into_iter().map(select))
        .find(|candidates| !candidates.is_empty())
        .unwrap_or_default()
}

/// Returns false if Git shows the storages of a definition, and `live` has none of them.
fn may_have_storages(cluster: &UnmanagedCluster, live: &Object) -> bool {
    let live_storages = &live.value["spec"]["backup"]["storages"];
    cluster.backup.as_ref().is_none_or(|spec| {
        spec.storages.is_empty()
            || spec
                .storages
                .keys()
                .any(|name| live_storages.get(name).is_some())
    })
}

/// Returns whether backup settings would take effect if they were pasted into the cluster's file.
fn takes_block(cluster: &UnmanagedCluster) -> bool {
    cluster.tool != Some(Tool::Everest) && cluster.origin != ClusterOrigin::Fragment
}

fn form_of(cluster: &UnmanagedCluster) -> BlockForm {
    let pointer = cluster.values_pointer.as_deref().unwrap_or(VALUES_POINTER);
    match cluster.origin {
        ClusterOrigin::Chart(_) | ClusterOrigin::Values => BlockForm::Values(pointer.to_owned()),
        // The settings are known only if the template copies them from the values.
        ClusterOrigin::Template(_) if cluster.backup.is_some() => {
            BlockForm::Values(pointer.to_owned())
        }
        _ => BlockForm::Spec,
    }
}

/// Guesses the form from the label `helm.sh/chart`, which Percona's chart sets to its own name and
/// version.
fn form_from_labels(live: &Object) -> BlockForm {
    let chart = live.value["metadata"]["labels"]["helm.sh/chart"].as_str();
    if chart.is_some_and(|chart| chart.starts_with("pxc-db-")) {
        BlockForm::Values(VALUES_POINTER.to_owned())
    } else {
        BlockForm::Spec
    }
}
