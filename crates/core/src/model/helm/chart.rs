//! A model of Percona's chart `pxc-db`: predicts the name, the version and the backup settings of
//! the cluster object from the merged values.

use serde_json::{Map, Value, json};

use super::values::{apply_defaults, is_truthy};
use super::version::{app_version, chart};
use crate::failure::{Failure, refused};
use crate::model::object::{PXC_GROUP, PXC_KIND};
use crate::model::version::Version;

pub(crate) const CHART_NAME: &str = "pxc-db";

/// The chart cuts the name of the cluster to this length.
const MAX_NAME_LENGTH: usize = 21;

/// The fields of `backup` that the chart copies unless they are empty, and the first chart version
/// that does so. It drops every field that it does not know.
const OPTIONAL_FIELDS: [(&str, Version); 10] = [
    ("imagePullSecrets", chart(9, 0)),
    ("serviceAccountName", chart(10, 0)),
    ("imagePullPolicy", chart(10, 2)),
    ("backoffLimit", chart(11, 0)),
    ("allowParallel", chart(13, 0)),
    ("activeDeadlineSeconds", chart(16, 0)),
    ("startingDeadlineSeconds", chart(17, 0)),
    ("suspendedDeadlineSeconds", chart(17, 0)),
    ("ttlSecondsAfterFinished", chart(19, 0)),
    ("runningDeadlineSeconds", chart(19, 0)),
];

/// The fields of `pitr` that the chart copies while point-in-time recovery (PITR) is on.
const PITR_FIELDS: [(&str, Version); 4] = [
    ("storageName", chart(9, 0)),
    ("timeBetweenUploads", chart(9, 0)),
    ("resources", chart(10, 2)),
    ("timeoutSeconds", chart(14, 0)),
];

const DEFAULT_DATA_VOLUME_SIZE: &str = "8Gi";
const DEFAULT_PITR_STORAGE: &str = "s3-us-west-binlogs";

/// The fields of `s3` with which the values themselves hold a key.
const KEY_FIELDS: [&str; 2] = ["credentialsAccessKey", "credentialsSecretKey"];

/// One use of the chart.
#[derive(Debug, Clone, Copy)]
pub struct Chart<'a> {
    /// The name of the release.
    pub release: &'a str,
    /// The `alias` of the dependency, if an umbrella chart gives one.
    pub alias: Option<&'a str>,
    pub version: Version,
}

/// The result of rendering the chart.
#[derive(Debug, Clone, PartialEq)]
pub struct Prediction {
    /// The cluster object, without a namespace and with only the fields that leeward reads.
    pub manifest: Value,
    /// `spec.backup` of `manifest`, plus the PITR settings that the chart omits while PITR is off.
    pub backup_settings: Value,
    /// The storages whose keys are in the values. The chart creates a Secret for each.
    pub storages_with_keys: Vec<String>,
}

/// Returns the kind of volume that replaces the claim for the database's data.
pub(crate) fn local_volume(values: &Value) -> Option<&'static str> {
    let persistence = &values["pxc"]["persistence"];
    if persistence["enabled"] == false {
        return Some("emptyDir");
    }
    persistence.get("hostPath").map(|_| "hostPath")
}

/// Returns the size of the claim for the database's data, unless `values` turn the claim off.
pub(crate) fn data_volume_size(values: &Value) -> Option<String> {
    if local_volume(values).is_some() {
        return None;
    }
    let size = values["pxc"]["persistence"]
        .get("size")
        .map_or(Some(DEFAULT_DATA_VOLUME_SIZE), Value::as_str);
    size.map(str::to_owned)
}

