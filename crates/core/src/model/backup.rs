//! The `spec.backup` block of a cluster: storages, schedules and point-in-time recovery (PITR).
//!
//! Each part also keeps its raw JSON in `value`, so copying it preserves the fields that leeward
//! does not model.

use std::collections::BTreeMap;

use jiff::civil::Date;
use jiff::{SignedDuration, Timestamp};
use serde::Serialize;
use serde_json::Value;

use super::location::{canonical_endpoint, canonical_endpoint_in_region};
use super::placeholder::{has_placeholder, split_first_folder};
use super::raw_url::RawUrl;
use super::storage_annotation::EXPIRY_ANNOTATION;
use super::substitution::{has_ciphertext, has_variable_or_placeholder};
use crate::failure::{Failure, refused};
use crate::model::json_fields::non_empty;

/// How long a binlog collector may take to start.
pub(crate) const COLLECTOR_GRACE_PERIOD: SignedDuration = SignedDuration::from_mins(5);
/// The operator's default for `pitr.timeBetweenUploads`.
const DEFAULT_UPLOAD_INTERVAL: SignedDuration = SignedDuration::from_mins(1);

/// A parsed `spec.backup`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct BackupSpec {
    /// The raw block.
    pub value: Value,
    pub storages: BTreeMap<String, Storage>,
    pub schedules: Vec<Schedule>,
    pub pitr: PitrSpec,
}

/// An entry of `storages`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Storage {
    pub name: String,
    pub value: Value,
}

/// An entry of `schedule`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Schedule {
    /// Retention counts backups by this name, on whichever storage they are
    /// (docs/internals/operator.md 5, "retention trap").
    pub name: String,
    /// The cron expression.
    pub cron: String,
    /// `storageName`.
    pub storage: String,
    pub value: Value,
}

/// The `pitr` block. A missing block means that PITR is off.
#[derive(Debug, Clone, PartialEq, Serialize, Default)]
pub struct PitrSpec {
    /// Whether binlogs are collected.
    pub enabled: bool,
    /// The storage that receives the binlogs.
    pub storage: Option<String>,
    pub value: Value,
}

impl BackupSpec {
    /// Parses `spec.backup`. Fails if a field has a type that the CRD rejects.
    pub fn from_value(value: &Value) -> Result<Self, Failure> {
        Ok(Self {
            value: value.clone(),
            storages: parse_storages(value)?,
            schedules: parse_schedules(value)?,
            pitr: parse_pitr(value)?,
        })
    }

    /// Returns a schedule by name.
    pub fn schedule(&self, name: &str) -> Option<&Schedule> {
        self.schedules.iter().find(|schedule| schedule.name == name)
    }

    /// Returns the schedules that write to a storage.
    pub fn schedules_on<'a>(&'a self, storage: &'a str) -> impl Iterator<Item = &'a Schedule> {
        self.schedules
            .iter()
            .filter(move |schedule| schedule.storage == storage)
    }

    /// Returns whether a schedule or the binlog collector writes to `storage`.
    pub fn uses(&self, storage: &str) -> bool {
        self.schedules_on(storage).next().is_some() || self.active_pitr_storage() == Some(storage)
    }

    /// Returns the storage for binlogs if PITR is enabled.
    pub fn active_pitr_storage(&self) -> Option<&str> {
        if self.pitr.enabled {
            self.pitr.storage.as_deref()
        } else {
            None
        }
    }

    /// Returns whether `storage` receives the binlogs, and no schedule writes to it.
    pub(crate) fn sends_only_binlogs_to(&self, storage: &str) -> bool {
        self.active_pitr_storage() == Some(storage) && self.schedules_on(storage).next().is_none()
    }

    /// Returns these live settings with the binlog storage of `in_git` if they lack one. The Helm
    /// chart omits it while PITR is off.
    #[must_use]
    pub fn with_paused_binlog_storage(mut self, in_git: &Self) -> Self {
        if !self.pitr.enabled && self.pitr.storage.is_none() {
            let storage = in_git.pitr.storage.clone();
            self.pitr.storage = storage.filter(|name| self.storages.contains_key(name));
        }
        self
    }

