//! Suggests one command to run after `verify`, for all clusters: either `verify` again, or `propose`
//! for the next stage of the incident.

use std::collections::BTreeSet;
use std::path::Path;

use super::run::FinishedRun;
use super::site::PolledCluster;
use super::step::{ClusterStep, NextStage, Rerun};
use super::{BackupSelection, VerifyRequest};
use crate::kubernetes::ReadDetail;
use crate::lifecycle::IncidentState;
use crate::model::incident::{Action, Incident, Stage};
use crate::plan::revoke_command;
use crate::redact;
use crate::report::{LaterCommand, NextAdvice, abbreviate_list};
use crate::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};

pub(super) struct NextCommand<'a> {
    pub(super) request: &'a VerifyRequest,
    pub(super) run: &'a FinishedRun,
    /// The clusters that have a verdict. Never empty.
    pub(super) polled: &'a [&'a PolledCluster],
    /// Whether an error left a selected cluster without a verdict.
    pub(super) has_unverified: bool,
}

type Suggestion = (SuggestedCommand, Option<NextAdvice>);

impl<'a> NextCommand<'a> {
    /// Returns the next command and its explanation. There is no command if nothing is left to do
    /// or the user has to fix something first.
    pub(super) fn suggest(&self) -> (Option<Hint>, Option<NextAdvice>) {
        let mut reruns = Vec::new();
        let mut ready = Vec::new();
        for &cluster in self.polled {
            match cluster.next_step(self.request) {
                Some(ClusterStep::Rerun(rerun)) => reruns.push(rerun),
                Some(ClusterStep::Propose(stage)) => ready.push((stage, cluster)),
                None => {}
            }
        }

        // A cluster that only needs time is waited for, so that one proposal has all of them. One
        // that has failed or cannot be read does not hold up the others.
        let suggestion = match reruns.into_iter().min() {
            Some(rerun) => Some(self.rerun(rerun)),
            None => self.advance(&ready),
        };
        match suggestion {
            Some((command, advice)) => (Some(redacted(command)), advice),
            None => (None, None),
        }
    }

