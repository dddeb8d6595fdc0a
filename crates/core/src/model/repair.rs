//! The values that `--action repair` gives to settings, and their place in `spec.backup`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::backup::{BackupSpec, Storage};
use super::cause::Cause;
use super::location::{Endpoint, EndpointError, mask_user_info};
use super::setting::{Setting, ValueType};
use super::target::{SecretKeyRef, parse_region};
use crate::failure::{Failure, refused};
use crate::suggestion::{Arguments, Flag, Hint};

/// New values for settings, in the form that their flags take. Every value is valid.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RepairSettings(BTreeMap<Setting, String>);

impl RepairSettings {
    /// Validates a value and adds it. It replaces an earlier value of the same setting.
    pub fn insert(&mut self, setting: Setting, text: &str) -> Result<(), Failure> {
        self.0.insert(setting, parse_value(setting, text)?);
        Ok(())
    }

    /// Returns the settings of an incident, whose values were validated when it was parsed.
    pub fn from_recorded(recorded: &[RepairedSetting]) -> Self {
        let pairs = recorded
            .iter()
            .map(|repaired| (repaired.field, repaired.value.clone()));
        Self(pairs.collect())
    }

    pub fn get(&self, setting: Setting) -> Option<&str> {
        self.0.get(&setting).map(String::as_str)
    }

    pub fn iter(&self) -> impl Iterator<Item = (Setting, &str)> {
        self.0
            .iter()
            .map(|(setting, value)| (*setting, value.as_str()))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether there are settings, and all of them belong to the binlog collector.
    pub fn are_all_of_collector(&self) -> bool {
        !self.is_empty() && self.0.keys().all(|setting| setting.is_of_collector())
    }

    /// Returns whether one of the settings may remove `cause`.
    pub(crate) fn may_fix(&self, cause: Cause) -> bool {
        self.0
            .keys()
            .any(|setting| setting.definition().fixes.contains(&cause))
    }

    /// Returns a copy of a storage with these settings.
    pub fn apply_to(&self, storage: &Storage) -> Storage {
        let mut repaired = storage.clone();
        if storage.has_s3_settings() {
            for (setting, value) in self.iter() {
                setting.write(value, storage, &mut repaired.value);
            }
        }
        repaired
    }

    /// Returns the flags that request these settings.
    pub fn to_flags(&self) -> Arguments {
        self.iter()
            .fold(Arguments::new(), |flags, (setting, value)| {
                flags.flag(setting.flag().0, value)
            })
    }
}

/// A setting that an incident changes, as `incident.yaml` records it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RepairedSetting {
    pub(crate) field: Setting,
    /// The new value, as the setting's flag takes it.
    pub(crate) value: String,
    /// The storages that get the value. Empty for a setting of the binlog collector.
    pub(crate) storages: Vec<String>,
}

impl RepairedSetting {
    /// Fails if the flag of the setting would reject the value.
    pub(super) fn validate(&self) -> Result<(), Failure> {
        parse_value(self.field, &self.value).map(drop)
    }

    /// Writes the value into `block`, the raw form of `spec`. Fields that have it already stay as
    /// they are.
    pub(crate) fn apply(&self, spec: &BackupSpec, block: &mut Value) {
        if self.field.is_of_collector() && !self.field.is_set_in_pitr(spec, &self.value) {
            block["pitr"][self.field.key()] = self.field.to_json(&self.value);
        }

        for storage in self.outdated_storages(spec) {
            let entry = &mut block["storages"][&storage.name];
            self.field.write(&self.value, storage, entry);
        }
    }

    /// Returns whether `spec` has the value wherever this record puts it.
    pub(crate) fn is_in_effect(&self, spec: &BackupSpec) -> bool {
        if self.field.is_of_collector() {
            self.field.is_set_in_pitr(spec, &self.value)
        } else {
            self.outdated_storages(spec).next().is_none()
        }
    }

    /// Returns the storages of this record that have another value in `spec`.
    pub(crate) fn outdated_storages<'a>(
        &'a self,
        spec: &'a BackupSpec,
    ) -> impl Iterator<Item = &'a Storage> {
        self.storages
            .iter()
            .filter_map(|name| spec.storages.get(name))
            .filter(|storage| storage.has_s3_settings())
            .filter(|storage| !self.field.is_set_in_storage(storage, &self.value))
    }
}

impl Storage {
    /// Returns whether this is an S3 storage whose `s3` block can be edited.
    pub(crate) fn has_s3_settings(&self) -> bool {
        let ca = &self.value["s3"]["caBundle"];
        self.kind() == "s3" && self.value["s3"].is_object() && (ca.is_null() || ca.is_object())
    }
}

impl Setting {
    /// Returns the value that a storage has, as the flag takes it. A missing boolean has the
    /// operator's default.
    pub(crate) fn value_in(self, storage: &Storage) -> Option<String> {
        let field = &storage.value["s3"][self.key()];
        match self.definition().value_type {
            _ if self.is_of_collector() => None,
            _ if self == Self::VerifyTls => Some(storage.verifies_tls().to_string()),
            ValueType::Region | ValueType::OneOf(_) => {
                storage.string_field(self.key()).map(str::to_owned)
            }
            ValueType::Url => {
                let (url, _) = storage.url_and_bucket();
                url.map(|url| url.trim_end_matches('/').to_owned())
            }
            ValueType::Bool => Some((*field == true).to_string()),
            ValueType::SecretKey => Some(format!(
                "{}/{}",
                field["name"].as_str()?,
                field["key"].as_str()?
            )),
            ValueType::Seconds { .. } => field.as_f64().map(|seconds| seconds.to_string()),
        }
    }

