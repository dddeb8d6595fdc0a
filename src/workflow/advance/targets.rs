//! Rehearses the failovers that a run may propose, as `check` does, and probes their targets.

use std::collections::BTreeMap;

use leeward_core::advance::controller::{Commands as _, TargetQuery, Targets};
use leeward_core::failure::refused;
use leeward_core::model::backup::Storage;
use leeward_core::model::finding::Finding;
use leeward_core::plan::destination::Destination;
use leeward_core::readiness::{OutageRehearsal, check_target_choice, worst_target_result};
use leeward_core::suggestion::Subcommand;

use super::failures::{report_error, report_failure};
use super::observer::Observer;
use super::proposal_spec::ProposalSpec;
use super::subject::Subject;
use crate::workflow::recovery::{ServerFailure, ServerFailures, rehearse_failures};
use crate::workflow::shared::probes::{DestinationTest, map_by_server};

/// Each query comes with the position of its cluster. A cluster has at most one query.
pub(super) fn rehearse_and_probe(observer: &mut Observer<'_>, queries: Vec<(usize, TargetQuery)>) {
    if queries.is_empty() {
        return;
    }
    let snapshot = observer.snapshot;
    let to_failure_of = |(index, query): &(usize, TargetQuery)| {
        let failure = ServerFailure {
            endpoint: query.endpoint.clone(),
            chosen_target: query.chosen.clone(),
            prefers_buffer: query.prefers_buffer,
        };
        (observer.clusters[*index].id.clone(), failure)
    };
    let failures: ServerFailures = queries.iter().map(to_failure_of).collect();

    let mut rehearsed = ProposalSpec::FIRST_STAGE
        .to_request(snapshot, &[])
        .and_then(|mut request| {
            request.repository = snapshot.fetched.clone();
            rehearse_failures(snapshot.workspace, &request, &failures, snapshot.now)
        });

    let mut planned = Vec::new();
    for (index, query) in queries {
        let subject = observer.subjects[index];
        let id = &subject.cluster.id;
        let check = subject.leeward(Subcommand::Check);
        let progress = match rehearsed.as_mut().map(|clusters| clusters.remove(id)) {
            Ok(Some(cluster)) => {
                planned.push((index, query, cluster.outages));
                continue;
            }
            Ok(None) => {
                let message = format!("`{}` cannot be built for a recovery", id.root);
                report_failure(&refused(message), &check)
            }
            Err(error) => report_error(error, &check),
        };
        let facts = &mut observer.clusters[index].facts;
        facts.targets.insert(query, Err(progress));
    }

    let clusters: Vec<_> = planned
        .iter()
        .map(|(index, _, rehearsals)| (observer.subjects[*index], rehearsals.as_slice()))
        .collect();
    let findings = probe_targets(observer, &clusters);
    for ((index, query, rehearsals), probes) in planned.into_iter().zip(findings) {
        let facts = &mut observer.clusters[index].facts;
        facts
            .targets
            .insert(query, Ok(Targets { rehearsals, probes }));
    }
}

/// Probes the target of each rehearsal whose plan has passed. Skips a cluster whose target a person
/// has to choose. All probes run at once, so that servers that hang cost only one timeout. Returns
/// each cluster's findings by target.
pub(super) fn probe_targets(
    observer: &Observer<'_>,
    clusters: &[(&Subject<'_>, &[OutageRehearsal])],
) -> Vec<BTreeMap<String, Finding>> {
    let snapshot = observer.snapshot;
    let mut owners = Vec::new();
    let mut tests = Vec::new();
    for (position, (subject, rehearsals)) in clusters.iter().enumerate() {
        if check_target_choice(snapshot.config(), rehearsals).is_some() {
            continue;
        }
        for rehearsal in *rehearsals {
            // Do not test a volume target if it is the only target. A claim can also bind without a
            // `StorageClass`, so the target is worth a try even if the test would fail.
            if let Ok(recovery) = &rehearsal.outcome
                && (rehearsals.len() > 1 || !recovery.storages.iter().any(Storage::is_volume))
            {
                let name = &rehearsal.target;
                let storages = recovery.storages.iter();
                owners.push((position, name, recovery));
                tests.push(DestinationTest {
                    cluster: subject.cluster,
                    live: subject.live.as_ref(),
                    destinations: storages
                        .map(|storage| Destination { name, storage })
                        .collect(),
                    writes: snapshot.may_write_probe(),
                });
            }
        }
    }

    let (prober, sites) = (observer.prober(), snapshot.workspace.sites());
    let results = map_by_server(&tests, DestinationTest::storages, |test| {
        test.run(&prober, sites)
    });

    let mut findings = vec![BTreeMap::new(); clusters.len()];
    for ((position, target, recovery), probe) in owners.into_iter().zip(results) {
        let finding = worst_target_result(probe.into_iter().chain(recovery.judge_secrets(target)));
        findings[position].extend(finding.map(|finding| (target.clone(), finding)));
    }
    findings
}
