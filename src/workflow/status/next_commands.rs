//! Combines the next commands of all incidents and clusters into the list that `status` prints.
//!
//! The clusters of an incident share one branch for each stage. `propose` refuses a run that would
//! drop a cluster from that branch, so the clusters that are ready need one command together.

use std::collections::{BTreeMap, BTreeSet};

use super::incident_status::StatusSources;
use crate::lifecycle::NextStep;
use crate::model::incident::Stage;
use crate::redact;
use crate::report::IncidentStatus;
use crate::state::incidents::{IncidentRecord, branch_name, incident_id_of};
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};

/// The flags that apply to one cluster only.
const CLUSTER_FLAGS: [&str; 4] = [
    Flag::CLUSTER.name(),
    Flag::CONFIRMED_BACKUP.name(),
    Flag::CONTEXT.name(),
    Flag::KUBECONFIG.name(),
];

/// The number of clusters of each merged incident.
type ClusterCounts<'a> = BTreeMap<&'a str, usize>;

/// One entry of the report, with the data that it was made from.
pub(super) struct StatusRow<'a> {
    pub(super) record: &'a IncidentRecord,
    pub(super) status: IncidentStatus,
    /// `None` if the incident file is unreadable.
    pub(super) step: Option<NextStep>,
    /// The incident and the stage that the next command proposes.
    pub(super) proposal: Option<(String, Stage)>,
}

/// The clusters that belong on the branch of one stage.
#[derive(Default)]
struct BranchClusters<'a> {
    /// The values of `--cluster`, for the clusters that are ready or on the branch already.
    selectors: BTreeSet<String>,
    /// The next commands of the clusters that are ready.
    commands: Vec<&'a SuggestedCommand>,
}

impl StatusSources<'_> {
    /// Returns each command once, in the order of `rows`.
    pub(super) fn list_next_commands(&self, rows: &[StatusRow<'_>]) -> Vec<Hint> {
        let listed_ids: BTreeSet<&String> = rows.iter().map(|row| &row.record.id).collect();
        let is_actionable = |row: &&StatusRow<'_>| {
            // The later incident has its own command.
            let is_successor_listed = row.step == Some(NextStep::FollowLaterIncident)
                && (row.record.superseded_by.as_ref()).is_some_and(|id| listed_ids.contains(id));
            !is_successor_listed && row.status.waiting_for.is_none()
        };

        let mut cluster_counts = ClusterCounts::new();
        for incident in self.merged_incidents.iter() {
            *cluster_counts.entry(&incident.id).or_default() += 1;
        }

        let verifications = find_shared_verifications(rows, &cluster_counts);
        let mut shared = self.find_shared_proposals(rows, &cluster_counts);
        let mut seen = BTreeSet::new();
        let mut commands = Vec::new();
        for row in rows.iter().filter(is_actionable) {
            let command = match proposed_branch(row).and_then(|name| shared.get_mut(&name)) {
                // Only the first of the clusters gets the shared command.
                Some(command) => command.take().map(Hint::from),
                None => verification_of_all(row)
                    .filter(|command| verifications.contains(command))
                    .map(Hint::from)
                    .or_else(|| row.status.next.clone()),
            };
            commands.extend(command.filter(|command| seen.insert(command.clone())));
        }

        let redacted = |command: Hint| command.redacted(redact::redact_url_credentials);
        commands.into_iter().map(redacted).collect()
    }

    /// Returns one command for each branch that several clusters belong on, by its name.
    fn find_shared_proposals(
        &self,
        rows: &[StatusRow<'_>],
        cluster_counts: &ClusterCounts<'_>,
    ) -> BTreeMap<String, Option<SuggestedCommand>> {
        let mut branches: BTreeMap<String, BranchClusters<'_>> = BTreeMap::new();
        for row in rows {
            let Some(incident) = &row.record.incident else {
                continue;
            };
            let selector = self.roots.cluster_id(incident).to_string();

            if let Some(name) = proposed_branch(row)
                && let Some(Hint::Command(command)) = &row.status.next
            {
                let branch = branches.entry(name).or_default();
                branch.selectors.insert(selector);
                branch.commands.push(command);
            } else if let Some(open) = &row.record.proposed {
                let branch = branches.entry(open.name.clone()).or_default();
                branch.selectors.insert(selector);
            }
        }

        let mut shared = BTreeMap::new();
        for (name, branch) in branches {
            let cluster_count = incident_id_of(&name).and_then(|id| cluster_counts.get(id));
            let has_all_clusters = cluster_count == Some(&branch.selectors.len());
            if let Some(command) = branch.shared_command(has_all_clusters) {
                shared.insert(name, Some(command.append(&self.live.requested_flags())));
            }
        }
        shared
    }
}

impl BranchClusters<'_> {
    /// Returns `None` if no cluster is ready, or if the branch has only one.
    fn shared_command(&self, has_all_clusters: bool) -> Option<SuggestedCommand> {
        if self.selectors.len() < 2 {
            return None;
        }

        // If one cluster needs its Secrets to be read, the run does.
        let reads_secrets = |command: &&&SuggestedCommand| {
            command
                .args()
                .iter()
                .any(|arg| arg == Flag::READ_SECRETS.name())
        };
        let model = (self.commands.iter().find(reads_secrets)).or(self.commands.first())?;

        let mut command = (*model).clone().without(&CLUSTER_FLAGS);
        if !has_all_clusters {
            for selector in &self.selectors {
                command = command.flag(Flag::CLUSTER, selector);
            }
        }
        Some(command)
    }
}

/// Returns the `verify` commands that all clusters of an incident have in common.
fn find_shared_verifications(
    rows: &[StatusRow<'_>],
    cluster_counts: &ClusterCounts<'_>,
) -> BTreeSet<SuggestedCommand> {
    let mut counts = BTreeMap::new();
    for row in rows {
        if let Some(command) = verification_of_all(row) {
            *counts.entry((row.record.id.as_str(), command)).or_default() += 1;
        }
    }

    counts
        .into_iter()
        .filter(|((id, _), count)| *count > 1 && cluster_counts.get(id) == Some(count))
        .map(|((_, command), _)| command)
        .collect()
}

/// Returns the next command of a row without `--cluster`, if that command is `verify`.
fn verification_of_all(row: &StatusRow<'_>) -> Option<SuggestedCommand> {
    match &row.status.next {
        Some(Hint::Command(command)) if command.is_leeward(Subcommand::Verify) => {
            Some(command.clone().without(&[Flag::CLUSTER]))
        }
        _ => None,
    }
}

/// Returns the branch that the next command of a row writes to.
fn proposed_branch(row: &StatusRow<'_>) -> Option<String> {
    let (incident_id, stage) = row.proposal.as_ref()?;
    let is_ready = row.status.waiting_for.is_none();
    is_ready.then(|| branch_name(incident_id, *stage))
}
