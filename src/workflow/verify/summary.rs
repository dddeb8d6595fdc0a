//! Summarizes a finished run as the values from which the core chooses the next step.

use leeward_adapters::kubernetes::ReadDetail;
use leeward_core::integrity::Restorability;
use leeward_core::lifecycle::IncidentState;
use leeward_core::next_step::verify::{ClusterResult, VerifyRun};
use leeward_core::next_step::{BackupChoice, Invocation, Keys};
use leeward_core::suggestion::Flag;

use super::run::FinishedRun;
use super::site::PolledCluster;
use super::{BackupSelection, VerifyRequest};

/// `polled` has the clusters with a verdict, and must not be empty.
pub(super) fn summarize<'a>(
    request: &'a VerifyRequest,
    run: &'a FinishedRun,
    polled: &[&'a PolledCluster],
) -> VerifyRun<'a> {
    let query = &request.proposal;
    let storage = request.poll.storage.as_deref();
    let results = polled.iter().map(|polled| cluster_result(polled, storage));
    let forge_flags = if request.rerun_flags.has_flag(Flag::FORGE) {
        Some(request.rerun_flags.clone().only(&[Flag::FORGE]))
    } else {
        run.forge_flags.clone()
    };

    VerifyRun {
        invocation: Invocation {
            build: query.build_flags.clone(),
            access: request.access_flags.clone(),
            verify_flags: request.rerun_flags.clone(),
            propose_flags: Flag::OPERATOR_VERSION
                .with_each(&request.poll.overrides.operator_version),
            opens_pull_request: forge_flags.is_some(),
            forge: forge_flags.unwrap_or_default(),
            ..query.repository.invocation()
        },
        incident: &run.incident_id,
        stage: query.stage,
        cluster: query.cluster.as_deref(),
        backup: match &request.poll.backup {
            BackupSelection::Existing | BackupSelection::NewestProof => BackupChoice::Existing,
            BackupSelection::Test => BackupChoice::Test,
            BackupSelection::Named(name) => BackupChoice::Named(name),
        },
        storage,
        keys: Keys {
            reads_secrets: request.poll.secrets == Some(ReadDetail::Whole),
            credentials: request.credentials_file.as_deref(),
            ca_file: request.ca_file.as_deref(),
        },
        verdict_file: request.verdict_file.as_deref(),
        base_name: &run.git.base.name,
        fleet: &run.git.fleet,
        results: results.collect(),
        has_unverified: run.clusters.iter().any(|cluster| cluster.result.is_err()),
        unselected: &run.git.unselected,
    }
}

fn cluster_result<'a>(polled: &'a PolledCluster, storage: Option<&str>) -> ClusterResult<'a> {
    let proposal = &polled.git.proposal;
    let cluster = &polled.git.desired.cluster;
    let result = &polled.result;
    let restorability = result.restorability.as_ref();

    ClusterResult {
        id: &cluster.id,
        context: polled.context.as_deref(),
        incident: proposal.incident(),
        state: IncidentState::new(proposal.incident(), cluster.backup.pitr.enabled),
        first_incident_id: &proposal.first_incident_id,
        first_storages: &proposal.first_storages,
        incident_that_left_storage: storage
            .and_then(|name| proposal.original_storages.get(name))
            .map(String::as_str),
        verdict: &result.verdict,
        backup: result.backup.as_ref().map(|backup| backup.name.as_str()),
        needs_new_backup: restorability.is_some_and(Restorability::needs_replacement),
        has_transient_error: result.transient_error.is_some(),
        is_base_outdated: result.is_base_outdated,
    }
}
