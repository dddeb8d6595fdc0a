//! The Secret of a failover target that is on the same server as the key being replaced. That
//! Secret may hold the old key too, although no backup uses it before a failover.

use std::collections::BTreeMap;

use super::scoped_cluster::{ScopedCluster, list_secrets};
use crate::failure::{Failure, refused};
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::server_id::{ServerId, ServerMatch};
use crate::redact::Resolved;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

pub struct TargetSecret {
    pub cluster: ClusterId,
    pub target: String,
    pub secret: String,
}

impl TargetSecret {
    /// Returns `None` if the target is on another server, or if its Secret is among those of `scope`,
    /// which get the new key.
    pub fn new(
        cluster: &Cluster,
        target: &Storage,
        server: &ServerId,
        scope: &[ScopedCluster],
    ) -> Option<Self> {
        let secret = target.credentials_secret()?;
        let is_on_server = cluster.server_of(target).compare(server) != ServerMatch::Different;
        let gets_new_key =
            list_secrets(scope).any(|(other, name)| other.id == cluster.id && name == secret);

        (is_on_server && !gets_new_key).then(|| Self {
            cluster: cluster.id.clone(),
            target: target.name.clone(),
            secret: secret.to_owned(),
        })
    }

    /// Returns the refusal to revoke a key that this Secret holds.
    pub fn refuse_old_key(&self) -> Failure {
        let message = format!(
            "Secret `{}` still has the old key, which `{}` needs for its target `{}`",
            self.qualified_name(),
            self.cluster,
            self.target
        );
        refused(message).hint(replace_command(&self.target))
    }

    /// Returns one warning for each target, with its Secrets.
    pub fn list_warnings(secrets: &[Self]) -> Vec<String> {
        let mut by_target: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for secret in secrets {
            let names = by_target.entry(&secret.target).or_default();
            let name = secret.qualified_name();
            if !names.contains(&name) {
                names.push(name);
            }
        }

        let to_warning = |(target, names): (&str, Vec<String>)| {
            format!(
                "target `{target}` may use the old key too, in Secret `{}`: before --revoke, give it a new key with `{}`",
                names.join("`, `"),
                replace_command(target)
            )
        };
        by_target.into_iter().map(to_warning).collect()
    }

    fn qualified_name(&self) -> String {
        let name = Resolved::new(&self.secret);
        match &self.cluster.namespace {
            Some(namespace) => format!("{namespace}/{name}"),
            None => name.to_string(),
        }
    }
}

/// Returns the command that gives a target its own new key. The target cannot use the storage's new
/// key, because that key's policy does not allow the target's folders.
fn replace_command(target: &str) -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Key)
        .flag(Flag::TO, target)
        .flag(Flag::CREDENTIALS, placeholder("FILE"))
}
