//! The settings of `spec.backup` that a diagnosis can blame and that `--action repair` can change.
//!
//! One table describes them. The code that parses, writes, compares and verifies a value reads it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::cause::Cause::{
    self, BucketMissing, RegionMismatch, TlsExpired, TlsNameMismatch, TlsPlainHttp, TlsUnknownCa,
};
use crate::suggestion::{Flag, Hint, placeholder};

/// One row of the table of settings.
pub(crate) struct SettingDefinition {
    /// The path of the field, relative to the storage or to `spec.backup`.
    field: &'static str,
    pub(crate) value_type: ValueType,
    /// The flag of `plan` and `propose` that changes the setting.
    flag: &'static Flag,
    /// The word that stands for the value in a hint.
    placeholder: &'static str,
    /// The first minor version of the operator whose CRD has the field, or 0 for any.
    pub(super) min_operator_minor: u32,
    /// The first minor `crVersion` with which the field has an effect, or 0 for any.
    pub(super) min_cr_minor: u32,
    /// The environment variable in which the operator passes the value to the binlog collector.
    pub(crate) collector_variable: Option<&'static str>,
    /// Whether restores and deletions take the value from the status of a Backup.
    pub(crate) is_read_from_backup: bool,
    /// The causes that a new value may remove, even if the diagnosis blames no setting.
    pub(super) fixes: &'static [Cause],
}

/// The values that a setting accepts.
#[derive(Clone, Copy)]
pub(crate) enum ValueType {
    /// The name of an S3 region.
    Region,
    /// The URL of a server.
    Url,
    /// One of these names. Hints use the first as an example.
    OneOf(&'static [&'static str]),
    /// `true` or `false`.
    Bool,
    /// A key of a Secret, as `NAME/KEY`.
    SecretKey,
    /// A positive number of seconds. The operator uses `default` if the field is missing or zero.
    Seconds { default: u32 },
}

