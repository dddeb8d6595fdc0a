//! Chooses the backup of a drill, and rewrites its storages for use in the drill namespace.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::DrillCause;
use super::cause::unsupported;
use super::copy::{build_copy, check_volume};
use crate::integrity::RestoreVersions;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::container_options::{Encryption, variables};
use crate::model::drill::{DrillFailure, Fault};
use crate::model::drill_settings::DrillSettings;
use crate::model::json_fields::{items, non_empty};
use crate::model::observed::{BackupObject, ClusterState};
use crate::model::raw_url::RawUrl;
use crate::model::version::Version;
use crate::render::copy::RestoreOptions;

/// From this `crVersion` on, a restore resets the system passwords to those of the copy.
const RESETS_PASSWORDS: u32 = 18;
/// Older operators skip that reset if the Restore replays binlogs.
const RESETS_PASSWORDS_BEFORE_REPLAY: u32 = 20;

/// A cluster and its backup. All Secrets and host names are those of the drill namespace.
#[derive(Debug, Clone)]
pub struct DrillSource {
    pub backup: BackupObject,
    /// Point-in-time recovery is on only if the drill can replay binlogs.
    pub spec: BackupSpec,
    pub versions: RestoreVersions,
    pub copy: Value,
    /// The `containerOptions` of the Restore.
    pub(super) options: Value,
    pub(super) limitations: Vec<String>,
}

impl DrillSource {
    /// Chooses the newest successful Backup on S3. During an incident, that is on the target.
    ///
    /// # Errors
    /// Fails if there is none, or if the cluster cannot be drilled.
    pub fn select(
        cluster: &ClusterState,
        backups: &[BackupObject],
        operator: Option<Version>,
        settings: &DrillSettings,
    ) -> Result<Self, DrillFailure> {
        let versions = RestoreVersions {
            operator,
            cr_version: cluster.version(),
        };
        let minimum_operator = check_versions(versions)?;
        let copy = build_copy(cluster, settings)?;
        let mut spec = cluster
            .backup()
            .map_err(|failure| unsupported(failure.message, "correct `spec.backup`"))?;

        let mut limitations = Vec::new();
        let mut backup = newest_on_s3(backups, &mut limitations)?.clone();
        if spec.pitr.enabled && minimum_operator.minor < RESETS_PASSWORDS_BEFORE_REPLAY {
            spec.pitr.enabled = false;
            limitations.push(match operator {
                Some(version) => format!("no binlogs were replayed, because a drill needs operator 1.20 for that, not {version}"),
                None => "no binlogs were replayed, because the operator is not known to be 1.20 or later; set the cluster's `operatorVersion` in leeward.yaml".to_owned(),
            });
        }

        let mut storage = backup.recorded_storage(&spec);
        if backup.spec["containerOptions"].is_object() {
            storage.value["containerOptions"] = backup.spec["containerOptions"].clone();
        }
        let options = restore_options(&storage, &mut limitations)?;
        for storage in spec.storages.values_mut().chain([&mut storage]) {
            relocate(storage, &cluster.meta.namespace, settings);
        }
        backup.s3 = storage.value["s3"].take();

        Ok(Self {
            backup,
            spec,
            versions,
            copy,
            options,
            limitations,
        })
    }

    /// Returns the Secrets that the team has to supply in the drill namespace.
    pub fn secrets(&self) -> BTreeSet<&str> {
        let binlogs = self.binlog_storage().map(|storage| &storage.value["s3"]);
        let for_storages = binlogs
            .into_iter()
            .chain([&self.backup.s3])
            .flat_map(|s3| [&s3["credentialsSecret"], &s3["caBundle"]["name"]]);
        let for_images = ["pxc", "backup"]
            .into_iter()
            .flat_map(|part| items(&self.copy["spec"][part]["imagePullSecrets"]));
        let for_options = variables(&self.options)
            .map(|variable| &variable["valueFrom"]["secretKeyRef"])
            .filter(|reference| reference["optional"] != true);

        let referenced = for_images
            .chain(for_options)
            .map(|reference| &reference["name"]);
        for_storages
            .chain(referenced)
            .filter_map(non_empty)
            .collect()
    }

