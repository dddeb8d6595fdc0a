//! Describes the model's clusters to the real decision function.

use std::collections::BTreeMap;

use leeward_core::advance::controller::{
    ClusterObjects, Commands, Decision, Facts, ObservedCluster, OpenIncident, PullRequests, Run,
    decide,
};
use leeward_core::diagnose::Cause;
use leeward_core::lifecycle::{BackupEvidence, IncidentState, Rollout, first_in_chain};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::model::observed::ClusterState;
use leeward_core::model::path::RepoPath;
use leeward_core::model::placement::Placement;
use leeward_core::model::server_id::SiteId;
use leeward_core::readiness::Health;
use leeward_core::report::{ProposalStatus, PullRequestStatus};
use leeward_core::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};
use serde_json::{Value, json};

use super::cluster::{Cluster, Overlay};
use super::world::{Place, PullState, World};
use crate::judge::truth::Condition;

/// Commands without the flags that select a cluster.
struct ShortCommands;

impl Commands for ShortCommands {
    fn leeward(&self, subcommand: Subcommand) -> SuggestedCommand {
        SuggestedCommand::leeward(subcommand)
    }

    fn diagnose(&self) -> SuggestedCommand {
        self.leeward(Subcommand::Diagnose)
    }

    fn list_backups(&self) -> SuggestedCommand {
        self.leeward(Subcommand::Backups)
    }

    fn verify(&self, _: &str) -> SuggestedCommand {
        self.leeward(Subcommand::Verify)
    }

    fn propose(&self, _: &str, stage: Stage) -> SuggestedCommand {
        self.leeward(Subcommand::Propose)
            .flag(Flag::STAGE, stage.as_str())
    }

    fn fail_over(&self, storage: &str, _: &[&ClusterId]) -> SuggestedCommand {
        self.leeward(Subcommand::Propose)
            .flag(Flag::STORAGE, storage)
    }

    fn replace_key(&self, _: &str, _: &[&ClusterId]) -> SuggestedCommand {
        self.leeward(Subcommand::Key)
    }

    fn site_flags(&self) -> Arguments {
        Arguments::new()
    }
}

/// The decision for one cluster, with the values that its positions refer to.
pub(crate) struct Decided {
    pub(crate) decision: Decision,
    pub(crate) incidents: Vec<OpenIncident>,
    /// The cause in each of the cluster's diagnoses.
    pub(crate) causes: BTreeMap<Option<String>, Cause>,
}

