//! The warnings to read before a new key replaces the old one in the Secrets.

use super::Run;
use super::file::{self, OLD};
use crate::report::few;

impl Run<'_> {
    pub(super) fn list_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if !self.subject.added.is_empty() {
            warnings.push(format!("the key is also for {}, because of a shared Secret", few(&self.subject.added)));
        }
        for endpoint in &self.archives.other_endpoints {
            warnings.push(format!("Backups on {endpoint} use the same Secret, and the key was not tested there"));
        }

        // A new target has neither Backups nor an old key.
        if self.args.to.is_some() {
            return warnings;
        }

        warnings.extend(self.warn_about_unread_backups());

        if file::recorded_old(&self.args.credentials).is_empty() {
            let alternative = if self.args.read_secrets { "" } else { ", or add --context NAME --read-secrets" };
            warnings.push(format!(
                "--revoke needs the old access key. Before you overwrite it, write {OLD}=… into {}{alternative}",
                self.args.credentials.display()
            ));
        }
        warnings
    }

    fn warn_about_unread_backups(&self) -> Option<String> {
        let (_, reason) = self.live.unread.first_key_value()?;
        let clusters = self.subject.clusters.iter().zip(&self.subject.shown);
        let unread = clusters.filter(|((cluster, _), _)| self.live.unread.contains_key(&cluster.id));
        let names: Vec<&String> = unread.map(|(_, name)| name).collect();

        Some(format!(
            "the key may miss earlier folders: the Backups of {} were not read ({})",
            few(&names),
            reason.fact
        ))
    }
}
