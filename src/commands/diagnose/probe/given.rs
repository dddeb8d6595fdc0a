//! What a run gives its probes beside the places: the marker's name, and keys. Those of a file that `--credentials` names come
//! first, those of the environment last: they may be meant for another storage.

use std::path::Path;

use crate::cli::ProbeArgs;
use crate::s3::Keys;
use crate::workflow::files;

/// Why no right is tried where nobody gave keys.
pub(super) const NO_KEY: &str = "no key was given";

/// The keys of no storage in particular.
pub(super) struct Given {
    /// Those of the file that names none.
    pub(super) file: Option<Keys>,
    /// Those of the environment, which may be meant for something else.
    pub(super) environment: Option<Keys>,
}

impl Given {
    /// Reads the keys of no storage in particular.
    ///
    /// # Errors
    /// Refuses a file without keys.
    pub(super) fn read(args: &ProbeArgs) -> anyhow::Result<Self> {
        let environment = files::keys_of_environment().map(|keys| Keys { is_borrowed: true, ..keys });
        Ok(Self { file: keys(args, None)?, environment })
    }
}

/// Returns the keys of a storage by name, or of none.
///
/// # Errors
/// Refuses a file without keys.
pub(super) fn keys(args: &ProbeArgs, storage: Option<&str>) -> anyhow::Result<Option<Keys>> {
    let of = args.credentials.iter().map(|text| named(text)).find(|(name, _)| *name == storage);
    of.map(|(_, file)| files::keys(Path::new(file))).transpose()
}

/// Returns the storages that `--credentials` names.
pub(super) fn storages(args: &ProbeArgs) -> impl Iterator<Item = &str> {
    args.credentials.iter().filter_map(|text| named(text).0)
}

/// Returns the name of the object that is written, where one is asked for; no two runs write the same.
///
/// # Errors
/// Fails where this machine gives no random bytes.
pub(super) fn marker(args: &ProbeArgs) -> anyhow::Result<Option<String>> {
    if !args.write_probe && !args.as_target {
        return Ok(None);
    }
    let random = getrandom::u64().map_err(|error| anyhow::anyhow!("no random name for the marker: {error}"))?;
    Ok(Some(format!("leeward-probe-{random:016x}")))
}

/// Returns the storage and the file of `[STORAGE=]FILE`; a file whose path has the sign is one.
fn named(text: &str) -> (Option<&str>, &str) {
    match text.split_once('=') {
        Some((storage, file)) if !storage.contains(['/', '.']) && !Path::new(text).exists() => (Some(storage), file),
        _ => (None, text),
    }
}
