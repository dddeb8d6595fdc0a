//! The rollout of a manifest that a central Argo CD or Flux applies from another API server.
//!
//! The Application or Kustomization exists only where its controller runs, so the live cluster is
//! the only evidence.

use jiff::Timestamp;

use super::live_settings::LiveSettings;
use super::{Check, ControllerState, ExpectedChange, Outcome};
use crate::discovery::{Owner, Root};
use crate::model::live::LiveData;

const CONTROLLER_MANAGERS: [&str; 2] = ["argocd-controller", "kustomize-controller"];

/// Returns the name of the root's controller object if it is on another API server.
pub(super) fn remote_controller<'a>(
    state: &'a ControllerState<'_>,
    root: &Root,
) -> Option<&'a str> {
    let is_declared_remote = root.owner.is_some() && root.owners().all(Owner::deploys_remotely);
    match state {
        // The live cluster names an object that Git does not have, such as one of an `ApplicationSet`.
        ControllerState::Absent { name } if root.owner.is_none() => Some(name),
        // Git says that the controller runs elsewhere. This site may still have an unrelated object
        // of the same name, or grant no access to the controller's namespace.
        ControllerState::Absent { name }
        | ControllerState::Mismatched { name, .. }
        | ControllerState::Unread { name, .. }
            if is_declared_remote =>
        {
            Some(name)
        }
        _ => None,
    }
}

/// The state of a change whose controller cannot be asked.
pub struct RemoteRollout {
    pub applied: Check,
    pub applied_at: Option<Timestamp>,
}

impl RemoteRollout {
    /// Returns `None` unless the controller is on another API server.
    pub fn new(
        controller: &ControllerState<'_>,
        change: &ExpectedChange<'_>,
        live: &LiveData,
    ) -> Option<Self> {
        let name = remote_controller(controller, &change.desired.root)?;
        let cluster = LiveSettings::new(change, live);

        let mut applied = cluster.check(&format!("`{name}` applies it from another site"));
        if applied.outcome == Outcome::Waiting {
            applied = applied.hint(format!("sync `{name}` on the site that manages this one"));
        }
        Some(Self {
            applied,
            applied_at: cluster.written_by(&CONTROLLER_MANAGERS),
        })
    }
}
