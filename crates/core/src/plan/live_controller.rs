//! Records whether the live Flux or Argo CD objects of a cluster would apply a merged plan.

use super::ClusterPlan;
use crate::model::finding::Finding;

/// The state of the objects that deploy a cluster on its site.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum LiveController {
    /// None of the objects that were asked for is known to have stopped.
    #[default]
    NoObstacle,
    /// One of them applies nothing, as the finding says.
    Stopped(Finding),
    /// One of them could not be read, as the message says.
    Unread(String),
}

impl ClusterPlan {
    pub fn report_stopped_controller(&mut self, warning: Finding) {
        self.findings.push(warning.clone());
        self.live_controller = LiveController::Stopped(warning);
    }

    pub fn report_unread_controller(&mut self, name: &str, reason: &str) {
        self.note_failed_read(name, reason);
        if self.live_controller == LiveController::NoObstacle {
            let message = format!("it is not known whether {name} is suspended: {reason}");
            self.live_controller = LiveController::Unread(message);
        }
    }
}
