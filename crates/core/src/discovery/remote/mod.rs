//! Remote bases and remote files: the entries of a kustomization that name another Git repository
//! or a URL.
//!
//! A [`RemoteSource`] fetches them. [`localize()`] copies them into a view of the tree, so that every
//! builder sees only local files and needs no network access.

mod files;
mod localize;
mod references;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use files::RemoteFiles;
pub use localize::{LocalizedFiles, localize};
pub use references::list_remote_addresses;
pub(super) use references::{RemoteReferences, find_references};

use crate::failure::{Failure, refused};
use crate::model::remote_address::{RemoteAddress, VENDOR_HINT};

/// The number of remotes that one kustomization may use, directly or through others.
const MAX_REMOTES: usize = 100;

/// Fetches remote bases and remote files.
pub trait RemoteSource: Send + Sync {
    /// Returns the files at `address`. Every call with the same address has the same result.
    fn fetch(&self, address: &RemoteAddress) -> Result<Arc<RemoteFiles>, Failure>;

    /// Announces calls of [`Self::fetch`], so that the source can wait for all servers at once.
    fn prefetch(&self, addresses: &[RemoteAddress]);

    /// Like [`Self::prefetch`], for the remotes of folders in which nothing suggests a cluster. The
    /// source may give up on these sooner.
    fn prefetch_optional(&self, addresses: &[RemoteAddress]) {
        self.prefetch(addresses);
    }
}

/// Returns the files at `address`, and those of all remotes that they use.
pub fn fetch_recursively(
    source: &dyn RemoteSource,
    address: &RemoteAddress,
) -> Result<Vec<Arc<RemoteFiles>>, Failure> {
    let mut seen = BTreeSet::from([address.clone()]);
    let mut pending = vec![address.clone()];
    let mut fetched = Vec::new();

    while let Some(next) = pending.pop() {
        if seen.len() > MAX_REMOTES {
            return Err(too_many_remotes_error());
        }
        let files = source.fetch(&next)?;
        for nested in files.remotes() {
            if seen.insert(nested.clone()) {
                pending.push(nested.clone());
            }
        }
        fetched.push(files);
    }
    Ok(fetched)
}

fn too_many_remotes_error() -> Failure {
    refused(format!(
        "the kustomization uses more than {MAX_REMOTES} remotes"
    ))
    .hint(VENDOR_HINT)
}
