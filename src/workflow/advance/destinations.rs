//! Tests the destinations of open pull requests, as their branches define them.
//!
//! If the Kubernetes account may not `get` a Secret that the branch adds, the result is only a
//! warning.

use std::collections::BTreeMap;

use anyhow::Context as _;
use leeward_adapters::errors::to_failure;
use leeward_adapters::git::Base;
use leeward_core::advance::controller::OpenIncident;
use leeward_core::model::backup::BackupSpec;
use leeward_core::model::config::Config;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::{Action, Incident, Stage};
use leeward_core::plan::destination::{Destination, list_destinations};
use leeward_core::readiness::unchecked_target;

use super::observer::Observer;
use super::subject::Subject;
use crate::state::Deployment;
use crate::workflow::shared::probes::{DestinationTest, map_by_server};

/// Each request has the position of a cluster, and the id of its unmerged incident.
pub(super) fn test_branches(observer: &mut Observer<'_>, requests: Vec<(usize, String)>) {
    let snapshot = observer.snapshot;
    let mut branches = BTreeMap::new();
    let mut proposed = Vec::new();
    for (index, id) in &requests {
        let mut incidents = observer.clusters[*index].incidents.iter();
        let (open, proposal) = incidents
            .find(|open| open.incident.id == *id)
            .and_then(|open| Some((open, open.proposal.as_ref()?)))
            .expect("the incident has a pull request");
        // Build the branch in the workspace of the base, which fetches remote kustomize bases only
        // from where the base does. That way the branch cannot choose a server.
        let branch = branches.entry(&proposal.commit).or_insert_with(|| {
            let commit = snapshot.repository.commit_by_id(&proposal.commit)?;
            Some(snapshot.workspace.deployment(&Base {
                commit,
                name: proposal.branch.clone(),
            }))
        });
        let spec = branch
            .as_ref()
            .context("its commit was not fetched")
            .and_then(|branch| build_spec(branch, open));
        proposed.push((observer.subjects[*index], &open.incident, spec));
    }

    let tests: Vec<_> = proposed
        .iter()
        .map(|(subject, incident, spec)| match spec {
            Ok(spec) => prepare_test(subject, incident, spec, snapshot.config()),
            Err(error) => Err(unchecked_target(
                &incident.destination.target,
                &to_failure(error).message,
            )),
        })
        .collect();
    let prober = observer.prober();
    let sites = snapshot.workspace.sites();
    let results = map_by_server(
        &tests,
        |test| test.iter().flat_map(DestinationTest::storages),
        |test| match test {
            Ok(test) => test.run(&prober, sites),
            Err(result) => Some(result.clone()),
        },
    );

    for ((index, id), result) in requests.into_iter().zip(results) {
        observer.clusters[index]
            .facts
            .destinations
            .insert(id, result);
    }
}

/// Returns the backup settings that the incident's cluster has on the `branch`.
fn build_spec(branch: &Deployment, open: &OpenIncident) -> anyhow::Result<BackupSpec> {
    let root = branch.root_at(&open.cluster.root)?;
    let mut clusters = branch.load_clusters_unrestricted(&root)?.into_iter();
    let cluster = clusters.find(|cluster| open.incident.cluster.matches_id(&cluster.id));
    Ok(cluster
        .context("its branch does not build the cluster")?
        .backup)
}

/// Prepares the test of the incident's destinations. If no request may be sent to one of them, the
/// error is the finding to report in place of a test result.
fn prepare_test<'a>(
    subject: &'a Subject<'_>,
    incident: &'a Incident,
    spec: &'a BackupSpec,
    config: &Config,
) -> Result<DestinationTest<'a>, Finding> {
    let cluster = subject.cluster;
    let mut destinations = list_destinations(incident, Stage::Protect, spec);

    // For a key rotation, skip the storages that keep the name of their Secret. That Secret may
    // receive the new key only with the merge.
    if incident.action == Action::Rotate {
        destinations.retain(|Destination { storage, .. }| {
            let before = cluster.backup.storages.get(&storage.name);
            before.is_none_or(|before| before.credentials_secret() != storage.credentials_secret())
        });
    }
    // Anyone may push a branch, so send no request to a server that only the branch names.
    if let Some(unknown) = destinations
        .iter()
        .find(|destination| !destination.is_known_to(cluster, config))
    {
        return Err(unchecked_target(
            unknown.name,
            "only the branch has its address or TLS settings",
        ));
    }

    Ok(DestinationTest {
        cluster,
        live: subject.live.as_ref(),
        destinations,
        // The branch has chosen the folder, and nobody has reviewed it.
        writes: false,
    })
}
