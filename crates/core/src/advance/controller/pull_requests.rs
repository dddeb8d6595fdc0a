//! Groups the steps of all clusters into pull requests, and finds those that can be closed.
//!
//! A *member* is the position of an [`Entry`] among the entries of all clusters.

use std::collections::{BTreeMap, BTreeSet};

use super::direct_failover::DirectFailover;
use super::{
    ChosenTarget, Decision, Entry, IncidentPlan, NewIncident, ObservedCluster, OpenIncident, Run,
    Step,
};
use crate::lifecycle::Rollout;
use crate::model::incident::{Action, Incident, Stage};
use crate::model::setting::SuggestedSetting;

#[derive(Default)]
pub struct PullRequests {
    /// In the order in which they get their ids.
    pub rescues: Vec<RescueGroup>,
    pub stages: Vec<StageGroup>,
    /// The members of each unmerged failover that none of its clusters needs any more.
    pub obsolete: Vec<Vec<usize>>,
}

/// The clusters with the same failure and the same plan.
pub struct RescueGroup {
    /// The incident of the first member, with the `earlier_ids` of all members and the first
    /// diagnosis that any of them has.
    pub incident: NewIncident,
    pub members: Vec<usize>,
    /// The other members of the open pull request that the group joins. They stay on its branch.
    pub joined: Vec<usize>,
    pub id: IncidentChoice,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IncidentChoice {
    Existing(String),
    /// An id that no incident has.
    New,
    /// The planner continues the newest incident with the same action and server, if there is one.
    Default,
}

/// The clusters for which the same later stage of an incident is due.
pub struct StageGroup {
    pub incident: String,
    pub stage: Stage,
    pub members: Vec<usize>,
    /// The other members of the pull request whose plan is replaced.
    pub joined: Vec<usize>,
    /// The stage waits if one of these has an open pull request, including one from this run.
    pub conflicts: Vec<usize>,
}

struct Member<'a> {
    cluster: &'a ObservedCluster<'a>,
    entry: &'a Entry,
    open: Option<&'a OpenIncident>,
}

impl<'a> Member<'a> {
    /// Returns the member's incident if it is an unmerged response to the same failure as `new`.
    fn proposed_response(&self, new: &NewIncident) -> Option<&'a Incident> {
        let proposed = &self
            .open
            .filter(|open| open.rollout == Rollout::Proposed)?
            .incident;
        let is_same_kind = proposed.action == new.action
            || (proposed.action.is_outage() && new.action.is_outage());
        (is_same_kind
            && proposed.cause.new_key.is_none()
            && self.cluster.server_at(&proposed.affected.endpoint) == new.server)
            .then_some(proposed)
    }

    fn open_pull_number(&self) -> Option<u64> {
        let pull = self.open?.pull_request()?;
        pull.is_open().then_some(pull.number)
    }
}

struct Grouping<'a> {
    run: &'a Run<'a>,
    clusters: &'a [&'a ObservedCluster<'a>],
    members: Vec<Member<'a>>,
}

