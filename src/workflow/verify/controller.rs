//! Reads the Flux or Argo CD objects that deploy the cluster, and asks them to sync for
//! `verify --reconcile`.

use jiff::Timestamp;
use leeward_adapters::kubernetes::ReadDetail;
use leeward_core::model::object::ObjectId;
use leeward_core::model::observed::ClusterState;
use leeward_core::preview;
use leeward_core::verify::{DesiredCluster, flux_source_ids, is_controller_object};

use super::reader::PollReader;

/// Loads the controller's objects and the cluster into the reader's cache. Returns the cluster if
/// it was found.
pub(super) fn read_controller_and_cluster(
    reader: &mut PollReader<'_>,
    desired: &DesiredCluster,
) -> Option<ClusterState> {
    read_controllers_and_clusters(reader, &[desired]);
    let installer = desired.installer_id();
    let cluster = reader.get(&desired.object_id());

    // If Git declares no controller, the metadata of the live cluster or its installer may name one.
    if desired.root.owner.is_none() {
        let ids = preview::controller_objects_to_read(&desired.empty_change, None, &reader.cache);
        reader.load(ids, ReadDetail::Whole);
        reader.load(flux_source_ids(&reader.cache), ReadDetail::Whole);
    }

    let controllers: Vec<ObjectId> = reader
        .cache
        .objects
        .keys()
        .filter(|id| is_controller_object(id) || Some(*id) == installer.as_ref())
        .cloned()
        .collect();
    for id in &controllers {
        reader.watch_cached(id);
    }

    reader.watch_cached(&desired.object_id());

    cluster.found().map(ClusterState::from_value)
}

/// Loads the controller objects that Git declares, and then the clusters. In the other order, a sync
/// between the two reads would pair the new revision with the old cluster.
pub(super) fn read_controllers_and_clusters(
    reader: &mut PollReader<'_>,
    clusters: &[&DesiredCluster],
) {
    let mut controllers = Vec::new();
    for desired in clusters {
        for owner in desired.root.owners() {
            controllers.extend(preview::controller_objects_to_read(
                &desired.empty_change,
                Some(&owner.manifest),
                &reader.cache,
            ));
        }
    }
    reader.load(controllers, ReadDetail::Whole);
    reader.load(flux_source_ids(&reader.cache), ReadDetail::Whole);

    let installers = clusters.iter().filter_map(|desired| desired.installer_id());
    reader.load(installers, ReadDetail::Whole);
    let objects = clusters.iter().map(|desired| desired.object_id());
    reader.load(objects, ReadDetail::Whole);
}

/// Annotates the cached Flux and Argo CD objects so that they sync now. Returns a note for each of
/// them.
pub(super) fn request_sync(
    reader: &PollReader<'_>,
    desired: &DesiredCluster,
    now: Timestamp,
) -> Vec<String> {
    let existing = reader
        .cache
        .objects
        .iter()
        .filter(|(_, result)| result.found().is_some())
        .map(|(id, _)| id);

    // A Flux source must fetch the commit before a Kustomization can apply it, and that must happen
    // before a Helm release is upgraded.
    let installer = desired.installer_id();
    let mut ids: Vec<&ObjectId> = existing.collect();
    ids.sort_by_key(|id| (Some(*id) == installer.as_ref(), is_controller_object(id)));

    let mut notes = Vec::new();
    for id in ids {
        let (annotation, value) = match id.group.as_str() {
            "kustomize.toolkit.fluxcd.io"
            | "source.toolkit.fluxcd.io"
            | "helm.toolkit.fluxcd.io" => ("reconcile.fluxcd.io/requestedAt", now.to_string()),
            "argoproj.io" if id.kind == "Application" => {
                ("argocd.argoproj.io/refresh", "normal".to_owned())
            }
            // The cache also has objects that do not sync, such as the database cluster.
            _ => continue,
        };

        notes.push(match reader.client.annotate(id, annotation, &value) {
            Ok(()) => format!("`{id}` was asked to sync now"),
            Err(error) => {
                let hint = error.hint.map_or_default(|hint| format!(" ({hint})"));
                format!(
                    "`{id}` could not be asked to sync now: {}{hint}",
                    error.message
                )
            }
        });
    }

    notes
}
