//! Finds the incident records in a repository:
//! `<root>/recovery/<incident>/[<cluster>/]incident.yaml`.
//!
//! Each record is next to the overlay (Kustomize component) that leeward generated for the
//! incident. An overlay whose record is missing is reported too, because it may still be in effect.
//!
//! A record names the root that it was written for. If that root has been moved, the overlay belongs
//! to the root that contains it now. A copy is not adopted, because it would send the backups of a
//! second cluster to the same folders.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::Context as _;
use leeward_kustomize::encoding;
use leeward_kustomize::files::{Entry, Files};
use memchr::memmem;

use super::kustomization;
use crate::failure::{Failure, refused};
use crate::model::incident::{FoundIncident, Incident};
use crate::model::path::RepoPath;

const INCIDENT_FILE: &str = "incident.yaml";
/// The subfolder of a root that contains its overlays.
const RECOVERY_FOLDER: &str = "recovery";
/// Identifies leeward's `incident.yaml`, in any format version.
const INCIDENT_MARKER: &[u8] = b"leeward/v";
const OVERLAY_FILE: &str = "kustomization.yaml";
/// Identifies a kustomization that leeward generated.
const OVERLAY_MARKER: &[u8] = b"# Rendered by leeward:";

/// An `incident.yaml` that has not been parsed yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IncidentFile {
    pub path: RepoPath,
    /// The folder of the root it belongs to.
    pub root: RepoPath,
    /// The content. Empty if only the overlay exists. After a move of the root, it names the new one.
    pub bytes: Arc<[u8]>,
}

impl IncidentFile {
    /// Parses the file.
    ///
    /// # Errors
    /// Fails if the file is missing, empty, not text, or not a valid incident.
    pub fn parse(&self) -> Result<Incident, Failure> {
        if self.bytes.iter().all(u8::is_ascii_whitespace) {
            return Err(refused(
                "it is missing or empty, but its overlay is still there",
            ));
        }
        let text =
            encoding::text(&self.bytes).map_err(|reason| refused(format!("it is {reason}")))?;
        Incident::parse(&text)
    }

    /// Returns the incident with its folder, or `None` if the file does not parse.
    pub fn to_found(&self) -> Option<FoundIncident> {
        Some(FoundIncident {
            folder: self.path.parent(),
            incident: self.parse().ok()?,
        })
    }
}

/// Returns the incident records among `paths`, sorted by folder.
///
/// # Errors
/// Fails when such a file cannot be read.
pub fn find_incident_files(
    files: &dyn Files,
    paths: &[(String, Entry)],
) -> anyhow::Result<Vec<IncidentFile>> {
    let mut overlays: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (path, entry) in paths {
        if matches!(entry, Entry::File { .. })
            && let Some(folder) = overlay_folder(path)
        {
            overlays.entry(folder).or_default().insert(path);
        }
    }

    let mut incidents = Vec::new();
    for (folder, overlay_files) in overlays {
        // A missing file reads as empty.
        let read = |name: &str| {
            let path = overlay_files.iter().find(|path| path.ends_with(name));
            path.map_or_else(|| Ok(Arc::from([])), |path| files.read(path))
                .context("failed to read an incident")
        };
        let contains = |bytes: &[u8], marker: &[u8]| {
            memmem::find(encoding::lossy_text(bytes).as_bytes(), marker).is_some()
        };

        let bytes = read(INCIDENT_FILE)?;
        let path = RepoPath::parse(&format!("{folder}/{INCIDENT_FILE}"));
        let root = root_folder(folder).map(RepoPath::parse);
        let (Ok(path), Some(Ok(root))) = (path, root) else {
            continue;
        };

        // Other tools may use the same file names, so one of the files must have leeward's marker.
        if contains(&bytes, INCIDENT_MARKER) || contains(&read(OVERLAY_FILE)?, OVERLAY_MARKER) {
            incidents.push(IncidentFile { path, root, bytes });
        }
    }

    adopt_moved_overlays(files, &mut incidents)?;
    Ok(incidents)
}

/// Updates the root in each record that was moved, and of which there is no copy.
fn adopt_moved_overlays(files: &dyn Files, records: &mut [IncidentFile]) -> anyhow::Result<()> {
    let mut by_origin: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for record in records {
        // The workflows report a record that does not parse.
        if let Ok(incident) = record.parse() {
            let origin = (incident.id.clone(), incident.cluster.id());
            by_origin
                .entry(origin)
                .or_default()
                .push((record, incident));
        }
    }

    for copies in by_origin.values_mut() {
        if let [(record, incident)] = copies.as_mut_slice()
            && let Some(moved) = follow_moved_root(files, &record.path, incident)
        {
            record.bytes = serde_json::to_vec(&moved)?.into();
        }
    }
    Ok(())
}

/// Returns `incident` with the root that contains its record at `path`, if that is another root than
/// the recorded one, and the recorded one no longer has a kustomization.
pub fn follow_moved_root(
    files: &dyn Files,
    path: &RepoPath,
    incident: &Incident,
) -> Option<Incident> {
    let folder = path.parent();
    let root = root_folder(folder.as_str())?;
    let recorded_root = incident.cluster.id().root;
    // A root that cannot be read may still be there.
    let is_vacated = || {
        matches!(
            kustomization::find_in_folder(files, &recorded_root),
            Ok(None)
        )
    };
    if root == recorded_root.as_str() || !is_vacated() {
        return None;
    }

    let mut moved = incident.clone();
    root.clone_into(&mut moved.cluster.root);
    Some(moved)
}

/// Returns the folder of `path` if the file may be the record or the kustomization of an overlay.
fn overlay_folder(path: &str) -> Option<&str> {
    let (folder, name) = path.rsplit_once('/')?;
    (matches!(name, INCIDENT_FILE | OVERLAY_FILE) && root_folder(folder).is_some())
        .then_some(folder)
}

/// Returns `<root>` for `<root>/recovery/<incident>` or `<root>/recovery/<incident>/<cluster>`.
fn root_folder(folder: &str) -> Option<&str> {
    let (parent, _) = folder.rsplit_once('/')?;
    let grandparent = parent.rsplit_once('/').map(|(grandparent, _)| grandparent);
    std::iter::once(parent)
        .chain(grandparent)
        .find_map(|folder| {
            let root = folder.strip_suffix(RECOVERY_FOLDER)?;
            if root.is_empty() {
                Some(root)
            } else {
                root.strip_suffix('/')
            }
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_is_the_parent_of_the_recovery_folder() {
        assert_eq!(root_folder("a/b/recovery/minio-a-1122"), Some("a/b"));
        assert_eq!(root_folder("a/recovery/minio-a-1122/pxc"), Some("a"));
        assert_eq!(root_folder("recovery/minio-a-1122"), Some(""));
        assert_eq!(root_folder("docs"), None);
        assert_eq!(root_folder("a/norecovery/x"), None);
    }

    #[test]
    fn only_the_exact_file_name_marks_an_overlay() {
        assert_eq!(
            overlay_folder("a/recovery/x/incident.yaml"),
            Some("a/recovery/x")
        );
        assert_eq!(overlay_folder("a/recovery/x/no-incident.yaml"), None);
    }
}
