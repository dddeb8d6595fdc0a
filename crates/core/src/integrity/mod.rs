//! Decides from the objects in a bucket whether a backup can be restored, and up to which time.
//!
//! There are two questions, and a [`Restorability`] holds the answers for one backup:
//!
//! 1. Is the backup complete? [`StoredBackup`] sorts a listing into the parts of a backup, and an
//!    [`Audit`] compares them with the backup's manifest.
//! 2. Do the binlogs continue it? A [`BinlogComparison`] compares their GTID sets with the
//!    [`BackupPosition`].
//!
//! The caller reads the objects. What it could not read is [`Unchecked`], which is neither damage
//! nor success. `layout`, `manifest`, `chunk` and `binlog` describe the formats.
//!
//! The rules follow the source of `percona/percona-xtrabackup` (`xbcloud.cc`, `xbstream_read.cc`,
//! `ds_compress_lz4.cc`) and of the operator (`build/backup`, `cmd/pitr`, `pkg/xtrabackup`).

mod assessment;
mod audit;
mod backup_kind;
mod binlog;
mod chain;
mod checked_backups;
mod chunk;
mod completeness;
mod compression;
mod continuity;
mod expiration;
mod folder;
mod gtid;
mod layout;
mod manifest;
mod metadata;
mod obstacle;
mod pairing;
#[cfg(test)]
mod properties;
mod recoverer;
mod restorability;
mod selection;
mod timeline;
mod unchecked;
mod upload_times;
mod versions;

pub(crate) use assessment::Assessment;
pub use assessment::IntegrityVerdict;
pub use audit::{Audit, ChunkDownload, Depth, DownloadResult};
pub use binlog::{
    BINLOG_TAIL_BYTES, Binlog, CollectorState, CollectorWrite, MAX_GTID_SET_BYTES, StoredBinlog,
    binlog_key_prefix, binlog_start_time, gtid_cache_key, last_event_time, list_binlogs,
};
pub(crate) use checked_backups::LocatedGap;
pub use checked_backups::{CheckedBackup, CheckedBackups};
pub use chunk::{ChunkVerifier, VerifiedChunk};
pub(crate) use completeness::{BackupContents, Damage, DamageKind};
pub use completeness::{Completeness, DeletedObjects};
pub use compression::MAX_METADATA_BYTES;
pub use continuity::Continuity;
pub(crate) use continuity::{Gap, Replay};
pub(crate) use expiration::expiry_after_days;
pub use expiration::{Expiration, ExpirationRule, Expirations, LifecycleAction, ObjectLifetime};
pub use folder::{FolderContents, cluster_in_name, enclosing_backup};
pub use gtid::GtidSet;
pub use layout::{StoredBackup, backup_start_time};
pub use metadata::{BackupPosition, MetadataFile};
pub use obstacle::ReplayObstacle;
pub use pairing::{FoundBackup, FoundCluster, PairedBinlogs, pair_with_binlogs};
pub use recoverer::{BinlogComparison, Recoverer};
pub use restorability::{BinlogCheck, Restorability};
pub(crate) use timeline::{RestorableRange, Timeline, best_backup};
pub use unchecked::Unchecked;
pub use upload_times::UploadTimes;
pub(crate) use versions::parse_operator_image;
pub use versions::{OPERATOR_SELECTOR, RestoreVersions, operator_image_version};

/// Metadata that does not have the expected format. The message is a phrase that follows the name
/// of the object.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct FormatError(String);

impl FormatError {
    fn new(message: impl Into<String>) -> Self {
        Self(message.into())
    }
}
