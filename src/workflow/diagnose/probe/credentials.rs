//! Assigns the keys of `--credentials` and of the environment to the storages of a cluster.

use std::path::Path;

use leeward_core::model::backup::{BackupSpec, Storage};

use crate::state::files;
use crate::workflow::diagnose::ProbeOptions;
use crate::workflow::shared::integrity::{StorageKeys, StorageSecrets};

pub(super) const NO_KEY: &str = "no key was given";

/// Returns the keys for the probes. They read no Secret beyond `secrets`.
pub(in crate::workflow::diagnose) fn load_keys(
    spec: &BackupSpec,
    secrets: &StorageSecrets,
    options: &ProbeOptions,
    failing_storage: Option<&str>,
) -> anyhow::Result<StorageKeys> {
    let mut named = Vec::new();
    for storage in spec.storages.values() {
        if let Some(file) = find_file(options, Some(&storage.name)) {
            named.push((storage, files::read_keys(file)?));
        }
    }

    let failing = failing_storage.and_then(|name| spec.storages.get(name));
    let storages = spec.storages.values();
    let keys = StorageKeys::new(false, options.timeout)
        .with_files(find_file(options, None), options.ca_file.as_deref())?
        .only_for(storages.filter(|storage| gets_default_keys(spec, storage, failing)));
    Ok(keys.with_storage_keys(named).with_secrets(secrets.clone()))
}

/// Returns the `--credentials` file for `storage`. `None` selects the file that names no storage.
pub(super) fn find_file<'a>(options: &'a ProbeOptions, storage: Option<&str>) -> Option<&'a Path> {
    let mut files = options.credentials.iter();
    Some(&files.find(|file| file.storage.as_deref() == storage)?.path)
}

/// Keys that name no storage apply to the failing one and to those that share its Secret. If the
/// failing storage is unknown, they apply only if all S3 storages share one Secret.
fn gets_default_keys(spec: &BackupSpec, storage: &Storage, failing: Option<&Storage>) -> bool {
    let secret = storage.credentials_secret();
    if let Some(failing) = failing {
        return failing.name == storage.name
            || (secret.is_some() && failing.credentials_secret() == secret);
    }

    spec.storages
        .values()
        .filter(|other| other.kind() == "s3")
        .all(|other| other.credentials_secret() == secret)
}
