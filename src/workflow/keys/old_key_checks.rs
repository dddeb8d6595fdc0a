//! Checks that no Secret, running Backup, pending Restore or binlog collector still uses an old
//! key, before that key is revoked.
//!
//! A cluster or Secret that could not be read may use any key, so it fails the check.

use leeward_adapters::kubernetes::ListRequest;
use leeward_adapters::s3::S3Credentials;
use leeward_core::discovery::SecretLookup;
use leeward_core::failure::{Failure, external, refused};
use leeward_core::keys::{ScopedCluster, check_backups, check_collector, check_restores};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::live::RequestError;
use leeward_core::redact::Resolved;
use secrecy::SecretString;

use super::KeyRequest;
use super::context::KeyContext;
use super::live::DeployedCluster;
use super::secrets::{contains_key, is_inexact_copy};
use super::users::KeyUsers;

impl KeyContext<'_> {
    /// Checks that no cluster uses an old key. Returns `NAMESPACE/NAME` of each Secret that was
    /// read.
    ///
    /// # Errors
    /// Refuses if a Secret, an unfinished Backup, a pending Restore or the binlog collector has the
    /// old key, or may have it.
    pub(super) fn check_clusters(
        &self,
        request: &KeyRequest,
        old_keys: &[SecretString],
        new_key: &S3Credentials,
    ) -> Result<Vec<String>, Failure> {
        if let Some(reason) = self.scope.unchecked_messages.first() {
            let failure = refused(format!(
                "a cluster that Git has may still use the old key: {reason}"
            ));
            return Err(failure.hint("check that cluster yourself, and disable the key with mc"));
        }

        let mut checked_secrets = Vec::new();
        for ScopedCluster {
            cluster,
            name: cluster_name,
            ..
        } in &self.scope.clusters
        {
            if let Some(reason) = self.live.unread.get(&cluster.id) {
                let message = format!(
                    "{cluster_name} may still use the old key: {}",
                    reason.message
                );
                return Err(Failure {
                    message,
                    ..reason.clone()
                });
            }

            for deployed in self.live.found.get(&cluster.id).into_iter().flatten() {
                let live = &deployed.live;
                self.check_secrets(request, &cluster.id, deployed, old_keys, new_key)?;
                Self::check_running_pods(deployed)?;
                checked_secrets.extend(
                    deployed
                        .secrets
                        .keys()
                        .map(|name| format!("{}/{name}", live.namespace)),
                );
            }
        }

        Ok(checked_secrets)
    }

    /// Refuses if a Secret in Git has an old key, which Argo CD or Flux would put back. Encrypted
    /// values cannot be checked.
    pub(super) fn check_git_secrets(
        &self,
        git: &KeyUsers,
        old_keys: &[SecretString],
    ) -> Result<(), Failure> {
        let of_storages = (self.scope.secrets()).map(|(cluster, name)| (cluster, name.to_owned()));
        let of_targets = git.declared.clusters.iter().flat_map(|cluster| {
            let names = git.target_secrets(cluster).into_iter();
            names.map(move |name| (cluster, name))
        });
        for (cluster, name) in of_storages.chain(of_targets) {
            if let SecretLookup::Found(source) = git.sources.find(&cluster.id, &name)
                && contains_key(&source.object.value, old_keys)
            {
                let message = format!(
                    "`{}` still has the old key, and the next sync would restore it",
                    source.file
                );
                return Err(refused(message).hint(format!(
                    "replace Secret `{}` in Git, and merge that first",
                    Resolved::new(&name)
                )));
            }
        }

        Ok(())
    }

    /// Refuses a live Secret that is unreadable, has an old key, or has a damaged copy of the new
    /// one.
    fn check_secrets(
        &self,
        request: &KeyRequest,
        id: &ClusterId,
        cluster: &DeployedCluster,
        old_keys: &[SecretString],
        new_key: &S3Credentials,
    ) -> Result<(), Failure> {
        let namespace = &cluster.live.namespace;
        for (name, secret) in &cluster.secrets {
            let secret = secret.as_ref().map_err(|error| {
                let message = format!(
                    "a Secret in `{namespace}` may still have the old key: {}",
                    error.message
                );
                Failure {
                    hint: error.hint.clone(),
                    ..refused(message)
                }
            })?;

            let problem = if contains_key(secret, old_keys) {
                if let Some(target) = self.scope.find_target(id, name) {
                    return Err(target.refuse_old_key());
                }
                "still has the old key"
            } else if cluster.rotated_secrets.contains(name) && is_inexact_copy(secret, new_key) {
                "has the new access key, but not exactly the key that was tested,"
            } else {
                continue;
            };

            let failure = refused(format!(
                "Secret `{namespace}/{}` {problem} in {}",
                Resolved::new(name),
                cluster.client.describe()
            ));
            return Err(if cluster.rotated_secrets.contains(name) {
                failure.hint(request.provide_command())
            } else {
                failure.hint("put a new key into that Secret too")
            });
        }

        Ok(())
    }

    /// Refuses if a Backup or the binlog collector may have started with the old key, or if a Restore
    /// may need it.
    pub(super) fn check_running_pods(cluster: &DeployedCluster) -> Result<(), Failure> {
        let live = &cluster.live;
        check_backups(
            &live.state,
            &cluster.namespace_backups,
            &live.access.to_flags(),
        )?;
        check_restores(&cluster.restores, !cluster.rotated_secrets.is_empty())?;
        Self::check_collector(cluster)
    }

    /// Reads the pods of the binlog collector, and refuses if one may use the old key.
    fn check_collector(cluster: &DeployedCluster) -> Result<(), Failure> {
        let secret_name = cluster
            .live
            .spec
            .active_pitr_storage()
            .and_then(|name| cluster.live.spec.storages.get(name)?.credentials_secret());
        let Some(Ok(secret)) = secret_name.and_then(|name| cluster.secrets.get(name)) else {
            return Ok(());
        };
        let namespace = &cluster.live.namespace;
        let name = &cluster.live.name;

        let selector = Some(format!(
            "app.kubernetes.io/component=pitr,app.kubernetes.io/instance={name}"
        ));
        let listing = ListRequest {
            label_selector: selector,
            ..ListRequest::in_namespace("", "v1", "Pod", namespace)
        };
        let pods = cluster
            .client
            .list(&listing)
            .map_err(|error: RequestError| Failure {
                hint: error.hint,
                ..external(error.message)
            })?;

        check_collector(
            &cluster.live.state,
            &pods,
            secret,
            &cluster.live.access.to_flags(),
        )
    }
}
