//! Reads the storages of a cluster as Git has them, before variables are substituted.

use anyhow::Context as _;
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::location_template::WrittenStorages;
use leeward_core::model::name::IncidentId;
use leeward_core::model::yaml;
use serde_json::Value;

use super::target::read_overlay_operations;
use crate::workflow::recovery::base::{BuiltRoot, PlanContext};

/// Collects the storages of `cluster` with their variables unsubstituted, and the records of the
/// incident's proposal and of ended incidents. `cluster` is the cluster in the base.
pub(super) fn read_written_storages(
    state: &PlanContext,
    incident: &IncidentId,
    cluster: &Cluster,
) -> anyhow::Result<WrittenStorages> {
    let root = state.root(&cluster.id.root)?;
    let substitution = root
        .root
        .owners()
        .find_map(|owner| owner.substitution.as_ref());

    let mut written = WrittenStorages::default();
    let mut add = |name: &str, value: &Value| {
        let name =
            substitution.map_or_else(|| name.to_owned(), |variables| variables.apply_to_str(name));
        let value = value.clone();
        written
            .storages
            .insert(name.clone(), Storage { name, value });
    };

    // Also read the storages from the merged patch, because the build lacks them if the overlay has
    // lost its effect.
    let overlay = state.merged_overlay(incident, &cluster.id);
    let operations = overlay.and_then(|overlay| read_overlay_operations(state, overlay));
    for operation in operations.iter().flatten() {
        let path = operation["path"].as_str().unwrap_or_default();
        if let Some(("/spec/backup/storages", name)) = path.rsplit_once('/')
            && operation["op"] == "add"
        {
            add(name, &operation["value"]);
        }
    }

    let settings = match substitution {
        Some(_) => &read_written_settings(root, cluster)?,
        None => &cluster.backup.value,
    };
    for (name, value) in settings["storages"].as_object().into_iter().flatten() {
        add(name, value);
    }

    let installations = state.inventory.installations(&cluster.id.root);
    written.sites = installations
        .iter()
        .map(|installation| &installation.owner)
        .chain(root.root.owners())
        .map(|owner| owner.substitution.clone().unwrap_or_default())
        .collect();

    let mut proposals = state.branches.open.iter().map(|(_, proposed)| proposed);
    written.proposed_incident = proposals
        .find(|proposed| {
            proposed.id == incident.as_str() && proposed.cluster.matches_id(&cluster.id)
        })
        .cloned();

    written.former_id = find_former_id(state, incident, &cluster.id)?;

    // The history is needed only to choose a new folder for binlogs.
    let has_folder = overlay.is_some_and(|overlay| overlay.incident.redirects_binlogs());
    if cluster.backup.pitr.storage.is_some() && !has_folder {
        written.closed_incidents = state.closed_incidents_of(&cluster.id);
    }
    Ok(written)
}

/// Returns the former id of a cluster if the incident's merged or proposed record has it.
fn find_former_id(
    state: &PlanContext,
    incident: &IncidentId,
    cluster: &ClusterId,
) -> anyhow::Result<Option<ClusterId>> {
    let stored = state.deployment.stored_incidents()?.iter();
    let merged = stored.map(|found| (&found.incident.id, found.incident.cluster.id()));
    let proposed = state.branches.stored_ids.iter();
    let recorded: Vec<ClusterId> = merged
        .chain(proposed.map(|(id, cluster)| (id, cluster.clone())))
        .filter(|(id, _)| *id == incident.as_str())
        .map(|(_, cluster)| cluster)
        .collect();
    if recorded.is_empty() || recorded.contains(cluster) {
        return Ok(None);
    }

    let former = state.deployment.former_id(cluster);
    Ok(former.filter(|former| recorded.contains(former)))
}

/// Returns the backup settings from the text of the build, which still has the variables.
fn read_written_settings(root: &BuiltRoot, cluster: &Cluster) -> anyhow::Result<Value> {
    let source = &cluster.backup_source;
    let context = || format!("the build does not have `{}`", source.object);
    let built = root
        .built
        .objects
        .iter()
        .find(|built| built.object.id == source.object)
        .with_context(context)?;
    let document = yaml::parse_documents(&built.text)?
        .pop()
        .with_context(context)?;

    let release = root
        .root
        .releases
        .iter()
        .find(|release| Some(&release.location) == source.location());
    Ok(match release {
        Some(release) => release.merged_values(&document)?["backup"].clone(),
        None => document["spec"]["backup"].clone(),
    })
}
