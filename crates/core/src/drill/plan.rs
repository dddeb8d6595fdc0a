//! Decides from the objects in the bucket what a drill restores, and what the copy must then contain.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::cause::unsupported;
use super::copy::pick;
use super::diagnosis::{CORRECT_KEY, GRANT_READ_ACCESS, TAKE_BACKUP};
use super::objects::dependent_metadata;
use super::{DrillCause, DrillSource};
use crate::integrity::{GtidSet, Restorability};
use crate::model::backup::Storage;
use crate::model::backup_destination::BackupDestination;
use crate::model::drill::{DrillFailure, Fault, NAME};
use crate::model::live::ErrorReason;
use crate::model::object::{PXC_GROUP, RESTORE_KIND};
use crate::render::copy::RestoreSource;

const EXPECTATION_ANNOTATION: &str = "leeward/drill-expectation";

/// The state of a backup and its binlogs, read with the drill's key.
#[derive(Debug, Clone)]
pub struct BackupEvidence {
    pub restorability: Restorability,
    /// The transactions of the backup and of [`Restorability::pitr_source`], if they are readable.
    pub transactions: Option<GtidSet>,
    /// Whether the backup has tablespace keys, which only Vault unlocks.
    pub needs_keyring: bool,
}

/// The expected result of a Restore. It is stored in an annotation of the Restore, because the
/// bucket changes during a drill.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expectation {
    pub backup: String,
    pub storage: String,
    /// The GTID set that the copy must contain. The copy also has its own transactions, and those
    /// that were uploaded after the plan was made.
    pub gtids: String,
    pub until: Option<Timestamp>,
    pub limitations: Vec<String>,
}

impl Expectation {
    pub(super) fn from_restore(restore: &Value) -> Option<Self> {
        let text = restore["metadata"]["annotations"][EXPECTATION_ANNOTATION].as_str()?;
        serde_json::from_str(text).ok()
    }
}

#[derive(Debug, Clone)]
pub struct DrillPlan {
    pub source: DrillSource,
    pub expectation: Expectation,
    replays_binlogs: bool,
}

impl DrillPlan {
    /// # Errors
    /// Fails if the objects in the bucket already show that the drill cannot pass.
    pub fn new(source: DrillSource, evidence: &BackupEvidence) -> Result<Self, DrillFailure> {
        let name = &source.backup.meta.name;
        let restorability = &evidence.restorability;
        if evidence.needs_keyring {
            return Err(unsupported(
                format!(
                    "backup `{name}` is encrypted with Vault, and its restore would create a master key in production's mount"
                ),
                "restore it by hand with a separate Vault",
            ));
        }
        check_integrity(name, restorability)?;
        check_access(&source, restorability)?;

        let mut limitations = source.limitations.clone();
        let replay = restorability.pitr_source();
        if let (Err(reason), Some(_)) = (&replay, source.binlog_storage()) {
            limitations.push(format!("no binlogs were replayed, because {reason}"));
        }
        let gtids = evidence
            .transactions
            .as_ref()
            .map_or_default(GtidSet::to_text);
        if gtids.is_empty() {
            limitations.push("no transactions were compared, because leeward cannot read a GTID set in the backup".to_owned());
        }

        let until = if replay.is_ok() {
            restorability.restorable_until()
        } else {
            restorability.finished_at
        };
        let expectation = Expectation {
            backup: name.clone(),
            storage: source.backup.storage.clone(),
            until: until.filter(|_| !gtids.is_empty()),
            gtids,
            limitations,
        };
        Ok(Self {
            source,
            expectation,
            replays_binlogs: replay.is_ok(),
        })
    }