    /// Returns `allowParallel`, which defaults to true (docs/internals/operator.md 1).
    pub fn allows_parallel(&self) -> bool {
        self.value
            .get("allowParallel")
            .and_then(Value::as_bool)
            .unwrap_or(true)
    }
}

/// Returns the `type` of a schedule or of a Backup's `spec`, unless it is a full backup. Operators up to
/// 1.20 have no such field.
pub(crate) fn unknown_backup_type(fields: &Value) -> Option<&str> {
    fields["type"]
        .as_str()
        .filter(|name| !matches!(*name, "" | "full"))
}

impl Schedule {
    /// Returns the `type` of a schedule that takes no full backups. Its backups may build on the others
    /// of its storage.
    pub(crate) fn unknown_type(&self) -> Option<&str> {
        unknown_backup_type(&self.value)
    }

    /// Returns the most volumes that the schedule's backups take at one time, including the one in
    /// progress. Returns `None` if it deletes none.
    pub(crate) fn max_volumes(&self) -> Option<u128> {
        let (count, deletes_data) = self.retention();
        count
            .filter(|_| deletes_data)
            .map(|count| u128::from(count) + 1)
    }

    /// Returns the number of successful backups to keep (`None` for all), and whether pruning also
    /// deletes their data. `retention` takes precedence over the older `keep`.
    pub fn retention(&self) -> (Option<u64>, bool) {
        let retention = &self.value["retention"];
        let (count, deletes_data) = if retention.is_object() {
            let is_count = retention["type"]
                .as_str()
                .is_none_or(|kind| kind == "count");
            let count = if is_count {
                retention["count"].as_u64()
            } else {
                None
            };
            (
                count,
                retention["deleteFromStorage"].as_bool().unwrap_or(true),
            )
        } else {
            (self.value["keep"].as_u64(), true)
        };

        // A count of zero turns pruning off.
        let count = count.filter(|count| *count > 0);
        (count, deletes_data && count.is_some())
    }

    /// Returns whether retention deletes the data of old backups.
    pub(crate) fn prunes_data(&self) -> bool {
        let (_, deletes_data) = self.retention();
        deletes_data
    }
}

impl PitrSpec {
    /// Returns the time by which a working collector has uploaded the binlog that was open at `time`.
    pub fn upload_deadline(&self, time: Timestamp) -> Timestamp {
        let seconds = self.value["timeBetweenUploads"].as_f64();
        let interval = seconds.and_then(|seconds| SignedDuration::try_from_secs_f64(seconds).ok());
        let wait =
            COLLECTOR_GRACE_PERIOD.saturating_add(interval.unwrap_or(DEFAULT_UPLOAD_INTERVAL));
        time.saturating_add(wait).unwrap_or(time)
    }

    /// Returns whether PITR is enabled with `resources` that set neither a memory request nor a
    /// memory limit. This makes the operator panic, unless `resources` is empty
    /// (docs/internals/operator.md 1).
    pub(crate) fn lacks_memory(&self) -> bool {
        let resource_names: Vec<&str> = ["requests", "limits"]
            .into_iter()
            .filter_map(|section| self.value["resources"][section].as_object())
            .flatten()
            .filter(|(_, amount)| !amount.is_null())
            .map(|(name, _)| name.as_str())
            .collect();

        self.enabled && !resource_names.is_empty() && !resource_names.contains(&"memory")
    }
}

impl Storage {
    /// Returns whether a storage of a live cluster is this storage from Git.
    pub(crate) fn matches_live(&self, live: &Self) -> bool {
        match self.resolved_location() {
            Some(location) => live.location() == Some(location),
            // A volume has no location, and one with a Flux variable cannot be compared.
            None => live.name == self.name,
        }
    }

    /// Returns whether this storage writes to volumes.
    pub fn is_volume(&self) -> bool {
        self.kind() == "filesystem"
    }

