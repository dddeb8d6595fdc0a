//! Collects evidence from the live cluster: first its objects, then the logs that can explain
//! failed backups.
//!
//! Nothing is modified. A failed read is recorded as a gap in the evidence, and never counts as an
//! absent object.

mod logs;
mod objects;
mod secrets;

use jiff::Timestamp;
use leeward_core::diagnose::{ClusterSnapshot, Log, Observed};

use super::bundle::BundleWriter;
use super::stored_backups::ClusterAccess;
use super::{DiagnosisOptions, DiagnosisSubject};
use crate::state::sites::ConnectedCluster;
use crate::workflow::shared::integrity::StorageSecrets;

pub(super) struct LiveEvidence<'a> {
    pub(super) snapshot: ClusterSnapshot,
    pub(super) access: ClusterAccess<'a>,
    /// The logs, oldest first.
    pub(super) logs: Vec<Log>,
    /// Empty unless the options allow reading Secrets.
    pub(super) secrets: StorageSecrets,
    /// A note for the user, if the live cluster may be a namesake of the one in Git.
    pub(super) identity_note: Option<String>,
}

/// Reads a cluster, and copies its logs into the bundle if there is one.
pub(super) fn collect<'a>(
    options: &DiagnosisOptions,
    live: &'a mut ConnectedCluster,
    subject: &mut DiagnosisSubject,
    now: Timestamp,
    bundle: Option<&mut BundleWriter>,
) -> anyhow::Result<LiveEvidence<'a>> {
    if let Some(name) = live.qualified_name() {
        subject.clusters = vec![name];
    }

    let ConnectedCluster {
        client,
        namespace,
        name,
        identity_note,
        ..
    } = live;
    let empty_snapshot = ClusterSnapshot {
        read_at: now,
        server: client.describe(),
        namespace: namespace.clone(),
        name: name.clone(),
        ..ClusterSnapshot::default()
    };

    let mut snapshot = objects::read(client, empty_snapshot)?;
    let unmasked = Observed::from_snapshot(&snapshot);
    snapshot.mask();

    // The objects determine which logs and Secrets are relevant.
    let observed = Observed::from_snapshot(&snapshot);
    let (logs, gaps) = logs::read(client, &observed, bundle)?;
    snapshot.failed_reads.extend(gaps);
    let secrets = if options.reads_secrets {
        let (secrets, gaps) = secrets::read(client, &observed);
        snapshot.failed_reads.extend(gaps);
        secrets
    } else {
        StorageSecrets::default()
    };

    // Mask secrets again, because the gaps that were just added contain error messages.
    snapshot.mask();
    Ok(LiveEvidence {
        snapshot,
        access: ClusterAccess {
            client,
            unmasked,
            id: None,
        },
        logs,
        secrets,
        identity_note: identity_note.clone(),
    })
}
