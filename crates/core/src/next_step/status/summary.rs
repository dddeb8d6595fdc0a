//! Combines the next steps of all incidents and clusters into the list that `status` prints.
//!
//! The clusters of an incident share one branch for each stage. `propose` refuses a run that would
//! drop a cluster from that branch, so the clusters that are ready need one command together.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::incident::Incident;
use crate::next_step::{Invocation, Proposal, Step};
use crate::redact;
use crate::suggestion::{Flag, Hint, SuggestedCommand};

/// The number of clusters of each merged incident.
type ClusterCounts<'a> = BTreeMap<&'a str, usize>;

/// One incident of one cluster.
pub struct StatusRow<'a> {
    pub incident: &'a str,
    /// The full name of the cluster, or `None` if the incident file is unreadable.
    pub cluster: Option<String>,
    /// The Git branch whose next proposal must include this cluster.
    ///
    /// If `step` is a proposal, this is the branch that it writes, which may not exist yet.
    /// Otherwise it is the unmerged branch that already has the cluster, if any. Rows of both kinds
    /// are grouped by this name, so that adding one cluster to a branch does not drop another.
    pub branch: Option<String>,
    /// The step that can be taken now.
    pub step: Option<Step<'a>>,
    /// The command that can be run now, for this cluster alone.
    pub command: Option<SuggestedCommand>,
}

impl StatusRow<'_> {
    fn proposal(&self) -> Option<&Proposal<'_>> {
        match &self.step {
            Some(Step::Propose(proposal)) => Some(proposal),
            _ => None,
        }
    }

    /// Returns the command for all clusters of the incident, if the step is a verification.
    fn verification_of_all(&self) -> Option<SuggestedCommand> {
        match self.step {
            Some(Step::Verify(_)) => Some(self.command.clone()?.without(&[Flag::CLUSTER])),
            _ => None,
        }
    }
}

/// Returns each command once, in the order of `rows`. `merged` has all incidents of the base.
pub fn list_commands<'a>(
    rows: &[StatusRow<'_>],
    merged: impl IntoIterator<Item = &'a Incident>,
    invocation: &Invocation<'_>,
) -> Vec<Hint> {
    let mut cluster_counts = ClusterCounts::new();
    for incident in merged {
        *cluster_counts.entry(&incident.id).or_default() += 1;
    }

    let listed_ids: BTreeSet<&str> = rows.iter().map(|row| row.incident).collect();
    let verifications = find_shared_verifications(rows, &cluster_counts);
    let proposals = find_shared_proposals(rows, &cluster_counts);

    let mut seen_branches = BTreeSet::new();
    let mut seen_commands = BTreeSet::new();
    let mut commands = Vec::new();
    for row in rows {
        let command = match (&row.step, row.branch.as_deref()) {
            // Do not suggest `status` for a later incident that is already listed with its own
            // command.
            (Some(Step::ShowStatus { incident }), _) if listed_ids.contains(incident) => None,
            (Some(Step::Propose(_)), Some(branch)) if proposals.contains_key(branch) => {
                let is_first = seen_branches.insert(branch);
                is_first.then(|| invocation.command(&proposals[branch]))
            }
            _ => row
                .verification_of_all()
                .filter(|command| verifications.contains(command))
                .or_else(|| row.command.clone()),
        };
        commands.extend(command.filter(|command| seen_commands.insert(command.clone())));
    }

    let redacted = |command| Hint::from(command).redacted(redact::redact_url_credentials);
    commands.into_iter().map(redacted).collect()
}

/// Returns one step for each branch that several clusters belong on, by the branch's name.
fn find_shared_proposals<'a>(
    rows: &'a [StatusRow<'_>],
    cluster_counts: &ClusterCounts<'_>,
) -> BTreeMap<&'a str, Step<'a>> {
    let mut branches: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for row in rows {
        if let Some(branch) = &row.branch {
            branches.entry(branch).or_default().push(row);
        }
    }

    branches
        .into_iter()
        .filter_map(|(name, rows)| Some((name, propose_together(&rows, cluster_counts)?)))
        .collect()
}

/// Returns one proposal for all `rows`, which share a branch.
///
/// Returns `None` if no cluster is ready, or if the branch has only one cluster.
fn propose_together<'a>(
    rows: &[&'a StatusRow<'_>],
    cluster_counts: &ClusterCounts<'_>,
) -> Option<Step<'a>> {
    let clusters: BTreeSet<String> = rows.iter().filter_map(|row| row.cluster.clone()).collect();
    if clusters.len() < 2 {
        return None;
    }

    // The shared proposal copies the incident, stage and keys of one ready cluster. Prefer one that
    // reads Secrets, because the whole run has to read them if any cluster does.
    let ready = || rows.iter().filter_map(|row| row.proposal());
    let with_secrets = ready().find(|proposal| proposal.keys.reads_secrets);
    let template = with_secrets.or_else(|| ready().next())?;

    let mut shared = Proposal::new(template.incident, template.stage);
    shared.keys = template.keys;

    // An empty `shared.clusters` selects all clusters of the incident, so they need no listing.
    let has_all_clusters = cluster_counts.get(template.incident) == Some(&clusters.len());
    if !has_all_clusters {
        shared.clusters.extend(clusters);
    }
    Some(Step::Propose(shared))
}

/// Returns the `verify` commands that all clusters of an incident have in common.
fn find_shared_verifications(
    rows: &[StatusRow<'_>],
    cluster_counts: &ClusterCounts<'_>,
) -> BTreeSet<SuggestedCommand> {
    let mut counts = BTreeMap::new();
    for row in rows {
        if let Some(command) = row.verification_of_all() {
            *counts.entry((row.incident, command)).or_default() += 1;
        }
    }

    counts
        .into_iter()
        .filter(|((id, _), count)| *count > 1 && cluster_counts.get(id) == Some(count))
        .map(|((_, command), _)| command)
        .collect()
}
