//! The `applied` check: has Flux or Argo CD applied a revision that contains the change?

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::argo::ArgoApplication;
use super::flux::FluxKustomization;
use super::revision::ContainsChange;
use super::verdict::{Check, CheckName};
use crate::model::live::RequestError;
use crate::model::object::Object;
use crate::model::shell::kubectl_command;
use crate::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

/// The state of the Flux Kustomization or Argo CD Application that deploys the database cluster.
/// `name` is for display, such as `Kustomization flux-system/pxc`.
#[derive(Debug, Clone)]
pub enum ControllerState<'a> {
    Flux(FluxKustomization<'a>),
    Argo(ArgoApplication<'a>),
    /// Git declares the object, but it does not exist on this API server.
    Absent {
        name: String,
    },
    /// The object exists, but deploys another folder, or to another cluster, than Git declares.
    Mismatched {
        name: String,
        manifest: &'a serde_json::Value,
    },
    /// The request for the object failed.
    Unread {
        name: String,
        error: &'a RequestError,
    },
    /// Neither Git nor the live cluster names a controller.
    Unknown,
}

impl ControllerState<'_> {
    /// Returns the commits in the controller's status. The caller looks up in Git which of them
    /// contain the change.
    pub fn commits(&self) -> Vec<String> {
        match self {
            Self::Flux(flux) => flux.commits(),
            Self::Argo(argo) => argo.commits(),
            Self::Absent { .. } | Self::Mismatched { .. } | Self::Unread { .. } | Self::Unknown => {
                Vec::new()
            }
        }
    }

    /// Returns when the controller last applied any revision.
    pub fn applied_at(&self) -> Option<Timestamp> {
        match self {
            Self::Flux(flux) => flux.applied_at(),
            Self::Argo(argo) => argo.applied_at(),
            Self::Absent { .. } | Self::Mismatched { .. } | Self::Unread { .. } | Self::Unknown => {
                None
            }
        }
    }
}

/// Runs the check. `commits` says for each of the controller's commits whether it contains the
/// change.
pub fn check_applied(
    controller: &ControllerState<'_>,
    commits: &BTreeMap<String, ContainsChange>,
) -> Check {
    let has_change = |id: &str| commits.get(id).copied().unwrap_or(ContainsChange::Unknown);
    match controller {
        ControllerState::Flux(flux) => flux.check(&has_change),
        ControllerState::Argo(argo) => argo.check(&has_change),
        ControllerState::Absent { name } => {
            let message = format!(
                "`{name}`, which applies this root according to Git, is not on this cluster"
            );
            Check::failed(CheckName::Applied, message)
                .hint(Hint::flag(Flag::CONTEXT, placeholder("NAME")))
        }
        ControllerState::Mismatched { name, manifest } => {
            let message = format!(
                "`{name}` on this cluster applies another folder, or to another cluster, than Git says"
            );
            let id = Object::new((*manifest).clone()).id;
            let describe = id.namespace.as_deref().and_then(|namespace| {
                kubectl_command("describe", &id.kind, &id.name, Some(namespace))
            });
            Check::failed(CheckName::Applied, message).optional_hint(describe)
        }
        ControllerState::Unread { name, error } => {
            Check::unread(CheckName::Applied, &format!("`{name}`"), error)
        }
        ControllerState::Unknown => {
            let message = "no Flux or Argo CD object is known that applies this root";
            let list_controllers = SuggestedCommand::kubectl("get")
                .operand("kustomizations,applications")
                .switch("-A");
            Check::cannot_tell(CheckName::Applied, message).hint(list_controllers)
        }
    }
}