    /// Returns whether this storage writes to volumes, and a Backup's `destination` is one.
    pub(crate) fn is_own_volume(&self, destination: &str) -> bool {
        self.is_volume() && destination.starts_with("pvc/")
    }

    /// Returns the storage type: `s3`, `azure`, `filesystem`.
    pub fn kind(&self) -> &str {
        self.value
            .get("type")
            .and_then(Value::as_str)
            .unwrap_or_default()
    }

    /// Returns a non-empty string field of the `s3` or `azure` block.
    pub fn string_field(&self, field: &str) -> Option<&str> {
        self.value
            .get(self.kind())?
            .get(field)?
            .as_str()
            .filter(|text| !text.is_empty())
    }

    /// Returns `endpointUrl` and the `bucket[/prefix]` field, without `s3.prefix`.
    ///
    /// With `forcePathStyle`, a path in the URL replaces `bucket`
    /// (docs/internals/operator.md 12.24): `https://minio/b/c1` gives `https://minio` and `b/c1`.
    pub fn url_and_bucket(&self) -> (Option<&str>, Option<&str>) {
        let url = self.string_field("endpointUrl");
        let bucket = self.string_field(if self.kind() == "azure" {
            "container"
        } else {
            "bucket"
        });
        let is_path_style = self.value.pointer("/s3/forcePathStyle") == Some(&Value::Bool(true));
        let url = match url {
            Some(url) if is_path_style => url,
            _ => return (url, bucket),
        };

        let url = RawUrl::new(url);
        let path = url.path().trim_matches('/');
        (
            Some(url.without_path()),
            if path.is_empty() { bucket } else { Some(path) },
        )
    }

    /// Returns the bucket or container without a prefix.
    pub fn bucket(&self) -> Option<&str> {
        let (_, bucket_path) = self.url_and_bucket();
        let (bucket, _) = split_first_folder(bucket_path?.trim_matches('/'));
        Some(bucket)
    }

    /// Returns the bucket or container, and the prefix. The prefix can be in `bucket`, in `prefix`
    /// or split over both.
    pub fn bucket_and_prefix(&self) -> (String, String) {
        let (bucket, inline_prefix) = self.binlog_folder();
        let parts = [
            inline_prefix.as_str(),
            self.string_field("prefix").unwrap_or_default(),
        ]
        .map(|part| part.trim_matches('/'));
        let prefix: Vec<&str> = parts.into_iter().filter(|part| !part.is_empty()).collect();

        (bucket, prefix.join("/"))
    }

    /// Returns the bucket or container, and the folder to which the collector writes binlogs. The
    /// collector and the recoverer ignore the `prefix` setting (docs/internals/operator.md 12.1).
    pub fn binlog_folder(&self) -> (String, String) {
        let (_, bucket_path) = self.url_and_bucket();
        let bucket_path = bucket_path.unwrap_or_default().trim_matches('/');
        let (bucket, folder) = split_first_folder(bucket_path);
        (bucket.to_owned(), folder.trim_matches('/').to_owned())
    }

    /// Returns the canonical `host:port`, or `type:name` for a storage without a URL. One server
    /// can have several endpoints, and the same endpoint can be another server on each site.
    pub fn endpoint(&self) -> String {
        let (url, _) = self.url_and_bucket();
        match (self.kind(), url) {
            ("s3", url) => canonical_endpoint_in_region(
                url.unwrap_or("https://s3.amazonaws.com"),
                self.string_field("region"),
            ),
            (_, Some(url)) => canonical_endpoint(url),
            (kind, None) => format!("{kind}:{}", self.name),
        }
    }

    /// Returns the address to which this machine connects: [`Self::endpoint`], with a short Service
    /// name completed by the cluster's `namespace`.
    pub fn qualified_endpoint(&self, namespace: Option<&str>) -> String {
        super::service::qualify(&self.endpoint(), namespace)
    }

