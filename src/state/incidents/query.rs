//! Selects one incident and its clusters. The user can leave out the incident if only one is open.
//! An ambiguous name is an error: leeward does not guess.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::git::{Base, Repository};
use leeward_core::failure::{Failure, refused};
use leeward_core::lifecycle::BufferLinks;
use leeward_core::model::config::Config;
use leeward_core::model::incident::{FoundIncident, IncidentCluster, Stage};
use leeward_core::model::name::{closest_cluster_name, closest_name};
use leeward_core::suggestion::{
    ArgumentValue, Arguments, Flag, Hint, Subcommand, SuggestedCommand,
};

use super::IncidentBranches;
use crate::state::RepositoryOptions;

/// The flags that select a proposal, which is one stage of one incident for one cluster.
#[derive(Debug, Clone)]
pub(crate) struct ProposalQuery {
    pub(crate) repository: RepositoryOptions,
    pub(crate) incident: Option<String>,
    /// `None` selects the merged stage, or else the latest proposed one.
    pub(crate) stage: Option<Stage>,
    pub(crate) cluster: Option<String>,
    /// The flags that make a suggested command build kustomizations as this run does.
    pub(crate) build_flags: Arguments,
}

impl ProposalQuery {
    /// Starts a suggested command for the same repository and builder.
    pub(crate) fn suggest(&self, subcommand: Subcommand) -> SuggestedCommand {
        self.repository
            .apply_to(SuggestedCommand::leeward(subcommand))
            .append(&self.build_flags)
    }

    /// Returns the id of the named incident, or else of the only one that is open and not
    /// superseded by a later one. `merged` has the incidents of the base branch, and `links` pairs
    /// each buffer among them with the failover after it.
    pub(super) fn select_incident(
        &self,
        repository: &Repository,
        base: &Base,
        merged: &[FoundIncident],
        links: &BufferLinks<'_>,
        branches: &IncidentBranches,
    ) -> anyhow::Result<String> {
        let successors = find_successors(merged, links);
        let proposed = branches.open.iter().map(|(_, incident)| incident);
        let open = merged
            .iter()
            .map(|overlay| &overlay.incident)
            .chain(proposed);
        let open = open.filter(|incident| !successors.contains_key(incident.id.as_str()));
        // The id of a buffer also selects the failover after it.
        let open_ids: BTreeSet<&str> = open
            .clone()
            .map(|incident| {
                let buffer = links.buffer_before(incident);
                let buffer = buffer.filter(|buffer| buffer.writes_to_target());
                buffer.unwrap_or(incident).id.as_str()
            })
            .collect();

        let Some(id) = self.incident.as_deref() else {
            return Ok(self.only_open_incident(&open_ids, branches)?);
        };

        if let Some(successor) = successors.get(id) {
            let message =
                format!("incident `{id}` is superseded: `{successor}` moved the backups again");
            return Err(refused(message)
                .hint(Hint::flag(Flag::INCIDENT, successor))
                .into());
        }

        // An incident that was removed can still be selected by name.
        if open.clone().any(|incident| incident.id == id)
            || branches.used_ids.contains(id)
            || repository
                .latest_incident_commit(&base.commit, id)?
                .is_some()
        {
            return Ok(id.to_owned());
        }

        let suggestion = closest_name(id, open_ids.iter().copied()).or(open_ids.first().copied());
        let failure = match suggestion {
            Some(similar) => refused(format!(
                "no incident `{id}` is in the base or on a branch of leeward, only {}",
                list_names(&open_ids)
            ))
            .hint(Hint::flag(Flag::INCIDENT, similar)),
            None => refused(format!(
                "no incident `{id}` is in the base or on a branch of leeward, as of the last fetch"
            ))
            .hint(self.suggest(Subcommand::Status)),
        };

        Err(failure.into())
    }

