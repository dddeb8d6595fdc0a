//! Finds the clusters that hold the same key. An unattended run gives them one new key.

use std::collections::BTreeMap;

use leeward_adapters::kubernetes::{KubeOptions, ReadDetail, ReadRequest};
use leeward_core::failure::{external, refused};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::config::Config;
use leeward_core::model::live::ReadResult;
use leeward_core::model::object::ObjectId;
use leeward_core::model::server_id::ServerMatch;
use leeward_core::suggestion::Flag;

use crate::state::Workspace;
use crate::state::files::decode_secret_entry;
use crate::state::sites::{Observation, access_for};

pub(crate) struct KeyHolders<'a> {
    pub(crate) workspace: &'a Workspace,
    pub(crate) config: &'a Config,
    pub(crate) access: &'a KubeOptions,
    /// The clusters that the run covers.
    pub(crate) observations: &'a BTreeMap<ClusterId, Observation>,
}

impl KeyHolders<'_> {
    /// Groups the clusters that have the same key source as `cluster` by their live access key.
    ///
    /// # Errors
    /// Fails if one of them was not read, or may reach another server under the same name.
    pub(crate) fn group_by_key(
        &self,
        cluster: &Cluster,
        storage: &str,
    ) -> anyhow::Result<Vec<Vec<ClusterId>>> {
        let Some(source) = cluster.backup.storages.get(storage) else {
            return Err(refused(format!("Git has no storage `{storage}`")).into());
        };
        let endpoint = cluster.display_endpoint(source);
        let cluster = &self.place(cluster);
        let server = cluster.server_of(source);

        let mut groups: BTreeMap<_, Vec<ClusterId>> = BTreeMap::new();
        for other in &self.workspace.base()?.clusters()?.clusters {
            let other = &self.place(other);
            if !has_same_key_source(cluster, other, storage) {
                continue;
            }
            if other.storage_server(storage).as_ref() != Some(&server) {
                let message = format!("`{endpoint}` may be another server for `{}`", other.id);
                return Err(refused(message)
                    .hint(Flag::CLUSTER.with(&cluster.id))
                    .into());
            }
            let key = self.read_access_key(&other.id, source.credentials_secret())?;
            groups.entry(key).or_default().push(other.id.clone());
        }
        Ok(groups.into_values().collect())
    }

    /// Returns the cluster on the site where this run has found it.
    fn place(&self, cluster: &Cluster) -> Cluster {
        let mut placed = cluster.clone();
        if let Some(observation) = self.observations.get(&cluster.id) {
            placed.set_placement(observation.place(cluster, self.config, self.access));
        }
        placed
    }

    /// Returns `None` if the Secret or its entry does not exist.
    fn read_access_key(
        &self,
        cluster: &ClusterId,
        secret: Option<&str>,
    ) -> anyhow::Result<Option<Vec<u8>>> {
        let unread = format!("`{cluster}` may use the key, and was not read");
        let namespace = match self.observations.get(cluster).map(|found| &found.state) {
            Some(Ok(state)) => &state.meta.namespace,
            Some(Err(why)) if !why.is_outside_selected_site(self.config, cluster, self.access) => {
                return Err(external(unread).into());
            }
            _ => return Err(refused(unread).into()),
        };
        let Some(name) = secret else { return Ok(None) };

        let request = ReadRequest {
            id: ObjectId::namespaced("", "v1", "Secret", namespace, name),
            detail: ReadDetail::Whole,
        };
        let access = access_for(self.config, cluster, self.access);
        let client = self.workspace.sites().connect(&access)?;
        match client.read(&[request]).into_values().next() {
            Some(ReadResult::Found(found)) => Ok(decode_secret_entry(&found, "AWS_ACCESS_KEY_ID")),
            Some(ReadResult::Unread(error)) => {
                Err(external(error.message).optional_hint(error.hint).into())
            }
            Some(ReadResult::Absent(_)) | None => Ok(None),
        }
    }
}

/// Returns whether `storage` has the same Secret name in both clusters, and may be on one server.
pub(crate) fn has_same_key_source(cluster: &Cluster, other: &Cluster, storage: &str) -> bool {
    let [Some(first), Some(second)] =
        [cluster, other].map(|cluster| cluster.backup.storages.get(storage))
    else {
        return false;
    };
    first.credentials_secret() == second.credentials_secret()
        && cluster.server_of(first).compare(&other.server_of(second)) != ServerMatch::Different
}
