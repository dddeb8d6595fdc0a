//! Tests the destination of a finished plan, so that its report says whether backups will work there.

use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;
use leeward_core::model::backup::Storage;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::{Action, Stage};
use leeward_core::model::setting::Setting;
use leeward_core::plan::{ClusterPlan, Plan, has_same_host};
use leeward_core::readiness::{accepted_new_key, untested_target};

use super::live_backups::LiveBackups;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::shared::integrity::StorageKeys;
use crate::workflow::shared::probes::{DestinationTest, Prober, RunClock, map_by_server};

/// The time limit for a probe. The destination may be reachable only from the pods, and waiting for
/// it must not delay the recovery.
const MAX_PROBE_TIME: Duration = Duration::from_secs(10);

/// How a plan learns whether its destination works.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DestinationEvidence {
    Probe,
    /// No probe is sent, because the Secrets still have the old key. `leeward key` tests the new
    /// key that the change delivers.
    NewKey,
    /// The caller adds the results of its own probes, or those that a pull request has saved.
    FromCaller,
    /// A rehearsal contacts no storage, because its caller probes all targets at once.
    Rehearsal,
}

/// Returns the result for each cluster of `plan`, or nothing if the caller has them.
pub(super) fn test_destinations(
    state: &PlanContext,
    live: &LiveBackups,
    plan: &Plan,
    evidence: DestinationEvidence,
    now: Timestamp,
) -> anyhow::Result<Vec<Option<Finding>>> {
    if matches!(
        evidence,
        DestinationEvidence::FromCaller | DestinationEvidence::Rehearsal
    ) {
        return Ok(Vec::new());
    }

    // Ignore a failed read here, because `check_sites` reports it. Such an error is the same for
    // all clusters.
    let read = |planned: &ClusterPlan| live.cluster(&planned.cluster, planned.rules);
    let on_site: Vec<_> = plan
        .clusters
        .iter()
        .map(read)
        .collect::<Result<_, _>>()
        .unwrap_or_default();
    let tests: Vec<DestinationTest<'_>> = plan
        .clusters
        .iter()
        .enumerate()
        .map(|(index, planned)| DestinationTest {
            cluster: state
                .cluster(&planned.cluster.id)
                .unwrap_or(&planned.cluster),
            live: on_site.get(index).and_then(Option::as_ref),
            writes: false,
            destinations: planned.destinations(plan.stage),
        })
        .collect();

    let options = &state.request.keys;
    let timeout = state.request.build.timeout.min(MAX_PROBE_TIME);
    let create_prober = |keys| Prober::new(keys, RunClock::start(now), state.probes.clone());
    let secret_keys = StorageKeys::new(options.reads_secrets, timeout)
        .with_files(None, options.ca_file.as_deref())?;
    let with_secrets = create_prober(secret_keys);

    // The `--credentials` file holds the keys of one server, so use it only if all destinations
    // have the same endpoint.
    let storages = || tests.iter().flat_map(DestinationTest::storages);
    let endpoints: BTreeSet<String> = storages().map(Storage::endpoint).collect();
    let key_file = options
        .credentials
        .as_deref()
        .filter(|_| endpoints.len() == 1);
    let file_keys = StorageKeys::new(false, timeout)
        .with_files(key_file, options.ca_file.as_deref())?
        .for_storages(storages());
    let with_file = key_file.map(|_| create_prober(file_keys));

    let repair = &state.request.repair;
    let is_endpoint_typed = repair.settings.get(Setting::Endpoint).is_some()
        && repair.diagnosed != Some(Setting::Endpoint);
    let may_change_host =
        plan.action != Action::Repair || plan.stage != Stage::Protect || is_endpoint_typed;

    let sites = state.workspace.sites();
    Ok(map_by_server(&tests, DestinationTest::storages, |test| {
        let name = test.destinations.first()?.name;
        if evidence == DestinationEvidence::NewKey {
            return Some(accepted_new_key(name));
        }
        // Contact the new host of a repair only if the user typed it with `--endpoint`. A diagnosis
        // or a branch may come from anyone.
        if !may_change_host && changes_host(test) {
            return Some(untested_target(
                name,
                "its new host was not given with `--endpoint`",
            ));
        }

        // Prefer the key in the Secret to `--credentials`, because the backup pods use it.
        match (test.live, &with_file) {
            (Some(_), _) if options.reads_secrets => test.run(&with_secrets, sites),
            (_, Some(with_file)) => test.run(with_file, sites),
            (Some(_), None) => test.run(&with_secrets, sites),
            (None, None) => Some(untested_target(name, "no site was read")),
        }
    }))
}

fn changes_host(test: &DestinationTest<'_>) -> bool {
    test.storages().any(|after| {
        let before = test.cluster.backup.storages.get(&after.name);
        before.is_some_and(|before| !has_same_host(before, after))
    })
}
