//! A target as `leeward.yaml` writes it → the target that it means. Must refuse by its name a field that is missing, that is of
//! the other type or that cannot be used, and must never repeat a password of an endpoint.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::location::{Endpoint, endpoint_in, shown_url};
use super::name::{dns_label, object_name};
use super::quantity::Quantity;
use super::target::{FilesystemTarget, S3Target, SecretKey, Target, access_modes, bucket, prefix, region};
use crate::failure::{Failure, refused};

/// The fields that only S3 places have, and those that only buffers have.
const OF_S3: [&str; 7] = ["endpoint", "bucket", "prefix", "region", "credentialsSecret", "ca", "verifyTLS"];
const OF_FILESYSTEM: [&str; 4] = ["storageClass", "size", "accessModes", "quota"];

/// A target as written.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct TargetEntry {
    /// `s3`, or `filesystem` for a buffer of volumes.
    pub r#type: TargetType,
    /// S3: `https://host[:port]`, without a path.
    pub endpoint: Option<String>,
    /// S3: the bucket, which must exist.
    pub bucket: Option<String>,
    /// S3: prefix below which each cluster gets its own.
    pub prefix: Option<String>,
    /// S3: region.
    pub region: Option<String>,
    /// S3: Secret with `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`; naming it declares that it exists.
    pub credentials_secret: Option<String>,
    /// S3: where the CA certificate is, for a private CA (operator 1.19 and newer).
    pub ca: Option<CaEntry>,
    /// S3: whether certificates are verified; true unless set.
    #[serde(rename = "verifyTLS")]
    pub verify_tls: Option<bool>,
    /// Filesystem: `StorageClass` of the volumes; the cluster's default unless set.
    pub storage_class: Option<String>,
    /// Filesystem: size of one volume, which holds one backup.
    pub size: Option<String>,
    /// Filesystem: access modes; `ReadWriteOnce` unless set.
    pub access_modes: Option<Vec<String>>,
    /// Filesystem: what all volumes together may take.
    pub quota: Option<String>,
}

/// The type of a target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TargetType {
    /// An S3 place.
    #[default]
    S3,
    /// A buffer of volumes.
    Filesystem,
}

/// A key in a Secret with a CA certificate.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CaEntry {
    /// The Secret.
    pub secret: String,
    /// The key in it, such as `ca.crt`.
    pub key: String,
}

/// Where the fields of a target were written, and so how a hint spells them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WrittenAs {
    /// `credentialsSecret: NAME` in leeward.yaml.
    Fields,
    /// `--credentials-secret NAME` on the command line.
    Flags,
}

impl WrittenAs {
    /// Returns a field with a value that it could have.
    fn example(self, field: &str, value: &str) -> String {
        match self {
            Self::Fields => format!("{field}: {value}"),
            Self::Flags => {
                let kebab = |c: char| if c.is_uppercase() { format!("-{}", c.to_lowercase()) } else { c.to_string() };
                format!("--{} {value}", field.chars().map(kebab).collect::<String>())
            }
        }
    }
}

impl TargetEntry {
    /// Returns the one name of its endpoint, where it has one.
    pub fn location(&self) -> Option<String> {
        self.endpoint.as_deref().map(|url| endpoint_in(url, self.region.as_deref()))
    }

