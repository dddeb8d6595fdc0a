//! Finds unused ids for new incidents.

use std::collections::BTreeSet;

use leeward_core::advance::controller::{IncidentChoice, NewIncident};
use leeward_core::plan::generate_incident_id;

use super::snapshot::Snapshot;

pub(super) struct IncidentIds<'a> {
    snapshot: &'a Snapshot<'a>,
    /// The ids that this run has used or suggested.
    used: BTreeSet<String>,
}

impl<'a> IncidentIds<'a> {
    pub(super) fn new(snapshot: &'a Snapshot<'a>) -> Self {
        Self {
            snapshot,
            used: BTreeSet::new(),
        }
    }

    /// Returns `None` if `propose` finds the incident by itself.
    pub(super) fn resolve(
        &mut self,
        choice: &IncidentChoice,
        new: &NewIncident,
    ) -> anyhow::Result<Option<String>> {
        match choice {
            IncidentChoice::Existing(id) => Ok(Some(id.clone())),
            IncidentChoice::New => self.reserve(new).map(Some),
            IncidentChoice::Default => Ok(None),
        }
    }

    /// Returns an id that no incident has.
    pub(super) fn reserve(&mut self, new: &NewIncident) -> anyhow::Result<String> {
        self.used.extend(new.earlier_ids.iter().cloned());
        let taken = self.snapshot.taken_incident_ids()? | &self.used;
        let id = generate_incident_id(&new.storage, self.snapshot.now, &taken)?.to_string();
        self.used.insert(id.clone());
        Ok(id)
    }

    pub(super) fn record_all(&mut self, ids: impl IntoIterator<Item = String>) {
        self.used.extend(ids);
    }
}
