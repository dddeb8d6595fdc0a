//! The value of `--credentials` in the commands that take keys for several storages.

use std::path::{Path, PathBuf};

/// A file with S3 keys.
#[derive(Debug, Clone)]
pub(crate) struct CredentialsFile {
    /// The storage to which the keys belong. `None` leaves that to the command: `diagnose` assumes
    /// the storage that fails, and `status` the incident's destination.
    pub(crate) storage: Option<String>,
    pub(crate) path: PathBuf,
}

impl CredentialsFile {
    /// Parses `[STORAGE=]FILE`. The whole value is a path if that file exists, or if the part before
    /// `=` looks like a path.
    pub(crate) fn parse(value: &str) -> Self {
        match value.split_once('=') {
            Some((storage, path))
                if !storage.contains(['/', '.']) && !Path::new(value).exists() =>
            {
                Self {
                    storage: Some(storage.to_owned()),
                    path: path.into(),
                }
            }
            _ => Self {
                storage: None,
                path: value.into(),
            },
        }
    }
}

/// Returns the first file that names one of `storages`, or no storage.
pub(crate) fn find_key_file<'a>(
    files: impl IntoIterator<Item = &'a CredentialsFile>,
    storages: &[String],
) -> Option<&'a Path> {
    files
        .into_iter()
        .find(|file| (file.storage.as_ref()).is_none_or(|storage| storages.contains(storage)))
        .map(|file| file.path.as_path())
}
