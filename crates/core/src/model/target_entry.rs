//! A target as the user defines it in `leeward.yaml` or with flags, and its validation into a
//! [`Target`].
//!
//! Errors name the offending field, and never repeat a password from the endpoint URL.

use std::num::NonZeroU32;

use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::location::{Endpoint, canonical_endpoint_in_region, mask_user_info};
use super::name::{parse_dns_label, parse_object_name};
use super::quantity::Quantity;
use super::target::{
    FilesystemTarget, S3Target, SecretKeyRef, Target, parse_access_modes, parse_bucket,
    parse_prefix, parse_region,
};
use crate::failure::{Failure, refused};
use crate::suggestion::{Hint, placeholder};

/// The example value for a name that only the user knows.
const NAME_PLACEHOLDER: &str = "NAME";
/// 1 MiB.
const MIN_VOLUME_BYTES: u128 = 1 << 20;

const S3_FIELDS: [&str; 8] = [
    "endpoint",
    "bucket",
    "prefix",
    "region",
    "credentialsSecret",
    "keyExpires",
    "ca",
    "verifyTLS",
];
const FILESYSTEM_FIELDS: [&str; 5] = ["storageClass", "size", "accessModes", "quota", "retention"];

/// A location that backups can be moved to. The bucket and the Secret of an S3 target must exist
/// before the change that moves the backups is merged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct TargetEntry {
    /// `s3` for a bucket, or `filesystem` for a buffer of volumes. Each of the other fields belongs
    /// to one of these types.
    pub r#type: TargetType,
    /// S3, required: the address of the server as `https://host[:port]`, without a path.
    pub endpoint: Option<String>,
    /// S3, required: the name of the bucket, which must exist.
    pub bucket: Option<String>,
    /// S3: a folder in the bucket. Each cluster writes to `PREFIX/ROOT/CLUSTER`.
    pub prefix: Option<String>,
    /// S3: the region that requests are signed for. The default is the region in the host name of
    /// an AWS endpoint, or else `us-east-1`.
    pub region: Option<String>,
    /// S3, required: the Secret with `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. By naming it
    /// here, you declare that it exists.
    pub credentials_secret: Option<String>,
    /// S3: the day on which the key expires, as `YYYY-MM-DD`. `check` uses it if the server reports
    /// no date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_expires: Option<Date>,
    /// S3: the certificate of a private CA. It needs operator 1.19 or newer.
    pub ca: Option<CaEntry>,
    /// S3: whether the server's certificate is verified. `false` accepts any certificate. The
    /// default is `true`.
    #[serde(rename = "verifyTLS")]
    pub verify_tls: Option<bool>,
    /// Filesystem: the `StorageClass` of the volumes. Without it, Kubernetes uses its default
    /// class.
    pub storage_class: Option<String>,
    /// Filesystem, required: the size of one volume, which holds one backup. It needs a unit, as in
    /// `200Gi`.
    pub size: Option<String>,
    /// Filesystem: the access modes of the volumes. The default is `ReadWriteOnce`.
    pub access_modes: Option<Vec<String>>,
    /// Filesystem: the limit for the total size of all volumes.
    pub quota: Option<String>,
    /// Filesystem: the number of backups that each schedule keeps on the volumes. By default, it keeps
    /// as many as before. `--retention` overrides it.
    pub retention: Option<NonZeroU32>,
}

/// The type of a target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TargetType {
    /// An S3 bucket.
    #[default]
    S3,
    /// A buffer of volumes.
    Filesystem,
}

/// A key in a Secret with a CA certificate.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CaEntry {
    /// The name of the Secret.
    pub secret: String,
    /// The key in the Secret, such as `ca.crt`.
    pub key: String,
}

/// How the user defined a target. Hints use the same syntax.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TargetSyntax {
    /// `credentialsSecret: NAME` in leeward.yaml.
    Fields,
    /// `--credentials-secret NAME` on the command line.
    Flags,
}

impl TargetSyntax {
    /// Returns the field name as the user has to type it before a value: `storageClass:` or
    /// `--storage-class`.
    fn spell(self, field: &str) -> String {
        match self {
            Self::Fields => format!("{field}:"),
            Self::Flags => {
                let kebab = |c: char| {
                    if c.is_uppercase() {
                        format!("-{}", c.to_lowercase())
                    } else {
                        c.to_string()
                    }
                };
                format!("--{}", field.chars().map(kebab).collect::<String>())
            }
        }
    }

    /// Suggests setting `field` to an example value.
    fn example_hint(self, field: &str, value: &str) -> Hint {
        let field = self.spell(field);
        match self {
            Self::Fields => Hint::Advice(format!("{field} {value}")),
            Self::Flags if value == NAME_PLACEHOLDER => Hint::flag(&field, placeholder(value)),
            Self::Flags => Hint::flag(&field, value),
        }
    }
}

impl TargetEntry {
    /// Returns the canonical `host:port` of an S3 target.
    pub fn canonical_endpoint(&self) -> Option<String> {
        self.endpoint
            .as_deref()
            .map(|url| canonical_endpoint_in_region(url, self.region.as_deref()))
    }

