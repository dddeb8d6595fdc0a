//! Chooses where the next diagnosis should get its evidence, given what this one had.

use std::path::Path;

use super::Invocation;
pub use super::command::diagnosis::{
    CLUSTER_PLACEHOLDER, URL_PLACEHOLDER, diagnose_log_file, diagnose_output_of,
};
use crate::diagnose::{Cause, Check, NextStep, Side};
use crate::suggestion::Arguments;

/// The subject and the sources of a run of `diagnose`.
pub struct DiagnoseRun<'a> {
    /// The flags to repeat. They include `--context` and `--kubeconfig` only if `is_live` is set.
    pub invocation: Invocation<'a>,
    pub clusters: &'a [String],
    /// The storage that fails.
    pub storage: Option<&'a str>,
    /// The storage that the user named.
    pub requested_storage: Option<&'a str>,
    /// The storage to which backups should move.
    pub target: Option<&'a str>,
    /// The namespace and the name of the cluster's object.
    pub object: Option<(&'a str, &'a str)>,
    /// The kubeconfig context from which the cluster was read.
    pub context: Option<&'a str>,
    /// Whether the run read from an API server.
    pub is_live: bool,
    /// Whether the run had logs or saved evidence, which must not be asked for again.
    pub has_files: bool,
    /// Whether Git declares the failing storage as an S3 storage.
    pub is_on_s3: bool,
    pub probe: ProbeChoices<'a>,
}

/// The choices of the user for the probes of a run.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "the choices are independent")]
pub struct ProbeChoices<'a> {
    pub is_enabled: bool,
    pub url: Option<&'a str>,
    /// Whether `url` names a Kubernetes Service, which only a port forward may reach.
    pub is_of_service: bool,
    pub writes: bool,
    pub has_keys: bool,
    /// The files with keys that name their storage, as (storage, path).
    pub named_credentials: Vec<(&'a str, &'a Path)>,
    /// The flags that repeat these choices, without `--probe` itself.
    pub flags: Arguments,
}

/// The evidence for another diagnosis.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// The live cluster, whether or not this run read it.
    Cluster,
    ClusterWithSecrets,
    /// A probe of the given URL, or else of the failing storage as Git declares it.
    Probe,
    BackupLogs,
    SidecarLogs,
    /// The sources of this run, without its files.
    Same,
    /// Like [`Self::Same`], with other keys for the failing storage.
    SameWithKeys,
}

impl DiagnoseRun<'_> {
    /// Returns `None` if `step` is not another diagnosis.
    pub(super) fn choose_source(&self, step: &NextStep, cause: Cause) -> Option<Source> {
        let probe = &self.probe;
        let probed_without_keys = self.is_live && probe.is_enabled && !probe.has_keys;
        let lacks_keys = self.has_files && probe.url.is_none() && !probe.has_keys;

        Some(match step {
            // The same run would give the same result, but a probe with keys can show more.
            NextStep::Collect(Check::Cluster | Check::BackupLogs) | NextStep::LookFurther
                if cause == Cause::CannotTell && probed_without_keys =>
            {
                Source::ClusterWithSecrets
            }
            NextStep::Collect(Check::Cluster) => Source::Cluster,
            // A live run reads these logs itself.
            NextStep::Collect(Check::BackupLogs) if self.has_read_cluster() => Source::Cluster,
            NextStep::Collect(Check::BackupLogs) => Source::BackupLogs,
            NextStep::Collect(Check::SidecarLog) => Source::SidecarLogs,
            NextStep::Collect(Check::ProbeWithKey) => Source::SameWithKeys,
            NextStep::Collect(Check::WriteProbe) if lacks_keys => Source::SameWithKeys,
            NextStep::Collect(Check::WriteProbe) | NextStep::RetestTarget => Source::Same,
            NextStep::LookFurther => self.newer_source(),
            NextStep::ConfirmFix | NextStep::TakeBackup => self.source_that_shows_fix(cause),
            NextStep::Nothing
            | NextStep::Recover(_)
            | NextStep::Repair(_)
            | NextStep::Inspect(_)
            | NextStep::PreviewRestore
            | NextStep::ReviewCommit(_)
            | NextStep::ListNetworkPolicies => return None,
        })
    }

    pub(super) fn has_read_cluster(&self) -> bool {
        self.is_live && !self.clusters.is_empty()
    }

    /// Returns evidence that this run did not have, or that may have changed.
    fn newer_source(&self) -> Source {
        if self.has_read_cluster() || self.has_files {
            Source::Cluster
        } else {
            Source::BackupLogs
        }
    }

    /// Returns the evidence that can confirm a fix of `cause`. A probe can do so only if the fault
    /// was in the storage.
    fn source_that_shows_fix(&self, cause: Cause) -> Source {
        let can_probe = self.probe.url.is_some() || (self.probe.is_enabled && self.is_on_s3);
        if can_probe && !self.has_read_cluster() && cause.side() == Side::Storage {
            Source::Probe
        } else {
            self.newer_source()
        }
    }
}
