//! Answers the requests of the decision function, as `verify`, `diagnose` and the rehearsal would.

use leeward_core::advance::controller::{
    Diagnosed, Fact, Facts, Presence, Rejection, StoredData, TargetQuery, Targets, Verification,
};
use leeward_core::advance::{KeyState, MAX_ROLLOUT_TIME};
use leeward_core::diagnose::{Cause, Confidence, Remedy, TrackRecord};
use leeward_core::integrity::Restorability;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::Stage;
use leeward_core::model::observed::{BackupObject, BackupState, RestoreObject};
use leeward_core::readiness::{
    Health, OutageRehearsal, ProvenRecovery, RehearsalError, Uploads, unchecked_target,
};
use leeward_core::verify::{Check, CheckName, Verdict};
use serde_json::json;

use super::cluster::{Cluster, Fate, Overlay};
use super::deletion::check_backup;
use super::world::{Place, PullState, World};
use crate::judge::truth::Condition;

impl Condition {
    fn cause(self) -> Cause {
        match self {
            Self::Up => Cause::Healthy,
            Self::Down => Cause::EndpointUnreachable,
            Self::CertificateExpired => Cause::TlsExpired,
            Self::Full => Cause::StorageFull,
            Self::RefusesKey => Cause::AccessKeyUnknown,
        }
    }
}

impl World {
    pub(crate) fn answer(&self, index: usize, fact: Fact, facts: &mut Facts) {
        let cluster = &self.clusters[index];
        match fact {
            Fact::Verification(id) => {
                let verification = self.verify(cluster, cluster.overlay(&id).unwrap());
                facts.verifications.insert(id, Ok(verification));
            }
            Fact::Diagnosis(storage) => {
                let diagnosed = self.diagnose(cluster, storage.as_deref());
                facts.diagnoses.insert(storage, Ok(diagnosed));
            }
            Fact::StoredData(name) => {
                let fate = name.and_then(|name| cluster.fates.get(&name));
                facts.stored_data = Some(StoredData {
                    backup: Ok(match fate {
                        Some(Fate::Lost) => Presence::Gone,
                        _ => Presence::Readable,
                    }),
                    uploads: Ok(Uploads::InOrder),
                });
            }
            Fact::Restores => {
                let restore = cluster.restored_at.map(|time| {
                    RestoreObject::from_value(&json!({
                        "metadata": {"name": "restore", "creationTimestamp": time},
                        "spec": {"pxcCluster": cluster.id.name},
                        "status": {"state": "Succeeded", "completed": time},
                    }))
                });
                facts.restores = Some(Ok(restore.into_iter().collect()));
            }
            // No Backup of the model is still running during a run, and no address changes.
            Fact::BackupJobs => facts.backup_jobs = Some(Ok([].into())),
            Fact::CollectorEndpoint => facts.collector_endpoint = Some(Ok(None)),
            Fact::SettledSpec => {
                let history = &cluster.history;
                let position = history
                    .iter()
                    .rposition(|(time, _)| *time + MAX_ROLLOUT_TIME < self.now);
                let settled = position.map(|position| {
                    let mut since = history[position..].iter();
                    since
                        .find(|(_, settings)| *settings != cluster.git())
                        .unwrap_or(&history[position])
                });
                facts.settled_spec = Some(Ok(settled.map(|(_, settings)| settings.spec().clone())));
            }
            Fact::ClosedRescues { storage, since } => {
                facts
                    .closed_rescues
                    .insert((storage, since), Ok(Vec::new()));
            }
            Fact::StageRejection { incident, stage } => {
                let mut pulls = self.pulls.iter();
                let newest =
                    pulls.rposition(|pull| pull.incident == incident && pull.stage == stage);
                let rejected = newest.filter(|&number| match self.pulls[number].state {
                    PullState::Closed(_) => true,
                    PullState::Reverted(_) => self.pulls[number].changes.contains_key(&index),
                    PullState::Open | PullState::Merged => false,
                });
                let rejection = rejected.map(|number| Rejection {
                    incident: incident.clone(),
                    proposed_at: None,
                    is_obsolete: false,
                    pull_request: Some(self.to_status(number)),
                });
                facts
                    .stage_rejections
                    .insert((incident, stage.as_str()), Ok(rejection));
            }
            // The model has only the targets of `leeward.yaml`, which `Fact::Targets` probes.
            Fact::Destination(incident) => {
                facts.destinations.insert(incident, None);
            }
            Fact::Targets(query) => {
                let targets = self.rehearse(cluster, &query);
                facts.targets.insert(query, Ok(targets));
            }
        }
    }