    /// Returns the id of the verified incident. If only some clusters have left a buffer, this is
    /// the id that selects all of them.
    pub(super) fn incident_id(&self) -> &'a str {
        let first = &self.polled[0].git.proposal.incident().id;
        let is_shared = |cluster: &&PolledCluster| cluster.git.proposal.incident().id == *first;
        if !self.has_unverified && self.polled.iter().all(is_shared) {
            first
        } else {
            &self.run.incident_id
        }
    }

    fn is_for_one_cluster(&self) -> bool {
        self.polled.len() == 1 && !self.has_unverified
    }

    fn verify_command(&self) -> SuggestedCommand {
        let query = &self.request.proposal;
        query
            .suggest(Subcommand::Verify)
            .flag(Flag::INCIDENT, self.incident_id())
            .optional_flag(Flag::STAGE, query.stage.map(Stage::as_str))
            .optional_flag(Flag::CLUSTER, query.cluster.as_ref())
            .append(&self.request.rerun_flags)
    }

    /// Returns `verify` with the choice of backup of this run.
    fn repeated_command(&self) -> SuggestedCommand {
        self.verify_command()
            .switch_if(
                Flag::TEST_BACKUP,
                self.request.backup == BackupSelection::Test,
            )
            .optional_flag(Flag::BACKUP, self.request.backup.name())
    }

    fn rerun(&self, rerun: Rerun<'_>) -> Suggestion {
        let command = match rerun {
            Rerun::Fetch => self.repeated_command().switch(Flag::FETCH),
            Rerun::TakeTestBackup => self.verify_command().switch(Flag::TEST_BACKUP),
            Rerun::WaitForBackup(name) if self.is_for_one_cluster() => {
                self.verify_command().flag(Flag::BACKUP, name)
            }
            Rerun::WaitForBackup(_) => self.repeated_command(),
        };

        let is_base_outdated = self
            .polled
            .iter()
            .any(|cluster| cluster.result.is_base_outdated);
        let advice = is_base_outdated.then(|| {
            explain(format!(
                "The remote has commits that {} lacks, so the checks may have used an outdated revision.",
                self.run.git.base.name
            ))
        });
        (command, advice)
    }

    /// Suggests the earliest stage that any of the `ready` clusters can take.
    fn advance(&self, ready: &[(NextStage<'_>, &PolledCluster)]) -> Option<Suggestion> {
        let stages = ready.iter().map(|(next, _)| *next);
        let next =
            stages.min_by_key(|next| (next.awaits_original_storage, next.stage.position()))?;
        let with_stage = ready.iter().filter(|(other, _)| *other == next);
        let clusters: Vec<&PolledCluster> = with_stage.map(|(_, cluster)| *cluster).collect();
        let incident = clusters[0].git.proposal.incident();

        let is_whole_run = clusters.len() == self.polled.len() && !self.has_unverified;
        if is_whole_run
            && !next.awaits_original_storage
            && let Some(suggestion) = self.verify_unselected(incident)
        {
            return Some(suggestion);
        }

        let is_whole_incident = is_whole_run && self.run.git.unselected.is_empty();
        let propose = self.propose_command(next, &clusters, is_whole_incident);

        Some(if next.awaits_original_storage {
            self.await_original_storage(propose, &clusters)
        } else if next.stage == Stage::Cleanup && incident.has_new_keys() && is_whole_incident {
            self.revoke_old_key(propose, &clusters)
        } else {
            let advice = (!is_whole_run).then(|| {
                explain(format!(
                    "Only {} can go on to stage {}.",
                    list_clusters(
                        clusters
                            .iter()
                            .map(|cluster| cluster.git.proposal.incident())
                    ),
                    next.stage.as_str()
                ))
            });
            (propose, advice)
        })
    }

    /// Suggests verifying the whole incident if this run left out clusters at the stage of
    /// `verified`. They share a branch, so one proposal has to cover all of them.
    fn verify_unselected(&self, verified: &Incident) -> Option<Suggestion> {
        let fleet = &self.run.git.fleet;
        let mut others: Vec<&Incident> = self.run.git.unselected.iter().collect();
        others.retain(|other| other.id == verified.id && other.stage == verified.stage);
        let has_context =
            |incident: &Incident| fleet.config().context(&incident.cluster.id()).is_some();
        let is_reachable =
            |other: &&Incident| has_context(other) || !fleet.has_name_clash(&other.cluster.id());
        if others.is_empty() || !others.iter().all(is_reachable) {
            return None;
        }

        let mut command =
            self.repeated_command()
                .without(&[Flag::CLUSTER, Flag::BACKUP, Flag::RESTORE_MANIFEST]);
        // `--context` would leave out the clusters of other configured sites.
        if fleet.config().has_own_contexts() && others.iter().all(|other| has_context(other)) {
            command = command.without(&[Flag::CONTEXT]);
        }
        let reason = format!(
            "The next stage is proposed for all clusters at once. Not verified in this run: {}.",
            list_clusters(others.into_iter())
        );
        Some((command, Some(explain(reason))))
    }

    fn propose_command(
        &self,
        next: NextStage<'_>,
        clusters: &[&PolledCluster],
        is_whole_incident: bool,
    ) -> SuggestedCommand {
        let request = self.request;
        let mut command = request
            .proposal
            .suggest(Subcommand::Propose)
            .flag(Flag::INCIDENT, next.incident_id)
            .flag(Flag::STAGE, next.stage.as_str())
            .append(&self.cluster_flags(clusters, is_whole_incident))
            .optional_flag(Flag::OPERATOR_VERSION, request.operator_version.as_ref());

        // Without a verdict or the name of a Backup, `propose` looks for one in each cluster.
        let needs_backup = next.needs_verified_backup();
        let verdict_file = request.verdict_file.as_ref().filter(|_| needs_backup);
        if let Some(file) = verdict_file {
            command = command.flag(Flag::VERDICT, file.display());
        } else if let ([only], true) = (clusters, needs_backup) {
            let backup = only.result.backup.as_ref();
            command =
                command.optional_flag(Flag::CONFIRMED_BACKUP, backup.map(|backup| &backup.name));
        }

        // With access to the cluster, `propose` checks the Backup instead of trusting its name. Only
        // the Secrets show whether binlogs that a failback has held back can return by now.
        let states = || clusters.iter().map(|cluster| cluster.incident_state());
        if verdict_file.is_none() || states().any(|state| state.binlogs_remain_on_target) {
            let reads_secrets = request.secrets == Some(ReadDetail::Whole)
                || states().any(IncidentState::has_binlogs_to_return);
            // The files belong to the server of the verified backup.
            let credentials = request.credentials_file.as_deref().filter(|_| needs_backup);
            let ca_file = request.ca_file.as_deref().filter(|_| needs_backup);
            command = command
                .append(&self.access_flags(clusters))
                .switch_if(Flag::READ_SECRETS, reads_secrets)
                .optional_flag(Flag::CREDENTIALS, credentials.map(Path::display))
                .optional_flag(Flag::CA_FILE, ca_file.map(Path::display));
        }

        let forge = request.rerun_flags.clone().only(&[Flag::FORGE]);
        command
            .switch_if(
                Flag::PR,
                self.run.is_on_forge || forge.has_flag(Flag::FORGE),
            )
            .append(&forge)
    }

    /// Returns the `--cluster` flags that select `clusters` in `plan` and `propose`.
    fn cluster_flags(&self, clusters: &[&PolledCluster], is_whole_incident: bool) -> Arguments {
        // Unlike `verify`, these commands do not select a cluster by its context.
        if self.is_for_one_cluster() && !self.run.git.fleet.config().has_own_contexts() {
            return Arguments::new()
                .optional_flag(Flag::CLUSTER, self.request.proposal.cluster.as_ref());
        }
        if is_whole_incident && !self.is_for_one_cluster() {
            return Arguments::new();
        }

        clusters.iter().fold(Arguments::new(), |flags, cluster| {
            flags.flag(Flag::CLUSTER, &cluster.git.desired.cluster.id)
        })
    }

    /// Returns the flags with which another command reads the same API servers. Unlike `verify`,
    /// `propose` and `key` do not fall back to the current context.
    fn access_flags(&self, clusters: &[&PolledCluster]) -> Arguments {
        let flags = self.request.access_flags.clone();
        if self.request.access.is_explicit() {
            return flags;
        }

        let config = self.run.git.fleet.config();
        let current_context = clusters
            .iter()
            .find(|cluster| config.context(&cluster.git.desired.cluster.id).is_none())
            .and_then(|cluster| cluster.context.as_ref());
        flags.optional_flag(Flag::CONTEXT, current_context)
    }

    /// Explains that `failback` has to wait. Backups on a buffer should go to S3 in the meantime.
    fn await_original_storage(
        &self,
        failback: SuggestedCommand,
        clusters: &[&PolledCluster],
    ) -> Suggestion {
        let proposals = || clusters.iter().map(|cluster| &cluster.git.proposal);
        let storages: BTreeSet<&String> = proposals()
            .flat_map(|proposal| &proposal.first_storages)
            .collect();
        let names = abbreviate_list(&Vec::from_iter(&storages));

        if !proposals().all(|proposal| proposal.incident().action == Action::Buffer) {
            let reason = format!(
                "Backups can return to {names} only after it works again and a backup has succeeded there. \
                 Until then, the next command is refused."
            );
            return (failback, Some(explain(reason)));
        }

        let is_whole_incident = clusters.len() == self.polled.len()
            && !self.has_unverified
            && self.run.git.unselected.is_empty();
        let leave_buffer = (self.request.proposal.suggest(Subcommand::Plan))
            .flag(Flag::INCIDENT, &clusters[0].git.proposal.incident().id)
            .append(&self.cluster_flags(clusters, is_whole_incident))
            .flag(Flag::TO, placeholder("TARGET"));
        let advice = NextAdvice {
            reason: "Backups go to volumes, without point-in-time recovery. Move them to S3."
                .into(),
            later: Some(LaterCommand {
                when: format!("Or, once {names} works again and a backup has succeeded there"),
                command: redacted(failback),
            }),
        };
        (leave_buffer, Some(advice))
    }

    /// Puts the revocation of the old key before the `cleanup` of a rotation.
    fn revoke_old_key(&self, cleanup: SuggestedCommand, clusters: &[&PolledCluster]) -> Suggestion {
        let incident = clusters[0].git.proposal.incident();
        let revoke = (self.request.proposal.repository)
            .apply_to(revoke_command(incident))
            .append(&self.access_flags(clusters))
            .optional_flag(
                Flag::CA_FILE,
                self.request.ca_file.as_deref().map(Path::display),
            );
        let advice = NextAdvice {
            reason: "The new key works, and the old one stays valid until you disable it. \
                     On MinIO, the next command does that; `--credentials` names the file with the new key."
                .into(),
            later: Some(LaterCommand {
                when: "Then end the incident".into(),
                command: redacted(cleanup),
            }),
        };
        (revoke, Some(advice))
    }
}

fn explain(reason: String) -> NextAdvice {
    NextAdvice {
        reason,
        later: None,
    }
}

fn redacted(command: SuggestedCommand) -> Hint {
    Hint::from(command).redacted(redact::redact_url_credentials)
}

fn list_clusters<'a>(incidents: impl Iterator<Item = &'a Incident>) -> String {
    let names: Vec<String> = incidents
        .map(|incident| incident.cluster.to_selector())
        .collect();
    abbreviate_list(&names)
}

/// Adapts the hint of a check to this run. Returns `None` if it would not help.
pub(super) fn adapt_hint(hint: Hint, request: &VerifyRequest) -> Option<Hint> {
    if let Hint::Flags(flags) = &hint {
        // In `verify`, `--timeout` limits the whole wait, so it does not help with one slow
        // request.
        if flags.has_flag(Flag::TIMEOUT) || (flags.has_flag(Flag::RECONCILE) && request.reconcile) {
            return None;
        }
        if flags.has_flag(Flag::TEST_BACKUP) && request.backup.name().is_some() {
            return Some("leave out --backup".into());
        }
    }

    Some(request.proposal.repository.apply_to_hint(hint))
}
