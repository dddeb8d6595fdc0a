//! Keeps watching a cluster whose failover awaits approval, and finds out whether it is still needed.

use super::fleet::OutageEvidence;
use super::observed::needs_write_probe;
use super::reconciler::{Interrupt, Reconciler};
use super::risk::Risk;
use super::{OpenIncident, Review, Step};
use crate::advance::{AdvanceState, Progress, Reason};
use crate::lifecycle::Rollout;
use crate::model::backup::Storage;
use crate::model::incident::Incident;
use crate::model::observed::BackupObject;
use crate::readiness::Health;

impl<'a> Reconciler<'a> {
    /// Responds to everything that the merge of `rescue` would not fix.
    pub(super) fn watch_during_review(&mut self, rescue: &Incident) -> Result<(), Interrupt> {
        let mut backups = self.backups_since_opening(rescue).into_iter();
        let has_worked = backups.any(BackupObject::is_restorable);
        let may_work = !matches!(self.original_health(rescue), Health::Fails(_))
            && !self.live.state.is_in_error();
        let is_outage_over = may_work && (has_worked || self.find_recovery(rescue).is_some());

        let problem = if is_outage_over {
            match self.find_urgent_step()? {
                Some(Step::Report(progress)) => Some(progress),
                // Discard a step that would change something, because no cluster may be in two pull
                // requests.
                Some(_) => self.find_other_failure(rescue),
                None => self.confirm_recovery(rescue),
            }
        } else if may_work && self.failed_backups().next().is_none() {
            self.find_other_failure(rescue)
                .or_else(|| self.start_base_backup())
                // Only a backup can show that a storage which the probe cannot judge has returned.
                .or_else(|| self.awaits_probe_backup().then(|| self.check_probes())?)
        } else {
            self.find_other_failure(rescue)
        };
        if let Some(progress) = problem.filter(|found| found.reason.state() > AdvanceState::Waiting)
        {
            self.add_alarm(progress);
        }
        Ok(())
    }

    /// Reports a failed backup on a storage that `rescue` does not leave.
    fn find_other_failure(&self, rescue: &Incident) -> Option<Progress> {
        // The state `error` stops the backups to every storage.
        if self.live.state.is_in_error() {
            return None;
        }
        let storages = self.list_proving_storages(rescue);
        // The live cluster may have been patched to use another storage until the merge.
        let backup = self
            .failed_backups_of(self.live.spec)
            .find(|backup| !storages.contains(&&backup.storage))?;
        let message = format!(
            "{}, and incident `{}` does not move that storage",
            Risk::BackupFailed(backup),
            rescue.id
        );
        Some(Progress::new(Reason::Diagnosis, message).hint(self.cluster.commands.diagnose()))
    }

    /// Starts a backup on a storage that has only passed a probe so far.
    fn confirm_recovery(&mut self, rescue: &Incident) -> Option<Progress> {
        let (review, evidence) = self.find_recovery(rescue)?;
        let name = *self.list_proving_storages(rescue).first()?;
        let is_due = review == Review::StorageResponds
            && self.is_diagnosed(rescue)
            && self.may_retry(&self.cluster.declared.storages[name]);
        is_due.then(|| self.retry_backup(name, &evidence))
    }

    /// Returns the storages on which a backup shows that the outage is over. A server that has only
    /// binlogs blocks the backups to all others, so any of those counts for it.
    fn list_proving_storages(&self, rescue: &Incident) -> Vec<&'a String> {
        let names = self
            .cluster
            .scheduled_storages()
            .map(|storage| &storage.name);
        let (affected, others): (Vec<_>, Vec<_>) =
            names.partition(|name| rescue.affected.storages.contains(name));
        if affected.is_empty() {
            others
        } else {
            affected
        }
    }

    fn backups_since_opening(&self, rescue: &Incident) -> Vec<&'a BackupObject> {
        let storages = self.list_proving_storages(rescue);
        let opened_at = rescue.opening_time();
        let backups = self.live.backups.iter();
        backups
            .filter(|backup| backup.state.is_finished() && backup.meta.created_at > opened_at)
            .filter(|backup| storages.contains(&&backup.storage))
            .collect()
    }

    /// Returns the evidence that the storage which an unmerged incident leaves has recovered.
    pub(super) fn find_recovery(&self, rescue: &Incident) -> Option<(Review, String)> {
        let affected = &rescue.affected.storages;
        let storages = &self.cluster.declared.storages;
        // A failover away from a buffer is not caused by a fault, so a working volume is no
        // evidence against it.
        let is_volume = |name: &String| storages.get(name).is_some_and(Storage::is_volume);
        let health = self.original_health(rescue);
        if affected.iter().any(is_volume) || matches!(health, Health::Fails(_)) {
            return None;
        }

        let backups = self.backups_since_opening(rescue).into_iter();
        let newest = backups.max_by_key(|backup| backup.meta.created_at);
        if let Some(backup) =
            newest.filter(|backup| backup.is_restorable() && self.find_lost_backup().is_none())
        {
            let name = &backup.meta.name;
            let evidence = format!("`{name}` has succeeded on {} since", backup.storage);
            return Some((Review::StorageHasBackup, evidence));
        }

        let evidence = format!("{} responds to a probe", affected.first()?);
        (health.has_passed() && !needs_write_probe(rescue))
            .then_some((Review::StorageResponds, evidence))
    }

    /// Returns whether `open` is an unmerged failover that the cluster no longer needs.
    pub(super) fn is_obsolete(&self, open: &OpenIncident) -> bool {
        let rescue = &open.incident;
        open.rollout == Rollout::Proposed
            && rescue.action.is_outage()
            && self.is_diagnosed(rescue)
            && self.risks.is_empty()
            && self.cluster_grace.is_none()
            && matches!(
                self.find_recovery(rescue),
                Some((Review::StorageHasBackup, _))
            )
    }

    /// Returns whether a diagnosis supports `rescue`. Without one, a person may have proposed to
    /// leave a storage that works. A cluster that has joined an outage later relies on the
    /// diagnosis of another cluster on the same server.
    fn is_diagnosed(&self, rescue: &Incident) -> bool {
        let has_cause = |incident: &Incident| !incident.cause.name.is_empty();
        let server = self.cluster.server_at(&rescue.affected.endpoint);
        let mut outages = self.fleet.outages(&server).iter();
        has_cause(rescue)
            || outages.any(|outage| match outage.evidence {
                OutageEvidence::Incident(open) => has_cause(&open.incident),
                OutageEvidence::Diagnosis(..) => false,
            })
    }
}
