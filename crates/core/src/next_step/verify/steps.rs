//! Fills in the step after `verify`: its clusters, its backup, and the access that it needs.

use super::{AfterVerify, ReadyClusters, Rerun, VerifyRun};
use crate::lifecycle::IncidentState;
use crate::model::incident::Incident;
use crate::next_step::{BackupChoice, BackupProof, Invocation, Keys, Proposal, Step, Verification};
use crate::suggestion::{Arguments, Flag, SuggestedCommand};

impl VerifyRun<'_> {
    pub(crate) fn command(&self, decision: &AfterVerify<'_>) -> SuggestedCommand {
        match decision {
            AfterVerify::Rerun(rerun) => self.rerun(*rerun),
            AfterVerify::VerifyOthers(others) => self.verify_whole_incident(others),
            // Suggest `advance`, which tests the original storage first. `propose` would refuse the
            // failback until a backup has succeeded there.
            AfterVerify::AwaitOriginalStorage(ready) if self.invocation.opens_pull_request => self
                .with_access_to(ready)
                .advance_command(self.keys.reads_secrets),
            AfterVerify::Propose(ready) | AfterVerify::AwaitOriginalStorage(ready) => {
                self.propose(ready)
            }
            AfterVerify::LeaveBuffer(ready) => self.without_access().command(&Step::LeaveBuffer {
                incident: &ready.clusters[0].incident.id,
                clusters: self.select(ready),
            }),
            AfterVerify::RevokeOldKey(ready) => {
                self.with_access_to(ready).command(&Step::RevokeKey {
                    incident: ready.clusters[0].incident,
                    ca_file: self.keys.ca_file,
                })
            }
        }
    }

    pub(crate) fn propose(&self, ready: &ReadyClusters<'_>) -> SuggestedCommand {
        let needs_backup = ready.next.needs_verified_backup();
        let mut proposal = Proposal::new(ready.next.incident_id, ready.next.stage);
        proposal.clusters = self.select(ready);
        proposal.proof = match (self.verdict_file, ready.clusters.as_slice()) {
            (Some(file), _) if needs_backup => Some(BackupProof::VerdictFile(file)),
            (None, [only]) if needs_backup => {
                only.backup.map(str::to_owned).map(BackupProof::Backup)
            }
            _ => None,
        };

        // Leave out the access flags only if `propose` needs nothing from the cluster. Without a
        // verdict file, it checks the Backup there instead of trusting its name. If a failback has
        // left the binlogs on the target, it needs the Secrets to check whether they can return.
        let states = || ready.clusters.iter().map(|cluster| cluster.state);
        let has_verdict = matches!(proposal.proof, Some(BackupProof::VerdictFile(_)));
        if has_verdict && !states().any(|state| state.binlogs_remain_on_target) {
            return self.without_access().command(&Step::Propose(proposal));
        }

        // The key file and the CA file are for the server of the verified backup. So pass them on
        // only if the stage relies on that backup.
        proposal.keys = if needs_backup {
            self.keys
        } else {
            Keys::without_files(self.keys.reads_secrets)
        };
        proposal.keys.reads_secrets |= states().any(IncidentState::has_binlogs_to_return);
        self.with_access_to(ready).command(&Step::Propose(proposal))
    }

    /// Returns the verification that repeats this run. Its access, keys and storage are in
    /// [`Invocation::verify_flags`].
    fn repetition(&self) -> Verification<'_> {
        Verification {
            incident: self.incident_id(),
            stage: self.stage,
            cluster: self.cluster.map(str::to_owned),
            backup: self.backup,
            ..Verification::default()
        }
    }

    fn rerun(&self, rerun: Rerun<'_>) -> SuggestedCommand {
        let mut verification = self.repetition();
        match rerun {
            Rerun::Fetch => verification.fetches = true,
            Rerun::TakeTestBackup => verification.backup = BackupChoice::Test,
            Rerun::WaitForBackup(name) if self.is_for_one_cluster() => {
                verification.backup = BackupChoice::Named(name);
            }
            Rerun::WaitForBackup(_) => {}
        }
        self.without_access().command(&Step::Verify(verification))
    }

    fn verify_whole_incident(&self, others: &[&Incident]) -> SuggestedCommand {
        // Drop `--restore-manifest`, because its file holds the manifest of a single cluster.
        let mut left_out = vec![Flag::RESTORE_MANIFEST.name()];
        // Drop `--context` if `leeward.yaml` has the contexts, because the flag would leave out the
        // clusters of the other sites.
        let are_configured = others.iter().all(|other| self.has_context(other));
        if self.fleet.config().has_own_contexts() && are_configured {
            left_out.push(Flag::CONTEXT.name());
        }

        let invocation = Invocation {
            verify_flags: self.invocation.verify_flags.clone().without(&left_out),
            ..self.without_access()
        };
        let verification = Verification {
            cluster: None,
            backup: match self.backup {
                BackupChoice::Test => BackupChoice::Test,
                BackupChoice::Existing | BackupChoice::Named(_) => BackupChoice::Existing,
            },
            ..self.repetition()
        };
        invocation.command(&Step::Verify(verification))
    }

    /// Returns the names that select the ready clusters in `plan` and `propose`.
    fn select(&self, ready: &ReadyClusters<'_>) -> Vec<String> {
        // Unlike `verify`, these commands do not select a cluster by its context.
        if self.is_for_one_cluster() && !self.fleet.config().has_own_contexts() {
            return Vec::from_iter(self.cluster.map(str::to_owned));
        }
        if ready.is_whole_incident && !self.is_for_one_cluster() {
            return Vec::new();
        }

        let clusters = ready.clusters.iter();
        clusters.map(|cluster| cluster.id.to_string()).collect()
    }

    /// Returns the invocation with which another command reads the same API servers. Unlike
    /// `verify`, `propose` and `key` do not fall back to the current context.
    fn with_access_to(&self, ready: &ReadyClusters<'_>) -> Invocation<'_> {
        let access = &self.invocation.access;
        if access.has_flag(Flag::CONTEXT) || access.has_flag(Flag::KUBECONFIG) {
            return self.invocation.clone();
        }

        let current_context = ready
            .clusters
            .iter()
            .find(|cluster| self.fleet.config().context(cluster.id).is_none())
            .and_then(|cluster| cluster.context);
        self.invocation
            .with_access(Flag::CONTEXT.with_each(current_context))
    }

    fn without_access(&self) -> Invocation<'_> {
        self.invocation.with_access(Arguments::new())
    }

    fn is_for_one_cluster(&self) -> bool {
        self.results.len() == 1 && !self.has_unverified
    }
}
