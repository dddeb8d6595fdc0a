//! Lets the builders read from the local file system, for `leeward build DIR`.

use std::fs;
use std::io::{self, ErrorKind, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use leeward_kustomize::FILE_BYTES;
use leeward_kustomize::files::{Entry, Files, ReadError};

/// The whole file system. Paths are relative to `/`, so that a kustomization can refer to folders
/// outside of its own.
#[derive(Debug, Clone, Copy, Default)]
pub struct LocalFiles;

fn read_error(path: &str, error: &io::Error) -> ReadError {
    // `Other` errors are made in this module and have their own message.
    let reason = if error.kind() == ErrorKind::Other {
        error.to_string()
    } else {
        error.kind().to_string()
    };
    ReadError {
        path: format!("/{path}"),
        reason,
    }
}

fn absolute(path: &str) -> PathBuf {
    Path::new("/").join(path)
}

fn read_entry(path: &Path) -> io::Result<Entry> {
    let kind = fs::symlink_metadata(path)?.file_type();
    if kind.is_symlink() {
        let target = fs::read_link(path)?;
        return Ok(Entry::Link {
            target: relative_link_target(path, &target),
        });
    }

    Ok(if kind.is_dir() {
        Entry::Folder
    } else {
        Entry::File { id: None }
    })
}

/// Converts an absolute link target into one that is relative to the link's folder.
/// The builders refuse absolute targets. A link `/a/b/link` to `/c` becomes `../../c`.
fn relative_link_target(path: &Path, target: &Path) -> String {
    let text = target.to_string_lossy();
    match text.strip_prefix('/') {
        Some(rest) => {
            // Two components are not folders to climb out of: the leading `/` and the link's own
            // name.
            let depth = path.components().count().saturating_sub(2);
            "../".repeat(depth) + rest
        }
        None => text.into_owned(),
    }
}

/// Checks the file type before opening, because opening a pipe blocks until it has a writer. The
/// size limit is applied while reading, because a file can grow, and those in `/proc` report no
/// size.
fn read_regular_file(path: &Path) -> io::Result<Vec<u8>> {
    require_regular_file(&fs::metadata(path)?)?;
    let file = fs::File::open(path)?;
    // Check again, in case the path was replaced between the first check and opening it.
    require_regular_file(&file.metadata()?)?;
    let mut bytes = Vec::new();
    file.take(FILE_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > FILE_BYTES {
        return Err(io::Error::other(format!(
            "it passes the limit of {FILE_BYTES} bytes in one file"
        )));
    }

    Ok(bytes)
}

fn require_regular_file(metadata: &fs::Metadata) -> io::Result<()> {
    if metadata.is_file() {
        Ok(())
    } else {
        Err(io::Error::other("not a regular file"))
    }
}

impl Files for LocalFiles {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        match read_entry(&absolute(path)) {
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
        read_regular_file(&absolute(path))
            .map(Arc::from)
            .map_err(|error| read_error(path, &error))
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        let mut entries = Vec::new();
        for child in fs::read_dir(absolute(path)).map_err(|error| read_error(path, &error))? {
            let child = child.map_err(|error| read_error(path, &error))?;
            let entry = read_entry(&child.path()).map_err(|error| read_error(path, &error))?;
            entries.push((child.file_name().to_string_lossy().into_owned(), entry));
        }
        entries.sort_by(|(a, _), (b, _)| a.cmp(b));
        Ok(entries)
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::process::Command;
    use std::sync::mpsc;
    use std::thread;
    use std::time::Duration;

    use leeward_core::model::path::RepoPath;
    use leeward_kustomize::restrict::Restrictor;

    use super::*;
    use crate::builder::export::ExportedRoot;
    use crate::builder::{Builder, BuilderChoice, Extent};

    /// Returns the error from building `folder`, or from exporting it for the program. Panics if
    /// that hangs.
    fn build_error(folder: &Path, choice: BuilderChoice) -> String {
        let root = RepoPath::parse(folder.to_str().expect("UTF-8").trim_start_matches('/'))
            .expect("a path");
        let (sender, receiver) = mpsc::channel();
        thread::spawn(move || {
            let error = match choice {
                BuilderChoice::Builtin => Builder::new(choice, None)
                    .build(&LocalFiles, &root, Restrictor::None, Extent::Whole)
                    .err(),
                _ => ExportedRoot::create(&LocalFiles, &root).err(),
            };
            sender
                .send(format!("{:#}", error.expect("it is refused")))
                .expect("the test waits");
        });

        receiver
            .recv_timeout(Duration::from_secs(10))
            .expect("the build ends")
    }

    #[test]
    fn reads_no_pipes_devices_or_endless_files() {
        let temp_dir = tempfile::tempdir().unwrap();
        let folder = temp_dir.path().canonicalize().unwrap();
        assert!(
            Command::new("mkfifo")
                .arg(folder.join("pipe"))
                .status()
                .unwrap()
                .success()
        );

        fs::File::create(folder.join("sparse"))
            .unwrap()
            .set_len(1 << 40)
            .unwrap();
        std::os::unix::fs::symlink("/dev/zero", folder.join("zero")).unwrap();
        for (entry, expected) in [
            ("pipe", "not a regular file"),
            ("zero", "not a regular file"),
            ("sparse", "passes the limit of 33554432 bytes in one file"),
        ] {
            // The kustomization refers to the file, as a resource or as a patch.
            for text in [
                format!("resources: [{entry}]"),
                format!("resources: []\npatches: [{{path: {entry}}}]"),
            ] {
                fs::write(folder.join("kustomization.yaml"), &text).unwrap();
                for choice in [BuilderChoice::Builtin, BuilderChoice::Binary] {
                    let message = build_error(&folder, choice);
                    assert!(message.contains(expected), "{text}, {choice:?}: {message}");
                }
            }

            // The file is the kustomization itself.
            fs::remove_file(folder.join("kustomization.yaml")).unwrap();
            fs::rename(folder.join(entry), folder.join("kustomization.yaml")).unwrap();
            for choice in [BuilderChoice::Builtin, BuilderChoice::Binary] {
                let message = build_error(&folder, choice);
                assert!(
                    message.contains(expected),
                    "{entry} as the kustomization, {choice:?}: {message}"
                );
            }

            let read = LocalFiles.read(folder.join("kustomization.yaml").to_str().unwrap());
            assert!(read.is_err(), "{entry}");
            fs::remove_file(folder.join("kustomization.yaml")).unwrap();
        }
    }
}
