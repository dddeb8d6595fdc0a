//! The settings of a storage in a form that can be compared between a Backup's status, the live
//! cluster and revisions in Git.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Value, json};

use crate::model::backup::{BackupSpec, Storage};
use crate::model::cause::Cause;
use crate::model::location::{canonical_endpoint, mask_user_info};
use crate::model::observed::BackupObject;
use crate::model::setting::{Setting, SuggestedSetting};
use crate::redact::{Resolved, serialize_resolved};

/// The field name of the bucket. The bucket is not a [`Setting`], because a repair cannot change
/// it.
const BUCKET_FIELD: &str = "s3.bucket";

/// The settings that decide whether a client can use a storage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorageSettings {
    /// The canonical `host:port`.
    #[serde(serialize_with = "serialize_resolved")]
    pub(crate) address: String,
    /// The values by field name, as the flags of a repair take them. Unset fields are left out.
    #[serde(serialize_with = "serialize_values")]
    values: BTreeMap<String, String>,
}

/// A setting that has different values at two times.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SettingChange {
    /// The field, relative to the storage.
    pub(crate) field: String,
    /// The earlier value, or null if the field was not set.
    #[serde(serialize_with = "serialize_resolved")]
    pub(crate) from: Option<String>,
    /// The current value, or null if the field is not set.
    #[serde(serialize_with = "serialize_resolved")]
    pub(crate) to: Option<String>,
}

impl StorageSettings {
    /// Returns the settings of the storage `name`, together with those of the binlog collector.
    pub fn from_spec(spec: &BackupSpec, name: &str) -> Option<Self> {
        Some(Self::new(spec.storages.get(name)?, &spec.pitr.value))
    }

    /// Returns the settings that a Backup has recorded in its status.
    pub(super) fn from_backup(backup: &BackupObject) -> Option<Self> {
        let storage = Storage {
            name: backup.storage.clone(),
            value: json!({"type": "s3", "s3": backup.s3, "verifyTLS": backup.verifies_tls}),
        };
        (backup.s3.is_object()).then(|| Self::new(&storage, &Value::Null))
    }

    fn new(storage: &Storage, pitr: &Value) -> Self {
        let value_of = |setting: Setting| match setting {
            Setting::Endpoint => setting.value_in(storage).map(|url| mask_user_info(&url)),
            _ if setting.is_of_collector() => pitr[setting.key()]
                .as_f64()
                .map(|seconds| seconds.to_string()),
            _ => setting.value_in(storage),
        };
        let values = Setting::all()
            .map(|setting| (setting.as_str(), value_of(setting)))
            .chain([(BUCKET_FIELD, storage.bucket().map(str::to_owned))])
            .filter_map(|(field, value)| Some((field.to_owned(), value?)));

        Self {
            address: storage.endpoint(),
            values: values.collect(),
        }
    }

    pub fn has_same_address(&self, other: &Self) -> bool {
        self.address == other.address
    }

    pub(crate) fn get(&self, setting: Setting) -> Option<&str> {
        self.values.get(setting.as_str()).map(String::as_str)
    }

    /// Returns the differences from `earlier` that can explain `cause`, the likeliest first.
    pub fn changes_since(&self, earlier: &Self, cause: Cause) -> Vec<SettingChange> {
        let has_same_url = self.get(Setting::Endpoint).map(scheme_and_address)
            == earlier.get(Setting::Endpoint).map(scheme_and_address);
        let mut fields = fields_behind(cause);
        if has_same_url {
            fields.retain(|field| *field != Setting::Endpoint.as_str());
            // On Amazon S3, the region selects the server.
            if self.address != earlier.address && cause != Cause::RegionMismatch {
                fields.push(Setting::Region.as_str());
            }
        }

        let changes = fields.into_iter().map(|field| SettingChange {
            field: field.to_owned(),
            from: earlier.values.get(field).cloned(),
            to: self.values.get(field).cloned(),
        });
        changes.filter(|change| change.from != change.to).collect()
    }
}

fn serialize_values<S: Serializer>(
    values: &BTreeMap<String, String>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_map(
        values
            .iter()
            .map(|(field, value)| (field, Resolved::new(value))),
    )
}

impl SettingChange {
    /// Returns the repair that undoes the change. A repair cannot remove a field or change the
    /// bucket, and a diagnosis never suggests turning off TLS verification.
    pub(crate) fn undo(&self) -> Option<SuggestedSetting> {
        use Setting::{CaBundle, Endpoint, PathStyle, Region};

        let field = [Endpoint, Region, PathStyle, CaBundle]
            .into_iter()
            .find(|setting| setting.as_str() == self.field)?;
        Some(SuggestedSetting {
            field,
            value: Some(self.from.clone()?),
        })
    }

    /// Returns whether undoing the change would avoid `cause` by giving up TLS or its verification.
    pub(crate) fn undo_weakens_tls(&self, cause: Cause) -> bool {
        let uses_tls =
            |url: &Option<String>| url.as_deref().is_some_and(|url| scheme_and_address(url).0);
        let has_enabled_tls = self.field == Setting::Endpoint.as_str()
            && uses_tls(&self.to)
            && self.from.is_some()
            && !uses_tls(&self.from);
        let is_about_certificate = matches!(
            cause,
            Cause::TlsUnknownCa | Cause::TlsExpired | Cause::TlsNameMismatch
        );
        self.field == Setting::VerifyTls.as_str() || (has_enabled_tls && is_about_certificate)
    }
}

