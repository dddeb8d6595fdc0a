//! The settings of `spec.backup` that a diagnosis can blame and that `--action repair` can change.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::suggestion::Flag;

/// A setting of an S3 storage or of the binlog collector.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum Setting {
    /// The region for which requests are signed.
    #[serde(rename = "s3.region")]
    Region,
    /// The address of the server.
    #[serde(rename = "s3.endpointUrl")]
    Endpoint,
    /// The checksum that the operator and the binlog collector send with an upload.
    #[serde(rename = "s3.checksumAlgorithm")]
    ChecksumAlgorithm,
    /// Whether the bucket is in the path of a URL instead of in its host name.
    #[serde(rename = "s3.forcePathStyle")]
    PathStyle,
    /// Whether clients skip the request that checks that the bucket exists.
    #[serde(rename = "s3.skipBucketExistsCheck")]
    SkipBucketCheck,
    /// The Secret with the CA certificate. Its value is `NAME/KEY`.
    #[serde(rename = "s3.caBundle")]
    CaBundle,
    /// Whether clients verify the server's certificate. A diagnosis never suggests it.
    #[serde(rename = "verifyTLS")]
    VerifyTls,
    /// The time limit for one run of the binlog collector, in seconds.
    #[serde(rename = "pitr.timeoutSeconds")]
    CollectorTimeout,
    /// The time between two runs of the binlog collector, in seconds.
    #[serde(rename = "pitr.timeBetweenUploads")]
    UploadInterval,
}

impl_as_str! { Setting:
    Region "s3.region", Endpoint "s3.endpointUrl", ChecksumAlgorithm "s3.checksumAlgorithm",
    PathStyle "s3.forcePathStyle", SkipBucketCheck "s3.skipBucketExistsCheck", CaBundle "s3.caBundle",
    VerifyTls "verifyTLS", CollectorTimeout "pitr.timeoutSeconds", UploadInterval "pitr.timeBetweenUploads"
}

impl Setting {
    /// Returns the flag of `plan` and `propose` that changes the setting, and the placeholder for
    /// its value.
    pub fn flag(self) -> (&'static str, &'static str) {
        match self {
            Self::Region => (Flag::REGION, "REGION"),
            Self::Endpoint => (Flag::ENDPOINT, "URL"),
            Self::ChecksumAlgorithm => (Flag::CHECKSUM_ALGORITHM, "ALGORITHM"),
            Self::PathStyle => (Flag::PATH_STYLE, "BOOL"),
            Self::SkipBucketCheck => (Flag::SKIP_BUCKET_CHECK, "BOOL"),
            Self::CaBundle => (Flag::CA_SECRET, "NAME/KEY"),
            Self::VerifyTls => (Flag::VERIFY_TLS, "BOOL"),
            Self::CollectorTimeout => (Flag::COLLECTOR_TIMEOUT, "SECONDS"),
            Self::UploadInterval => (Flag::UPLOAD_INTERVAL, "SECONDS"),
        }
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
