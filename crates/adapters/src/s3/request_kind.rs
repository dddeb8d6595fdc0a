//! The kinds of request that leeward sends to an S3 server, and their names in reports.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestKind {
    /// MinIO's check that the server is running.
    Liveness,
    /// MinIO's check that the cluster has write quorum.
    ClusterHealth,
    /// `HeadBucket` without credentials.
    AnonymousHead,
    /// `HeadBucket` with credentials.
    Head,
    List,
    Put,
    Get,
    Delete,
    ListV1,
    CreateUpload,
    UploadPart,
    CompleteUpload,
    AbortUpload,
    CreateBucket,
    Lifecycle,
    ListVersions,
    /// A call to MinIO's admin API.
    Admin,
}

struct RequestNames {
    /// The start of the request's line in the log of a probe.
    label: &'static str,
    /// The name in the S3 API, or empty.
    operation: &'static str,
    /// The name in the probe's summary, which only lists signed requests.
    summary: Option<&'static str>,
}

impl RequestKind {
    fn names(self) -> RequestNames {
        // The "marker" is the test object that a probe writes, reads and deletes.
        let (label, operation, summary) = match self {
            Self::Liveness => ("health/live", "", None),
            Self::ClusterHealth => ("health/cluster", "", None),
            Self::AnonymousHead => ("bucket without a key", "", None),
            Self::Head => ("bucket with the key", "HeadBucket", Some("bucket")),
            Self::List => ("list with the key", "ListObjectsV2", Some("list")),
            Self::Put => ("marker, written", "PutObject", Some("write")),
            Self::Get => ("marker, read", "GetObject", Some("read")),
            Self::Delete => ("marker, removed", "DeleteObject", Some("removal")),
            Self::ListV1 => ("old list with the key", "ListObjects", Some("old list")),
            Self::CreateUpload => (
                "upload in parts, begun",
                "CreateMultipartUpload",
                Some("upload in parts"),
            ),
            Self::UploadPart => ("upload in parts, a part", "UploadPart", Some("part")),
            Self::CompleteUpload => (
                "upload in parts, completed",
                "CompleteMultipartUpload",
                Some("completion"),
            ),
            Self::AbortUpload => (
                "upload in parts, given up",
                "AbortMultipartUpload",
                Some("removal"),
            ),
            Self::CreateBucket => ("bucket, made", "CreateBucket", Some("bucket")),
            Self::Lifecycle => ("lifecycle rules", "GetBucketLifecycleConfiguration", None),
            Self::ListVersions => ("versions", "ListObjectVersions", None),
            Self::Admin => ("admin API", "", Some("admin API")),
        };

        RequestNames {
            label,
            operation,
            summary,
        }
    }

    pub(super) fn log_label(self) -> &'static str {
        self.names().label
    }

    pub(super) fn summary_name(self) -> Option<&'static str> {
        self.names().summary
    }

    pub(super) fn operation(self) -> &'static str {
        self.names().operation
    }

    pub(super) fn is_health_check(self) -> bool {
        matches!(self, Self::Liveness | Self::ClusterHealth)
    }

    pub(super) fn is_listing(self) -> bool {
        matches!(self, Self::List | Self::ListV1)
    }

    pub(super) fn is_signed(self) -> bool {
        !self.is_health_check() && self != Self::AnonymousHead
    }
}
