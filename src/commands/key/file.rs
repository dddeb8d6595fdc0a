//! The file of `--credentials`: the new key, and the old access keys that it replaces. Written before the storage has the key, so
//! that no key is ever lost; for its owner alone, and never where Git could take it up.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::civil::Date;
use secrecy::{ExposeSecret as _, SecretString};

use crate::failure::{outside, refused};
use crate::git::Repository;
use crate::model::shell::quoted;
use crate::s3::Keys;
use crate::workflow::files::{self, text};

/// The name of an old access key.
pub(super) const OLD: &str = "OLD_ACCESS_KEY_ID";
/// The name of the day on which the key ends.
const EXPIRES: &str = "KEY_EXPIRES";
/// How the access keys start that leeward makes up.
const OURS: &str = "leeward";
/// The largest file.
const SIZE_MAX: u64 = 4 << 20;

/// Reads the new key; `None` if there is no file or only an empty one, as a run leaves that was killed.
///
/// # Errors
/// Refuses a file without a key.
pub(super) fn read(file: &Path) -> anyhow::Result<Option<Keys>> {
    match file.symlink_metadata() {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Ok(found) if found.is_file() && found.len() == 0 => Ok(None),
        _ => files::keys(file).map(Some),
    }
}

/// Appends old access keys to a file of `NAME=VALUE` lines.
///
/// # Errors
/// Fails if the file cannot be written.
pub(super) fn append_old(file: &Path, old: &[&SecretString]) -> std::io::Result<()> {
    let separator = if std::fs::read(file)?.ends_with(b"\n") { "" } else { "\n" };
    let lines: Vec<String> = old.iter().map(|key| format!("{OLD}={}\n", key.expose_secret())).collect();

    let mut opened = OpenOptions::new().append(true).open(file)?;
    opened.write_all(format!("{separator}{}", lines.concat()).as_bytes())?;
    opened.sync_all()
}

/// Returns the old access keys of a regular file. A pipe cannot be read twice.
pub(super) fn recorded_old(file: &Path) -> Vec<SecretString> {
    if file.is_file() { old(file).unwrap_or_default() } else { Vec::new() }
}

/// Returns whether leeward made a key up.
pub(super) fn is_ours(keys: &Keys) -> bool {
    keys.access.expose_secret().starts_with(OURS)
}

/// Returns the day on which the key ends, if leeward wrote one.
pub(super) fn expires(file: &Path) -> Option<Date> {
    let text = file.is_file().then(|| std::fs::read_to_string(file))?.ok()?;
    text.lines().find_map(|line| line.strip_prefix(EXPIRES)?.strip_prefix('=')?.parse().ok())
}

/// Returns the old access keys that the file names.
///
/// # Errors
/// Refuses a file that names none.
pub(super) fn old(file: &Path) -> anyhow::Result<Vec<SecretString>> {
    let text = text(file, SIZE_MAX, "--credentials FILE");
    let text = text.with_context(|| format!("failed to read credentials `{}`", file.display()))?;
    let value = |line: &str| {
        let line = line.trim();
        let value = line.strip_prefix("export ").unwrap_or(line).trim_start().strip_prefix(OLD)?.strip_prefix('=')?;
        // Behind a space stands a comment.
        let value = value.split_whitespace().next()?.trim_matches(['"', '\'']);
        Some(value).filter(|value| !value.is_empty()).map(SecretString::from)
    };
    let old: Vec<SecretString> = text.lines().filter_map(value).collect();
    if old.is_empty() {
        let fact = format!("`{}` does not say which key is the old one", file.display());
        return Err(refused(fact).hint(format!("write {OLD}=… into {}", quoted(&file.to_string_lossy()))).into());
    }
    Ok(old)
}

/// Makes up a key and writes it to a new file, with the access keys that it replaces and the day on which it ends.
///
/// # Errors
/// Refuses a file that Git could take up; fails where it cannot be written.
pub(super) fn write(file: &Path, old: &[SecretString], expires: Option<Date>) -> anyhow::Result<Keys> {
    if let Some(top) = Repository::taking(file) {
        let name = file.file_name().unwrap_or_default();
        let beside = top.parent().unwrap_or(&top).join(name);
        let fact = format!("`{}` lies in a Git work tree, where its key could be committed", file.display());
        return Err(refused(fact).hint(format!("--credentials {}", quoted(&beside.to_string_lossy()))).into());
    }
    let mut random = [0; 38];
    getrandom::fill(&mut random).map_err(|error| outside(format!("no random bytes: {error}")))?;
    let (name, secret) = random.split_at(8);
    let name = name.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat();
    // MinIO takes access keys of 20 characters, and secret keys of 40.
    let access = format!("{OURS}{}", &name[..13]);
    let secret = URL_SAFE_NO_PAD.encode(secret);
    let old = old.iter().map(|key| format!("{OLD}={}\n", key.expose_secret())).collect::<Vec<_>>().concat();
    let expires = expires.map(|day| format!("{EXPIRES}={day}\n")).unwrap_or_default();
    let text = format!("AWS_ACCESS_KEY_ID={access}\nAWS_SECRET_ACCESS_KEY={secret}\n{old}{expires}");
    let written = || {
        if file.symlink_metadata().is_ok_and(|found| found.is_file() && found.len() == 0) {
            std::fs::remove_file(file)?;
        }
        let mut opened = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file)?;
        opened
            .write_all(text.as_bytes())
            .and_then(|()| opened.sync_all())
            .inspect_err(|_| drop(std::fs::remove_file(file)))
    };
    written().with_context(|| format!("failed to write `{}`", file.display()))?;
    Keys::of_file(&text, None, format!("of file `{}`", file.display())).map_err(Into::into)
}
