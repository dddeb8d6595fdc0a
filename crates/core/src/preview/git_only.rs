//! Reduces the preview of a root to its difference in Git, for a run that did not read the cluster.

use super::{BackupEffect, Basis, ObjectAction, ObjectPreview, RootPreview};
use crate::model::finding::{Level, ids};

impl RootPreview {
    /// Keeps the objects that Git changes, and marks their live effect as unknown.
    ///
    /// The other objects are dropped. They might have drifted, so they must not count as unchanged.
    pub fn keep_git_changes(&mut self) {
        self.is_git_only = true;
        self.read_error = None;
        // The difference in Git is the same for every controller.
        self.findings
            .retain(|finding| finding.id != ids::CONTROLLER_UNKNOWN);
        // The need for a manual sync is a setting of the owner, and says nothing about the change
        // in Git. So report it only as a note.
        for finding in &mut self.findings {
            if finding.id == ids::NOT_AUTOMATED {
                finding.level = Level::Note;
            }
        }
        self.objects
            .retain(|object| !object.intended_changes.is_empty() || has_other_effect(object));

        for object in &mut self.objects {
            object.action = ObjectAction::CannotTell;
            if object.basis != Basis::ChartModel {
                object.basis = Basis::NoPrediction;
            }
            object.error = None;
        }
    }
}

/// Returns whether the merge has an effect through the object that its difference does not show.
fn has_other_effect(object: &ObjectPreview) -> bool {
    let ids = [ids::VALUES_UNMODELLED, ids::MOVES_ROOT];
    object.findings.iter().any(|finding| {
        ids.contains(&finding.id) || BackupEffect::of(finding, Some(&object.id)).is_some()
    })
}
