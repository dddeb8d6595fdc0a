//! Checks the newest backups of the live cluster in their buckets, with the keys that the probes
//! use.

use std::time::Instant;

use jiff::Timestamp;
use leeward_adapters::kubernetes::KubeClient;
use leeward_core::diagnose::Observed;
use leeward_core::integrity::CheckedBackups;
use leeward_core::model::cluster::ClusterId;

use super::probe::load_keys;
use super::{DiagnosisOptions, ProbeScope, SharedReads};
use crate::state::Workspace;
use crate::state::sites::LiveCluster;
use crate::workflow::shared::integrity::{
    BackupChecker, CheckOptions, StorageKeys, StorageSecrets,
};

/// The access to a live cluster that the check needs.
pub(super) struct ClusterAccess<'a> {
    /// Exclusive, because the check runs in another thread.
    pub(super) client: &'a mut KubeClient,
    /// The objects before their secrets were masked. Masking could change the location of a backup.
    pub(super) unmasked: Observed,
    /// `None` if Git does not have the cluster.
    pub(super) id: Option<ClusterId>,
}

impl ClusterAccess<'_> {
    /// Takes the binlog storage from Git if the live cluster names none. The Helm chart omits it while
    /// point-in-time recovery is off, but the binlogs there still continue the backups.
    pub(super) fn add_paused_binlog_storage(&mut self, workspace: &Workspace) {
        let spec = &mut self.unmasked.backup_spec;
        if spec
            .as_ref()
            .is_some_and(|spec| spec.pitr.storage.is_none())
            && let Some(id) = &self.id
            && let Ok(declared) = workspace.load_clusters(&[id.to_string()])
            && let Ok(cluster) = declared.select_one(&[id.to_string()])
        {
            *spec = (spec.take()).map(|spec| spec.with_paused_binlog_storage(&cluster.backup));
        }
    }
}

pub(super) struct StoredBackupCheck<'a> {
    access: ClusterAccess<'a>,
    keys: StorageKeys,
    /// `None` if the cluster object was not read.
    live: Option<LiveCluster>,
    deadline: Instant,
}

impl<'a> StoredBackupCheck<'a> {
    /// Returns `None` if there are no keys, or if the options do not allow requests to the
    /// cluster's storages. `started` is the start of the time limit.
    pub(super) fn prepare(
        options: &DiagnosisOptions,
        shared: &SharedReads<'_>,
        access: ClusterAccess<'a>,
        secrets: &StorageSecrets,
        failing_storage: Option<&str>,
        started: Instant,
    ) -> anyhow::Result<Option<Self>> {
        let probe = &options.probe;
        let (ProbeScope::Auto | ProbeScope::Storages, Some(spec)) =
            (&probe.scope, &access.unmasked.backup_spec)
        else {
            return Ok(None);
        };

        let probe_keys = load_keys(spec, secrets, probe, failing_storage)?;
        let on_s3 = spec
            .storages
            .values()
            .filter(|storage| storage.kind() == "s3");
        let storage_keys: Vec<_> = on_s3
            .filter_map(|storage| Some((storage, probe_keys.credentials(None, storage).ok()?)))
            .collect();
        if storage_keys.is_empty() && !options.reads_secrets {
            return Ok(None);
        }

        // Allow each response only part of the time limit, so that a storage that hangs leaves time
        // for the others.
        let response_timeout = probe.timeout * 2 / 5;
        let mut keys = StorageKeys::new(options.reads_secrets, response_timeout)
            .with_files(None, probe.ca_file.as_deref())?
            .with_storage_keys(storage_keys);
        if let Some(probes) = &shared.probes {
            keys = keys.with_stalled_servers(probes.stalled.clone());
        }

        let live = access.unmasked.cluster.as_ref().map(|state| {
            let flags = options.live.clone().unwrap_or_default();
            let declared = access.id.as_ref().into();
            shared
                .workspace
                .live_cluster(declared, flags, state, &access.unmasked.backups)
        });

        Ok(Some(Self {
            access,
            keys,
            live,
            deadline: started + probe.timeout,
        }))
    }

    pub(super) fn run(self, now: Timestamp) -> CheckedBackups {
        let ClusterAccess {
            client, unmasked, ..
        } = &self.access;
        let (Some(live), Some(spec)) = (&self.live, &unmasked.backup_spec) else {
            return CheckedBackups::default();
        };

        BackupChecker::new(self.keys, CheckOptions::quick(now))
            .until(self.deadline)
            .check_newest(live.storages(client).with_spec(spec), &live.backups, &[])
    }
}
