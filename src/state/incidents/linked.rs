//! Finds the other id of an outage that was handled by a buffer and then by a failover.

use std::collections::BTreeSet;

use leeward_core::lifecycle::BufferLinks;

use super::files::select_overlays;
use super::{Incidents, read_unmerged_records};

impl Incidents<'_> {
    /// Returns the ids of the merged or proposed incidents that are linked to the incident `id`.
    pub(crate) fn find_linked_ids(&self, id: &str) -> anyhow::Result<BTreeSet<String>> {
        let merged = select_overlays(self.parsed);
        let merged = merged.iter().map(|overlay| &overlay.incident);
        let proposed = self.branches.open.iter().map(|(_, incident)| incident);
        // A failback removes the files of the failover, but its id stays valid.
        let removed = if merged.clone().any(|incident| incident.id == id) {
            Vec::new()
        } else {
            read_unmerged_records(self.deployment, &self.branches, id)?
        };

        let links = BufferLinks::new(merged.chain(proposed).chain(&removed));
        Ok(links
            .linked_ids(id)
            .into_iter()
            .map(str::to_owned)
            .collect())
    }
}
