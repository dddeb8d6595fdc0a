//! Writes the manifests of `--restore-manifest` for the backups below a URL.
//!
//! The locations in a manifest are those that were checked. The other settings come from the flags
//! and from the manifest that the copy script stores beside each copy.

use std::path::PathBuf;

use leeward_adapters::s3::{AddressingStyle, Bucket, S3Location, TlsTrust};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::integrity::ReplayObstacle;
use leeward_core::model::backup::Storage;
use leeward_core::model::live::ErrorReason;
use leeward_core::model::name::{parse_dns_label, parse_object_name};
use leeward_core::render::copy::{
    CopyRestore, RestoreOptions, RestoreSource, STORED_MANIFEST_SUFFIX, StoredSettings, fill_in,
    render_copy_restore, render_gap_condition, render_pitr_section,
};
use leeward_core::render::restore::comment_out_later_documents;
use leeward_core::report::{BackupVerificationReport, VerifiedBackup};
use leeward_core::suggestion::{Flag, Hint, placeholder};
use serde_json::{Value, json};

use crate::workflow::shared::output_files::{self, OutputKind};

const MAX_STORED_MANIFEST_BYTES: usize = 1 << 20;

pub(crate) struct RestoreRequest {
    pub(crate) file: PathBuf,
    pub(crate) credentials_secret: Option<String>,
}

pub(super) struct RestoreWriter<'a> {
    pub(super) request: &'a RestoreRequest,
    /// The value of `--cluster`.
    pub(super) selector: Option<&'a str>,
    /// The bucket with the backups.
    pub(super) bucket: &'a Bucket,
    pub(super) backups: &'a S3Location,
    pub(super) binlogs: &'a S3Location,
    /// Whether the binlogs were read with other keys than the backups, as on another server.
    pub(super) binlogs_have_own_keys: bool,
}

impl RestoreRequest {
    /// Refuses wrong flags before a long check.
    pub(super) fn validate(&self) -> anyhow::Result<()> {
        if let Some(name) = &self.credentials_secret {
            parse_object_name("Secret", name)?;
        }
        output_files::ensure_writable(None, Some(&self.file))
    }
}