    /// Returns `endpoint/bucket/prefix` or `endpoint/container/prefix`, or `None` for a volume.
    pub(crate) fn location(&self) -> Option<String> {
        let (bucket, prefix) = self.bucket_and_prefix();
        let slash = if prefix.is_empty() { "" } else { "/" };
        (!bucket.is_empty()).then(|| format!("{}/{bucket}{slash}{prefix}", self.endpoint()))
    }

    /// Like [`Self::location`], for the folder of [`Self::binlog_folder`].
    pub fn binlog_location(&self) -> Option<String> {
        let (bucket, folder) = self.binlog_folder();
        let slash = if folder.is_empty() { "" } else { "/" };
        (!bucket.is_empty()).then(|| format!("{}/{bucket}{slash}{folder}", self.endpoint()))
    }

    /// Returns whether the storage has a bucket, a container or a volume claim.
    pub fn has_location(&self) -> bool {
        match self.kind() {
            "filesystem" => self
                .value
                .pointer("/volume/persistentVolumeClaim")
                .is_some(),
            _ => self.location().is_some(),
        }
    }

    /// Returns [`Self::location`], unless it has ciphertext, a placeholder, or a Flux variable whose
    /// value is not in Git.
    pub(crate) fn resolved_location(&self) -> Option<String> {
        let settings = &self.value[self.kind()];
        let mut fields = ["endpointUrl", "bucket", "container", "prefix"].into_iter();
        let is_encrypted = fields.any(|field| has_ciphertext(&settings[field]));
        self.location()
            .filter(|location| !is_encrypted && !has_variable_or_placeholder(location))
    }

    /// Returns whether `endpointUrl` has a variable, a placeholder, a template expression or
    /// ciphertext, so that it could be any endpoint.
    pub fn has_unresolved_endpoint(&self) -> bool {
        // Search the JSON text, because YAML reads an unquoted `{name}` as a mapping.
        let url = &self.value[self.kind()]["endpointUrl"];
        let text = url.to_string();
        text.contains(['$', '{']) || has_placeholder(&text) || has_ciphertext(url)
    }

    /// Returns the date that `propose --key-expires` has recorded.
    pub fn key_expiry(&self) -> Option<Date> {
        self.value["annotations"][EXPIRY_ANNOTATION]
            .as_str()?
            .parse()
            .ok()
    }

    pub fn credentials_secret(&self) -> Option<&str> {
        self.string_field("credentialsSecret")
    }

    /// Returns whether requests are sent without TLS. The operator does that for a URL without a
    /// scheme too.
    pub fn uses_plain_http(&self) -> bool {
        let url = self.string_field("endpointUrl");
        url.is_some_and(|url| {
            !self.has_unresolved_endpoint() && !url.to_ascii_lowercase().starts_with("https")
        })
    }

    /// Returns whether two storages connect to the same endpoint, with the same protection.
    pub fn has_same_connection(&self, other: &Self) -> bool {
        self.endpoint() == other.endpoint()
            && self.uses_plain_http() == other.uses_plain_http()
            && self.verifies_tls() == other.verifies_tls()
            && self.value["s3"]["caBundle"] == other.value["s3"]["caBundle"]
    }

    /// Returns whether TLS certificates are verified; the operator's default is to verify.
    pub fn verifies_tls(&self) -> bool {
        self.value
            .get("verifyTLS")
            .and_then(Value::as_bool)
            .unwrap_or(true)
    }
}

fn parse_storages(value: &Value) -> Result<BTreeMap<String, Storage>, Failure> {
    let Some(entries) = non_null_field(value, "storages") else {
        return Ok(BTreeMap::new());
    };

    let entries = entries
        .as_object()
        .ok_or_else(|| refused("`storages` of the backup block is not a mapping"))?;
    let storage = |(name, value): (&String, &Value)| {
        (
            name.clone(),
            Storage {
                name: name.clone(),
                value: value.clone(),
            },
        )
    };

    Ok(entries.iter().map(storage).collect())
}

