//! A planned recovery: the result of this workflow, which `plan` reports and `propose` commits.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;

use super::checks::branch::BranchHead;
use super::checks::neighbours::Neighbours;
use super::proven_changes::ProvenChanges;
use crate::builder::{BuildOutput, Builder};
use crate::discovery::Root;
use crate::git::Base;
use crate::model::cluster::ClusterId;
use crate::model::config::Config;
use crate::model::finding::Finding;
use crate::model::incident::Action;
use crate::model::observed::Meta;
use crate::model::repair::RepairedSetting;
use crate::plan::Plan;
use crate::report::ClockReport;
use crate::state::Deployment;

/// A planned recovery, with its files unless the plan is refused.
pub struct Recovery {
    pub base: Base,
    pub(super) deployment: Arc<Deployment>,
    /// The head of each of leeward's branches at the time of planning.
    pub(super) branch_heads: Vec<BranchHead>,
    /// The URLs of the repository's remotes.
    pub(super) remote_urls: Vec<String>,
    /// The builder that was used, with its cache.
    pub(super) builder: Builder,
    /// `leeward.yaml`.
    pub config: Config,
    /// The name of the failed storage.
    pub storage: String,
    /// The name of the new destination of the backups. Empty if there is none.
    pub target: String,
    pub plan: Plan,
    /// See [`ProposedKey::creator`](super::ProposedKey::creator).
    pub(crate) key_creator: Option<String>,
    /// The deadlines from the diagnosis, if there is one.
    pub(super) clock: Vec<ClockReport>,
    /// When the last backup on the affected storages succeeded, for each cluster that was read.
    pub(super) last_backups: BTreeMap<ClusterId, Timestamp>,
    /// The metadata of the live clusters that were read.
    pub(super) live_clusters: BTreeMap<ClusterId, Meta>,
    /// Whether the repository's remote is on a known forge.
    pub is_on_forge: bool,
    /// The display name of each cluster, in the order of the plan.
    pub cluster_names: Vec<String>,
    /// The findings that do not belong to the plan of one cluster.
    pub(super) findings: Vec<Finding>,
    /// The roots of the planned clusters, with their build output in the base.
    pub(super) roots: Vec<(Root, Arc<BuildOutput>)>,
    /// The other roots that read a changed file.
    pub(super) neighbours: Neighbours,
    /// `None` if the plan is refused.
    pub proven: Option<ProvenChanges>,
}

/// Findings about clusters that a caller has made outside of the plan.
pub(crate) type ClusterFindings = BTreeMap<ClusterId, Vec<Finding>>;

impl Recovery {
    /// Adds warnings and notes to the plans of their clusters.
    pub(crate) fn add_findings(&mut self, findings: &ClusterFindings) {
        for plan in &mut self.plan.clusters {
            if let Some(added) = findings.get(&plan.cluster.id) {
                plan.add_probe_findings(added);
            }
        }
    }

    /// Returns the settings that a repair changes in any of the clusters.
    pub(crate) fn repaired_settings(&self) -> Vec<RepairedSetting> {
        let incidents = (self.plan.clusters.iter()).filter_map(|plan| plan.incident.as_ref());
        let mut settings: Vec<RepairedSetting> = incidents
            .filter(|incident| incident.action == Action::Repair)
            .flat_map(|incident| incident.settings.clone())
            .collect();
        settings.sort();
        settings.dedup();
        settings
    }
}