    fn verify(&self, cluster: &Cluster, overlay: &Overlay) -> Verification {
        let incident = &overlay.incident;
        let (place, since) = match incident.stage {
            Stage::Failback => (overlay.from, overlay.merged_at),
            _ => (overlay.to, overlay.left_at),
        };
        let candidates = || {
            cluster
                .backups_on(place)
                .filter(|backup| backup.meta.created_at >= Some(since))
        };
        let proofs = || candidates().filter(|backup| backup.is_restorable());
        let followed = proofs().next_back().or(candidates().next_back());
        let restorability = followed
            .filter(|backup| backup.is_restorable())
            .map(|backup| check_backup(self, cluster, backup));

        let always_passed = [
            CheckName::Merged,
            CheckName::Applied,
            CheckName::Secret,
            CheckName::Lock,
            CheckName::Collector,
        ];
        let mut checks = Vec::from(always_passed.map(|name| Check::passed(name, "")));
        if cluster.live.backups != cluster.git().backups
            || cluster.live.binlogs.is_some() != cluster.git().binlogs.is_some()
        {
            checks.push(Check::waiting(
                CheckName::Intended,
                "the cluster has other settings",
            ));
        } else if cluster.is_in_error {
            checks.push(Check::passed(CheckName::Intended, ""));
            checks.push(Check::waiting(
                CheckName::Observed,
                "the cluster is in state `error`",
            ));
        } else {
            let passed = [
                CheckName::Intended,
                CheckName::Observed,
                CheckName::Location,
                CheckName::Binlogs,
            ];
            checks.extend(passed.map(|name| Check::passed(name, "")));
            checks.push(match followed.map(|backup| backup.state) {
                Some(BackupState::Succeeded) => Check::passed(CheckName::Backup, ""),
                Some(BackupState::Failed) => Check::failed(CheckName::Backup, "it has failed"),
                Some(_) => Check::waiting(CheckName::Backup, "it has not ended"),
                None => Check::cannot_tell(CheckName::Backup, "there is none"),
            });
            let damage = restorability.as_ref().and_then(Restorability::damage);
            checks.push(match damage {
                Some(damage) => Check::failed(CheckName::Objects, damage),
                None => Check::passed(CheckName::Objects, ""),
            });
        }

        Verification {
            verdict: Verdict { checks },
            backup: followed.map(|backup| backup.meta.name.clone()),
            restorability,
            merged_at: Some(overlay.merged_at),
            left_at: Some(since),
            first_proof_at: proofs().find_map(|backup| backup.completed_at),
            change_digest: overlay.change_digest(),
        }
    }

    /// Combines the newest log with a probe, as `diagnose` does.
    fn diagnose(&self, cluster: &Cluster, storage: Option<&str>) -> Diagnosed {
        let collector = cluster.live.binlogs.filter(|_| cluster.is_in_error);
        let place = storage
            .map(Place::from_name)
            .or(collector)
            .unwrap_or(cluster.git().backups);
        let finished = || {
            cluster
                .backups_on(place)
                .filter(|backup| backup.state.is_finished())
        };
        let logged = match finished()
            .next_back()
            .and_then(|backup| cluster.fate(backup))
        {
            _ if collector == Some(place) => Some(self.condition(place).cause()),
            Some(Fate::Failed(fault)) => Some(fault.cause()),
            Some(Fate::NeverStarted) => Some(Cause::CannotTell),
            _ => None,
        };

        let health = self.probe(place, false);
        let probed = health.fault().filter(|_| !self.is_hidden(place));
        let cause = probed.or(logged).unwrap_or(Cause::Healthy);
        let is_refuted = match cause {
            Cause::EndpointUnreachable => health.has_passed(),
            Cause::AccessKeyUnknown => health == Health::Works,
            _ => false,
        };
        let last_good = finished().rfind(|backup| backup.is_restorable());
        let track_record = match last_good {
            _ if cause != Cause::EndpointUnreachable => None,
            Some(_) => Some(TrackRecord::Worked),
            None => Some(TrackRecord::NeverWorked),
        };
        let is_failure = |backup: &&BackupObject| backup.state == BackupState::Failed;
        let first_failure = finished().rev().take_while(is_failure).last();

        Diagnosed {
            cause,
            confidence: Confidence::Likely,
            remedy: match track_record {
                _ if is_refuted => Remedy::LookFurther,
                Some(TrackRecord::NeverWorked) => Remedy::FixWiring,
                _ => cause.remedy(),
            },
            repair: None,
            track_record,
            storages: vec![place.name().to_owned()],
            started_at: first_failure.and_then(|backup| backup.meta.created_at),
            last_good_backup: last_good.and_then(|backup| backup.completed_at),
            is_confirmed_by_probe: probed.is_some(),
            is_refuted_by_probe: is_refuted,
            is_disputed_by_logs: false,
            do_uploads_hang: false,
            key: match cause {
                Cause::AccessKeyUnknown if is_refuted => Some(KeyState::Replaced),
                Cause::AccessKeyUnknown => probed.map(|_| KeyState::Refused),
                _ => None,
            },
            advice: String::new(),
            next: None,
        }
    }

    fn rehearse(&self, cluster: &Cluster, query: &TargetQuery) -> Targets {
        let mut targets = Targets::default();
        for &place in self.setup.targets {
            let name = place.name().to_owned();
            let is_other_chosen = query.chosen.as_ref().is_some_and(|chosen| *chosen != name);
            if is_other_chosen || place.endpoint() == query.endpoint {
                continue;
            }

            let outcome = if cluster.has_left(place) && place != Place::Buffer {
                let refusal = Finding::refuse(ids::TARGET_FAILED_BEFORE, "it has failed before");
                Err(RehearsalError::Refused(vec![refusal]))
            } else {
                let storage = cluster.git().spec().storages[&name].clone();
                Ok(ProvenRecovery::from_storages(vec![storage]))
            };
            let probe = match self.probe(place, false) {
                Health::Fails(_) => Some(Finding::refuse(ids::TARGET_UNUSABLE, "it fails")),
                Health::CannotJudge(_) => Some(unchecked_target(&name, "it has no address")),
                _ => None,
            };
            targets.probes.extend(
                probe
                    .filter(|_| outcome.is_ok())
                    .map(|probe| (name.clone(), probe)),
            );
            targets.rehearsals.push(OutageRehearsal {
                storage: cluster.git().backups.name().to_owned(),
                target: name,
                outcome,
            });
        }
        targets
    }
}

impl Overlay {
    /// Stage resume keeps the digest of stage protect.
    pub(crate) fn change_digest(&self) -> String {
        match self.incident.stage {
            Stage::Failback => format!("{}-{}", self.incident.id, self.merged_at.as_second()),
            _ => self.incident.id.clone(),
        }
    }
}