/// Defines a variant of `Setting` for each row, which lists the fields of a [`SettingDefinition`].
macro_rules! settings {
    ($($(#[$($doc:tt)*])* $name:ident { field: $field:literal, $($rest:tt)* })*) => {
        /// A setting of an S3 storage or of the binlog collector.
        #[derive(
            Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
        )]
        pub enum Setting {
            $($(#[$($doc)*])* #[serde(rename = $field)] $name,)*
        }

        impl Setting {
            /// Returns every setting, in the order of the table.
            pub fn all() -> impl Iterator<Item = Self> {
                [$(Self::$name),*].into_iter()
            }

            /// Returns the setting's row of the table.
            pub(crate) fn definition(self) -> SettingDefinition {
                match self {
                    $(Self::$name => SettingDefinition { field: $field, $($rest)* },)*
                }
            }
        }
    };
}

settings! {
    /// The region for which requests are signed.
    Region {
        field: "s3.region",
        value_type: ValueType::Region,
        flag: Flag::REGION,
        placeholder: "REGION",
        min_operator_minor: 0,
        min_cr_minor: 0,
        collector_variable: Some("DEFAULT_REGION"),
        is_read_from_backup: true,
        fixes: &[RegionMismatch, BucketMissing],
    }

    /// The address of the server.
    Endpoint {
        field: "s3.endpointUrl",
        value_type: ValueType::Url,
        flag: Flag::ENDPOINT,
        placeholder: "URL",
        min_operator_minor: 0,
        min_cr_minor: 0,
        collector_variable: Some("ENDPOINT"),
        is_read_from_backup: true,
        fixes: &[RegionMismatch, TlsNameMismatch, TlsPlainHttp, BucketMissing],
    }

    /// The checksum that the operator and the binlog collector send with an upload.
    ChecksumAlgorithm {
        field: "s3.checksumAlgorithm",
        value_type: ValueType::OneOf(&["MD5", "CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"]),
        flag: Flag::CHECKSUM_ALGORITHM,
        placeholder: "ALGORITHM",
        min_operator_minor: 20,
        min_cr_minor: 0,
        collector_variable: Some("S3_CHECKSUM_ALGORITHM"),
        is_read_from_backup: false,
        fixes: &[],
    }

    /// Whether the bucket is in the path of a URL instead of in its host name.
    PathStyle {
        field: "s3.forcePathStyle",
        value_type: ValueType::Bool,
        flag: Flag::PATH_STYLE,
        placeholder: "BOOL",
        min_operator_minor: 20,
        min_cr_minor: 0,
        collector_variable: Some("S3_FORCE_PATH"),
        is_read_from_backup: true,
        fixes: &[TlsNameMismatch, BucketMissing],
    }

    /// Whether clients skip the request that checks that the bucket exists.
    SkipBucketCheck {
        field: "s3.skipBucketExistsCheck",
        value_type: ValueType::Bool,
        flag: Flag::SKIP_BUCKET_CHECK,
        placeholder: "BOOL",
        min_operator_minor: 20,
        min_cr_minor: 0,
        collector_variable: Some("S3_SKIP_BUCKET_EXISTS_CHECK"),
        is_read_from_backup: true,
        fixes: &[],
    }

    /// The Secret with the CA certificate. Its value is `NAME/KEY`.
    CaBundle {
        field: "s3.caBundle",
        value_type: ValueType::SecretKey,
        flag: Flag::CA_SECRET,
        placeholder: "NAME/KEY",
        min_operator_minor: 19,
        min_cr_minor: 19,
        collector_variable: None,
        is_read_from_backup: true,
        fixes: &[TlsUnknownCa],
    }

    /// Whether clients verify the server's certificate. A diagnosis never suggests it.
    VerifyTls {
        field: "verifyTLS",
        value_type: ValueType::Bool,
        flag: Flag::VERIFY_TLS,
        placeholder: "BOOL",
        min_operator_minor: 11,
        min_cr_minor: 0,
        collector_variable: Some("VERIFY_TLS"),
        is_read_from_backup: false,
        fixes: &[TlsUnknownCa, TlsExpired, TlsNameMismatch],
    }

    /// The time limit for one run of the binlog collector, in seconds.
    CollectorTimeout {
        field: "pitr.timeoutSeconds",
        value_type: ValueType::Seconds { default: 3600 },
        flag: Flag::COLLECTOR_TIMEOUT,
        placeholder: "SECONDS",
        min_operator_minor: 14,
        min_cr_minor: 0,
        collector_variable: Some("TIMEOUT_SECONDS"),
        is_read_from_backup: false,
        fixes: &[],
    }

    /// The time between two runs of the binlog collector, in seconds.
    UploadInterval {
        field: "pitr.timeBetweenUploads",
        value_type: ValueType::Seconds { default: 60 },
        flag: Flag::UPLOAD_INTERVAL,
        placeholder: "SECONDS",
        min_operator_minor: 0,
        min_cr_minor: 0,
        collector_variable: Some("COLLECT_SPAN_SEC"),
        is_read_from_backup: false,
        fixes: &[],
    }
}

impl Setting {
    /// Returns every setting, starting with those whose flags also describe a new storage.
    pub fn in_flag_order() -> Vec<Self> {
        let mut settings: Vec<Self> = Self::all().collect();
        settings.sort_by_key(|setting| !setting.has_shared_flag());
        settings
    }

    /// Returns whether actions other than a repair use the flag too, to describe a new storage.
    pub fn has_shared_flag(self) -> bool {
        matches!(self, Self::Region | Self::Endpoint | Self::CaBundle)
    }

    /// Returns the name that reports use.
    pub fn as_str(self) -> &'static str {
        self.definition().field
    }

    /// Returns the flag of `plan` and `propose` that changes the setting, and the placeholder for
    /// its value.
    pub fn flag(self) -> (&'static str, &'static str) {
        let definition = self.definition();
        (definition.flag.name(), definition.placeholder)
    }

    /// Returns whether the setting is in `pitr`, and not in a storage.
    pub(crate) fn is_of_collector(self) -> bool {
        self.as_str().starts_with("pitr.")
    }

    /// Returns the name of the field, without its parents.
    pub(crate) fn key(self) -> &'static str {
        let path = self.as_str();
        path.rsplit('.').next().unwrap_or(path)
    }

    /// Returns the flag with a placeholder for its value.
    pub fn flag_hint(self) -> Hint {
        let (flag, value) = self.flag();
        Hint::flag(flag, placeholder(value))
    }
}

/// A change of a setting that should make backups work again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SuggestedSetting {
    /// The setting, relative to the storage or to `spec.backup`.
    pub field: Setting,
    /// The new value as the flag takes it, or null if the evidence does not show it.
    pub value: Option<String>,
}
