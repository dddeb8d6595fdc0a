//! The place in a bucket that a Backup reports.

/// The parsed `status.destination` of a backup on S3.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupDestination {
    pub bucket: String,
    /// The prefix and the backup's name, without surrounding slashes.
    pub path: String,
}

impl BackupDestination {
    /// Parses `s3://bucket/prefix/name`.
    pub fn parse(text: &str) -> Option<Self> {
        let (bucket, path) = text.strip_prefix("s3://")?.split_once('/')?;
        let path = path.trim_matches('/');
        let is_complete = !bucket.is_empty() && !path.is_empty();
        is_complete.then(|| Self {
            bucket: bucket.to_owned(),
            path: path.to_owned(),
        })
    }
}