    /// Fails if the key may read the objects, but not send the `HeadBucket` with which the operator
    /// and its recoverer begin. `denies_head` sends that request for a bucket on a storage.
    pub fn check_buckets(
        &self,
        mut denies_head: impl FnMut(&Storage, &str) -> bool,
    ) -> Result<(), DrillFailure> {
        let DrillSource { backup, spec, .. } = &self.source;
        let backup_storage = backup.recorded_storage(spec);
        let of_backup = BackupDestination::parse(&backup.destination)
            .map(|destination| (&backup_storage, destination.bucket));
        let of_binlogs = self
            .replayed_storage()
            .map(|storage| (storage, storage.binlog_folder().0));

        for (storage, bucket) in of_backup.into_iter().chain(of_binlogs) {
            let is_checked = storage.value["s3"]["skipBucketExistsCheck"] != true;
            if is_checked && denies_head(storage, &bucket) {
                let secret = storage
                    .string_field("credentialsSecret")
                    .unwrap_or_default();
                let bucket = storage.resolved(bucket);
                let message = format!(
                    "the key in Secret `{secret}` may not send `HeadBucket` for bucket `{bucket}`, which the operator does before a restore"
                );
                let hint = "allow the drill's key `s3:ListBucket` on the whole bucket, without a condition on the prefix";
                return Err(DrillCause::StorageUnreadable.failure(Fault::Setup, message, hint));
            }
        }
        Ok(())
    }

    fn replayed_storage(&self) -> Option<&Storage> {
        let storage = self.source.binlog_storage();
        storage.filter(|_| self.replays_binlogs)
    }

    pub fn build_restore(&self, copy: &Value) -> Value {
        let DrillSource {
            backup,
            spec: backup_spec,
            options,
            ..
        } = &self.source;
        let path = backup
            .destination
            .trim_start_matches("s3://")
            .trim_end_matches('/');
        let folder = path.rsplit_once('/').map_or(path, |(folder, _)| folder);

        // Give the Restore the copy's `resources`. Without them, XtraBackup prepares the data with
        // only 100 MB of memory.
        let mut spec = pick(&copy["spec"]["pxc"], &["resources"]);
        spec["pxcCluster"] = json!(NAME);
        spec["containerOptions"] = options.clone();
        spec["backupSource"] =
            RestoreSource::new(&backup.recorded_storage(backup_spec), folder).to_value();
        spec["backupSource"]["destination"] = json!(backup.destination);

        if let Some(storage) = self.replayed_storage() {
            let (bucket, folder) = storage.binlog_folder();
            let binlogs =
                RestoreSource::new(storage, format!("{bucket}/{folder}").trim_end_matches('/'));
            spec["pitr"] = json!({"type": "latest", "backupSource": binlogs.to_value()});
        }

        let mut metadata = dependent_metadata(copy);
        metadata["annotations"][EXPECTATION_ANNOTATION] =
            json!(self.expectation).to_string().into();
        json!({"apiVersion": format!("{PXC_GROUP}/v1"), "kind": RESTORE_KIND, "metadata": metadata, "spec": spec})
    }
}

/// Fails for a backup that is known not to restore the cluster's current data.
pub(super) fn check_integrity(
    name: &str,
    restorability: &Restorability,
) -> Result<(), DrillFailure> {
    if let Some(damage) = restorability.damage() {
        let message = format!("backup `{name}` is damaged: {damage}");
        return Err(DrillCause::BackupDamaged.failure(Fault::Backup, message, TAKE_BACKUP));
    }
    if let Some(reason) = restorability.binlog_break() {
        let message = format!("backup `{name}` cannot be restored up to the present: {reason}");
        return Err(DrillCause::BinlogsBroken.failure(Fault::Backup, message, TAKE_BACKUP));
    }
    Ok(())
}

fn check_access(source: &DrillSource, restorability: &Restorability) -> Result<(), DrillFailure> {
    let is_complete = restorability.is_complete();
    let Some(obstacle) = restorability
        .unchecked()
        .filter(|obstacle| obstacle.reason.is_failure() || !is_complete)
    else {
        return Ok(());
    };

    let (fault, hint) = match obstacle.reason {
        ErrorReason::Forbidden => (Fault::Setup, GRANT_READ_ACCESS),
        ErrorReason::Unauthorized | ErrorReason::Rejected => (Fault::Setup, CORRECT_KEY),
        _ => (
            Fault::Unknown,
            "check that the storage works, and run the drill where it is reachable",
        ),
    };
    let (subject, s3) = match source.binlog_storage().filter(|_| is_complete) {
        Some(storage) => ("the binlogs after backup", &storage.value["s3"]),
        None => ("backup", &source.backup.s3),
    };
    let message = format!(
        "{subject} `{}` cannot be read with Secret `{}`: {}",
        source.backup.meta.name,
        s3["credentialsSecret"].as_str().unwrap_or_default(),
        obstacle.message
    );
    Err(DrillCause::StorageUnreadable.failure(fault, message, hint))
}
