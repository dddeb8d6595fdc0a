//! Collects the evidence for a repair: whether the cluster is ready, its Backups,
//! and whether a new endpoint has the existing backups.

use jiff::Timestamp;
use leeward_core::model::incident::{Action, Stage};
use leeward_core::model::location::canonical_endpoint;
use leeward_core::model::observed::ClusterState;
use leeward_core::model::setting::Setting;
use leeward_core::model::target_entry::TargetEntry;
use leeward_core::plan::{ClusterReadiness, PlanSubject, ReadinessSource};

use super::live_backups::{BackupLookup, LiveBackups};
use super::new_endpoint::EndpointCheck;
use crate::state::sites::access_for;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::selection::incident::ResolvedIncident;
use crate::workflow::shared::integrity::StorageKeys;

/// Sets `repair` of each subject.
///
/// # Errors
/// Fails if a file with keys or certificates is invalid, or if the API server that the flags select
/// cannot be read.
pub(crate) fn attach_repair_facts(
    subjects: &mut [PlanSubject],
    state: &PlanContext,
    live: &LiveBackups,
    incident: &ResolvedIncident,
    now: Timestamp,
) -> anyhow::Result<()> {
    // A failback also has to remove a binlog collector that is failing, so it needs to know whether
    // the cluster is ready.
    if incident.stage == Stage::Failback {
        for subject in subjects.iter_mut() {
            let cluster = live.find_cluster(&subject.current.id)?;
            subject.repair.readiness = cluster.map_or_default(live_readiness);
        }
    }
    if incident.action != Action::Repair
        || !matches!(incident.stage, Stage::Protect | Stage::Cleanup)
    {
        return Ok(());
    }

    let options = &state.request.keys;
    let new_url = incident.settings.get(Setting::Endpoint);
    let keys = (new_url.is_some() && options.has_keys())
        .then(|| {
            StorageKeys::new(options.reads_secrets, state.request.build.timeout)
                .with_files(options.credentials.as_deref(), options.ca_file.as_deref())
        })
        .transpose()?;

    let requested = &state.request.repair;
    let is_endpoint_trusted = requested.settings.get(Setting::Endpoint).is_some()
        && requested.diagnosed != Some(Setting::Endpoint);

    for subject in subjects {
        let id = subject.current.id.clone();
        subject.repair.settings = incident.settings.clone();
        if let BackupLookup::Found(backups) = live.find(&id)? {
            subject.repair.backups = Some(backups.to_vec());
        }
        let access = access_for(&state.config, &id, &state.access());
        subject.repair.context.clone_from(&access.context);
        if incident.stage == Stage::Cleanup {
            continue;
        }

        subject.repair.readiness = match (live.find_cluster(&id)?, &state.request.diagnosis) {
            (Some(cluster), _) => live_readiness(cluster),
            (None, Some(diagnosis)) => diagnosis.readiness(&id, state),
            (None, None) => ClusterReadiness::Unknown,
        };
        subject.repair.target_on_endpoint =
            new_url.and_then(|url| find_target(state, subject, url));

        if let Some(keys) = &keys {
            // Secrets are read only from an API server that is known to run this cluster.
            let client = (options.reads_secrets && subject.repair.backups.is_some())
                .then(|| state.workspace.sites().connect(&access))
                .transpose()?;
            let cluster = live.cluster(&subject.current, subject.rules)?;
            let check = EndpointCheck {
                subject,
                scope: state.request.selection.scope,
                is_endpoint_trusted,
                keys,
                cluster: cluster
                    .as_ref()
                    .zip(client.as_deref())
                    .map(|(cluster, client)| cluster.intended_storages(client)),
                now,
            };
            subject.repair.address = check.run();
        }
    }

    Ok(())
}

fn live_readiness(cluster: &ClusterState) -> ClusterReadiness {
    let has_collector = cluster.backup().is_ok_and(|spec| spec.pitr.enabled);
    match cluster.state.as_str() {
        "error" => ClusterReadiness::Failing(ReadinessSource::Cluster),
        // `ready` counts only if the live cluster runs a binlog collector. Otherwise it does not
        // show whether the collector that Git configures would work.
        "ready" if has_collector => ClusterReadiness::Ready(ReadinessSource::Cluster),
        _ => ClusterReadiness::Unknown,
    }
}

/// Returns the name of a target in `leeward.yaml` that is on the server at `url`.
fn find_target(state: &PlanContext, subject: &PlanSubject, url: &str) -> Option<String> {
    let server = subject.current.server_at(&canonical_endpoint(url));
    let is_on_endpoint = |name: &&String| {
        let entry = state.config.target(&subject.current.id, name);
        entry
            .and_then(TargetEntry::canonical_endpoint)
            .is_some_and(|endpoint| subject.current.server_at(&endpoint) == server)
    };
    subject.target_names.iter().find(is_on_endpoint).cloned()
}
