//! The warning about an overlay (an incident's patch and `incident.yaml`) that is not in the folder
//! that it was written for. Typically, its root (the deployed folder) was copied or renamed.

use leeward_core::discovery::IncidentFile;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::Incident;

/// Says that leeward ignores the incident, and what happens if kustomize still applies its overlay.
pub(crate) fn describe_misplaced(file: &IncidentFile, incident: &Incident) -> Finding {
    let IncidentFile { path, root, .. } = file;
    let original = incident.cluster.id().root;
    if original == *root {
        let message =
            format!("`{path}` is ignored: it names a different root or incident than its folder");
        return Finding::warn(ids::INCIDENT_STRANGE, message);
    }

    let message = format!(
        "`{path}` is ignored: it was written for `{original}`. If `{root}` is a copy that includes this overlay, both \
         clusters write to the same folders: backups can overwrite each other, and mixed binlogs break point-in-time recovery"
    );
    let hint = format!(
        "in a copy, delete `{}` and its entry in the kustomization of `{root}`, then propose a recovery for that cluster; \
         if the root was renamed, correct `cluster.root` in the file",
        path.parent()
    );
    Finding::warn(ids::INCIDENT_STRANGE, message).hint(hint)
}
