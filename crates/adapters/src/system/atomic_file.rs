//! Writes files so that they appear whole or not at all. No other module opens a file for writing.
//!
//! The content goes to a temporary file in the same folder, which gets its name once it is
//! complete. A killed run leaves at most that temporary file.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

/// The umask narrows these permissions.
const DEFAULT_PERMISSIONS: u32 = 0o666;
const PRIVATE_PERMISSIONS: u32 = 0o600;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteMode {
    /// Fails with [`ErrorKind::AlreadyExists`] if the name is taken, even by a dangling link.
    Create,
    /// Like [`Self::Create`], for a file that only its owner can read.
    CreatePrivate,
    /// Replaces a file and keeps its permissions. A link is replaced, not followed.
    Replace,
    /// Like [`Self::Replace`], without waiting for the disk. The file need not survive a power loss.
    Scratch,
}

/// Writes a file whose content is in memory.
pub fn write(path: &Path, content: impl AsRef<[u8]>, mode: WriteMode) -> io::Result<()> {
    let pending = PendingFile::create(path, mode)?;
    pending.as_file().write_all(content.as_ref())?;
    pending.commit()
}

/// Adds `text` to a file, which is created if necessary. A failed write is undone.
///
/// An existing file is extended in place with one write, because other programs may have it open.
/// It can also be a link, a pipe or a device such as `/dev/stdout`.
pub fn append(path: &Path, text: &str) -> io::Result<()> {
    match write(path, text, WriteMode::Create) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
        result => return result,
    }

    let mut file = OpenOptions::new().append(true).create(true).open(path)?;
    let before = file.metadata()?;
    let result = file.write_all(text.as_bytes());
    if !before.is_file() {
        return result;
    }

    if result.is_err() {
        // The first error is the one to report.
        drop(file.set_len(before.len()));
    }
    result.and_then(|()| file.sync_all())
}

/// A file that does not have its name yet. Dropping it deletes it.
pub struct PendingFile {
    temporary: NamedTempFile,
    path: PathBuf,
    mode: WriteMode,
}

impl PendingFile {
    pub fn create(path: &Path, mode: WriteMode) -> io::Result<Self> {
        let existing = match fs::symlink_metadata(path) {
            Ok(metadata) => Some(metadata),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        // Report an existing file now, although `commit` checks this too. If the folder is
        // read-only, creating the temporary file would fail first, with another error.
        if existing.is_some() && matches!(mode, WriteMode::Create | WriteMode::CreatePrivate) {
            return Err(ErrorKind::AlreadyExists.into());
        }

        let replaced = existing.filter(fs::Metadata::is_file);
        let permissions = if mode == WriteMode::CreatePrivate || replaced.is_some() {
            PRIVATE_PERMISSIONS
        } else {
            DEFAULT_PERMISSIONS
        };
        let mut options = OpenOptions::new();
        options
            .read(true)
            .write(true)
            .create_new(true)
            .mode(permissions);

        let temporary = tempfile::Builder::new()
            .prefix(".leeward-")
            .make_in(folder_of(path), |name| options.open(name))?;
        if let Some(replaced) = replaced {
            temporary
                .as_file()
                .set_permissions(replaced.permissions())?;
        }

        Ok(Self {
            temporary,
            path: path.to_owned(),
            mode,
        })
    }

    pub fn as_file(&self) -> &File {
        self.temporary.as_file()
    }

    /// Gives the file its name.
    pub fn commit(self) -> io::Result<()> {
        if self.mode != WriteMode::Scratch {
            self.as_file().sync_all()?;
        }

        match self.mode {
            WriteMode::Create | WriteMode::CreatePrivate => {
                self.temporary.persist_noclobber(&self.path)?
            }
            WriteMode::Replace | WriteMode::Scratch => self.temporary.persist(&self.path)?,
        };

        // Sync the folder too. A private file can hold a new key that exists nowhere else, so its
        // directory entry has to be on the disk before the key is used.
        if self.mode == WriteMode::CreatePrivate {
            // Not every file system can sync a folder.
            drop(File::open(folder_of(&self.path)).and_then(|folder| folder.sync_all()));
        }
        Ok(())
    }
}

fn folder_of(path: &Path) -> &Path {
    path.parent()
        .filter(|folder| !folder.as_os_str().is_empty())
        .unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::*;

    #[test]
    fn a_file_that_appears_during_the_write_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let pending = PendingFile::create(&path, WriteMode::Create).unwrap();
        pending.as_file().write_all(b"ours").unwrap();
        assert!(!path.exists());

        fs::write(&path, "theirs").unwrap();

        assert_eq!(
            pending.commit().unwrap_err().kind(),
            ErrorKind::AlreadyExists
        );
        assert_eq!(fs::read_to_string(&path).unwrap(), "theirs");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn permissions_survive_a_replacement() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let permissions = || path.metadata().unwrap().permissions().mode() & 0o777;

        write(&path, "old", WriteMode::CreatePrivate).unwrap();
        assert_eq!(permissions(), 0o600);

        fs::set_permissions(&path, fs::Permissions::from_mode(0o660)).unwrap();
        write(&path, "new", WriteMode::Replace).unwrap();
        assert_eq!(permissions(), 0o660);
        assert_eq!(fs::read_to_string(&path).unwrap(), "new");
    }

    #[test]
    fn only_appending_follows_a_link() {
        let folder = tempfile::tempdir().unwrap();
        let link = folder.path().join("link");
        let target = folder.path().join("target");
        symlink(&target, &link).unwrap();

        let error = write(&link, "created", WriteMode::Create).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::AlreadyExists);
        append(&link, "a").unwrap();
        append(&link, "b").unwrap();
        write(&link, "replaced", WriteMode::Replace).unwrap();

        assert_eq!(fs::read_to_string(&target).unwrap(), "ab");
    }
}
