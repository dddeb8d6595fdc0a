//! Completes a request: decides on the clusters, the failed storage, the target and the incident.

pub(super) mod buffer;
pub(super) mod clusters;
mod diagnosed_clusters;
pub(super) mod diagnosis;
pub(super) mod incident;
pub(super) mod outage;
pub(super) mod repair;
pub(super) mod requested_incident;
pub(super) mod selected;
pub(super) mod target;
pub(super) mod undecided;
pub(super) mod unmanaged;
