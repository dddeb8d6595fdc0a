//! Reads the `incident.yaml` files of one commit, and checks whether a kustomization includes their
//! overlays.
//!
//! An overlay is the folder `<root>/recovery/<incident id>/` with the patch for one cluster. It
//! takes effect only if the kustomization of `<root>`, the deployed folder, refers to it.

use leeward_adapters::git::Tree;
use leeward_core::discovery::{self, IncidentFile, kustomization};
use leeward_core::failure::refused;
use leeward_core::model::incident::{FoundIncident, Incident, Stage};
use leeward_core::model::path::RepoPath;
use leeward_core::render::values_edit::EDIT_FILE;
use leeward_core::suggestion::SuggestedCommand;
use leeward_kustomize::files::{Entry, Files as _};

pub(super) const INCIDENT_FILE: &str = "incident.yaml";

pub(super) fn is_in_overlay_of(path: &str, incident_id: &str) -> bool {
    format!("/{path}").contains(&format!("/recovery/{incident_id}/"))
}

/// Returns the valid overlays of the incident `id` in a commit other than the base.
pub(crate) fn read_overlays(tree: &Tree<'_>, id: &str) -> anyhow::Result<Vec<FoundIncident>> {
    let mut paths = tree.walk()?;
    paths.retain(|(path, _)| is_in_overlay_of(path, id));

    let files = discovery::find_incident_files(tree, &paths)?;
    Ok(files
        .iter()
        .filter_map(IncidentFile::to_found)
        .filter(|found| {
            found.incident.id == id && is_overlay_folder(&found.folder, &found.incident)
        })
        .collect())
}

/// Leaves out the incidents outside the folders that leeward writes to.
pub(super) fn select_overlays(parsed: &[FoundIncident]) -> Vec<FoundIncident> {
    parsed
        .iter()
        .filter(|found| is_overlay_folder(&found.folder, &found.incident))
        .cloned()
        .collect()
}

/// Fails if an incident file is unreadable. With an `incident_id`, only the files of that incident
/// count.
pub(super) fn ensure_readable(
    files: &[IncidentFile],
    incident_id: Option<&str>,
) -> anyhow::Result<()> {
    for file in files {
        let path = file.path.as_str();
        if incident_id.is_none_or(|id| is_in_overlay_of(path, id))
            && let Err(error) = file.parse()
        {
            let message = format!("`{}` cannot be read: {}", file.path, error.message);
            return Err(refused(message).hint(file_history_command(path)).into());
        }
    }

    Ok(())
}

/// Returns the command that shows every change to a file.
pub(crate) fn file_history_command(path: &str) -> SuggestedCommand {
    SuggestedCommand::git("log")
        .switch("-p")
        .switch("--")
        .operand(path)
}

/// Returns the stage in an incident file, or `None` if the file is missing or invalid.
pub(super) fn read_stage(tree: &Tree<'_>, path: &str) -> anyhow::Result<Option<Stage>> {
    let Some(Entry::File { .. }) = tree.entry(path)? else {
        return Ok(None);
    };
    Ok(parse_stage(&tree.read(path)?))
}

pub(super) fn parse_stage(incident_file: &[u8]) -> Option<Stage> {
    Incident::from_bytes(incident_file).map(|incident| incident.stage)
}

/// Returns `None` if the root's kustomization includes the overlay. Otherwise returns the path to
/// report: the kustomization file, or the root folder if there is no such file.
pub(super) fn find_missing_include(
    tree: &Tree<'_>,
    overlay: &FoundIncident,
) -> anyhow::Result<Option<String>> {
    let root = RepoPath::parse(&overlay.incident.cluster.root)?;

    // An edit of a file of Helm values needs no kustomization.
    if tree
        .entry(overlay.folder.join(EDIT_FILE)?.as_str())?
        .is_some()
    {
        return Ok(None);
    }

    let Some(path) = kustomization::find_in_folder(tree, &root)? else {
        return Ok(Some(root.to_string()));
    };
    let Some(resolved) = discovery::resolve(tree, &path)? else {
        return Ok(Some(path.to_string()));
    };
    let parsed = kustomization::Kustomization::parse(&path, &tree.read(resolved.real.as_str())?)?;

    let overlay_paths = overlay.activation_entries();
    let refers_to_overlay = |entry: &str| {
        let entry = entry.trim_start_matches("./").trim_end_matches('/');
        overlay_paths.iter().any(|path| entry == path)
    };

    let patches = parsed
        .field("patches")
        .and_then(|patches| patches.as_array())
        .into_iter()
        .flatten();
    let mut patch_paths = patches.filter_map(|patch| patch["path"].as_str());
    let is_included =
        parsed.includes().any(refers_to_overlay) || patch_paths.any(refers_to_overlay);

    Ok(if is_included {
        None
    } else {
        Some(path.to_string())
    })
}

/// Returns whether an incident's file is in leeward's folder: `<root>/recovery/<id>/` or one level
/// below.
pub(crate) fn is_overlay_folder(folder: &RepoPath, incident: &Incident) -> bool {
    let Ok(root) = RepoPath::parse(&incident.cluster.root) else {
        return false;
    };
    let Ok(expected) = root
        .join("recovery")
        .and_then(|overlays| overlays.join(&incident.id))
    else {
        return false;
    };

    let is_normalized = root.as_str() == incident.cluster.root;
    is_normalized && (*folder == expected || folder.parent() == expected)
}
