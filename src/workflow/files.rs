//! Files and folders that flags name: read whole up to a size, written to only where nothing lies yet. Keys come from files or
//! from the environment, never from arguments, and are never shown.

use std::borrow::Cow;
use std::io::{ErrorKind, Read as _};
use std::path::Path;

use anyhow::Context as _;
use base64::Engine as _;
use serde_json::Value;

use crate::failure::{Failure, refused};
use crate::kustomize::encoding;
use crate::s3::Keys;

/// The largest file of keys or certificates that is read.
const SIZE_MAX: u64 = 4 << 20;

/// Reads a file up to a size; `hint` mends what is wrong with it.
///
/// # Errors
/// Refuses what is no file of that size.
pub(crate) fn read(path: &Path, most: u64, hint: &str) -> Result<Vec<u8>, Failure> {
    let fact = |error: std::io::Error| match error.kind() {
        ErrorKind::NotFound => "no such file".to_owned(),
        ErrorKind::IsADirectory => "it is a folder".to_owned(),
        _ => error.to_string(),
    };
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(most + 1).read_to_end(&mut bytes));
    read.map_err(|error| refused(fact(error)).hint(hint))?;
    if bytes.len() as u64 > most {
        return Err(refused(format!("it has more than {} MiB", most >> 20)).hint(hint));
    }
    Ok(bytes)
}

/// Reads a text.
///
/// # Errors
/// As [`read`], and refuses what is no text.
pub(crate) fn text(path: &Path, most: u64, hint: &str) -> Result<String, Failure> {
    decoded(&read(path, most, hint)?, hint)
}

/// Returns the text of a file in any encoding in which people and Windows save YAML.
///
/// # Errors
/// Refuses a file that is not text.
pub(crate) fn decoded(bytes: &[u8], hint: &str) -> Result<String, Failure> {
    let text = encoding::text(bytes).map_err(|why| refused(format!("it is {why}")).hint(hint));
    text.map(Cow::into_owned)
}

/// Reads the keys of a file that `--credentials` names.
///
/// # Errors
/// Refuses a file without keys.
pub(crate) fn keys(file: &Path) -> anyhow::Result<Keys> {
    let keys = text(file, SIZE_MAX, "--credentials FILE")
        .and_then(|text| Keys::of_file(&text, profile().as_deref(), format!("of file `{}`", file.display())));
    keys.with_context(|| format!("failed to read credentials `{}`", file.display()))
}

/// Returns the account that the aws CLI would use.
#[expect(clippy::disallowed_methods, reason = "this variable belongs to the aws CLI")]
fn profile() -> Option<String> {
    std::env::var("AWS_PROFILE").ok().filter(|name| !name.is_empty())
}

/// Returns the keys of the environment, under the names that the operator's Secrets use: nobody said whose they are.
#[expect(clippy::disallowed_methods, reason = "secrets come from the environment or files, never from arguments")]
pub(crate) fn keys_of_environment() -> Option<Keys> {
    Keys::named(|name| std::env::var(name).ok(), "of the environment")
}

/// Returns the keys of the environment under the names that a MinIO server gives those of its administrator.
#[expect(clippy::disallowed_methods, reason = "secrets come from the environment or files, never from arguments")]
pub(crate) fn keys_of_minio() -> Option<Keys> {
    let own = |name: &str| match name {
        "AWS_ACCESS_KEY_ID" => std::env::var("MINIO_ROOT_USER").ok(),
        "AWS_SECRET_ACCESS_KEY" => std::env::var("MINIO_ROOT_PASSWORD").ok(),
        _ => None,
    };
    Keys::named(own, "of the environment")
}

/// Reads the certificates of `--ca-file`.
///
/// # Errors
/// As [`read`].
pub(crate) fn certificates(file: Option<&Path>) -> anyhow::Result<Option<Vec<u8>>> {
    let read = |file: &Path| {
        read(file, SIZE_MAX, "--ca-file FILE").with_context(|| format!("failed to read CA `{}`", file.display()))
    };
    file.map(read).transpose()
}

/// Returns the bytes of a key of a Secret.
pub(crate) fn of_secret(secret: &Value, key: &str) -> Option<Vec<u8>> {
    base64::engine::general_purpose::STANDARD.decode(secret["data"][key].as_str()?).ok()
}

/// Refuses a folder in which something lies already.
pub(crate) fn check_unused(folder: &Path, hint: &str) -> Result<(), Failure> {
    if folder.exists() && !folder.is_dir() {
        return Err(refused("it is not a folder").hint(hint));
    }
    if std::fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(refused("the folder is not empty").hint(hint));
    }
    Ok(())
}