    fn only_open_incident(
        &self,
        open_ids: &BTreeSet<&str>,
        branches: &IncidentBranches,
    ) -> Result<String, Failure> {
        if let Some(&first) = open_ids.first() {
            if open_ids.len() == 1 {
                return Ok(first.to_owned());
            }

            let message = format!("several incidents are open: {}", list_names(open_ids));
            return Err(refused(message).hint(Hint::flag(Flag::INCIDENT, first)));
        }

        // No incident is open, so those with a merged branch must have been removed since.
        let removed_ids = branches.merged_incident_ids();
        if let Some(last) = removed_ids.last() {
            let names = list_names(&removed_ids);
            let message = format!(
                "no incident is in the base or on a branch of leeward; \
                 these were merged and removed again: {names}"
            );
            return Err(refused(message).hint(Hint::flag(Flag::INCIDENT, last)));
        }

        Err(
            refused("no incident is in the base or on a branch of leeward, as of the last fetch")
                .hint(self.suggest(Subcommand::Status)),
        )
    }

    /// Returns the matching clusters, sorted by name. There is at least one, and exactly one if
    /// `--cluster` is given.
    ///
    /// A cluster that `leeward.yaml` assigns to a kubeconfig context other than `context` is
    /// considered only if no other cluster matches.
    pub(super) fn select_clusters<'a>(
        &self,
        mut candidates: Vec<&'a IncidentCluster>,
        config: &Config,
        context: Option<&str>,
    ) -> Result<Vec<&'a IncidentCluster>, Failure> {
        let matches_requested_name = |cluster: &&IncidentCluster| {
            self.cluster
                .as_deref()
                .is_none_or(|name| cluster.matches_selector(name))
        };
        let is_preferred = |cluster: &&IncidentCluster| {
            matches_requested_name(cluster)
                && config.conflicting_context(&cluster.id(), context).is_none()
        };
        if candidates.iter().any(is_preferred) {
            candidates.retain(is_preferred);
        }

        // A cluster can be a candidate once for each stage. The map removes the duplicates.
        let by_name: BTreeMap<_, _> = candidates
            .into_iter()
            .map(|cluster| (cluster.to_selector(), cluster))
            .collect();
        let matching: Vec<&IncidentCluster> = by_name
            .values()
            .copied()
            .filter(matches_requested_name)
            .collect();
        let names: Vec<&str> = by_name.keys().map(String::as_str).collect();
        let listed = list_names(&names);

        let message = match (matching.as_slice(), &self.cluster) {
            ([_], _) | ([_, ..], None) => return Ok(matching),
            ([], None) => {
                let history = SuggestedCommand::git("log")
                    .switch("--")
                    .operand("*/recovery/*");
                return Err(refused("the incident names no cluster").hint(history));
            }
            ([], Some(name)) => format!(
                "no cluster `{}` in the incident, only {listed}",
                name.escape_debug()
            ),
            (_, Some(name)) => format!(
                "`{}` names several clusters of the incident: {}",
                name.escape_debug(),
                list_names(matching.iter().map(|cluster| cluster.to_selector()))
            ),
        };

        let similar = closest_cluster_name(self.cluster.as_deref().unwrap_or_default(), &names);
        Err(refused(message).hint(Hint::flag(
            Flag::CLUSTER,
            ArgumentValue::known_or(similar, "NAME"),
        )))
    }
}

/// Maps the id of each incident that is superseded in all of its clusters to the id of the later
/// incident.
fn find_successors<'a>(
    merged: &'a [FoundIncident],
    links: &BufferLinks<'a>,
) -> BTreeMap<&'a str, &'a str> {
    let mut successors = BTreeMap::new();
    let mut still_current = BTreeSet::new();

    for FoundIncident { incident, .. } in merged {
        let current = links.resolve(incident, None);
        if let Some(later) = links
            .of_cluster(current)
            .find(|other| other.supersedes(current))
        {
            successors.insert(incident.id.as_str(), later.id.as_str());
        } else {
            still_current.insert(incident.id.as_str());
        }
    }

    successors.retain(|id, _| !still_current.contains(id));
    successors
}

fn list_names(names: impl IntoIterator<Item = impl std::fmt::Display>) -> String {
    names
        .into_iter()
        .map(|name| format!("`{name}`"))
        .collect::<Vec<_>>()
        .join(", ")
}
