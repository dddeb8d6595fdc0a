//! Keeps results on disk, under a hash of all that they depend on.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use tempfile::NamedTempFile;

pub(super) struct Cache {
    folder: PathBuf,
}

impl Cache {
    /// Opens a cache. `version` describes the code and the programs that compute its results.
    pub(super) fn open(parent: &Path, name: &str, version: &[&str]) -> Self {
        let folder = parent.join(format!("{name}-{}", &hash(version)[..16]));
        std::fs::create_dir_all(&folder).unwrap();
        Self { folder }
    }

    pub(super) fn get_or_compute<T: Serialize + DeserializeOwned>(
        &self,
        key: &str,
        compute: impl FnOnce() -> T,
    ) -> T {
        let path = self.folder.join(format!("{key}.json"));
        if let Ok(bytes) = std::fs::read(&path) {
            return serde_json::from_slice(&bytes).unwrap();
        }

        // Another run may read the same entry, so it must appear at once.
        let result = compute();
        let draft = NamedTempFile::new_in(&self.folder).unwrap();
        std::fs::write(&draft, serde_json::to_vec(&result).unwrap()).unwrap();
        draft.persist(path).unwrap();
        result
    }
}

pub(super) fn hash(parts: impl IntoIterator<Item = impl AsRef<[u8]>>) -> String {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update(part);
        hasher.update([0]);
    }

    let mut digits = String::new();
    for byte in hasher.finalize() {
        write!(digits, "{byte:02x}").unwrap();
    }
    digits
}
