//! Keeps the clusters of an incident together, in its pull requests and in the commands for people.

use std::collections::BTreeMap;

use super::incidents::await_approval;
use super::{Decision, NextStage, ObservedCluster, OpenIncident, Run, Step};
use crate::advance::{Progress, Reason, should_wait_for_others};
use crate::model::incident::{Action, Incident, Stage};
use crate::readiness::Health;
use crate::suggestion::Flag;

/// The positions of a cluster and of one of its entries, with that entry's incident.
type Member<'a> = (usize, usize, &'a OpenIncident);

fn list_members<'a>(clusters: &[&ObservedCluster<'a>], decisions: &[Decision]) -> Vec<Member<'a>> {
    let mut members = Vec::new();
    for (cluster, decision) in decisions.iter().enumerate() {
        for (position, entry) in decision.entries.iter().enumerate() {
            let open = entry
                .incident
                .map(|index| &clusters[cluster].incidents[index]);
            members.extend(open.map(|open| (cluster, position, open)));
        }
    }
    members
}

/// Holds back each stage whose branch is under review, or for which other clusters are nearly ready.
pub(super) fn align_stages(
    run: &Run<'_>,
    clusters: &[&ObservedCluster<'_>],
    decisions: &mut [Decision],
) {
    let members = list_members(clusters, decisions);
    let mut batches: BTreeMap<(&str, usize), Vec<(Member<'_>, &NextStage)>> = BTreeMap::new();
    for &member in &members {
        if let Step::Propose(next) = &decisions[member.0].entries[member.1].step
            && !next.replaces_plan
        {
            let key = (next.incident.as_str(), next.stage.position());
            batches.entry(key).or_default().push((member, next));
        }
    }

    let mut waiting = Vec::new();
    for ((id, position), batch) in batches {
        let stage = Stage::ALL[position];
        // All clusters share the stage's branch, and a pull request under review should not change.
        let under_review = clusters
            .iter()
            .flat_map(|cluster| cluster.incidents)
            .filter(|open| open.incident.id == id || open.first_in_chain.id == id)
            .find_map(|open| open.open_pull_request(stage));

        let current = &batch[0].0.2.incident;
        let others = members
            .iter()
            .filter(|(.., open)| proceed_together(stage, current, &open.incident))
            .filter_map(|&(cluster, entry, _)| decisions[cluster].entries[entry].step.reason());
        let ready_at = batch.iter().map(|(_, next)| next.ready_at).min().flatten();
        // A failback that turns paused binlogs on again is as urgent as stage resume.
        let resumes_binlogs = stage == Stage::Failback
            && batch
                .iter()
                .any(|((.., open), _)| open.state.is_pitr_paused);
        let urgency = if resumes_binlogs {
            Stage::Resume
        } else {
            stage
        };
        let should_wait = should_wait_for_others(urgency, ready_at, others, run.now);

        for ((cluster, entry, _), next) in batch {
            let progress = match under_review {
                Some(pull) => await_approval(&next.summary, pull),
                None if should_wait => Progress::new(Reason::OtherClusters, &next.summary)
                    .waiting_for("the other clusters of the incident"),
                None => continue,
            };
            waiting.push((cluster, entry, progress));
        }
    }

    for (cluster, entry, progress) in waiting {
        decisions[cluster].entries[entry].step = Step::Report(progress);
    }
}

fn proceed_together(stage: Stage, first: &Incident, second: &Incident) -> bool {
    // A cluster without point-in-time recovery fails back from stage protect.
    let fail_back_together =
        stage == Stage::Failback && first.writes_to_target() && second.writes_to_target();
    first.id == second.id && (first.stage == second.stage || fail_back_together)
}

/// Suggests the cleanup command, which makes a failover permanent. A buffer cannot become
/// permanent, so it gets no such hint. The command selects only the clusters that wait for the
/// original storage, and appears in the result of the first of them.
pub(super) fn suggest_staying(clusters: &[&ObservedCluster<'_>], decisions: &mut [Decision]) {
    let mut waiting: BTreeMap<&str, Vec<(usize, usize)>> = BTreeMap::new();
    for (cluster, entry, open) in list_members(clusters, decisions) {
        let reason = decisions[cluster].entries[entry].step.reason();
        let mut health = clusters[cluster]
            .scheduled_storages()
            .map(|storage| clusters[cluster].health(&storage.name));
        if open.incident.action == Action::Failover
            && reason == Some(Reason::OriginalStorage)
            && !health.any(|health| matches!(health, Health::Fails(_)))
        {
            let members = waiting.entry(&open.incident.id).or_default();
            members.push((cluster, entry));
        }
    }

    for (id, members) in waiting {
        let (first, entry) = members[0];
        let mut command = clusters[first].commands.propose(id, Stage::Cleanup);
        let incidents = clusters.iter().flat_map(|cluster| cluster.incidents);
        if incidents.filter(|open| open.incident.id == id).count() > members.len() {
            for (cluster, _) in members {
                command = command.flag(Flag::CLUSTER, clusters[cluster].id);
            }
        }
        if let Step::Report(progress) = &mut decisions[first].entries[entry].step {
            progress.hints.push(command.into());
        }
    }
}
