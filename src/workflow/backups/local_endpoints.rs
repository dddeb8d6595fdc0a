//! The addresses at which this machine reaches storage servers, for `--copy-to --copy-endpoint`.
//!
//! They apply to rclone and to leeward's check of the sources. Restore manifests keep the addresses
//! that pods use.

use std::collections::{BTreeMap, BTreeSet};

use leeward_core::backups::RetainedBackup;
use leeward_core::failure::{Failure, usage};
use leeward_core::model::backup::{BackupSpec, Storage};
use leeward_core::model::location::{Endpoint, canonical_endpoint};
use leeward_core::model::raw_url::RawUrl;
use leeward_core::render::copy::{CopyScript, RcloneRemote};
use leeward_core::suggestion::{Flag, Hint, placeholder};
use serde_json::Value;

/// The local address for each server, which is `host:port` as pods see it.
pub(super) struct LocalEndpoints(BTreeMap<String, Endpoint>);

impl LocalEndpoints {
    /// Parses values of the form `[STORAGE=]URL`.
    ///
    /// # Errors
    /// Refuses an address that belongs to no server of the copy, or could belong to several.
    pub(super) fn parse(
        values: &[String],
        target_name: &str,
        script: &CopyScript,
        spec: &BackupSpec,
        retained: &[RetainedBackup],
    ) -> Result<Self, Failure> {
        let invalid = |message: String| {
            usage(message).hint(Hint::flag(
                Flag::COPY_ENDPOINT,
                placeholder("STORAGE=http://HOST:PORT"),
            ))
        };
        let (target, sources) = script.remotes.split_first().expect("a copy has a target");
        let sources: BTreeSet<String> = sources.iter().map(server_of).collect();
        let find_servers = |name: Option<&str>| -> BTreeSet<String> {
            let Some(name) = name else {
                return sources.clone();
            };
            if name == target_name {
                return [server_of(target)].into();
            }
            let backups = retained.iter().map(|entry| &entry.backup);
            let recorded = (backups.filter(|backup| backup.storage == name))
                .map(|backup| backup.recorded_storage(spec).endpoint());
            (spec.storages.get(name).map(Storage::endpoint).into_iter())
                .chain(recorded)
                .filter(|server| sources.contains(server))
                .collect()
        };

        let mut endpoints = BTreeMap::new();
        for value in values {
            let (name, url) = match value.split_once('=') {
                Some((name, url)) if !name.contains(':') => (Some(name), url),
                _ => (None, value.as_str()),
            };
            // The value is not quoted, because it may contain a password.
            let endpoint = Endpoint::parse(url).map_err(|_| {
                invalid(
                    "`--copy-endpoint` takes `http[s]://HOST[:PORT]`, without a path or a user"
                        .to_owned(),
                )
            })?;

            let server = match Vec::from_iter(find_servers(name)).as_slice() {
                [only] => only.clone(),
                [] => {
                    let name = name.unwrap_or_default().escape_debug();
                    return Err(invalid(format!("the copy uses no storage `{name}`")));
                }
                several => {
                    return Err(invalid(format!(
                        "`--copy-endpoint` could stand for `{}`",
                        several.join("` or `")
                    )));
                }
            };
            if endpoints.insert(server.clone(), endpoint).is_some() {
                return Err(invalid(format!(
                    "`--copy-endpoint` has two addresses for `{server}`"
                )));
            }
        }
        Ok(Self(endpoints))
    }

    /// Returns the names of the remotes that have got a local address.
    pub(super) fn apply_to_script(&self, script: &mut CopyScript) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for remote in &mut script.remotes {
            if let Some(local) = self.0.get(&server_of(remote)) {
                local.url().clone_into(&mut remote.endpoint);
                // This provider keeps the bucket out of the host name.
                remote.provider = "Other";
                names.insert(remote.name.clone());
            }
        }
        names
    }

    /// Returns copies of the storages and Backups that have the local addresses.
    pub(super) fn apply_to_objects(
        &self,
        spec: &BackupSpec,
        retained: &[RetainedBackup],
    ) -> (BackupSpec, Vec<RetainedBackup>) {
        let (mut spec, mut retained) = (spec.clone(), retained.to_vec());
        for storage in spec.storages.values_mut() {
            if let Some(local) = self.0.get(&storage.endpoint()) {
                replace_server(&mut storage.value["s3"], local);
            }
        }
        for RetainedBackup { backup, .. } in &mut retained {
            if let Some(local) = backup.endpoint().and_then(|server| self.0.get(&server)) {
                replace_server(&mut backup.s3, local);
            }
        }
        (spec, retained)
    }
}

fn server_of(remote: &RcloneRemote) -> String {
    canonical_endpoint(&remote.endpoint)
}

/// Replaces scheme, host and port of `endpointUrl`. Its path can name the bucket, so it stays.
fn replace_server(s3: &mut Value, local: &Endpoint) {
    let url = s3["endpointUrl"].as_str().unwrap_or_default();
    let path = RawUrl::new(url).path();
    let url = format!("{}{path}", local.url());
    if let Some(fields) = s3.as_object_mut() {
        fields.insert("endpointUrl".to_owned(), url.into());
    }
}
