//! Replaces the remotes of a kustomization with local copies, in memory.
//!
//! The result differs from that of kustomize in two ways. With `originAnnotations`, it names the
//! local folder instead of the repository. And a file keeps the line endings of its commit, even if
//! `.gitattributes` sets `eol`.

use std::collections::BTreeMap;
use std::sync::Arc;

use leeward_kustomize::files::{Entry, Files, Patched, ReadError};

use super::files::check_size;
use super::{
    MAX_REMOTES, RemoteReferences, RemoteSource, VENDOR_HINT, find_references,
    too_many_remotes_error,
};
use crate::discovery::build_inputs::list_local_inputs;
use crate::failure::{Failure, refused};
use crate::model::path::RepoPath;

/// The number of remote bases that may include each other in turn.
const MAX_DEPTH: usize = 10;

/// A tree in which each remote is a subfolder of the kustomization that names it.
pub struct LocalizedFiles<'a> {
    files: Patched<'a>,
    /// The symbolic links of the remotes. `files` has an empty file for each.
    links: BTreeMap<String, String>,
    /// The folder of each copy with the address that it comes from, the outermost first.
    origins: Vec<(RepoPath, String)>,
    size: usize,
}

/// Fetches the remotes that a build of `root` needs. Returns `None` if it needs none, or if its local
/// files are broken, which the build reports.
///
/// # Errors
/// Fails if a remote cannot be fetched, or exceeds a limit.
pub fn localize<'a>(
    files: &'a dyn Files,
    root: &RepoPath,
    source: &dyn RemoteSource,
) -> Result<Option<LocalizedFiles<'a>>, Failure> {
    let mut localized = LocalizedFiles {
        files: Patched {
            base: files,
            changes: BTreeMap::new(),
        },
        links: BTreeMap::new(),
        origins: Vec::new(),
        size: 0,
    };

    // Each round replaces the remotes that the previous one has brought in.
    for depth in 0.. {
        let inputs = list_local_inputs(&localized, root).unwrap_or_default();
        let kustomizations = find_references(&localized, inputs.iter().map(RepoPath::as_str));
        if kustomizations.is_empty() {
            break;
        }
        if depth == MAX_DEPTH {
            let message =
                format!("remote bases include each other, or are more than {MAX_DEPTH} deep");
            return Err(refused(message).hint(VENDOR_HINT));
        }
        for references in kustomizations {
            localized.add_copies(references, source)?;
        }
    }
    Ok((!localized.origins.is_empty()).then_some(localized))
}

impl LocalizedFiles<'_> {
    fn add_copies(
        &mut self,
        references: RemoteReferences,
        source: &dyn RemoteSource,
    ) -> Result<(), Failure> {
        if self.origins.len() + references.addresses.len() > MAX_REMOTES {
            return Err(too_many_remotes_error());
        }
        source.prefetch(&references.addresses);

        let mut entries = Vec::new();
        for address in &references.addresses {
            let remote = source.fetch(address)?;
            self.size += remote
                .contents
                .values()
                .map(|bytes| bytes.len())
                .sum::<usize>();
            check_size(self.size)?;

            let name = format!(".leeward-remote-{:03}", self.origins.len());
            let folder = references.file.parent().join(&name)?;
            let changes = &mut self.files.changes;
            for (path, content) in &remote.contents {
                changes.insert(
                    folder.join(path.as_str())?.to_string(),
                    Some(content.to_vec()),
                );
            }
            for (path, target) in &remote.links {
                let path = folder.join(path.as_str())?.to_string();
                changes.insert(path.clone(), Some(Vec::new()));
                self.links.insert(path, target.clone());
            }
            entries.push(format!("{name}/{}", remote.target.as_str()));
            self.origins.push((folder, remote.origin.clone()));
        }

        let file = references.file.as_str().to_owned();
        self.links.remove(&file);
        self.files
            .changes
            .insert(file, Some(references.replace(entries)));
        Ok(())
    }

    /// Replaces the paths of the copies in a message with their addresses.
    pub fn restore_addresses(&self, message: &str) -> String {
        let mut message = message.to_owned();
        for (folder, origin) in self.origins.iter().rev() {
            message = message
                .replace(folder.as_str(), origin)
                .replace(folder.name(), origin);
        }
        message
    }
}

impl Files for LocalizedFiles<'_> {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        match self.links.get(path) {
            Some(target) => Ok(Some(Entry::Link {
                target: target.clone(),
            })),
            None => self.files.entry(path),
        }
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        self.files.read(path)
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        self.files.list(path)
    }

    fn size(&self, path: &str) -> Result<Option<u64>, ReadError> {
        self.files.size(path)
    }
}
