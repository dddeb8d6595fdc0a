//! Checks that the keys of open pull requests still exist, and deletes the keys that nothing uses.

use std::collections::BTreeMap;

use leeward_adapters::errors::to_failure;
use leeward_adapters::git::{ProposalTrailer, Remote};
use leeward_core::advance::Reason;
use leeward_core::advance::controller::OpenIncident;
use leeward_core::failure::{Failure, FailureKind, refused};
use leeward_core::keys::ProposedKeyState;
use leeward_core::lifecycle::Rollout;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::readiness::Health;
use leeward_core::report::FindingReport;
use leeward_core::suggestion::Subcommand;

use super::holds::{self, Obstacle};
use super::observer::Observer;
use super::outcome::{KEY_GONE, Outcome};
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::task::Task;
use crate::state::sites::access_for;
use crate::workflow::keys::OwnedKeys;

/// Changes the result of each task whose pull request would deliver a key that no longer works.
pub(super) fn check_proposed(snapshot: &Snapshot<'_>, tasks: &mut [Task<'_>], log: &mut RunLog) {
    // By the number of the pull request.
    let mut results: BTreeMap<u64, Option<Outcome>> = BTreeMap::new();
    for task in tasks {
        let (Some(open), Some((_, pull))) = (task.incident, holds::find_open_pull(task)) else {
            continue;
        };
        if open.rollout != Rollout::Proposed
            || open.incident.cause.new_key.is_none()
            || task.reason() != Some(Reason::Approval)
        {
            continue;
        }

        let result = results.entry(pull.number).or_insert_with(|| {
            let reason = match read_state(snapshot, task, open) {
                Ok(ProposedKeyState::Active) => return None,
                Ok(ProposedKeyState::Gone) => {
                    holds::update_obstacle(
                        snapshot,
                        pull.number,
                        Obstacle::Plan,
                        Some(KEY_GONE),
                        log,
                    );
                    let withdraw = snapshot.command(Subcommand::Withdraw);
                    return Some(Outcome::KeyGone {
                        url: pull.url.clone(),
                        withdraw: withdraw.operand(&open.incident.id),
                    });
                }
                Ok(ProposedKeyState::Unknown) => "another user has created it".to_owned(),
                Err(error) if to_failure(&error).kind == FailureKind::External => {
                    let error = error.context(format!("failed to check the key of {}", pull.url));
                    return Some(Outcome::from_error(
                        &error,
                        snapshot.command(Subcommand::Advance),
                    ));
                }
                Err(error) => to_failure(&error).message,
            };
            let message = format!("the key of {} was not checked again: {reason}", pull.url);
            let finding = Finding::note(ids::SECRET_CONTENT, message);
            log.findings.push(FindingReport::new(&finding));
            None
        });
        if let Some(outcome) = result {
            task.record(outcome.clone());
        }
    }
}

fn read_state(
    snapshot: &Snapshot<'_>,
    task: &Task<'_>,
    open: &OpenIncident,
) -> anyhow::Result<ProposedKeyState> {
    let incident = &open.incident;
    let live = snapshot.observation(task.cluster).ok();
    let cluster = task
        .cluster
        .on_site(live.and_then(|live| live.state.as_ref().ok()));
    let mut names = incident.affected.storages.iter();
    let storage = names.find_map(|name| cluster.backup.storages.get(name));
    let proposal = open.proposal.as_ref();
    let tip = proposal.and_then(|proposal| snapshot.repository.commit_by_id(&proposal.commit));
    let (Some(key), Some(storage), Some(tip)) = (&incident.cause.new_key, storage, tip) else {
        return Err(refused("Git no longer has its storage or its branch").into());
    };

    let settings = snapshot.key_settings();
    let forwards = snapshot.workspace.forwards();
    let namespace = task.cluster.id.namespace.as_deref();
    let site = snapshot.access(task.cluster).site();
    let keys = OwnedKeys::of_storage(forwards, storage, namespace, site, &settings, snapshot.now)?;
    let creator = snapshot.repository.find_trailer(
        &tip,
        &snapshot.base.commit,
        &incident.id,
        ProposalTrailer::KeyCreator,
    )?;
    // leeward 0.2.0 did not record who created a key. For such a key, assume that this job created
    // it if the incident has a cause, because only `advance` adds a diagnosis to a new key.
    let is_creator = creator.map_or(!incident.cause.name.is_empty(), |creator| {
        keys.is_creator(&key.fingerprint, &creator)
    });
    Ok(keys.state(&key.fingerprint, is_creator))
}

/// Deletes the unused keys on each server that has answered its probe. A failure is only a warning.
pub(super) fn delete_unused(observer: &Observer<'_>, remote: &Remote<'_>, log: &mut RunLog) {
    let snapshot = observer.snapshot;
    if !snapshot.config().create_keys || !snapshot.reads_secrets() || snapshot.request.is_dry_run {
        return;
    }
    let mut servers = BTreeMap::new();
    for cluster in &observer.clusters {
        let on_site = cluster.live.and_then(|live| live.intended);
        let spec = on_site.unwrap_or(cluster.declared);
        for (name, health) in &cluster.health {
            let responds = match health {
                Health::Works | Health::Responds => true,
                Health::Fails(cause) => cause.is_credential_failure(),
                Health::CannotJudge(_) | Health::NotProbed => false,
            };
            let storage = spec.storages.get(name).filter(|_| responds);
            let namespace = cluster.id.namespace.as_deref();
            let site = access_for(snapshot.config(), cluster.id, &snapshot.request.access).site();
            servers.extend(storage.map(|storage| {
                let endpoint = storage.qualified_endpoint(namespace);
                (endpoint, (storage, namespace, site))
            }));
        }
    }

    let settings = snapshot.key_settings();
    let forwards = snapshot.workspace.forwards();
    for (endpoint, (storage, namespace, site)) in servers {
        let result = match OwnedKeys::of_storage(
            forwards,
            storage,
            namespace,
            site,
            &settings,
            snapshot.now,
        ) {
            Ok(keys) => keys.delete_unused(snapshot.workspace, remote),
            // Without credentials for a server, the job has created no key there.
            Err(Failure {
                kind: FailureKind::Refused,
                ..
            }) => continue,
            Err(failure) => Err(failure.into()),
        };
        let finding = match result {
            Ok(None) => continue,
            Ok(Some(message)) => Finding::note(ids::KEY_UNUSED, message),
            Err(error) => {
                let reason = to_failure(&error).message;
                let message = format!(
                    "unused keys may remain on {}: {reason}",
                    storage.resolved(endpoint)
                );
                Finding::warn(ids::KEY_UNUSED, message)
            }
        };
        log.findings.push(FindingReport::new(&finding));
    }
}
