//! Input for the built-in kustomize builder: files in memory, folders on disk, and the corpus of
//! public repositories.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use flate2::read::GzDecoder;
use leeward_kustomize::{Entry, Files, Memory, ReadError, Restrictor};
use serde::Deserialize;
use sha2::{Digest as _, Sha256};

/// Returns an in-memory tree with the given paths and contents.
pub(crate) fn memory_tree(files: &[(&str, &str)]) -> Memory {
    Memory(
        files
            .iter()
            .map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_vec()))
            .collect(),
    )
}

/// Reads all files below `folder` into memory.
pub(crate) fn load_tree(folder: &Path) -> Memory {
    let mut tree = Memory::default();
    for entry in fs::read_dir(folder)
        .expect("the folder is readable")
        .flatten()
    {
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().is_dir() {
            for (path, bytes) in load_tree(&entry.path()).0 {
                tree.0.insert(format!("{name}/{path}"), bytes);
            }
        } else {
            tree.0
                .insert(name, fs::read(entry.path()).expect("the file is readable"));
        }
    }

    tree
}

/// A folder on disk that does not change during the test.
pub(crate) struct DiskTree(pub(crate) PathBuf);

impl Files for DiskTree {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        match read_entry(&self.0.join(path)) {
            Ok(entry) => Ok(Some(entry)),
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                Ok(None)
            }
            Err(error) => Err(read_error(path, &error)),
        }
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        fs::read(self.0.join(path))
            .map(Arc::from)
            .map_err(|error| read_error(path, &error))
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        list_entries(&self.0.join(path)).map_err(|error| read_error(path, &error))
    }
}

fn read_entry(path: &Path) -> io::Result<Entry> {
    let metadata = path.symlink_metadata()?;
    if metadata.is_dir() {
        return Ok(Entry::Folder);
    }
    if metadata.is_symlink() {
        return Ok(Entry::Link {
            target: fs::read_link(path)?.to_string_lossy().into_owned(),
        });
    }

    // The builder caches parsed files by id. The files do not change, so a hash of the path is
    // enough.
    let hash = Sha256::digest(path.as_os_str().as_encoded_bytes());
    Ok(Entry::File {
        id: hash.first_chunk().copied(),
    })
}

fn list_entries(folder: &Path) -> io::Result<Vec<(String, Entry)>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        entries.push((
            entry.file_name().to_string_lossy().into_owned(),
            read_entry(&entry.path())?,
        ));
    }
    entries.sort_by(|left, right| left.0.cmp(&right.0));
    Ok(entries)
}

fn read_error(path: &str, error: &io::Error) -> ReadError {
    ReadError {
        path: path.to_owned(),
        reason: error.to_string(),
    }
}

/// A kustomization in the corpus of public repositories: one line of its `manifest.jsonl`.
#[derive(Deserialize)]
pub(crate) struct CorpusRoot {
    /// The folder of the repository inside the corpus.
    pub(crate) repo: String,
    /// The folder of the kustomization inside the repository.
    pub(crate) dir: String,
    load_restrictor: String,
}

impl CorpusRoot {
    pub(crate) fn read_all(corpus: &Path) -> Vec<Self> {
        let manifest =
            fs::read_to_string(corpus.join("manifest.jsonl")).expect("the corpus has a manifest");
        manifest
            .lines()
            .map(|line| serde_json::from_str(line).expect("each line describes a root"))
            .collect()
    }

    /// Returns the folder of the kustomization inside the corpus.
    pub(crate) fn path(&self) -> String {
        format!("{}/{}", self.repo, self.dir)
    }

    pub(crate) fn restrictor(&self) -> Restrictor {
        if self.load_restrictor == "none" {
            Restrictor::None
        } else {
            Restrictor::RootOnly
        }
    }

    /// Returns the recorded output of the real kustomize.
    pub(crate) fn expected_output(&self, corpus: &Path) -> String {
        let name = format!("{}.yaml.gz", self.dir.replace('/', "__"));
        let file = fs::File::open(corpus.join("_expected").join(&self.repo).join(name))
            .expect("the output is recorded");
        io::read_to_string(GzDecoder::new(file)).expect("the output is gzipped text")
    }
}
