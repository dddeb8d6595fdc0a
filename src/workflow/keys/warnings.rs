//! The warnings to read before a new key replaces the old one in the Secrets.

use leeward_adapters::s3::S3Credentials;
use leeward_core::keys::TargetSecret;
use leeward_core::redact::Resolved;
use leeward_core::report::abbreviate_list;

use super::context::KeyContext;
use super::key_file::{self, OLD_KEY_VARIABLE};

impl KeyContext<'_> {
    pub(super) fn list_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.scope.is_endpoint_ambiguous {
            warnings.push(format!(
"{} is not one server for all clusters: check that {}, where this machine tested the key, is the right one",
Resolved::new(&self.scope.endpoint), self.scope.server().endpoint.resolved_url()));
        }
        if !self.scope.added_clusters.is_empty() {
            warnings.push(format!(
                "the key is also for {}, because of a shared Secret",
                abbreviate_list(&self.scope.added_clusters)
            ));
        }

        for endpoint in self.extra_folders.other_endpoints.iter().map(Resolved::new) {
            warnings.push(format!(
                "Backups on {endpoint} use the same Secret, and the key was not tested there"
            ));
        }

        // A new target has neither Backups nor an old key.
        if self.scope.is_target {
            return warnings;
        }

        warnings.extend(self.warn_about_unread_backups());
        warnings.extend(TargetSecret::list_warnings(&self.scope.target_secrets));

        if let Some(file) = self.key_file {
            if key_file::recorded_old_keys(file).is_empty() {
                let alternative = if self.settings.reads_current_keys {
                    ""
                } else {
                    ", or add --context NAME --read-secrets"
                };
                warnings.push(format!(
                    "--revoke needs the old access key. Before you overwrite it, write {OLD_KEY_VARIABLE}=… into {}{alternative}",
                    file.display()
                ));
            }
        } else if self.current_keys.keys.is_empty() {
            warnings.push("the old key was not read, so leeward cannot revoke it later".to_owned());
        }

        warnings
    }

    /// Returns no warning if the owner of the key cannot be read.
    pub(super) fn warn_about_root(&self, key: &S3Credentials) -> Option<String> {
        let owner = self
            .connect_admin()
            .and_then(|admin| admin.may_belong_to_root(key));
        owner.is_ok_and(|is_root| is_root).then(|| {
            "the key seems to belong to MinIO's root user, so only its own policy limits it. \
             Create keys as a user that can access only the backups"
                .to_owned()
        })
    }

    pub(super) fn describe_missed_folders(&self) -> impl Iterator<Item = String> {
        let reasons = self
            .scope
            .unchecked_messages
            .iter()
            .chain(&self.extra_folders.untestable);
        reasons.map(|reason| format!("the key may miss a folder: {reason}"))
    }

    fn warn_about_unread_backups(&self) -> Option<String> {
        let (_, reason) = self.live.unread.first_key_value()?;
        let unread = self
            .scope
            .clusters
            .iter()
            .filter(|scoped| self.live.unread.contains_key(&scoped.cluster.id));
        let names: Vec<&String> = unread.map(|scoped| &scoped.name).collect();

        Some(format!(
            "the key may miss earlier folders: the Backups of {} were not read ({})",
            abbreviate_list(&names),
            reason.message
        ))
    }
}