impl World {
    pub(crate) fn decide(&self) -> (Vec<Decided>, PullRequests) {
        let positions = 0..self.clusters.len();
        let incidents: Vec<_> = positions
            .clone()
            .map(|index| self.list_incidents(index))
            .collect();
        let states: Vec<ClusterState> = self.clusters.iter().map(to_state).collect();
        let mut observed: Vec<_> = positions
            .map(|index| self.observe(&self.clusters[index], &states[index], &incidents[index]))
            .collect();
        let run = Run {
            now: self.now,
            config: &self.config,
            reads_secrets: self.setup.reads_secrets,
            orphans: &[],
        };

        let (decisions, pulls) = loop {
            match decide(&run, &Vec::from_iter(&observed)) {
                Ok(decisions) => break decisions,
                Err(requests) => {
                    for request in requests {
                        let facts = &mut observed[request.cluster].facts;
                        self.answer(request.cluster, request.fact, facts);
                    }
                }
            }
        };

        let list_causes = |cluster: ObservedCluster<'_>| {
            let diagnoses = cluster.facts.diagnoses.into_iter();
            diagnoses
                .map(|(key, found)| (key, found.unwrap().cause))
                .collect()
        };
        let causes: Vec<_> = observed.into_iter().map(list_causes).collect();
        let parts = decisions.into_iter().zip(incidents).zip(causes);
        let decided = parts
            .map(|((decision, incidents), causes)| Decided {
                decision,
                incidents,
                causes,
            })
            .collect();
        (decided, pulls)
    }

    fn observe<'a>(
        &self,
        cluster: &'a Cluster,
        state: &'a ClusterState,
        incidents: &'a [OpenIncident],
    ) -> ObservedCluster<'a> {
        let mut observed = ObservedCluster {
            id: &cluster.id,
            name: cluster.site,
            placement: Placement::new(SiteId::Context(Some(cluster.site.to_owned()))),
            is_managed: true,
            has_other_instances: false,
            declared: cluster.git().spec(),
            incidents,
            live: Some(ClusterObjects {
                state,
                backups: &cluster.backups,
                spec: cluster.live.spec(),
                intended: Some(cluster.git().spec()),
                records: Some(&cluster.records),
            }),
            unread: None,
            health: BTreeMap::new(),
            facts: Facts::default(),
            commands: &ShortCommands,
        };
        for (storage, writes) in observed.storages_to_probe() {
            let health = self.probe(Place::from_name(storage), writes);
            observed.health.insert(storage.to_owned(), health);
        }
        observed
    }

    pub(crate) fn probe(&self, place: Place, writes: bool) -> Health {
        match self.condition(place) {
            _ if place == Place::Buffer => Health::NotProbed,
            _ if self.is_hidden(place) => Health::CannotJudge(Cause::DnsFailure),
            Condition::Down => Health::Fails(Cause::EndpointUnreachable),
            Condition::CertificateExpired => Health::Fails(Cause::TlsExpired),
            _ if !self.setup.reads_secrets => Health::Responds,
            Condition::Full if writes => Health::Fails(Cause::StorageFull),
            Condition::RefusesKey => Health::Fails(Cause::AccessKeyUnknown),
            Condition::Up | Condition::Full => Health::Works,
        }
    }

    /// Returns what `status` would find in Git. The forge keeps the branch of a closed pull request.
    fn list_incidents(&self, index: usize) -> Vec<OpenIncident> {
        let cluster = &self.clusters[index];
        let merged: Vec<&Incident> = cluster
            .overlays
            .iter()
            .map(|overlay| &overlay.incident)
            .collect();
        let branches = || {
            self.pulls.iter().enumerate().filter(|(_, pull)| {
                matches!(pull.state, PullState::Open | PullState::Closed(_))
                    && pull.changes.contains_key(&index)
            })
        };
        let describe = |overlay: &Overlay, rollout| {
            let incident = &overlay.incident;
            let newest = branches().rfind(|(_, pull)| {
                pull.incident == incident.id && pull.stage.has_reached(incident.stage)
            });
            OpenIncident {
                cluster: cluster.id.clone(),
                incident: incident.clone(),
                first_in_chain: first_in_chain(incident, &merged).clone(),
                folder: RepoPath::default(),
                incident_file: String::new(),
                state: IncidentState::new(incident, cluster.git().binlogs.is_some()),
                rollout,
                description: String::new(),
                is_stage_reverted: false,
                proposal: newest.map(|(number, _)| self.to_proposal(number)),
            }
        };

        let mut incidents = Vec::new();
        for overlay in &cluster.overlays {
            let rollout = if merged
                .iter()
                .any(|other| other.supersedes(&overlay.incident))
            {
                Rollout::Superseded
            } else {
                Rollout::Merged(BackupEvidence::Unknown)
            };
            incidents.push(describe(overlay, rollout));
        }
        for (_, pull) in branches().filter(|(_, pull)| pull.stage == Stage::Protect) {
            incidents.push(describe(&pull.changes[&index], Rollout::Proposed));
        }
        incidents.extend(
            cluster
                .reverted
                .iter()
                .map(|overlay| describe(overlay, Rollout::Reverted)),
        );
        OpenIncident::share_failback_proposals(&mut incidents);
        incidents
    }

    fn to_proposal(&self, number: usize) -> ProposalStatus {
        let pull = &self.pulls[number];
        ProposalStatus {
            stage: pull.stage,
            branch: format!("leeward/{}/{}", pull.incident, pull.stage.as_str()),
            is_abandoned: false,
            commit: String::new(),
            committed_at: String::new(),
            pull_request: Some(self.to_status(number)),
            compare_url: None,
        }
    }

    pub(crate) fn to_status(&self, number: usize) -> PullRequestStatus {
        let state = match self.pulls[number].state {
            PullState::Open => "open",
            PullState::Closed(_) => "closed",
            PullState::Merged | PullState::Reverted(_) => "merged",
        };
        PullRequestStatus {
            number: number as u64,
            url: format!("#{number}"),
            state: state.to_owned(),
        }
    }
}

fn to_state(cluster: &Cluster) -> ClusterState {
    let states = ["ready", "error"].into_iter().cycle();
    let conditions: Vec<Value> = states
        .zip(&cluster.transitions)
        .map(|(state, time)| json!({"type": state, "lastTransitionTime": time}))
        .collect();
    ClusterState::from_value(&json!({
        "metadata": {"name": cluster.id.name, "creationTimestamp": cluster.created_at},
        "status": {"state": conditions.last().unwrap()["type"], "conditions": conditions},
    }))
}
