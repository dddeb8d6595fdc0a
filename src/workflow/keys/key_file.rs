//! Reads and writes the key file (`--credentials`): `NAME=VALUE` lines with the new key, its expiry
//! date and the old access keys that it replaces.
//!
//! The file is created with mode 0600, and never in a location where Git could commit it.

use std::path::Path;

use anyhow::Context as _;
use jiff::civil::Date;
use leeward_adapters::git::Repository;
use leeward_adapters::s3::S3Credentials;
use leeward_adapters::system::atomic_file::{self, WriteMode};
use leeward_core::failure::{Failure, refused};
use leeward_core::suggestion::{Flag, Hint, placeholder, quoted};
use secrecy::{ExposeSecret as _, SecretString};

use super::random_key;
use crate::state::files;

pub(super) const OLD_KEY_VARIABLE: &str = "OLD_ACCESS_KEY_ID";
const EXPIRY_VARIABLE: &str = "KEY_EXPIRES";
const REGISTERED_LINE: &str = "KEY_REGISTERED=true";
const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;

/// Reads the new key. Returns `None` if the file is missing or empty.
///
/// # Errors
/// Refuses a file without a key.
pub(super) fn read(path: &Path) -> anyhow::Result<Option<S3Credentials>> {
    match path.symlink_metadata() {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Ok(metadata) if metadata.is_file() && metadata.len() == 0 => Ok(None),
        _ => files::read_keys(path).map(Some),
    }
}

/// Appends old access keys to a file of `NAME=VALUE` lines.
///
/// # Errors
/// Fails if the file cannot be written.
pub(super) fn append_old_keys(path: &Path, old_keys: &[&SecretString]) -> std::io::Result<()> {
    let lines: Vec<String> = old_keys
        .iter()
        .map(|key| format!("{OLD_KEY_VARIABLE}={}\n", key.expose_secret()))
        .collect();
    append_lines(path, &lines.concat())
}

fn append_lines(path: &Path, lines: &str) -> std::io::Result<()> {
    let separator = if std::fs::read(path)?.ends_with(b"\n") {
        ""
    } else {
        "\n"
    };
    atomic_file::append(path, &format!("{separator}{lines}"))
}

/// Like [`read_old_keys`], but returns an empty list instead of an error. Skips a pipe, which
/// cannot be read twice.
pub(super) fn recorded_old_keys(path: &Path) -> Vec<SecretString> {
    if path.is_file() {
        read_old_keys(path).unwrap_or_default()
    } else {
        Vec::new()
    }
}

/// Records that the server has accepted the key, in a file of `NAME=VALUE` lines.
pub(super) fn mark_registered(path: &Path) -> std::io::Result<()> {
    append_lines(path, &format!("{REGISTERED_LINE}\n"))
}

/// Returns whether [`mark_registered`] was called for the file.
pub(super) fn was_registered(path: &Path) -> bool {
    path.is_file()
        && std::fs::read_to_string(path)
            .is_ok_and(|text| text.lines().any(|line| line == REGISTERED_LINE))
}

/// Returns the last day on which the key works, if the file records one.
pub(super) fn read_expiry(path: &Path) -> Option<Date> {
    if !path.is_file() {
        return None;
    }
    let text = std::fs::read_to_string(path).ok()?;
    text.lines().find_map(|line| {
        line.strip_prefix(EXPIRY_VARIABLE)?
            .strip_prefix('=')?
            .parse()
            .ok()
    })
}

/// Returns the old access keys that the file names.
///
/// # Errors
/// Refuses a file that names none.
pub(super) fn read_old_keys(path: &Path) -> anyhow::Result<Vec<SecretString>> {
    let text = files::read_text(
        path,
        MAX_FILE_BYTES,
        Hint::flag(Flag::CREDENTIALS, placeholder("FILE")),
    )
    .with_context(|| format!("failed to read credentials `{}`", path.display()))?;
    let old_keys: Vec<SecretString> = text.lines().filter_map(parse_old_key).collect();

    if old_keys.is_empty() {
        let message = format!("`{}` does not say which key is the old one", path.display());
        return Err(refused(message)
            .hint(format!(
                "write {OLD_KEY_VARIABLE}=… into {}",
                quoted(&path.to_string_lossy())
            ))
            .into());
    }

    Ok(old_keys)
}

fn parse_old_key(line: &str) -> Option<SecretString> {
    let line = line.trim();
    let assignment = line.strip_prefix("export ").unwrap_or(line).trim_start();
    let value = assignment
        .strip_prefix(OLD_KEY_VARIABLE)?
        .strip_prefix('=')?;

    // Anything after a space is a comment.
    let value = value.split_whitespace().next()?.trim_matches(['"', '\'']);
    (!value.is_empty()).then(|| value.into())
}

/// Generates a random key and writes it to a new file, together with the old access keys and the
/// expiry date.
///
/// # Errors
/// Refuses a path that Git could commit.
pub(super) fn generate(
    path: &Path,
    old_keys: &[SecretString],
    expiry: Option<Date>,
) -> anyhow::Result<S3Credentials> {
    if let Some(work_tree) = Repository::work_tree_that_would_add(path) {
        let name = path.file_name().unwrap_or_default();
        let safe_path = work_tree.parent().unwrap_or(&work_tree).join(name);
        let message = format!(
            "`{}` lies in a Git work tree, where its key could be committed",
            path.display()
        );
        return Err(refused(message)
            .hint(Hint::flag(Flag::CREDENTIALS, safe_path.display()))
            .into());
    }

    let key = random_key::generate()?;
    let mut lines = vec![
        format!("AWS_ACCESS_KEY_ID={}\n", key.access_key.expose_secret()),
        format!("AWS_SECRET_ACCESS_KEY={}\n", key.secret_key.expose_secret()),
    ];
    lines.extend(
        old_keys
            .iter()
            .map(|key| format!("{OLD_KEY_VARIABLE}={}\n", key.expose_secret())),
    );
    lines.extend(expiry.map(|day| format!("{EXPIRY_VARIABLE}={day}\n")));
    let text = lines.concat();

    create_private_file(path, &text)
        .with_context(|| format!("failed to write `{}`", path.display()))?;
    S3Credentials::from_file(&text, None, format!("of file `{}`", path.display()))
        .map_err(Into::into)
}

/// Creates a file that only its owner can read. Replaces only an empty file.
fn create_private_file(path: &Path, text: &str) -> std::io::Result<()> {
    if path
        .symlink_metadata()
        .is_ok_and(|metadata| metadata.is_file() && metadata.len() == 0)
    {
        std::fs::remove_file(path)?;
    }

    atomic_file::write(path, text, WriteMode::CreatePrivate)
}

pub(super) fn needs_key_file(reason: impl Into<String>) -> Failure {
    refused(reason.into()).hint(Hint::flag(Flag::CREDENTIALS, placeholder("FILE")))
}
