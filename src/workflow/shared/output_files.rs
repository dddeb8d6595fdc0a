//! Writes verdicts and restore manifests to files, atomically.
//! Only an empty file or the output of an earlier run is replaced, and never a symbolic link.

use std::fs::{self, File};
use std::io::{ErrorKind, Read as _, Write as _};
use std::path::Path;

use anyhow::Context as _;
use leeward_adapters::system::atomic_file::{PendingFile, WriteMode};
use leeward_core::failure::{external, refused};
use leeward_core::report::{Report as _, VerdictListReport, VerdictReport};
use leeward_core::suggestion::{Flag, Hint, placeholder};
use serde_json::Value;

/// The size limit for a saved verdict, which takes about 4 KiB for each cluster. No more than this
/// is read of an existing file to recognize earlier output.
pub(crate) const MAX_VERDICT_BYTES: u64 = 32 << 20;

#[derive(Debug, Clone, Copy)]
pub(crate) enum OutputKind {
    Verdict,
    Restores,
}

impl OutputKind {
    /// Suggests choosing another file.
    fn hint(self) -> Hint {
        match self {
            Self::Verdict => Hint::flag(Flag::VERDICT_OUT, placeholder("FILE")),
            Self::Restores => Hint::flag(Flag::RESTORE_MANIFEST, placeholder("FILE")),
        }
    }

    fn error_context(self, file: &Path) -> String {
        match self {
            Self::Verdict => format!("failed to write verdict `{}`", file.display()),
            Self::Restores => format!("failed to write restores `{}`", file.display()),
        }
    }

    fn matches_content(self, text: &str) -> bool {
        match self {
            Self::Verdict => serde_json::from_str(text).is_ok_and(|value: Value| {
                value["kind"] == VerdictReport::KIND || value["kind"] == VerdictListReport::KIND
            }),
            Self::Restores => {
                let header = text.lines().next().unwrap_or_default();
                header.starts_with("# Restores of ") && header.contains("made by `leeward ")
            }
        }
    }
}

/// Checks the output paths up front, so that a wrong path does not fail the run after a long wait.
pub(crate) fn ensure_writable(
    verdict_file: Option<&Path>,
    restore_file: Option<&Path>,
) -> anyhow::Result<()> {
    for (file, kind) in [
        (verdict_file, OutputKind::Verdict),
        (restore_file, OutputKind::Restores),
    ] {
        if let Some(file) = file {
            // This is only a trial. Dropping the temporary file deletes it.
            create_replacement(file, kind).with_context(|| kind.error_context(file))?;
        }
    }

    if let Some(file) = restore_file
        && verdict_file == restore_file
    {
        let failure = refused("the verdict is written there too").hint(OutputKind::Restores.hint());
        return Err(failure).context(OutputKind::Restores.error_context(file));
    }

    Ok(())
}

pub(crate) fn write(file: &Path, kind: OutputKind, content: &str) -> anyhow::Result<()> {
    let context = || kind.error_context(file);
    let replacement = create_replacement(file, kind).with_context(context)?;
    replacement
        .as_file()
        .write_all(content.as_bytes())
        .with_context(context)?;
    replacement.commit().with_context(context)
}

/// Creates a temporary file next to `file`, to be renamed once it is complete.
fn create_replacement(file: &Path, kind: OutputKind) -> anyhow::Result<PendingFile> {
    ensure_replaceable(file, kind)?;

    PendingFile::create(file, WriteMode::Replace).map_err(|error| match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => {
            refused("no such folder").hint(kind.hint()).into()
        }
        _ => external(error.to_string()).hint(kind.hint()).into(),
    })
}

fn ensure_replaceable(file: &Path, kind: OutputKind) -> anyhow::Result<()> {
    let metadata = match fs::symlink_metadata(file) {
        Ok(metadata) => metadata,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(external(error.to_string()).hint(kind.hint()).into()),
    };

    let reason = if metadata.is_symlink() {
        "it is a link"
    } else if metadata.is_dir() {
        "it is a folder"
    } else if !metadata.is_file() {
        "it is not a file"
    } else if metadata.permissions().readonly() {
        "it exists and is read-only"
    } else if !is_empty_or_earlier_output(file, kind)? {
        "it exists, and no earlier run wrote it"
    } else {
        return Ok(());
    };

    Err(refused(reason).hint(kind.hint()).into())
}

fn is_empty_or_earlier_output(file: &Path, kind: OutputKind) -> std::io::Result<bool> {
    let mut bytes = Vec::new();
    File::open(file)?
        .take(MAX_VERDICT_BYTES)
        .read_to_end(&mut bytes)?;
    Ok(
        bytes.is_empty()
            || std::str::from_utf8(&bytes).is_ok_and(|text| kind.matches_content(text)),
    )
}
