//! Reads clusters one by one, but lists the Backups of each namespace only once.

use anyhow::Context as _;
use leeward_adapters::kubernetes::{KubeClient, KubeOptions, ListRequest};
use leeward_adapters::threads::memo::Memo;
use leeward_core::failure::external;
use leeward_core::model::live::{ReadResult, RequestError};
use leeward_core::model::object::{BACKUP_KIND, PXC_GROUP};
use leeward_core::model::observed::{ClusterState, NamespaceBackups};

use super::LiveCluster;
use super::cluster_lookup::{cluster_request, not_found_error};

/// The Backups by context and namespace.
#[derive(Default)]
pub(crate) struct BackupCache(
    Memo<(Option<String>, String), Result<NamespaceBackups, RequestError>>,
);

impl BackupCache {
    /// Reads a cluster that Git does not declare. `Workspace::read_cluster` reads any other.
    ///
    /// # Errors
    /// Fails if the cluster does not exist, or if it or its Backups cannot be read.
    pub(crate) fn read_cluster(
        &self,
        client: &KubeClient,
        access: KubeOptions,
        namespace: &str,
        name: &str,
    ) -> anyhow::Result<LiveCluster> {
        let to_failure =
            |error: &RequestError| external(&error.message).optional_hint(error.hint.clone());

        let readings = client.read(&[cluster_request(namespace, name)]);
        let state = match readings.values().next() {
            Some(ReadResult::Found(value)) => ClusterState::from_value(value),
            Some(ReadResult::Unread(error)) => {
                return Err(to_failure(error)).context("failed to read the cluster");
            }
            Some(ReadResult::Absent(_)) | None => {
                return Err(not_found_error(client, namespace, name).into());
            }
        };

        let key = (access.context.clone(), namespace.to_owned());
        let list = self.0.get_or_init(key, || {
            let request = ListRequest::in_namespace(PXC_GROUP, "v1", BACKUP_KIND, namespace);
            Ok(NamespaceBackups::parse(&client.list(&request)?))
        });
        let backups = Result::as_ref(&list)
            .map_err(to_failure)
            .context("failed to list the Backups")?
            .of_cluster(name, &state.cr_version);
        Ok(LiveCluster::new(access, &state, &backups))
    }
}