    /// Refuses a site that lacks some of [`Self::secrets`], or a suitable `StorageClass`.
    pub fn check_site(
        &self,
        missing_secrets: &[String],
        classes: &[Value],
        settings: &DrillSettings,
    ) -> Result<(), DrillFailure> {
        if missing_secrets.is_empty() {
            return check_volume(&self.copy, classes);
        }

        let remedy = |name: &String| {
            let is_key = name == settings.credentials_secret()
                || settings.endpoint_secrets.values().any(|key| key == name);
            if is_key {
                format!(
                    "`{name}` with a read-only key in `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`"
                )
            } else {
                format!("`{name}` as in the cluster's namespace")
            }
        };
        let remedies: Vec<String> = missing_secrets.iter().map(remedy).collect();
        Err(DrillCause::SecretMissing.failure(
            Fault::Setup,
            format!(
                "namespace `{}` has no Secret `{}`",
                settings.namespace,
                missing_secrets.join("` and no Secret `")
            ),
            format!("create {}", remedies.join(", and ")),
        ))
    }

    pub(super) fn binlog_storage(&self) -> Option<&Storage> {
        self.spec.storages.get(self.spec.active_pitr_storage()?)
    }
}

/// Returns whether a copy with this `crVersion` starts without production's passwords.
pub fn supports_drills(cr_version: Version) -> bool {
    cr_version.minor >= RESETS_PASSWORDS
}

/// Returns the version that the operator has at least.
fn check_versions(versions: RestoreVersions) -> Result<Version, DrillFailure> {
    let Some(cr_version) = versions
        .cr_version
        .filter(|version| supports_drills(*version))
    else {
        return Err(unsupported(
            "a drill needs `crVersion` 1.18 or later, because an older copy would need production's passwords",
            "upgrade the operator and the cluster's `crVersion`",
        ));
    };

    match versions.operator {
        Some(operator) if operator.minor < cr_version.minor => Err(unsupported(
            format!("operator {operator} cannot run a copy with `crVersion` {cr_version}"),
            "upgrade the operator that watches the drill namespace",
        )),
        operator => Ok(operator.unwrap_or(cr_version)),
    }
}

fn newest_on_s3<'a>(
    backups: &'a [BackupObject],
    limitations: &mut Vec<String>,
) -> Result<&'a BackupObject, DrillFailure> {
    let mut successful: Vec<&BackupObject> = backups
        .iter()
        .filter(|backup| backup.is_restorable())
        .collect();
    successful.sort_by_key(|backup| (backup.ended_at(), &backup.meta.name));

    let Some(newest) = successful.last() else {
        return Err(DrillCause::NoBackup.failure(
            Fault::Backup,
            "the cluster has no successful Backup",
            "take a full backup",
        ));
    };
    let Some(chosen) = successful
        .iter()
        .rfind(|backup| backup.destination.starts_with("s3://"))
    else {
        return Err(unsupported(
            "a drill restores only from S3, and the cluster has no backup there",
            "take a backup on S3",
        ));
    };
    if chosen.meta.name != newest.meta.name {
        limitations.push(format!(
            "the newer backup `{}` was not restored, because it is not on S3",
            newest.meta.name
        ));
    }
    Ok(chosen)
}

/// Returns the storage's options without production's keys, and without text that may be a secret.
fn restore_options(
    storage: &Storage,
    limitations: &mut Vec<String>,
) -> Result<Value, DrillFailure> {
    let mut options = RestoreOptions::for_data(storage);
    if options.needs_secrets() {
        if Encryption::from_options(&storage.value["containerOptions"]) != Encryption::Off {
            return Err(unsupported(
                format!(
                    "the `containerOptions` of storage `{}` may contain the encryption key, and leeward copies no secret",
                    storage.name
                ),
                "take their literal values from a Secret with `secretKeyRef`",
            ));
        }
        options.remove_fill_ins();
        limitations.push(
            "the Restore lacked the `containerOptions` whose values may be secret".to_owned(),
        );
    }
    Ok(json!(options))
}

/// Gives a storage of a cluster in `namespace` the drill's key, and a host name that resolves in
/// any namespace.
fn relocate(storage: &mut Storage, namespace: &str, settings: &DrillSettings) {
    if storage.kind() != "s3" {
        return;
    }
    storage.value["s3"]["credentialsSecret"] = json!(settings.secret_for(storage, namespace));

    let is_short_name = storage.qualified_endpoint(Some(namespace)) != storage.endpoint();
    if let Some(url) = storage
        .string_field("endpointUrl")
        .filter(|_| is_short_name)
    {
        let parts = RawUrl::new(url);
        let authority = parts.authority();
        let port_length = authority
            .find(':')
            .map_or(0, |colon| authority.len() - colon);
        let host_end = parts.without_path().len() - port_length;
        let (until_host, rest) = url.split_at(host_end);
        storage.value["s3"]["endpointUrl"] = json!(format!("{until_host}.{namespace}.svc{rest}"));
    }
}
