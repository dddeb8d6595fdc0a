//! Diagnoses a cluster that the caller has already found in Git and on its site.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::diagnose::{Cause, diagnose};
use leeward_core::model::cluster::Cluster;
use leeward_core::report::DiagnosisReport;
use leeward_core::suggestion::{Arguments, Flag};

use super::adviser::{Adviser, GitUse};
use super::evidence::{self, FileEvidence};
use super::{DiagnosisOptions, DiagnosisSubject, ProbeOptions, ProbeScope, SharedReads};
use crate::state::RepositoryOptions;
use crate::state::sites::ConnectedCluster;

/// A diagnosis from the objects and logs of a cluster, and from probes of its storages.
pub(crate) struct ClusterDiagnosis<'a> {
    /// Its namespace must be known.
    pub(crate) cluster: &'a Cluster,
    pub(crate) access: KubeOptions,
    /// `None` selects the storage that fails.
    pub(crate) storage: Option<String>,
    pub(crate) reads_secrets: bool,
    /// Whether a probe may write a test object, if the other evidence names no cause.
    pub(crate) may_write: bool,
    pub(crate) timeout: Duration,
    /// For the commands that the report suggests.
    pub(crate) repository: &'a RepositoryOptions,
}

impl ClusterDiagnosis<'_> {
    pub(crate) fn run(
        &self,
        shared: &SharedReads<'_>,
        now: Timestamp,
    ) -> anyhow::Result<DiagnosisReport> {
        let report = self.run_once(shared, now, false)?;
        // If the read-only diagnosis is inconclusive, repeat it with a test object. Without the log
        // of a failed pod, only a write shows a full disk or a quota. A write also tells a slow
        // upload from a storage whose writes hang.
        let is_undecided =
            report.leading_suspect.cause == Cause::CannotTell || report.has_exhausted_time_limit();
        if self.may_write && is_undecided {
            return self.run_once(shared, now, true);
        }
        Ok(report)
    }

    fn run_once(
        &self,
        shared: &SharedReads<'_>,
        now: Timestamp,
        writes: bool,
    ) -> anyhow::Result<DiagnosisReport> {
        let id = &self.cluster.id;
        let fleet = shared.workspace.base()?.fleet()?;
        let mut connected = ConnectedCluster {
            client: shared.workspace.sites().connect(&self.access)?,
            namespace: id.namespace.clone().unwrap_or_default(),
            name: id.name.clone(),
            fleet: Arc::clone(fleet),
            id: Some(id.clone()),
            identity_note: None,
        };

        let needs_secrets_flag = self.reads_secrets && !fleet.config().reads_secrets();
        let options = DiagnosisOptions {
            subject: DiagnosisSubject {
                clusters: vec![id.to_string()],
                storage: self.storage.clone(),
                target: None,
            },
            live: Some(self.access.clone()),
            reads_secrets: self.reads_secrets,
            probe: ProbeOptions {
                scope: ProbeScope::Storages,
                timeout: self.timeout,
                writes,
                ..ProbeOptions::default()
            },
            repository: self.repository.clone(),
            access_flags: self.access.to_flags(),
            probe_flags: Arguments::new().switch_if(Flag::READ_SECRETS, needs_secrets_flag),
        };
        let mut subject = options.subject.clone();
        let mut collected = evidence::collect(
            &options,
            shared,
            Some(&mut connected),
            FileEvidence::default(),
            &mut subject,
            Instant::now(),
            now,
        )?;

        let diagnosis = diagnose(&collected.evidence);
        let adviser = Adviser {
            options: &options,
            shared,
            git_use: GitUse::Everything,
            now,
        };
        let (report, _) = adviser.advise(&diagnosis, &mut collected, &mut subject);
        Ok(report)
    }
}