impl Chart<'_> {
    /// Predicts the cluster object. `values` are the user's merged values for this chart.
    ///
    /// Fails if the real chart would fail on the backup values.
    pub fn render(&self, values: &Value) -> Result<Prediction, Failure> {
        let name = self.cluster_name(values);
        let backup = self.backup_values(values);

        let mut spec = self.database_settings(values);
        let mut backup_settings = Value::Null;
        let mut storages_with_keys = Vec::new();
        if is_truthy(&backup["enabled"]) {
            backup_settings = self.render_backup(&backup);
            storages_with_keys = self.replace_keys(&mut backup_settings["storages"], &name)?;

            spec["backup"] = backup_settings.clone();
            if !is_truthy(&backup["pitr"]["enabled"]) {
                spec["backup"]["pitr"] = json!({"enabled": false});
            }
        }

        Ok(Prediction {
            manifest: json!({
                "apiVersion": format!("{PXC_GROUP}/v1"),
                "kind": PXC_KIND,
                "metadata": {"name": name},
                "spec": spec,
            }),
            backup_settings,
            storages_with_keys,
        })
    }

    /// Returns the name of the cluster object.
    pub(crate) fn cluster_name(&self, values: &Value) -> String {
        let text = |key: &str| values[key].as_str().filter(|text| !text.is_empty());
        let chart_name = text("nameOverride").or(self.alias).unwrap_or(CHART_NAME);

        let full_name = match text("fullnameOverride") {
            Some(name) => name.to_owned(),
            None if self.release.contains(chart_name) => self.release.to_owned(),
            None => format!("{}-{chart_name}", self.release),
        };
        let name: String = full_name.chars().take(MAX_NAME_LENGTH).collect();
        name.strip_suffix('-').unwrap_or(&name).to_owned()
    }

    /// Returns the value `backup` with the chart's defaults filled in.
    pub(crate) fn backup_values(&self, values: &Value) -> Value {
        let mut merged = json!({});
        if let Some(backup) = values.get("backup") {
            merged["backup"] = backup.clone();
        }

        apply_defaults(&mut merged, &json!({"backup": self.default_backup()}));
        merged["backup"].take()
    }

    fn default_backup(&self) -> Value {
        let mut defaults = json!({
            "enabled": true,
            "pitr": {
                "enabled": false,
                "storageName": DEFAULT_PITR_STORAGE,
                "timeBetweenUploads": 60,
                "timeoutSeconds": 60,
                "resources": {"requests": {}, "limits": {}},
            },
            "storages": {},
            "schedule": [],
        });

        if self.version < chart(13, 0) {
            let claim = json!({
                "accessModes": ["ReadWriteOnce"],
                "resources": {"requests": {"storage": "6Gi"}},
            });
            defaults["storages"]["fs-pvc"] =
                json!({"type": "filesystem", "volume": {"persistentVolumeClaim": claim}});
            defaults["schedule"] = json!([
                {"name": "daily-backup", "schedule": "0 0 * * *", "keep": 5, "storageName": "fs-pvc"},
            ]);
        } else if let Some((repository, tag)) = self.default_image() {
            defaults["image"] = json!({"repository": repository, "tag": tag});
        }
        defaults
    }

    /// Returns the repository and the tag of the backup image, if leeward knows them.
    fn default_image(&self) -> Option<(&'static str, String)> {
        let operator = "percona/percona-xtradb-cluster-operator";
        let xtrabackup = "percona/percona-xtrabackup";
        let app_version = app_version(self.version);

        Some(match self.version.minor {
            13 => (operator, format!("{app_version}-pxc8.0-backup-pxb8.0.32")),
            15 => (operator, "1.15.0-pxc8.0-backup-pxb8.0.35".to_owned()),
            14 | 16 | 17 => (operator, format!("{app_version}-pxc8.0-backup-pxb8.0.35")),
            18 => (xtrabackup, "8.0.35-33.1".to_owned()),
            19 | 20 => (xtrabackup, "8.4.0-5.1".to_owned()),
            _ => return None,
        })
    }

    /// Returns the default database image, with only the series as its tag, unless `values` set a tag.
    pub(crate) fn default_server_image(&self, values: &Value) -> Option<&'static str> {
        if !values["pxc"]["image"]["tag"].is_null() {
            return None;
        }
        match self.version.minor {
            9..=18 => Some("percona/percona-xtradb-cluster:8.0"),
            19 | 20 => Some("percona/percona-xtradb-cluster:8.4"),
            _ => None,
        }
    }

    /// Returns the fields of `spec`, other than `backup`, that a recovery depends on.
    fn database_settings(&self, values: &Value) -> Value {
        let mut spec = json!({"crVersion": app_version(self.version).to_string()});
        if self.version >= chart(19, 0) && is_truthy(&values["crVersion"]) {
            spec["crVersion"] = values["crVersion"].clone();
        }

        if values["pause"] == true || values["pause"] == "true" {
            spec["pause"] = Value::Bool(true);
        }
        if let Some(image) = values["initContainer"]["image"].as_str() {
            spec["initContainer"]["image"] = image.into();
        }
        if let Some(tag) = values["pxc"]["image"]["tag"].as_str() {
            let repository = values["pxc"]["image"]["repository"].as_str();
            let repository = repository.unwrap_or("percona/percona-xtradb-cluster");
            spec["pxc"]["image"] = format!("{repository}:{tag}").into();
        }
        if let Some(configuration) = values["pxc"]["configuration"].as_str() {
            spec["pxc"]["configuration"] = configuration.into();
        }
        spec
    }

    fn render_backup(&self, values: &Value) -> Value {
        let mut backup = json!({
            "pitr": self.render_pitr(values),
            "storages": values["storages"].as_object().cloned().unwrap_or_default(),
            "schedule": values["schedule"],
        });

        let image = &values["image"];
        if let (Some(repository), Some(tag)) = (image["repository"].as_str(), image["tag"].as_str())
        {
            backup["image"] = format!("{repository}:{tag}").into();
        } else if self.version < chart(13, 0) && is_truthy(image) {
            backup["image"] = image.clone();
        }

        for (field, first_version) in OPTIONAL_FIELDS {
            let keeps_false = field == "allowParallel" && self.version >= chart(16, 0);
            let is_set = is_truthy(&values[field]) || (keeps_false && !values[field].is_null());
            if is_set && self.version >= first_version {
                backup[field] = values[field].clone();
            }
        }
        backup
    }

    /// Returns `pitr` with all the settings that it has while it is on.
    fn render_pitr(&self, backup: &Value) -> Value {
        let values = &backup["pitr"];
        let is_enabled = is_truthy(&values["enabled"]);

        let mut pitr = Map::from_iter([("enabled".to_owned(), Value::Bool(is_enabled))]);
        for (field, first_version) in PITR_FIELDS {
            if self.version >= first_version && !values[field].is_null() {
                pitr.insert(field.to_owned(), values[field].clone());
            }
        }

        // The chart's default `storageName` is only an example unless a storage has that name.
        // Leave such an example out while PITR is off.
        let is_example = values["storageName"] == DEFAULT_PITR_STORAGE
            && backup["storages"].get(DEFAULT_PITR_STORAGE).is_none();
        if is_example && !is_enabled {
            pitr.remove("storageName");
        }
        Value::Object(pitr)
    }

    /// Replaces each key in `storages` with the name of the Secret that the chart creates for it.
    /// Returns the names of these storages.
    fn replace_keys(&self, storages: &mut Value, cluster: &str) -> Result<Vec<String>, Failure> {
        let mut replaced = Vec::new();

        for (name, storage) in storages.as_object_mut().into_iter().flatten() {
            let cannot_render = |reason: &str| {
                let name = name.escape_debug();
                refused(format!(
                    "the chart cannot render storage `{name}`: {reason}"
                ))
            };
            if !storage.is_object() {
                return Err(cannot_render("it is not a mapping"));
            }

            let is_s3 = storage["type"] == "s3";
            let Some(s3) = storage.get_mut("s3").and_then(Value::as_object_mut) else {
                continue;
            };
            if !is_s3 || !KEY_FIELDS.iter().all(|field| s3.contains_key(*field)) {
                continue;
            }

            if s3.contains_key("credentialsSecret") {
                return Err(cannot_render("it has both a key and `credentialsSecret`"));
            }
            if (chart(13, 2)..=chart(13, 4)).contains(&self.version) {
                return Err(cannot_render("this version fails on a key in the values"));
            }

            s3.retain(|field, _| !KEY_FIELDS.contains(&field.as_str()));
            let secret = format!("{cluster}-s3-{name}");
            s3.insert("credentialsSecret".to_owned(), secret.into());
            replaced.push(name.clone());
        }

        Ok(replaced)
    }
}
