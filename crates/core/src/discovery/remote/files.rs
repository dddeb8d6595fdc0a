//! The files that a build reads from one remote.

use std::collections::BTreeMap;
use std::sync::Arc;

use leeward_kustomize::Limits;
use leeward_kustomize::files::{Entry, Files};

use super::{RemoteAddress, VENDOR_HINT, list_remote_addresses};
use crate::discovery::build_inputs::list_local_inputs;
use crate::discovery::resolve::read_build_input;
use crate::failure::{Failure, refused};
use crate::model::path::RepoPath;
use crate::model::url::without_user;

/// A remote file, or the part of a Git repository that a remote base reads.
#[derive(Debug, Default)]
pub struct RemoteFiles {
    /// The address of the folder that the paths are relative to, for messages.
    pub(super) origin: String,
    /// The file or folder that the entry refers to.
    pub(super) target: RepoPath,
    pub(in crate::discovery) contents: BTreeMap<RepoPath, Arc<[u8]>>,
    /// The targets of the symbolic links.
    pub(super) links: BTreeMap<RepoPath, String>,
    remotes: Vec<RemoteAddress>,
}

impl RemoteFiles {
    /// Wraps one downloaded file. The file keeps its name, because a `ConfigMap` or Secret
    /// generator uses that name as a key.
    pub fn from_file(address: &RemoteAddress, content: Vec<u8>) -> Self {
        let (folder, name) = address.location().rsplit_once('/').unwrap_or_default();
        let target = RepoPath::parse(name)
            .ok()
            .filter(|path| !path.as_str().is_empty())
            .or_else(|| RepoPath::parse("file").ok())
            .unwrap_or_default();
        Self {
            origin: without_user(folder).into_owned(),
            contents: BTreeMap::from([(target.clone(), content.into())]),
            target,
            ..Self::default()
        }
    }

    /// Copies the inputs of the kustomization in `folder` from the commit of another repository.
    ///
    /// # Errors
    /// Refuses a folder without a kustomization, and inputs outside that repository.
    pub fn from_repository(
        repository: &str,
        files: &dyn Files,
        folder: &RepoPath,
    ) -> anyhow::Result<Self> {
        let inputs = list_local_inputs(files, folder)?;
        let mut remote = Self {
            origin: format!("{}/", without_user(repository)),
            target: folder.clone(),
            remotes: list_remote_addresses(files, inputs.iter().map(RepoPath::as_str)),
            ..Self::default()
        };

        let mut size = 0;
        for path in inputs {
            if let Some(Entry::Link { target }) = files.entry(path.as_str())? {
                remote.links.insert(path, target);
            } else {
                let content = read_build_input(files, &path)?;
                size += content.len();
                check_size(size)?;
                remote.contents.insert(path, content);
            }
        }
        Ok(remote)
    }

    /// Returns the remotes that its kustomizations name.
    pub fn remotes(&self) -> &[RemoteAddress] {
        &self.remotes
    }
}

/// Refuses more bytes than one build may read.
pub(super) fn check_size(size: usize) -> Result<(), Failure> {
    let limit = Limits::default().total_bytes;
    if size > limit {
        let message = format!("the remote files have more than {} MiB", limit >> 20);
        return Err(refused(message).hint(VENDOR_HINT));
    }
    Ok(())
}
