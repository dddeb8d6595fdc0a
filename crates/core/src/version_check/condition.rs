//! The settings of a cluster that expose it to a known bug.

use serde::Deserialize;

use super::{Series, Setup};
use crate::model::backup::Storage;
use crate::model::raw_url::RawUrl;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Condition {
    BinlogFolderEndsInSlash,
    BinlogsOnAzure,
    CollectorWithoutMemory,
    CollectorWithMysql84,
    CollectorWithProxyProtocol,
    CollectorWithRequiredTls,
    CollectorWithUnverifiedTls,
    EndpointWithPath,
    LongBackupName,
    Namesake,
    RetentionOnAzure,
    RetentionOnGoogle,
    RetentionWithUnverifiedTls,
    SerialBackups,
    StorageWithoutSecret,
    /// A Restore has `pitr`. The settings of a cluster alone never meet this condition.
    Replay,
    /// A Restore overwrites a cluster that has `pxc.configuration`.
    RestoreWithConfiguration,
}

impl Condition {
    pub(super) fn is_met_by(self, setup: &Setup<'_>) -> bool {
        let Setup { backup, server, .. } = setup;
        let collects = backup.pitr.enabled;
        let binlogs = backup
            .active_pitr_storage()
            .and_then(|name| backup.storages.get(name));
        let mut scheduled = backup
            .schedules
            .iter()
            .filter_map(|schedule| backup.storages.get(&schedule.storage));
        let mut pruned = backup
            .schedules
            .iter()
            .filter(|schedule| schedule.prunes_data())
            .filter_map(|schedule| backup.storages.get(&schedule.storage));

        match self {
            Self::BinlogFolderEndsInSlash => binlogs.is_some_and(has_folder_with_final_slash),
            Self::BinlogsOnAzure => binlogs.is_some_and(is_azure),
            Self::CollectorWithoutMemory => backup.pitr.lacks_memory(),
            Self::CollectorWithMysql84 => {
                collects && Series::from_server(server) == Some(Series::V84)
            }
            Self::CollectorWithProxyProtocol => collects && server.uses_proxy_protocol,
            Self::CollectorWithRequiredTls => collects && server.requires_tls,
            Self::CollectorWithUnverifiedTls => binlogs.is_some_and(skips_tls_verification),
            Self::EndpointWithPath => scheduled.chain(binlogs).any(has_path_in_endpoint),
            Self::LongBackupName => {
                scheduled.any(|storage| has_long_backup_name(setup.name, &storage.name))
            }
            Self::Namesake => setup.has_namesake && !backup.schedules.is_empty(),
            Self::RetentionOnAzure => pruned.any(is_azure),
            Self::RetentionOnGoogle => {
                pruned.any(|storage| storage.endpoint().starts_with("storage.googleapis.com"))
            }
            Self::RetentionWithUnverifiedTls => pruned.any(skips_tls_verification),
            Self::SerialBackups => !backup.allows_parallel(),
            Self::StorageWithoutSecret => scheduled
                .any(|storage| storage.kind() == "s3" && storage.credentials_secret().is_none()),
            Self::Replay | Self::RestoreWithConfiguration => false,
        }
    }
}

fn is_azure(storage: &Storage) -> bool {
    storage.kind() == "azure"
}

fn skips_tls_verification(storage: &Storage) -> bool {
    !storage.verifies_tls() && !storage.uses_plain_http()
}

fn has_folder_with_final_slash(storage: &Storage) -> bool {
    let (_, bucket) = storage.url_and_bucket();
    bucket
        .and_then(|path| path.strip_suffix('/'))
        .is_some_and(|path| path.contains('/'))
}

fn has_path_in_endpoint(storage: &Storage) -> bool {
    let url = storage.string_field("endpointUrl").unwrap_or_default();
    let path = RawUrl::new(url).path();
    storage.kind() == "s3"
        && !storage.has_unresolved_endpoint()
        && !path.trim_matches('/').is_empty()
}

/// Operator 1.16.0 names a scheduled Backup after the cluster and the storage, both cut to 16
/// characters, and after the whole storage again. The rest takes up to 27 of the 63 characters.
fn has_long_backup_name(cluster: &str, storage: &str) -> bool {
    cluster.len().min(16) + storage.len().min(16) + storage.len() > 63 - 27
}