impl RestoreWriter<'_> {
    /// Writes a restore for each complete backup, the best one first. Returns notes for the user.
    ///
    /// # Errors
    /// Refuses backups of several clusters, and a cluster whose namespace is unknown.
    pub(super) fn write(&self, report: &BackupVerificationReport) -> anyhow::Result<Vec<String>> {
        if report.clusters.len() > 1 {
            return Err(several_clusters_error(report, self.backups).into());
        }

        let best = report.clusters.first().and_then(|cluster| cluster.best());
        let mut backups: Vec<&VerifiedBackup> = report
            .backups()
            .filter(|backup| backup.restorability.is_complete())
            .collect();
        backups.reverse();
        backups.sort_by_key(|backup| Some(&backup.name) != best.map(|best| &best.name));

        // Write the file even if there is no restore, so that it does not keep one from an earlier
        // run.
        let mut text =
            "# Restores of the complete backups in a bucket, made by `leeward backups`.\n\
                        # Apply only one restore. The others are commented out.\n"
                .to_owned();
        let mut notes = Vec::new();
        for (index, backup) in backups.iter().enumerate() {
            match self.render(backup, report) {
                Ok(restore) => text.extend(["---\n", &restore]),
                // Only the first restore is applied, so a problem with another one does not block it.
                Err(error) if index > 0 => {
                    notes.push(format!("`{}` has no restore: {error}", backup.name));
                }
                Err(error) => return Err(error),
            }
        }

        let file = &self.request.file;
        output_files::write(
            file,
            OutputKind::Restores,
            &comment_out_later_documents(&text),
        )?;

        let file = file.display();
        notes.push(match backups.first() {
            Some(backup) => format!(
                "`{file}` restores `{}`: read it before you apply it",
                backup.name
            ),
            None => format!("`{file}` has no restore, because no backup is known to be complete"),
        });
        Ok(notes)
    }

    fn render(
        &self,
        backup: &VerifiedBackup,
        report: &BackupVerificationReport,
    ) -> anyhow::Result<String> {
        let result = &backup.restorability;
        let (_, object_prefix) = backup.destination.rsplit_once('/').unwrap_or_default();
        let stored = self.read_stored_settings(backup)?;
        let (namespace, cluster) =
            self.identify_cluster(stored.as_ref(), &report.clusters[0].cluster)?;
        let stored_storage = stored.as_ref().map(|stored| &stored.storage);

        let mut storage = storage_at(self.backups, stored_storage);
        if let Some(name) = &self.request.credentials_secret {
            storage.value["s3"]["credentialsSecret"] = name.as_str().into();
        }

        let mut comments = vec![
            format!("Data: {}", result.data),
            format!("Binlogs: {}", result.describe_pitr()),
        ];
        if result.pitr_source().is_ok() || result.longest_replay().is_some() {
            comments.push(format!(
                "Check the cluster's versions first, which a bucket does not show: {}.",
                ReplayObstacle::ReplaySkipped
            ));
        }
        match stored_storage {
            None => comments.push(
                "If the backup's storage had `containerOptions`, add them to `spec`.".to_owned(),
            ),
            Some(earlier) if earlier.endpoint() != storage.endpoint() => comments.push(format!(
                "The cluster reached this copy at {}. Check that it can reach `endpointUrl`.",
                earlier.endpoint().escape_debug()
            )),
            Some(_) => {}
        }

        if let Some(stored) = stored.as_ref().filter(|stored| !stored.omitted.is_empty()) {
            comments.push(format!(
                "Left out of `containerOptions`, because they select a server or its keys: {}",
                stored.omitted.join(", ").escape_debug()
            ));
        }

        let ending = match result.pitr_source() {
            Ok(binlogs) if !self.binlogs_have_own_keys => {
                render_pitr_section(&RestoreSource::new(&storage, &binlogs.storage))?
            }
            Ok(binlogs) => {
                comments.push(
                    "The binlogs need other keys. Fill in their Secret below `pitr`. The backup's CA has to cover them too."
                        .to_owned(),
                );
                // The Job that replays binlogs has one TLS setting, and only the CA of the backup.
                let mut other_server = storage_at(self.binlogs, None);
                other_server.value["verifyTLS"] = storage.verifies_tls().into();
                if let Some(s3) = other_server.value["s3"].as_object_mut() {
                    s3.remove("caBundle");
                }
                render_pitr_section(&RestoreSource::new(&other_server, &binlogs.storage))?
            }
            Err(_) if result.pitr_refused => render_gap_condition(report.checked_at)?,
            Err(_) => String::new(),
        };

        let manifest = render_copy_restore(
            &CopyRestore {
                description: &backup.destination.escape_debug().to_string(),
                comments: &comments,
                namespace: &namespace,
                cluster: &cluster,
                backup: &backup.destination,
                object_prefix,
                source: &RestoreSource::new(&storage, &backup.storage),
                options: &stored.map_or_else(RestoreOptions::default, |stored| stored.options),
            },
            None,
        )?;
        Ok(manifest + &ending)
    }

    /// Returns `None` if the backup is not a copy, or if an earlier release copied it.
    fn read_stored_settings(
        &self,
        backup: &VerifiedBackup,
    ) -> Result<Option<StoredSettings>, Failure> {
        let bucket_url = format!("s3://{}/", self.backups.bucket);
        let path = backup
            .destination
            .strip_prefix(&bucket_url)
            .unwrap_or_default();
        let key = format!("{path}{STORED_MANIFEST_SUFFIX}");

        match self.bucket.read(&key, MAX_STORED_MANIFEST_BYTES) {
            Ok(manifest) => StoredSettings::parse(&manifest).map(Some).ok_or_else(|| {
                refused(format!(
                    "`{}` is not a restore manifest",
                    key.escape_debug()
                ))
            }),
            Err(error) if error.reason == ErrorReason::Absent => Ok(None),
            Err(error) => Err(external(format!(
                "failed to read `{}`: {}",
                key.escape_debug(),
                error.message
            ))),
        }
    }

    /// Returns the namespace and the name of the cluster to restore.
    fn identify_cluster(
        &self,
        stored: Option<&StoredSettings>,
        name_in_bucket: &str,
    ) -> Result<(String, String), Failure> {
        let named = self
            .selector
            .and_then(|selector| selector.rsplit(':').next()?.split_once('/'));
        let recorded = stored.map(|stored| (stored.namespace.as_str(), stored.cluster.as_str()));
        if let (Some(named), Some((namespace, name))) = (named, recorded)
            && named != (namespace, name)
        {
            let recorded = format!("{}/{}", namespace.escape_debug(), name.escape_debug());
            let message = format!(
                "this is a copy of a backup of `{recorded}`, not of the cluster that `--cluster` names"
            );
            return Err(refused(message).hint(Hint::flag(Flag::CLUSTER, recorded)));
        }

        let (namespace, name) = named.or(recorded).ok_or_else(|| {
            refused("a restore manifest needs the namespace of the cluster, which the bucket does not show")
                .hint(Hint::flag(Flag::CLUSTER, placeholder(format!("NAMESPACE/{name_in_bucket}"))))
        })?;

        Ok((
            parse_dns_label("namespace", namespace)?,
            parse_object_name("cluster", name)?,
        ))
    }
}

fn several_clusters_error(report: &BackupVerificationReport, location: &S3Location) -> Failure {
    let names: Vec<&str> = report
        .clusters
        .iter()
        .map(|cluster| cluster.cluster.as_str())
        .collect();
    let hint = if names.iter().all(|name| *name == names[0]) {
        Hint::flag(Flag::URL, placeholder(format!("{}/FOLDER", location.url())))
    } else {
        Hint::flag(Flag::CLUSTER, names[0])
    };

    let labels: Vec<String> = (report.clusters.iter())
        .map(|cluster| report.label(cluster))
        .collect();
    refused(format!(
        "a restore manifest is for one cluster, but the backups belong to {}: `{}`",
        labels.len(),
        labels.join("`, `")
    ))
    .hint(hint)
}

/// Returns a storage on the server of `location`. Settings that a URL lacks come from `stored`, or
/// are left for the user to fill in.
fn storage_at(location: &S3Location, stored: Option<&Storage>) -> Storage {
    let mut s3 = match stored {
        Some(storage) => storage.value["s3"].clone(),
        None => json!({"credentialsSecret": fill_in("the Secret with the keys of this bucket")}),
    };

    s3["region"] = location.region.as_str().into();
    s3["endpointUrl"] = match location.style {
        AddressingStyle::Path | AddressingStyle::ForcedPath => location.endpoint.url().into(),
        AddressingStyle::Host => Value::Null,
    };
    let verifies_tls = location.trust != TlsTrust::Any && stored.is_none_or(Storage::verifies_tls);
    if verifies_tls && matches!(location.trust, TlsTrust::Bundle(_)) && stored.is_none() {
        s3["caBundle"] = json!({"name": fill_in("the Secret with the CA"), "key": "ca.crt"});
    }

    Storage {
        name: String::new(),
        value: json!({"type": "s3", "verifyTLS": verifies_tls, "s3": s3}),
    }
}
