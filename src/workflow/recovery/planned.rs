//! A planned recovery: the result of this workflow, which `plan` reports and `propose` commits.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use leeward_adapters::builder::{BuildOutput, Builder};
use leeward_adapters::git::Base;
use leeward_core::discovery::Root;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::config::Config;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::Action;
use leeward_core::model::observed::Meta;
use leeward_core::model::repair::RepairedSetting;
use leeward_core::plan::Plan;
use leeward_core::report::ClockReport;

use super::checks::branch::BranchHead;
use super::checks::neighbours::Neighbours;
use super::proven_changes::ProvenChanges;
use crate::state::Deployment;

/// A planned recovery, with its files unless the plan is refused.
pub(crate) struct Recovery {
    pub(crate) base: Base,
    pub(super) deployment: Arc<Deployment>,
    /// The head of each of leeward's branches at the time of planning.
    pub(super) branch_heads: Vec<BranchHead>,
    /// The URLs of the repository's remotes.
    pub(super) remote_urls: Vec<String>,
    /// The builder that was used, with its cache.
    pub(super) builder: Builder,
    /// `leeward.yaml`.
    pub(crate) config: Config,
    /// The name of the failed storage.
    pub(crate) storage: String,
    /// The name of the new destination of the backups. Empty if there is none.
    pub(crate) target: String,
    pub(crate) plan: Plan,
    /// See [`ProposedKey::creator`](super::ProposedKey::creator).
    pub(crate) key_creator: Option<String>,
    /// The deadlines from the diagnosis, if there is one.
    pub(super) clock: Vec<ClockReport>,
    /// When the last backup on the affected storages succeeded, for each cluster that was read.
    pub(super) last_backups: BTreeMap<ClusterId, Timestamp>,
    /// The metadata of the live clusters that were read.
    pub(super) live_clusters: BTreeMap<ClusterId, Meta>,
    /// Whether the repository's remote is on a known forge.
    pub(crate) is_on_forge: bool,
    /// The display name of each cluster, in the order of the plan.
    pub(crate) cluster_names: Vec<String>,
    /// The findings that do not belong to the plan of one cluster.
    pub(super) findings: Vec<Finding>,
    /// The roots of the planned clusters, with their build output in the base.
    pub(super) roots: Vec<(Root, Arc<BuildOutput>)>,
    /// The other roots that read a changed file.
    pub(super) neighbours: Neighbours,
    /// `None` if the plan is refused.
    pub(crate) proven: Option<ProvenChanges>,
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
