//! Finds incidents in Git. This module builds no kustomization and contacts no server.
//!
//! An incident has one overlay per cluster, in `<root>/recovery/<id>/`, whose `incident.yaml`
//! records its stage. Each stage is proposed on a branch of its own and then merged into the base,
//! the branch that the clusters deploy.
//!
//! - [`list_incidents`] returns all incidents, for `status`.
//! - [`Proposals::find`] selects one stage of one incident, for `verify`.
//! - [`IncidentStages`] has the proposed and merged stages of one incident, for `withdraw`.

mod branches;
mod by_cluster;
mod files;
mod history;
mod linked;
mod list;
mod open_branch;
mod overlays;
mod proposal;
mod query;
mod record;
mod search;
mod stages;

pub(crate) use branches::{IncidentBranches, read_branches};
pub(crate) use branches::{branch_name, incident_id_of};
pub(crate) use by_cluster::IncidentsByCluster;
pub(crate) use files::file_history_command;
pub(crate) use linked::find_linked_ids;
pub(crate) use list::{IncidentList, list_incidents};
pub(crate) use overlays::read_unmerged_records;
pub(crate) use proposal::{ClusterScope, Proposal, Proposals};
pub(crate) use query::ProposalQuery;
pub(crate) use record::{IncidentRecord, ProposedBranch};
pub(crate) use stages::IncidentStages;
