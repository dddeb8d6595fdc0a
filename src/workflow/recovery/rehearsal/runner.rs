//! Plans and proves the recovery from one outage, and attributes each error to its clusters.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_adapters::git::Tree;
use leeward_core::failure::Failure;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::finding::Level;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::{self, Plan};
use leeward_core::readiness::{ProvenRecovery, RehearsalError};

use crate::state::sites::Observations;
use crate::state::source_proof::Provenances;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::base::without_incident::BaseWithoutIncident;
use crate::workflow::recovery::checks::installations::add_installation_findings;
use crate::workflow::recovery::evidence::destination::DestinationEvidence;
use crate::workflow::recovery::evidence::failed_storages::find_failed_storages;
use crate::workflow::recovery::evidence::live_backups::LiveBackups;
use crate::workflow::recovery::evidence::site::check_sites;
use crate::workflow::recovery::inputs::{attach_evidence, build_subject, planner_request};
use crate::workflow::recovery::prove_or_refuse;
use crate::workflow::recovery::selection::incident::resolve_incident;
use crate::workflow::recovery::selection::selected::SelectedCluster;

type Outcomes = BTreeMap<ClusterId, Result<ProvenRecovery, RehearsalError>>;

pub(super) struct OutageRunner<'a> {
    pub(crate) state: &'a PlanContext<'a>,
    pub(crate) tree: &'a Tree<'a>,
    pub(crate) observations: &'a Arc<Observations>,
    pub(crate) provenances: &'a Provenances,
    /// The clusters that stay as they are, for the checks of conflicts.
    pub(crate) others: Vec<Cluster>,
    pub(crate) now: Timestamp,
}

impl OutageRunner<'_> {
    /// Returns an outcome for each of the `selected` clusters.
    pub(super) fn run(&self, selected: &[SelectedCluster]) -> Outcomes {
        let mut outcomes = Outcomes::new();
        if let Err(error) = self.plan_and_prove(selected, &mut outcomes) {
            let failure = to_failure(&error);
            for member in selected {
                let outcome = Err(RehearsalError::Failed(failure.clone()));
                outcomes.entry(member.id.clone()).or_insert(outcome);
            }
        }
        outcomes
    }

    /// Records the result of each cluster in `outcomes`. An error is returned only if it concerns
    /// all clusters.
    fn plan_and_prove(
        &self,
        selected: &[SelectedCluster],
        outcomes: &mut Outcomes,
    ) -> anyhow::Result<()> {
        let Self { state, now, .. } = *self;
        let incident = resolve_incident(state, selected, selected, now)?;
        let ids = selected.iter().map(|member| member.id.clone()).collect();
        let without_incident = state.without_incident(&incident.id, incident.stage, &ids)?;
        let live = LiveBackups::from_observations(state, &ids, Arc::clone(self.observations));

        let failed_storages = find_failed_storages(state, &incident);
        let mut subjects = Vec::new();
        for member in selected {
            let collected = match state.missing_kustomization_error(&member.id.root) {
                Some(failure) => Err(failure),
                None => build_subject(
                    state,
                    &live,
                    &without_incident,
                    member,
                    &incident,
                    &failed_storages,
                )
                .map_err(|error| to_failure(&error)),
            };
            match collected {
                Ok(subject) => subjects.push(subject),
                Err(failure) => {
                    outcomes.insert(member.id.clone(), Err(RehearsalError::Failed(failure)));
                }
            }
        }

        attach_evidence(&mut subjects, state, &live, &incident, now)?;
        let mut plan = plan::plan(
            &planner_request(state.request, &incident)?,
            subjects,
            &self.others,
        );
        add_installation_findings(state, &mut plan)?;
        plan.check_sources(self.provenances);
        remove_refused(&mut plan, outcomes);
        check_sites(state, &live, &mut plan, DestinationEvidence::Rehearsal, now)?;
        remove_refused(&mut plan, outcomes);

        // An error of the proof does not say which clusters it affects. So split the plan into
        // independent parts, and prove each of them separately.
        if self.prove(&without_incident, &mut plan, outcomes).is_err() {
            for mut part in self.split_by_shared_files(plan)? {
                if let Err(failure) = self.prove(&without_incident, &mut part, outcomes) {
                    for planned in part.clusters {
                        let error = RehearsalError::Failed(failure.clone());
                        outcomes.insert(planned.cluster.id, Err(error));
                    }
                }
            }
        }
        Ok(())
    }

    /// Moves the clusters of `plan` to `outcomes` if the proof passes.
    fn prove(
        &self,
        without_incident: &BaseWithoutIncident,
        plan: &mut Plan,
        outcomes: &mut Outcomes,
    ) -> Result<(), Failure> {
        let proof = loop {
            match prove_or_refuse(self.state, self.tree, without_incident, plan) {
                Ok(Some(proof)) => break proof,
                Ok(None) => remove_refused(plan, outcomes),
                Err(error) => return Err(to_failure(&error)),
            }
        };

        for mut planned in plan.clusters.drain(..) {
            planned
                .findings
                .extend(proof.neighbours.findings.iter().cloned());
            outcomes.insert(
                planned.cluster.id.clone(),
                ProvenRecovery::from_plan(planned),
            );
        }
        Ok(())
    }

    /// Splits a plan into the smallest parts that can be proven alone. A root stays with the roots
    /// that include it, because they would otherwise inherit its overlay.
    fn split_by_shared_files(&self, mut plan: Plan) -> anyhow::Result<Vec<Plan>> {
        let mut by_root: BTreeMap<RepoPath, Vec<_>> = BTreeMap::new();
        for planned in plan.clusters.drain(..) {
            by_root
                .entry(planned.cluster.id.root.clone())
                .or_default()
                .push(planned);
        }

        let mut links: BTreeMap<RepoPath, BTreeSet<RepoPath>> = BTreeMap::new();
        for root in by_root.keys() {
            let host = self.state.overlay_host(root)?;
            let readers = self.state.readers.find_readers([host.file()?]);
            for reader in readers
                .into_iter()
                .filter(|reader| by_root.contains_key(reader))
            {
                links
                    .entry(root.clone())
                    .or_default()
                    .insert(reader.clone());
                links.entry(reader).or_default().insert(root.clone());
            }
        }

        let mut parts = Vec::new();
        while let Some(first) = by_root.keys().next() {
            let mut part = plan.clone();
            let mut pending = vec![first.clone()];
            while let Some(root) = pending.pop() {
                part.clusters
                    .extend(by_root.remove(&root).unwrap_or_default());
                pending.extend(links.remove(&root).unwrap_or_default());
            }
            parts.push(part);
        }
        Ok(parts)
    }
}

fn remove_refused(plan: &mut Plan, outcomes: &mut Outcomes) {
    for mut planned in plan.clusters.extract_if(.., |planned| planned.is_refused()) {
        planned
            .findings
            .retain(|finding| finding.level == Level::Refuse);
        outcomes.insert(
            planned.cluster.id,
            Err(RehearsalError::Refused(planned.findings)),
        );
    }
}
