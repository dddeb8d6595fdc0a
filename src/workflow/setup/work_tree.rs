//! Writes the files of `init` to the work tree.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use leeward_adapters::system::atomic_file::{self, WriteMode};
use leeward_core::failure::{external, refused};
use leeward_core::render::setup::NewFile;
use leeward_core::report::{FileOutcome, InitFile};

/// Creates those of `files` that do not exist below `top`, and then replaces the `edited` one. After an
/// error, the work tree is as it was.
pub(super) fn write_files(
    top: &Path,
    files: &[NewFile],
    edited: Option<&NewFile>,
) -> anyhow::Result<Vec<InitFile>> {
    let mut created = Vec::new();
    let results = files.iter().map(|file| {
        let outcome = create_file(top, file, &mut created)
            .with_context(|| format!("failed to write `{}`", file.path))?;
        Ok(InitFile {
            path: file.path.clone(),
            outcome,
        })
    });

    let replaced = edited.into_iter().map(|file| {
        atomic_file::write(&top.join(&file.path), &file.content, WriteMode::Replace)
            .map_err(|error| external(error.to_string()))
            .with_context(|| format!("failed to write `{}`", file.path))?;
        Ok(InitFile {
            path: file.path.clone(),
            outcome: FileOutcome::Written,
        })
    });

    let outcomes: anyhow::Result<Vec<InitFile>> = results.chain(replaced).collect();
    if outcomes.is_err() {
        for path in created.iter().rev() {
            // The first error is the one to report.
            drop(fs::remove_file(path).or_else(|_| fs::remove_dir(path)));
        }
    }
    outcomes
}

/// Appends each file and folder that it creates to `created`.
fn create_file(
    top: &Path,
    file: &NewFile,
    created: &mut Vec<PathBuf>,
) -> anyhow::Result<FileOutcome> {
    let io_failure = |error: std::io::Error| external(error.to_string());

    for (end, _) in file.path.match_indices('/') {
        let name = &file.path[..end];
        let folder = top.join(name);
        match fs::symlink_metadata(&folder) {
            Ok(metadata) if metadata.is_dir() => {}
            // A link could lead out of the repository.
            Ok(_) => {
                let failure = refused(format!("`{name}` is a link or a file"));
                return Err(failure.hint("replace it with a folder").into());
            }
            Err(_) => {
                fs::create_dir(&folder).map_err(io_failure)?;
                created.push(folder);
            }
        }
    }

    let path = top.join(&file.path);
    match atomic_file::write(&path, &file.content, WriteMode::Create) {
        Ok(()) => {
            created.push(path);
            Ok(FileOutcome::Written)
        }
        Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => Ok(FileOutcome::Kept),
        Err(error) => Err(io_failure(error).into()),
    }
}
