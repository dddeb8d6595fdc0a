//! Checks the clusters that are not in the scope of a key, because their storages have other
//! addresses. One server can have several, such as a Service and an Ingress.

use std::collections::BTreeSet;

use leeward_core::failure::{Failure, refused};
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::Cluster;
use leeward_core::redact::Resolved;
use secrecy::SecretString;

use super::KeyUsers;
use super::context::KeyContext;
use super::live::DeployedClusters;
use super::secrets::contains_key;
use super::users::may_be_minio;
use crate::state::Workspace;

impl KeyContext<'_> {
    /// Refuses if another cluster was not read, or if its Secrets or running pods may have an old key.
    pub(super) fn check_other_addresses(
        &self,
        workspace: &Workspace,
        git: &KeyUsers,
        old_keys: &[SecretString],
    ) -> Result<(), Failure> {
        let others = self.list_outside_scope(git);
        let live =
            DeployedClusters::read_others(workspace, self.settings, git, self.scope, &others);

        for cluster in others {
            let id = &cluster.id;
            let mut unread_reason = live.unread.get(id).map(|failure| &failure.message);
            let deployments = live.found.get(id).into_iter().flatten();
            for (name, secret) in deployments.flat_map(|deployed| &deployed.secrets) {
                match secret {
                    Ok(secret) if contains_key(secret, old_keys) => {
                        if let Some(target) = self.scope.find_target(id, name) {
                            return Err(target.refuse_old_key());
                        }
                        let message = format!(
                            "Secret `{}` of `{id}` has the old key too, and its storage may be the same server under another address",
                            Resolved::new(name)
                        );
                        return Err(refused(message).hint("put a new key into that Secret first; if it is for another server, you can disable this key with mc"));
                    }
                    Ok(_) => {}
                    Err(error) => unread_reason = Some(&error.message),
                }
            }

            if let Some(reason) = unread_reason {
                let message = format!(
                    "`{id}` may use the old key under another address of the server: {reason}"
                );
                return Err(refused(message).hint("make its site readable, and name its `context` in leeward.yaml; or check that cluster yourself, and disable the key with mc"));
            }
        }
        live.clusters().try_for_each(Self::check_running_pods)
    }

    /// Warns if `--local-endpoint` names the storage of another cluster, which may be a mistake.
    pub(super) fn warn_about_local_endpoint(&self, git: &KeyUsers) -> Option<String> {
        let mut own = self
            .scope
            .clusters
            .iter()
            .flat_map(|scoped| &scoped.storages);
        if own.any(|storage| self.is_at_contacted_address(storage)) {
            return None;
        }

        let other = self
            .list_outside_scope(git)
            .into_iter()
            .find(|cluster| self.uses_contacted_address(cluster))?;
        Some(format!(
            "`--local-endpoint` is the storage of `{}`, which is not selected: store the key only if the selected clusters use that server too",
            other.id
        ))
    }

    /// Returns the other clusters with an S3 storage or target that may be a MinIO.
    fn list_outside_scope<'g>(&self, git: &'g KeyUsers) -> Vec<&'g Cluster> {
        let in_scope: BTreeSet<_> = self
            .scope
            .clusters
            .iter()
            .map(|scoped| &scoped.cluster.id)
            .collect();
        let may_use_minio = |cluster: &Cluster| {
            cluster.backup.storages.values().any(may_be_minio)
                || !git.target_secrets(cluster).is_empty()
        };
        git.declared
            .clusters
            .iter()
            .filter(|cluster| !in_scope.contains(&cluster.id) && may_use_minio(cluster))
            .collect()
    }

    /// Returns whether the cluster has a storage at the address that this run contacts. A Service
    /// does not count, because the same name is another server on each site.
    fn uses_contacted_address(&self, cluster: &Cluster) -> bool {
        cluster.backup.storages.values().any(|storage| {
            self.is_at_contacted_address(storage) && !cluster.server_of(storage).depends_on_site()
        })
    }

    fn is_at_contacted_address(&self, storage: &Storage) -> bool {
        storage.is_on_server_at(
            &self.scope.server().endpoint.server(),
            self.scope.namespace.as_deref(),
        )
    }
}