pub(super) fn group(
    run: &Run<'_>,
    clusters: &[&ObservedCluster<'_>],
    decisions: &[Decision],
) -> PullRequests {
    let mut members = Vec::new();
    for (cluster, decision) in clusters.iter().zip(decisions) {
        members.extend(decision.entries.iter().map(|entry| Member {
            cluster,
            entry,
            open: entry.incident.map(|index| &cluster.incidents[index]),
        }));
    }

    let grouping = Grouping {
        run,
        clusters,
        members,
    };
    let rescues = grouping.group_rescues();
    PullRequests {
        stages: grouping.group_stages(),
        obsolete: grouping.list_obsolete(&rescues),
        rescues,
    }
}

impl Grouping<'_> {
    /// Returns the members outside the sorted `group` for which `predicate` holds.
    fn select_others(
        &self,
        group: &[usize],
        predicate: impl Fn(&Member<'_>) -> bool,
    ) -> Vec<usize> {
        (0..self.members.len())
            .filter(|index| group.binary_search(index).is_err() && predicate(&self.members[*index]))
            .collect()
    }

    fn group_rescues(&self) -> Vec<RescueGroup> {
        let mut groups: Vec<RescueGroup> = Vec::new();
        for (index, member) in self.members.iter().enumerate() {
            let Step::OpenIncident(new) = &member.entry.step else {
                continue;
            };
            match groups
                .iter_mut()
                .find(|group| self.is_same_change(&group.incident, new))
            {
                Some(RescueGroup {
                    incident, members, ..
                }) => {
                    members.push(index);
                    incident.earlier_ids.extend(new.earlier_ids.iter().cloned());
                    incident.diagnosis = incident.diagnosis.take().or(new.diagnosis.clone());
                }
                None => groups.push(RescueGroup {
                    incident: NewIncident::clone(new),
                    members: vec![index],
                    joined: Vec::new(),
                    id: IncidentChoice::Default,
                }),
            }
        }

        // Assign ids to the blocked groups last, because their suggested commands depend on the ids
        // that the other groups get.
        groups.sort_by_key(|group| matches!(group.incident.plan, IncidentPlan::Blocked(_)));
        for index in 0..groups.len() {
            (groups[index].id, groups[index].joined) = self.assign(&groups, index);
        }
        groups
    }

    fn is_same_change(&self, first: &NewIncident, second: &NewIncident) -> bool {
        let has_same_plan = match (&first.plan, &second.plan) {
            (IncidentPlan::Move(a), IncidentPlan::Move(b)) => {
                a.name == b.name && a.action() == b.action()
            }
            (IncidentPlan::InPlace, IncidentPlan::InPlace) => {
                first.action == second.action && self.find_repair(first) == self.find_repair(second)
            }
            (
                IncidentPlan::Declined {
                    rejection: a,
                    target: target_a,
                    ..
                },
                IncidentPlan::Declined {
                    rejection: b,
                    target: target_b,
                    ..
                },
            ) => a == b && target_a == target_b,
            (IncidentPlan::Blocked(a), IncidentPlan::Blocked(b)) => a == b,
            // Other plans are never grouped. For a new key, the Secrets decide which clusters are
            // included.
            _ => false,
        };
        has_same_plan && first.server == second.server && first.replaces == second.replaces
    }

    fn find_repair(&self, new: &NewIncident) -> Option<&SuggestedSetting> {
        let reference = new.diagnosis.as_ref()?;
        let diagnoses = &self.clusters[reference.cluster].facts.diagnoses;
        diagnoses
            .get(&reference.storage)?
            .as_ref()
            .ok()?
            .repair
            .as_ref()
    }

    /// Returns the incident of the group at `index`, and the members that it joins.
    fn assign(&self, groups: &[RescueGroup], index: usize) -> (IncidentChoice, Vec<usize>) {
        let group = &groups[index];
        let new = &group.incident;
        let mut proposed = self.select_others(&group.members, |member| {
            member.proposed_response(new).is_some()
        });
        let is_on_server = |other: &&RescueGroup| other.incident.server == new.server;

        match &new.plan {
            IncidentPlan::Move(target) => {
                proposed.retain(|&member| may_join(&self.members[member], new, &target.name));
                let mut earlier = groups[..index].iter().filter(is_on_server);
                let is_second =
                    earlier.any(|other| matches!(other.incident.plan, IncidentPlan::Move(_)));
                let id = match self.choose_move_id(group, &proposed, target) {
                    IncidentChoice::Default if is_second => IncidentChoice::New,
                    id => id,
                };
                // No cluster may be in two pull requests.
                proposed.retain(|&member| self.existing_id(member).as_ref() == Some(&id));
                (id, proposed)
            }
            IncidentPlan::InPlace => (
                self.choose_in_place_id(group, &proposed, index == 0),
                proposed,
            ),
            // The printed command opens an incident beside that of the other clusters.
            IncidentPlan::Blocked(_)
                if !proposed.is_empty() || groups.iter().filter(is_on_server).count() > 1 =>
            {
                (IncidentChoice::New, Vec::new())
            }
            // The branches of a reverted incident may still exist, so its id cannot be used again.
            IncidentPlan::Declined { rejection, .. } => match rejection.pull_request {
                Some(_) => (
                    IncidentChoice::Existing(rejection.incident.clone()),
                    Vec::new(),
                ),
                None => (IncidentChoice::New, Vec::new()),
            },
            IncidentPlan::Blocked(_) | IncidentPlan::NewKey | IncidentPlan::Manual => {
                (IncidentChoice::Default, Vec::new())
            }
        }
    }

    fn existing_id(&self, member: usize) -> Option<IncidentChoice> {
        Some(IncidentChoice::Existing(
            self.members[member].open?.incident.id.clone(),
        ))
    }

    /// Chooses the incident id for a failover or buffer. `IncidentChoice::Default` would continue
    /// the newest incident on the server. That is wrong if the clusters of the server have
    /// different targets, or if that incident's branch has a cluster that cannot be planned now.
    fn choose_move_id(
        &self,
        group: &RescueGroup,
        joined: &[usize],
        target: &ChosenTarget,
    ) -> IncidentChoice {
        let new = &group.incident;
        if let Some(id) = &new.replaces {
            return IncidentChoice::Existing(id.clone());
        }

        let members = group.members.iter().chain(joined);
        let planned: BTreeSet<_> = members
            .map(|&index| self.members[index].cluster.id)
            .collect();
        // An orphan has no site of its own, so it is compared as if it ran beside the group.
        let first = self.members[group.members[0]].cluster;
        let owned = self
            .clusters
            .iter()
            .flat_map(|&cluster| cluster.incidents.iter().map(move |open| (cluster, open)));
        let orphans = self.run.orphans.iter().map(|&open| (first, open));

        let mut unsuitable = BTreeSet::new();
        let mut unmerged = Vec::new();
        for (cluster, open) in owned.chain(orphans) {
            let incident = &open.incident;
            if incident.action != target.action()
                || incident.stage.has_reached(Stage::Failback)
                || cluster.server_at(&incident.affected.endpoint) != new.server
            {
                continue;
            }
            let is_proposed = open.rollout == Rollout::Proposed;
            let would_be_dropped = is_proposed && !planned.contains(&open.cluster);
            if incident.destination.target != target.name || would_be_dropped || open.is_declined()
            {
                unsuitable.insert(incident.id.as_str());
            } else if is_proposed {
                unmerged.push(incident.id.as_str());
            }
        }

        let direct = group
            .members
            .iter()
            .filter_map(|&index| DirectFailover::detect(self.members[index].cluster))
            .filter(|direct| *direct.destination == target.name)
            .filter_map(|direct| direct.incident)
            .filter(|id| !new.earlier_ids.contains(*id));
        match unmerged
            .into_iter()
            .chain(direct)
            .find(|id| !unsuitable.contains(id))
        {
            Some(id) => IncidentChoice::Existing(id.to_owned()),
            None if unsuitable.is_empty() && new.earlier_ids.is_empty() => IncidentChoice::Default,
            None => IncidentChoice::New,
        }
    }

    /// Chooses the incident id for a repair or rotation. A rotation avoids
    /// `IncidentChoice::Default` if that could continue a rotation that delivers its key to other
    /// clusters, including one that an earlier group of this run opens.
    fn choose_in_place_id(
        &self,
        group: &RescueGroup,
        joined: &[usize],
        is_first_group: bool,
    ) -> IncidentChoice {
        let owned = self.clusters.iter().flat_map(|cluster| cluster.incidents);
        let mut incidents = owned.chain(self.run.orphans.iter().copied());
        let may_meet_other_key = group.incident.action == Action::Rotate
            && (!is_first_group || incidents.any(|open| open.incident.cause.new_key.is_some()));

        if may_meet_other_key {
            let existing = joined.first().and_then(|&member| self.existing_id(member));
            existing.unwrap_or(IncidentChoice::New)
        } else if group.incident.earlier_ids.is_empty() {
            IncidentChoice::Default
        } else {
            IncidentChoice::New
        }
    }

    fn group_stages(&self) -> Vec<StageGroup> {
        // By incident, stage, and whether a person has declined it.
        let mut batches: BTreeMap<(&str, usize, bool), Vec<usize>> = BTreeMap::new();
        for (index, member) in self.members.iter().enumerate() {
            let key = match &member.entry.step {
                Step::Propose(next) => (next.incident.as_str(), next.stage.position(), false),
                Step::Declined(stage, rejection) => {
                    (rejection.incident.as_str(), stage.position(), true)
                }
                _ => continue,
            };
            batches.entry(key).or_default().push(index);
        }

        let mut groups = Vec::new();
        for ((incident, position, _), members) in batches {
            let stage = Stage::ALL[position];
            let first = &self.members[members[0]];
            let replaces_plan =
                matches!(&first.entry.step, Step::Propose(next) if next.replaces_plan);
            groups.push(StageGroup {
                incident: incident.to_owned(),
                stage,
                joined: self.select_others(&members, |other| {
                    replaces_plan && other.open_pull_number() == first.open_pull_number()
                }),
                conflicts: self.list_conflicts(incident, stage, &members),
                members,
            });
        }
        groups
    }

    /// Returns the members whose pull requests could conflict with `stage` of `incident`. A cleanup
    /// edits the kustomization of its root, so it conflicts with the other incidents of that root.
    /// A failback conflicts with those of its cluster, because it removes the later ones.
    fn list_conflicts(&self, incident: &str, stage: Stage, members: &[usize]) -> Vec<usize> {
        let ids: BTreeSet<_> = members
            .iter()
            .map(|&index| self.members[index].cluster.id)
            .collect();
        let roots: BTreeSet<_> = ids.iter().map(|id| &id.root).collect();
        self.select_others(&[], |other| {
            let shares_files = match stage {
                Stage::Cleanup => roots.contains(&other.cluster.id.root),
                Stage::Failback => ids.contains(other.cluster.id),
                Stage::Protect | Stage::Resume => false,
            };
            let is_other_incident = matches!(other.entry.step, Step::OpenIncident(_))
                || other.open.is_none_or(|open| open.incident.id != incident);
            shares_files && is_other_incident
        })
    }

    fn list_obsolete(&self, rescues: &[RescueGroup]) -> Vec<Vec<usize>> {
        let mut by_pull: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
        for (index, member) in self.members.iter().enumerate() {
            if let Some(number) = member.open_pull_number() {
                by_pull.entry(number).or_default().push(index);
            }
        }

        // A cluster that was not read may still need its pull request.
        let unread = self
            .clusters
            .iter()
            .filter(|cluster| cluster.live.is_none());
        for open in unread
            .flat_map(|cluster| cluster.incidents)
            .chain(self.run.orphans.iter().copied())
        {
            if let Some(pull) = open.pull_request() {
                by_pull.remove(&pull.number);
            }
        }

        let changing: BTreeSet<&usize> = rescues
            .iter()
            .flat_map(|group| group.members.iter().chain(&group.joined))
            .collect();
        let is_obsolete =
            |index: &usize| self.members[*index].entry.is_obsolete && !changing.contains(index);
        by_pull
            .into_values()
            .filter(|members| members.iter().all(is_obsolete))
            .collect()
    }
}

/// Returns whether a member of an open pull request can be planned again together with `new`.
fn may_join(member: &Member<'_>, new: &NewIncident, target: &str) -> bool {
    let is_read = member.cluster.live.is_some();
    member
        .proposed_response(new)
        .is_some_and(|proposed| match &new.replaces {
            Some(id) => proposed.id == *id && (!is_read || member.entry.is_obsolete),
            // Without a diagnosis, the pull request would lose its evidence.
            None => {
                (member.entry.is_extendable || !is_read)
                    && proposed.destination.target == target
                    && (new.diagnosis.is_some() || proposed.cause.name.is_empty())
            }
        })
}
