//! The incidents that stand in a tree: `<root>/recovery/<incident>/[<cluster>/]incident.yaml`.
//! Finds them by name and marker alone; what they say is parsed by the model. Must never miss one whose overlay stands.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::Context as _;
use memchr::memmem;

use crate::failure::{Failure, refused};
use crate::kustomize::encoding;
use crate::kustomize::files::{Entry, Files};
use crate::model::incident::Incident;
use crate::model::path::RepoPath;

/// The file that leeward writes and reads.
const NAME: &str = "incident.yaml";
/// The folder of all overlays of a root.
const FOLDER: &str = "recovery";
/// What tells ours, of whatever version, from any other file of that name.
const MARKER: &[u8] = b"leeward/v";
/// The file of an overlay by which a root includes it.
const OVERLAY: &str = "kustomization.yaml";
/// What tells ours from any other file of that name.
const RENDERED: &[u8] = b"# Rendered by leeward:";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IncidentFile {
    pub path: RepoPath,
    /// The folder of the root it belongs to.
    pub root: RepoPath,
    /// Its bytes; none where it is missing beside its overlay.
    pub bytes: Arc<[u8]>,
}

impl IncidentFile {
    /// Reads it.
    ///
    /// # Errors
    /// Refuses one that is missing or empty, is no text, or says what no incident says.
    pub fn read(&self) -> Result<Incident, Failure> {
        if self.bytes.iter().all(u8::is_ascii_whitespace) {
            return Err(refused("it is missing or empty, but its overlay is still there"));
        }
        let text = encoding::text(&self.bytes).map_err(|why| refused(format!("it is {why}")))?;
        Incident::parse(&text)
    }
}

/// Returns the incidents of a tree, by folder; reads only files of that name, and the overlays that lack one.
///
/// # Errors
/// Fails when such a file cannot be read.
pub fn incidents(files: &dyn Files, paths: &[(String, Entry)]) -> anyhow::Result<Vec<IncidentFile>> {
    let is_file = |(_, entry): &&(String, Entry)| matches!(entry, Entry::File { .. });
    let files_of = paths.iter().filter(is_file).filter_map(|(path, _)| Some((folder_of(path)?, path.as_str())));
    let mut overlays: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (folder, path) in files_of {
        overlays.entry(folder).or_default().insert(path);
    }
    let mut found = Vec::new();
    for (folder, held) in overlays {
        let read = |name: &str| {
            let path = held.iter().find(|path| path.ends_with(name));
            path.map_or_else(|| Ok(Arc::from([])), |path| files.read(path)).context("failed to read an incident")
        };
        let has = |bytes: &[u8], mark: &[u8]| memmem::find(encoding::likely_text(bytes).as_bytes(), mark).is_some();
        let bytes = read(NAME)?;
        let path = RepoPath::parse(&format!("{folder}/{NAME}"));
        let root = root_of(folder).map(RepoPath::parse);
        if let (Ok(path), Some(Ok(root))) = (path, root)
            && (has(&bytes, MARKER) || has(&read(OVERLAY)?, RENDERED))
        {
            found.push(IncidentFile { path, root, bytes });
        }
    }
    Ok(found)
}

/// Returns the folder of the overlay that a file belongs to, if that is one by which incidents are found.
fn folder_of(path: &str) -> Option<&str> {
    let (folder, name) = path.rsplit_once('/')?;
    (matches!(name, NAME | OVERLAY) && root_of(folder).is_some()).then_some(folder)
}

/// Returns the folder of the root that an overlay's folder belongs to.
fn root_of(folder: &str) -> Option<&str> {
    let (above, _) = folder.rsplit_once('/')?;
    [Some(above), above.rsplit_once('/').map(|(above, _)| above)].into_iter().flatten().find_map(|folder| {
        let root = folder.strip_suffix(FOLDER)?;
        if root.is_empty() { Some(root) } else { root.strip_suffix('/') }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_root_is_what_holds_the_recovery_folder() {
        assert_eq!(root_of("a/b/recovery/minio-a-1122"), Some("a/b"));
        assert_eq!(root_of("a/recovery/minio-a-1122/pxc"), Some("a"));
        assert_eq!(root_of("recovery/minio-a-1122"), Some(""));
        assert_eq!(root_of("docs"), None);
        assert_eq!(root_of("a/norecovery/x"), None);
        assert_eq!(folder_of("a/recovery/x/incident.yaml"), Some("a/recovery/x"));
        assert_eq!(folder_of("a/recovery/x/no-incident.yaml"), None);
    }
}