fn parse_schedules(value: &Value) -> Result<Vec<Schedule>, Failure> {
    let Some(entries) = non_null_field(value, "schedule") else {
        return Ok(Vec::new());
    };

    let entries = entries
        .as_array()
        .ok_or_else(|| refused("`schedule` of the backup block is not a list"))?;
    entries
        .iter()
        .enumerate()
        .map(|(index, value)| parse_schedule(index, value))
        .collect()
}

fn parse_schedule(index: usize, value: &Value) -> Result<Schedule, Failure> {
    let required_string = |field: &str| {
        let text = value.get(field).and_then(Value::as_str).map(str::to_owned);
        text.ok_or_else(|| {
            refused(format!(
                "`schedule/{index}/{field}` of the backup block is missing or not a text"
            ))
        })
    };

    Ok(Schedule {
        name: required_string("name")?,
        cron: required_string("schedule")?,
        storage: required_string("storageName")?,
        value: value.clone(),
    })
}

fn parse_pitr(value: &Value) -> Result<PitrSpec, Failure> {
    let Some(value) = non_null_field(value, "pitr") else {
        return Ok(PitrSpec::default());
    };

    let enabled = match value.get("enabled") {
        None | Some(Value::Null) => false,
        Some(Value::Bool(enabled)) => *enabled,
        Some(_) => {
            return Err(refused(
                "`pitr/enabled` of the backup block is not true or false",
            ));
        }
    };

    let storage = non_empty(&value["storageName"]).map(str::to_owned);
    Ok(PitrSpec {
        enabled,
        storage,
        value: value.clone(),
    })
}

fn non_null_field<'a>(value: &'a Value, field: &str) -> Option<&'a Value> {
    value.get(field).filter(|value| !value.is_null())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn all_spellings_of_a_storage_have_the_same_location() {
        let location = |s3: Value| {
            Storage {
                name: "a".to_owned(),
                value: json!({"type": "s3", "s3": s3}),
            }
            .location()
        };
        let minio = "https://minio.a.example";

        for s3 in [
            json!({"endpointUrl": minio, "bucket": "b/c1"}),
            json!({"endpointUrl": "HTTPS://MinIO.a.example:443/", "bucket": "b", "prefix": "c1/"}),
            json!({"endpointUrl": format!("{minio}/b/c1/"), "forcePathStyle": true}),
            json!({"endpointUrl": format!("{minio}/b"), "forcePathStyle": true, "bucket": "ignored", "prefix": "c1"}),
            json!({"endpointUrl": minio, "forcePathStyle": true, "bucket": "b/c1"}),
        ] {
            assert_eq!(
                location(s3.clone()).as_deref(),
                Some("minio.a.example:443/b/c1"),
                "{s3}"
            );
        }

        let amazon = json!({"bucket": "b", "region": "eu-west-1"});
        let mut global = amazon.clone();
        global["endpointUrl"] = json!("https://s3.amazonaws.com");
        assert_eq!(location(amazon), location(global));
        assert_eq!(location(json!({"endpointUrl": minio})), None);
    }

    #[test]
    fn retention_is_read_as_the_operator_reads_it() {
        // `expected` is (backups to keep, whether pruning deletes their data).
        for (value, expected) in [
            (json!({"keep": 3}), (Some(3), true)),
            (
                json!({"keep": 3, "retention": {"type": "count", "count": 5}}),
                (Some(5), true),
            ),
            (
                json!({"retention": {"count": 5, "deleteFromStorage": false}}),
                (Some(5), false),
            ),
            (
                json!({"retention": {"type": "count", "count": 0}}),
                (None, false),
            ),
            (
                json!({"retention": {"type": "age", "count": 4}}),
                (None, false),
            ),
            (json!({}), (None, false)),
        ] {
            let [name, cron, storage] = ["daily", "0 3 * * *", "a"].map(str::to_owned);
            assert_eq!(
                Schedule {
                    name,
                    cron,
                    storage,
                    value: value.clone()
                }
                .retention(),
                expected,
                "{value}"
            );
        }
    }
}