    pub(crate) fn is_set_in_storage(self, storage: &Storage, value: &str) -> bool {
        self.value_in(storage).as_deref() == Some(value)
    }

    /// Returns the operator's default, if this setting is a number of seconds.
    pub(crate) fn default_seconds(self) -> Option<u32> {
        match self.definition().value_type {
            ValueType::Seconds { default } => Some(default),
            _ => None,
        }
    }

    /// Returns whether the binlog collector has `value`, in seconds, for this setting.
    pub(crate) fn is_set_in_pitr(self, spec: &BackupSpec, value: &str) -> bool {
        // The operator replaces zero by its default.
        let default = self.default_seconds().map_or(60.0, f64::from);
        let seconds = spec.pitr.value[self.key()].as_f64();
        let seconds = seconds.filter(|seconds| *seconds > 0.0).unwrap_or(default);
        seconds.to_string() == value
    }

    /// Writes a valid value into `entry`, which is an edited copy of `storage`.
    fn write(self, value: &str, storage: &Storage, entry: &mut Value) {
        match (self, self.to_json(value)) {
            _ if self.is_of_collector() => {}
            (Self::VerifyTls, value) => entry[self.key()] = value,
            (Self::Endpoint, _) => {
                entry["s3"][self.key()] = json!(format!("{value}{}", bucket_path_in_url(storage)));
            }
            // Other fields of the reference, such as `optional`, stay.
            (_, Value::Object(reference)) => {
                for (name, value) in reference {
                    entry["s3"][self.key()][name] = value;
                }
            }
            (_, value) => entry["s3"][self.key()] = value,
        }
    }

    /// Converts a valid value to the type that the CRD has for the field.
    fn to_json(self, value: &str) -> Value {
        match self.definition().value_type {
            ValueType::Region | ValueType::Url | ValueType::OneOf(_) => json!(value),
            ValueType::Bool => json!(value == "true"),
            ValueType::SecretKey => {
                let (name, key) = value.split_once('/').unwrap_or_default();
                json!({"name": name, "key": key})
            }
            ValueType::Seconds { .. } => json!(value.parse::<u32>().ok()),
        }
    }
}

/// Returns the path of `endpointUrl` if it stands for the bucket
/// (docs/internals/operator.md 12.24).
fn bucket_path_in_url(storage: &Storage) -> &str {
    let whole_url = storage.string_field("endpointUrl").unwrap_or_default();
    let (server_url, _) = storage.url_and_bucket();
    &whole_url[server_url.unwrap_or_default().len()..]
}

/// Validates the value of a flag, and returns it in its canonical spelling.
fn parse_value(setting: Setting, text: &str) -> Result<String, Failure> {
    let (flag, _) = setting.flag();
    let invalid = |expected: &str, example: &str| {
        let shown = mask_user_info(text);
        refused(format!(
            "`{}` is not a value for `{flag}`: {expected}",
            shown.escape_debug()
        ))
        .hint(Hint::flag(flag, example))
    };

    match setting.definition().value_type {
        ValueType::Region => parse_region(text).map_err(|error| error.hint(setting.flag_hint())),
        ValueType::Url => parse_endpoint(text),
        ValueType::OneOf(names) => names
            .iter()
            .copied()
            .find(|name| name.eq_ignore_ascii_case(text))
            .map(str::to_owned)
            .ok_or_else(|| invalid(&format!("use {}", names.join(", ")), names[0])),
        ValueType::Bool => text
            .to_ascii_lowercase()
            .parse::<bool>()
            .map(|value| value.to_string())
            .map_err(|_| invalid("use true or false", "true")),
        ValueType::SecretKey => SecretKeyRef::parse(text).map(|_| text.to_owned()),
        ValueType::Seconds { .. } => super::duration::parse_seconds(text)
            .and_then(|seconds| u32::try_from(seconds).ok())
            .filter(|seconds| *seconds > 0)
            .map(|seconds| seconds.to_string())
            .ok_or_else(|| invalid("use a whole number of seconds, at least 1", "3600")),
    }
}

fn parse_endpoint(text: &str) -> Result<String, Failure> {
    let error = match Endpoint::parse(text) {
        Ok(endpoint) => return Ok(endpoint.url().to_owned()),
        Err(error) => error,
    };

    let with_scheme = format!("https://{text}");
    let hint = if error == EndpointError::NoScheme && Endpoint::parse(&with_scheme).is_ok() {
        Hint::flag(Flag::ENDPOINT, with_scheme)
    } else {
        Setting::Endpoint.flag_hint()
    };
    let shown = mask_user_info(text);
    Err(refused(format!("endpoint `{}` {error}", shown.escape_debug())).hint(hint))
}
