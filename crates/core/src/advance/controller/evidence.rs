//! Lists the reads without which a cluster is not known to be protected.

use super::reconciler::Reconciler;
use super::{Fact, Presence};
use crate::model::evidence::{Conclusion, Evidence, Trust};
use crate::readiness::{Health, Uploads};

impl Reconciler<'_> {
    /// Returns the conclusion from all reads about a cluster that has no known risk.
    pub(super) fn weigh_evidence(&self) -> Result<Conclusion, Fact> {
        if self.live.state.is_paused {
            return Ok(Conclusion::Unknown("the cluster is paused".to_owned()));
        }

        let facts = &self.cluster.facts;
        let has_read_restores = matches!(facts.restores, Some(Ok(_)));
        let mut evidence = self.list_storage_evidence();
        evidence.extend(self.list_data_evidence()?);
        evidence.push(Evidence::from_read("the Restores", has_read_restores));
        evidence.extend(self.list_job_evidence()?);
        if self.cluster.has_other_instances {
            evidence.push(Evidence::Trusted(Trust::OtherInstances));
        }
        Ok(evidence.into_iter().collect())
    }

    fn list_storage_evidence(&self) -> Vec<Evidence> {
        if let Some(storage) = self.find_doubted_storage() {
            let reason = format!("the probe of {} is inconclusive", storage.name);
            return vec![Evidence::Missing(reason)];
        }

        let may_probe = self.run.reads_secrets && self.cluster.is_managed;
        let storages = self.cluster.scheduled_storages();
        storages
            .filter(|storage| may_probe && storage.kind() == "s3")
            .map(|storage| {
                let is_probed = self.cluster.health(&storage.name) != Health::NotProbed;
                Evidence::from_read(&storage.name, is_probed)
            })
            .collect()
    }

    fn list_data_evidence(&self) -> Result<Vec<Evidence>, Fact> {
        if !self.run.reads_secrets {
            return Ok(vec![Evidence::Trusted(Trust::NoKeys)]);
        }
        // The backups are on volumes, or on a storage that only the pods can reach.
        let Some(stored) = self.stored_data()? else {
            return Ok(vec![Evidence::Trusted(Trust::Unsupported)]);
        };

        let backup = if stored.backup.is_ok() && self.newest_readable_backup().is_none() {
            Evidence::Trusted(Trust::Unsupported)
        } else {
            Evidence::from_read("the newest backup", stored.backup == Ok(Presence::Readable))
        };
        let binlogs = match &stored.uploads {
            Ok(Uploads::Silent) => Evidence::Trusted(Trust::IdleDatabase),
            uploads => Evidence::from_read("the binlogs", *uploads == Ok(Uploads::InOrder)),
        };
        Ok(vec![backup, binlogs])
    }
}