    /// Validates the entry. Fails if a field is missing, invalid or meant for the other type of
    /// target.
    pub fn to_target(&self, name: &str, syntax: TargetSyntax) -> Result<Target, Failure> {
        let target = self
            .reject_fields_of_other_type()
            .and_then(|()| match self.r#type {
                TargetType::S3 => self.to_s3_target(name, syntax).map(Target::S3),
                TargetType::Filesystem => self
                    .to_filesystem_target(name, syntax)
                    .map(Target::Filesystem),
            });
        target.map_err(|failure| with_context(&format!("target `{name}`"), failure))
    }

    fn reject_fields_of_other_type(&self) -> Result<(), Failure> {
        let (other_fields, other_type) = match self.r#type {
            TargetType::S3 => (&FILESYSTEM_FIELDS[..], "filesystem"),
            TargetType::Filesystem => (&S3_FIELDS[..], "s3"),
        };

        // Serialize the entry to look up its fields by their names in YAML.
        let fields = serde_json::to_value(self).map_err(|error| refused(error.to_string()))?;
        match other_fields.iter().find(|field| !fields[**field].is_null()) {
            Some(field) => Err(refused(format!(
                "field `{field}` belongs to targets of type `{other_type}`"
            ))),
            None => Ok(()),
        }
    }

    fn to_s3_target(&self, name: &str, syntax: TargetSyntax) -> Result<S3Target, Failure> {
        // Builds the argument of `map_err` that adds a hint with an example value for the field.
        let with_example =
            |field, value| move |error: Failure| error.hint(syntax.example_hint(field, value));
        let required = |field, value: &Option<String>| required(field, value.as_deref(), syntax);
        let non_empty = |value: &Option<String>| value.clone().filter(|text| !text.is_empty());

        let url = required("endpoint", &self.endpoint)?;
        // If only the scheme is missing, suggest the user's own URL with it.
        let with_scheme = format!("https://{url}");
        let example_url = if parse_endpoint(&with_scheme).is_ok() {
            with_scheme.as_str()
        } else {
            "https://minio.b.example:9000"
        };

        Ok(S3Target {
            name: parse_dns_label("name", name)?,
            endpoint: parse_endpoint(&url).map_err(with_example("endpoint", example_url))?,
            bucket: parse_bucket(&required("bucket", &self.bucket)?)
                .map_err(with_example("bucket", NAME_PLACEHOLDER))?,
            prefix: parse_prefix(self.prefix.as_deref().unwrap_or_default())
                .map_err(with_example("prefix", "backups/pxc"))?,
            region: non_empty(&self.region)
                .map(|text| parse_region(&text))
                .transpose()
                .map_err(with_example("region", "us-east-1"))?,
            credentials_secret: parse_object_name(
                "Secret",
                &required("credentialsSecret", &self.credentials_secret)?,
            )
            .map_err(with_example("credentialsSecret", NAME_PLACEHOLDER))?,
            ca: self
                .ca
                .as_ref()
                .map(|ca| SecretKeyRef::new(&ca.secret, &ca.key))
                .transpose()?,
            verifies_tls: self.verify_tls.unwrap_or(true),
        })
    }

    fn to_filesystem_target(
        &self,
        name: &str,
        syntax: TargetSyntax,
    ) -> Result<FilesystemTarget, Failure> {
        let with_example =
            |field, value| move |error: Failure| error.hint(syntax.example_hint(field, value));
        let quota = self.quota.as_deref().filter(|text| !text.is_empty());
        let class = self
            .storage_class
            .as_deref()
            .filter(|text| !text.is_empty());

        Ok(FilesystemTarget {
            name: parse_dns_label("name", name)?,
            storage_class: class
                .map(|text| parse_object_name("StorageClass", text))
                .transpose()
                .map_err(with_example("storageClass", NAME_PLACEHOLDER))?,
            size: parse_volume_size(
                "size",
                &required("size", self.size.as_deref(), syntax)?,
                syntax,
            )?,
            access_modes: parse_access_modes(self.access_modes.as_deref().unwrap_or_default())?,
            quota: quota
                .map(|text| parse_volume_size("quota", text, syntax))
                .transpose()?,
            retention: self.retention.map(Into::into),
        })
    }
}

fn parse_endpoint(text: &str) -> Result<Endpoint, Failure> {
    Endpoint::parse(text).map_err(|error| {
        refused(format!(
            "endpoint `{}` {error}",
            mask_user_info(text).escape_debug()
        ))
    })
}

/// Parses a size of at least 1 MiB. A smaller one usually lacks its unit, which Kubernetes reads as
/// bytes.
fn parse_volume_size(field: &str, text: &str, syntax: TargetSyntax) -> Result<Quantity, Failure> {
    let lacks_unit = !text.is_empty() && text.chars().all(|c| c.is_ascii_digit());
    let example = if lacks_unit {
        format!("{text}Gi")
    } else {
        "500Gi".to_owned()
    };
    let hint = || syntax.example_hint(field, &example);

    let size = Quantity::parse(text).map_err(|failure| failure.hint(hint()))?;
    if size.bytes() < MIN_VOLUME_BYTES {
        let message = format!(
            "{field} `{text}` means {} bytes, too little for a backup",
            size.bytes()
        );
        return Err(refused(message).hint(hint()));
    }

    Ok(size)
}

fn required(field: &str, value: Option<&str>, syntax: TargetSyntax) -> Result<String, Failure> {
    let missing = || {
        refused(format!("field `{field}` is missing")).hint(format!("{} …", syntax.spell(field)))
    };
    value.map(str::to_owned).ok_or_else(missing)
}

/// Prefixes the message with the part of the configuration that it is about.
pub(super) fn with_context(context: &str, failure: Failure) -> Failure {
    Failure {
        message: format!("{context}: {}", failure.message),
        ..failure
    }
}
