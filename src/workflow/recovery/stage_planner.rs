//! Runs the planner, checks its result on the sites and in the buckets, and refuses a step that would
//! do harm.

use std::collections::BTreeMap;

use jiff::Timestamp;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::Stage;
use leeward_core::plan::{self, Plan, PlanSubject};
use leeward_core::suggestion::SuggestedCommand;

use super::base::PlanContext;
use super::checks::installations::add_installation_findings;
use super::evidence::destination::DestinationEvidence;
use super::evidence::live_backups::LiveBackups;
use super::evidence::site::check_sites;
use super::inputs::planner_request;
use super::overlay::ineffective::IneffectiveOverlays;
use super::selection::incident::ResolvedIncident;

/// The most folders that are tried for the binlogs of one cluster.
const MAX_BINLOG_FOLDERS: usize = 20;

pub(super) struct StagePlanner<'a, 'b> {
    pub(super) state: &'a PlanContext<'b>,
    pub(super) live: &'a LiveBackups<'a>,
    pub(super) incident: &'a ResolvedIncident,
    pub(super) ineffective: &'a IneffectiveOverlays,
    pub(super) destination: DestinationEvidence,
    pub(super) now: Timestamp,
}

impl StagePlanner<'_, '_> {
    /// Returns the plan, and when each cluster's last backup on the affected storages succeeded.
    /// `others` are the clusters outside the plan.
    pub(super) fn plan(
        &self,
        mut subjects: Vec<PlanSubject>,
        others: &[Cluster],
    ) -> anyhow::Result<(Plan, BTreeMap<ClusterId, Timestamp>)> {
        let Self { state, live, .. } = *self;
        let request = planner_request(state.request, self.incident)?;
        let is_first_stage = request.stage == Stage::Protect;

        let (mut plan, last_backups) = loop {
            let mut plan = plan::plan(&request, subjects.clone(), others);
            self.ineffective.add_to_plan(&mut plan);
            add_installation_findings(state, &mut plan)?;
            let last_backups = check_sites(state, live, &mut plan, self.destination, self.now)?;
            if !(is_first_stage && record_used_folders(&plan, &mut subjects)) {
                break (plan, last_backups);
            }
        };

        if is_first_stage && state.repository.is_shallow() {
            let fetch = SuggestedCommand::git("fetch").switch("--unshallow");
            let fetch = state.request.repository.apply_to(fetch);
            for cluster in &mut plan.clusters {
                cluster.warn_shallow_clone(&fetch);
            }
        }
        // `advance` does not refuse the refresh of an open pull request, because its author may have
        // accepted the risks. The pull request shows their warnings.
        if self.destination != DestinationEvidence::FromCaller {
            plan.refuse_harm(
                state.request.delivery,
                state.request.accepted_risks.as_deref(),
            );
        }
        Ok((plan, last_backups))
    }
}

/// Tells each subject that the folder which `plan` has chosen for its binlogs is in use. Returns
/// whether another plan could choose a different one.
fn record_used_folders(plan: &Plan, subjects: &mut [PlanSubject]) -> bool {
    let mut has_news = false;
    for subject in subjects {
        let mut clusters = plan.clusters.iter();
        let planned = clusters.find(|planned| planned.cluster.id == subject.current.id);
        if let Some(storage) = planned.and_then(|planned| planned.used_binlog_storage())
            && subject.used_binlog_storages.len() < MAX_BINLOG_FOLDERS
        {
            has_news |= subject.used_binlog_storages.insert(storage.to_owned());
        }
    }
    has_news
}