    /// Returns the target this entry means.
    ///
    /// # Errors
    /// Refuses missing, superfluous and unusable fields by name.
    pub fn target(&self, name_text: &str, written: WrittenAs) -> Result<Target, Failure> {
        let target = self.refuse_foreign().and_then(|()| match self.r#type {
            TargetType::S3 => self.s3(name_text, written).map(Target::S3),
            TargetType::Filesystem => self.filesystem(name_text, written).map(Target::Filesystem),
        });
        target.map_err(|failure| within(&format!("target `{name_text}`"), failure))
    }

    /// Refuses a field that belongs to the other type.
    fn refuse_foreign(&self) -> Result<(), Failure> {
        let (foreign, other) = match self.r#type {
            TargetType::S3 => (&OF_FILESYSTEM[..], "filesystem"),
            TargetType::Filesystem => (&OF_S3[..], "s3"),
        };
        let fields = serde_json::to_value(self).map_err(|error| refused(error.to_string()))?;
        match foreign.iter().find(|field| !fields[**field].is_null()) {
            Some(field) => Err(refused(format!("field `{field}` belongs to targets of type `{other}`"))),
            None => Ok(()),
        }
    }

    /// Returns the S3 place.
    fn s3(&self, name_text: &str, written: WrittenAs) -> Result<S3Target, Failure> {
        let example = |field, value| move |fault: Failure| fault.hint(written.example(field, value));
        let required = |field, value: &Option<String>| required(field, value.as_deref(), written);
        let given = |value: &Option<String>| value.clone().filter(|text| !text.is_empty());
        let place = required("endpoint", &self.endpoint)?;
        let with_scheme = Some(format!("https://{place}")).filter(|text| endpoint(text).is_ok());
        let with_scheme = with_scheme.unwrap_or_else(|| "https://minio.b.example:9000".to_owned());
        Ok(S3Target {
            name: dns_label("name", name_text)?,
            endpoint: endpoint(&place).map_err(example("endpoint", &with_scheme))?,
            bucket: bucket(&required("bucket", &self.bucket)?).map_err(example("bucket", "NAME"))?,
            prefix: prefix(self.prefix.as_deref().unwrap_or_default()).map_err(example("prefix", "backups/pxc"))?,
            region: given(&self.region)
                .map(|text| region(&text))
                .transpose()
                .map_err(example("region", "us-east-1"))?,
            credentials_secret: object_name("Secret", &required("credentialsSecret", &self.credentials_secret)?)
                .map_err(example("credentialsSecret", "NAME"))?,
            ca: self.ca.as_ref().map(|ca| SecretKey::new(&ca.secret, &ca.key)).transpose()?,
            verifies_tls: self.verify_tls != Some(false),
        })
    }

    /// Returns the buffer.
    fn filesystem(&self, name_text: &str, written: WrittenAs) -> Result<FilesystemTarget, Failure> {
        let example = |field, value| move |fault: Failure| fault.hint(written.example(field, value));
        let quota = self.quota.as_deref().filter(|text| !text.is_empty());
        let class = self.storage_class.as_deref().filter(|text| !text.is_empty());
        Ok(FilesystemTarget {
            name: dns_label("name", name_text)?,
            storage_class: class
                .map(|text| object_name("StorageClass", text))
                .transpose()
                .map_err(example("storageClass", "NAME"))?,
            size: volume("size", &required("size", self.size.as_deref(), written)?, written)?,
            access_modes: access_modes(self.access_modes.as_deref().unwrap_or_default())?,
            quota: quota.map(|text| volume("quota", text, written)).transpose()?,
        })
    }
}

/// Returns the endpoint a text means.
fn endpoint(text: &str) -> Result<Endpoint, Failure> {
    Endpoint::parse(text).map_err(|fault| refused(format!("endpoint `{}` {fault}", shown_url(text).escape_debug())))
}

/// Returns the size of volumes. A number without a unit is in bytes for Kubernetes, and hardly ever meant so.
fn volume(field: &str, text: &str, written: WrittenAs) -> Result<Quantity, Failure> {
    let is_bare = !text.is_empty() && text.chars().all(|c| c.is_ascii_digit());
    let example = written.example(field, &if is_bare { format!("{text}Gi") } else { "500Gi".to_owned() });
    match Quantity::parse(text) {
        Ok(size) if size.bytes() < 1 << 20 => {
            Err(refused(format!("{field} `{text}` means {} bytes, too little for a backup", size.bytes()))
                .hint(example))
        }
        size => size.map_err(|failure| failure.hint(example)),
    }
}

/// Returns a field that has to be there.
fn required(field: &str, value: Option<&str>, written: WrittenAs) -> Result<String, Failure> {
    let missing = || refused(format!("field `{field}` is missing")).hint(written.example(field, "…"));
    value.map(str::to_owned).ok_or_else(missing)
}

/// Puts the place in the file before a fact.
pub(super) fn within(place: &str, failure: Failure) -> Failure {
    Failure { fact: format!("{place}: {}", failure.fact), ..failure }
}
