//! Finds the Flux Kustomization or Argo CD Application that deploys a cluster, among the live
//! objects that were read.

use serde_json::Value;

use super::{ArgoApplication, ControllerState, DesiredCluster, FluxKustomization};
use crate::model::argo::ARGO_GROUP;
use crate::model::flux::{FLUX_GROUP, FluxObject};
use crate::model::live::{LiveData, ReadResult};
use crate::model::object::{Object, ObjectId};
use crate::preview;

/// Returns whether an object is a Flux Kustomization or an Argo CD Application.
pub fn is_controller_object(id: &ObjectId) -> bool {
    id.group == FLUX_GROUP || (id.group == ARGO_GROUP && id.kind == "Application")
}

/// Returns the sources, such as a `GitRepository`, that the live Flux Kustomizations refer to.
pub fn flux_source_ids(live: &LiveData) -> Vec<ObjectId> {
    let kustomizations = live.objects.iter().filter(|(id, _)| id.group == FLUX_GROUP);
    kustomizations
        .filter_map(|(_, read_result)| FluxObject(read_result.found()?).source())
        .collect()
}

/// Returns the controller object that Git declares for the cluster, or else the one that the live
/// cluster refers to.
pub fn find_controller<'a>(live: &'a LiveData, desired: &'a DesiredCluster) -> ControllerState<'a> {
    if let Some(declared) = find_declared_controller(live, desired) {
        return declared;
    }

    // Git declares none, so any controller object in `live` was read because the labels or
    // annotations of the live cluster refer to it. The exception is the Application of a Helm chart:
    // its revision is that of the chart.
    let installer = desired.installer_id();
    let is_owner = |id: &ObjectId| is_controller_object(id) && Some(id) != installer.as_ref();
    let Some((id, read_result)) = live.objects.iter().find(|(id, _)| is_owner(id)) else {
        return ControllerState::Unknown;
    };

    let name = id.to_string();
    match read_result {
        ReadResult::Found(object) => classify_controller(object, live, desired),
        ReadResult::Unread(error) => ControllerState::Unread { name, error },
        ReadResult::Absent(_) => ControllerState::Absent { name },
    }
}

/// Git can declare several controller objects (owners) for a folder, one per Kubernetes cluster.
/// Returns the first that matches its live object, or that could not be read. Failing that, a
/// mismatched owner is reported in preference to an absent one.
fn find_declared_controller<'a>(
    live: &'a LiveData,
    desired: &'a DesiredCluster,
) -> Option<ControllerState<'a>> {
    let mut fallback = None;

    for owner in desired.root.owners() {
        let name = owner.display_name.clone();
        match live.objects.get(&Object::new(owner.manifest.clone()).id) {
            Some(ReadResult::Found(object))
                if preview::is_different_owner(&owner.manifest, object) =>
            {
                fallback = Some(ControllerState::Mismatched {
                    name,
                    manifest: &owner.manifest,
                });
            }
            Some(ReadResult::Found(object)) => {
                return Some(classify_controller(object, live, desired));
            }
            Some(ReadResult::Unread(error)) => {
                return Some(ControllerState::Unread { name, error });
            }
            Some(ReadResult::Absent(_)) | None => {
                fallback.get_or_insert(ControllerState::Absent { name });
            }
        }
    }

    fallback
}

fn classify_controller<'a>(
    object: &'a Value,
    live: &'a LiveData,
    desired: &'a DesiredCluster,
) -> ControllerState<'a> {
    if object["kind"] == "Application" {
        return ControllerState::Argo(ArgoApplication {
            object,
            root: desired.root.path.as_str(),
            cluster: desired.applied_object_name(),
        });
    }

    let source = FluxObject(object)
        .source()
        .and_then(|id| live.objects.get(&id))
        .and_then(ReadResult::found);
    ControllerState::Flux(FluxKustomization { object, source })
}
