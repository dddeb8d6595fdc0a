//! Reads the local files that the user names, up to a size limit, and checks output folders.
//!
//! S3 keys come from files or the environment, never from arguments, which other processes can see.

use std::borrow::Cow;
use std::io::{ErrorKind, Read as _};
use std::path::Path;

use anyhow::Context as _;
use base64::Engine as _;
use leeward_adapters::s3::S3Credentials;
use leeward_core::failure::{Failure, refused};
use leeward_core::suggestion::{Flag, Hint, placeholder};
use leeward_kustomize::encoding;
use serde_json::Value;

const MIB: u64 = 1024 * 1024;

/// The size limit for a file with keys or certificates.
const MAX_CREDENTIALS_BYTES: u64 = 4 * MIB;

/// Reads a file of at most `max_bytes`. An error carries `hint`.
pub(crate) fn read(path: &Path, max_bytes: u64, hint: impl Into<Hint>) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    // Read one byte more than allowed, to notice a file that is too large.
    let result =
        std::fs::File::open(path).and_then(|file| file.take(max_bytes + 1).read_to_end(&mut bytes));

    let message = match result {
        Ok(length) if length as u64 <= max_bytes => return Ok(bytes),
        Ok(_) => format!("it has more than {} MiB", max_bytes / MIB),
        Err(error) => match error.kind() {
            ErrorKind::NotFound => "no such file".to_owned(),
            ErrorKind::IsADirectory => "it is a folder".to_owned(),
            _ => error.to_string(),
        },
    };
    Err(refused(message).hint(hint))
}

/// Reads a text file of at most `max_bytes`. An error carries `hint`.
pub(crate) fn read_text(
    path: &Path,
    max_bytes: u64,
    hint: impl Into<Hint>,
) -> Result<String, Failure> {
    let hint: Hint = hint.into();
    decode_text(&read(path, max_bytes, &hint)?, hint)
}

/// Decodes UTF-8, or the UTF-16 that Windows tools write. An error carries `hint`.
pub(crate) fn decode_text(bytes: &[u8], hint: impl Into<Hint>) -> Result<String, Failure> {
    encoding::text(bytes)
        .map(Cow::into_owned)
        .map_err(|reason| refused(format!("it is {reason}")).hint(hint))
}

/// Reads the S3 keys in a `--credentials` file.
pub(crate) fn read_keys(file: &Path) -> anyhow::Result<S3Credentials> {
    read_text(
        file,
        MAX_CREDENTIALS_BYTES,
        Hint::flag(Flag::CREDENTIALS, placeholder("FILE")),
    )
    .and_then(|content| {
        S3Credentials::from_file(
            &content,
            aws_profile().as_deref(),
            format!("of file `{}`", file.display()),
        )
    })
    .with_context(|| format!("failed to read credentials `{}`", file.display()))
}

#[expect(
    clippy::disallowed_methods,
    reason = "this variable belongs to the aws CLI"
)]
fn aws_profile() -> Option<String> {
    std::env::var("AWS_PROFILE")
        .ok()
        .filter(|name| !name.is_empty())
}

/// Reads S3 keys from the `AWS_*` variables. They may belong to an unrelated storage.
#[expect(
    clippy::disallowed_methods,
    reason = "secrets come from the environment or files, never from arguments"
)]
pub(crate) fn keys_from_environment() -> Option<S3Credentials> {
    let keys =
        S3Credentials::from_variables(|name| std::env::var(name).ok(), "of the environment")?;
    Some(S3Credentials {
        is_from_environment: true,
        ..keys
    })
}

/// Reads the administrator's keys from the variables that configure a MinIO server.
#[expect(
    clippy::disallowed_methods,
    reason = "secrets come from the environment or files, never from arguments"
)]
pub(crate) fn minio_root_keys_from_environment() -> Option<S3Credentials> {
    // `from_variables` asks for the AWS names, so translate them.
    let read_variable = |name: &str| match name {
        "AWS_ACCESS_KEY_ID" => std::env::var("MINIO_ROOT_USER").ok(),
        "AWS_SECRET_ACCESS_KEY" => std::env::var("MINIO_ROOT_PASSWORD").ok(),
        _ => None,
    };
    S3Credentials::from_variables(read_variable, "of the environment")
}

/// Reads the PEM certificates of `--ca-file`, if it is set.
pub(crate) fn read_ca_file(file: Option<&Path>) -> anyhow::Result<Option<Vec<u8>>> {
    let Some(file) = file else { return Ok(None) };

    read(
        file,
        MAX_CREDENTIALS_BYTES,
        Hint::flag(Flag::CA_FILE, placeholder("FILE")),
    )
    .map(Some)
    .with_context(|| format!("failed to read CA `{}`", file.display()))
}

/// Decodes one entry in the `data` of a Kubernetes Secret.
pub(crate) fn decode_secret_entry(secret: &Value, entry: &str) -> Option<Vec<u8>> {
    base64::engine::general_purpose::STANDARD
        .decode(secret["data"][entry].as_str()?)
        .ok()
}

/// Checks that an output folder is empty or does not exist yet.
pub(crate) fn check_empty_folder(folder: &Path, hint: impl Into<Hint>) -> Result<(), Failure> {
    if folder.exists() && !folder.is_dir() {
        return Err(refused("it is not a folder").hint(hint));
    }
    if std::fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(refused("the folder is not empty").hint(hint));
    }
    Ok(())
}
