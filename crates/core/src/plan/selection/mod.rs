//! Chooses what a plan is about: the failed storage and the target. Also checks that choice against
//! the diagnosis, the open incidents and the clusters that were not selected.

mod action;
mod diagnosed_subject;
mod endpoint_usage;
mod flags;
mod left_behind;
mod open_incidents;
mod outage;
mod recommendation;
mod targets;

pub use action::ChosenAction;
pub use diagnosed_subject::{ComparedCluster, DiagnosedSubject, Support, is_host_of};
pub use endpoint_usage::{
    EndpointUsage, candidate_endpoints, storages_in_use, warn_assumed_storage,
};
pub use flags::{may_contradict_incident, refuse_contradiction, warn_unused_flags};
pub use left_behind::{OldStorage, UnselectedCluster, list_unmanaged};
pub use open_incidents::describe_open_incidents;
pub use outage::{
    Outage, list_cluster_ids, no_storage_error, resolve_storage_name, unknown_storage_error,
};
pub use recommendation::{Recommendation, diagnosis_command};
pub use targets::{RankedTarget, TargetRanking};