impl fmt::Display for SettingChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quote = |value: &Option<String>| {
            (value.as_ref()).map_or_else(
                || "unset".to_owned(),
                |value| format!("`{}`", Resolved::new(value)),
            )
        };
        let (from, to) = (quote(&self.from), quote(&self.to));
        write!(f, "`{}` {from} → {to}", self.field)
    }
}

/// Returns whether a wrong setting of the storage can look like `cause`.
pub(super) fn may_be_a_setting(cause: Cause) -> bool {
    !fields_behind(cause).is_empty()
}

/// Returns the fields whose change can lead to `cause`.
fn fields_behind(cause: Cause) -> Vec<&'static str> {
    use Setting::{CaBundle, Endpoint, PathStyle, Region, VerifyTls};

    let settings: &[Setting] = match cause {
        Cause::EndpointUnreachable | Cause::TlsPlainHttp => &[Endpoint],
        Cause::DnsFailure => &[Endpoint, PathStyle],
        Cause::TlsUnknownCa => &[Endpoint, CaBundle, VerifyTls],
        Cause::TlsExpired => &[Endpoint, VerifyTls],
        Cause::TlsNameMismatch => &[Endpoint, PathStyle, VerifyTls],
        Cause::RegionMismatch => &[Region, Endpoint],
        Cause::BucketMissing => return vec![BUCKET_FIELD, Endpoint.as_str(), PathStyle.as_str()],
        _ => &[],
    };
    settings.iter().map(|setting| setting.as_str()).collect()
}

/// Returns whether a URL uses TLS, and its canonical `host:port`.
fn scheme_and_address(url: &str) -> (bool, String) {
    let uses_tls = url.to_ascii_lowercase().starts_with("https://");
    (uses_tls, canonical_endpoint(url))
}

/// Returns whether the `host` or `host:port` of a log line is the storage at `address`. A log may
/// put the bucket before the host, or the search domain of a Service after it.
pub fn is_same_server(logged: &str, address: &str) -> bool {
    fn split(text: &str) -> (&str, Option<&str>) {
        (text.rsplit_once(':')).map_or((text, None), |(host, port)| (host, Some(port)))
    }

    let (logged_host, logged_port) = split(logged);
    let (host, port) = split(address);
    let is_same_host = logged_host == host
        || logged_host.ends_with(&format!(".{host}"))
        || (logged_host.strip_prefix(host))
            .is_some_and(|domain| domain.starts_with('.') && domain.ends_with(".cluster.local"));
    is_same_host && (logged_port.is_none() || logged_port == port)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(before: &Value, after: &Value, cause: Cause) -> Vec<String> {
        let settings = |s3: &Value| {
            let storage = Storage {
                name: "a".to_owned(),
                value: json!({"type": "s3", "s3": s3}),
            };
            StorageSettings::new(&storage, &Value::Null)
        };
        let changes = settings(after).changes_since(&settings(before), cause);
        changes.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn another_spelling_is_no_change() {
        let before = json!({"endpointUrl": "https://minio", "bucket": "b/one"});
        let after = json!({
            "endpointUrl": "HTTPS://MinIO:443/", "bucket": "b/two", "forcePathStyle": false, "region": "",
        });
        for &cause in Cause::ALL {
            assert_eq!(changes(&before, &after, cause), [""; 0], "{cause:?}");
        }
    }

    #[test]
    fn the_region_explains_a_connection_failure_only_on_amazon() {
        let cause = Cause::EndpointUnreachable;
        let amazon = |region: &str| json!({"bucket": "b", "region": region});
        assert_eq!(
            changes(&amazon("eu-west-1"), &amazon("eu-wst-1"), cause),
            ["`s3.region` `eu-west-1` → `eu-wst-1`"]
        );

        let minio = |region: &str| json!({"endpointUrl": "https://minio", "region": region});
        assert_eq!(changes(&minio("a"), &minio("b"), cause), [""; 0]);
    }

    #[test]
    fn a_change_does_not_show_the_password_in_a_url() {
        let at = |url: &str| json!({"endpointUrl": url});
        let (before, after) = (at("https://u:sesame@a"), at("https://u:sesame@b"));
        assert_eq!(
            changes(&before, &after, Cause::DnsFailure),
            ["`s3.endpointUrl` `https://***@a` → `https://***@b`"]
        );
    }

    #[test]
    fn another_port_or_domain_is_another_server() {
        for (logged, expected) in [
            ("minio:9000", true),
            ("minio", true),
            ("bucket.minio:9000", true),
            ("minio.pxc.svc.cluster.local:9000", true),
            ("minio:9001", false),
            ("minio.b.example:9000", false),
        ] {
            assert_eq!(is_same_server(logged, "minio:9000"), expected, "{logged}");
        }
    }
}
