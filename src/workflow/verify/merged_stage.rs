//! Verifies the merged stage of known clusters once, without fetching or waiting.

use std::time::Duration;

use jiff::Timestamp;

use super::{BackupSelection, VerifyRequest, report, run};
use crate::errors::to_failure;
use crate::failure::Failure;
use crate::integrity::Depth;
use crate::kubernetes::{KubeOptions, ReadDetail};
use crate::model::incident::IncidentCluster;
use crate::report::VerdictReport;
use crate::state::incidents::{ClusterScope, ProposalQuery};
use crate::state::{RepositoryOptions, Workspace};
use crate::suggestion::Arguments;

pub(crate) struct MergedStageCheck<'a> {
    pub(crate) incident: &'a str,
    pub(crate) clusters: &'a [IncidentCluster],
    pub(crate) access: &'a KubeOptions,
    pub(crate) reads_secrets: bool,
    pub(crate) backup: BackupSelection,
    /// The storage of the test backup. `None` selects one of the new storages.
    pub(crate) storage: Option<&'a str>,
    /// For the commands that the verdicts suggest.
    pub(crate) repository: &'a RepositoryOptions,
}

impl MergedStageCheck<'_> {
    /// Returns one verdict for each cluster, in their order, without a next command.
    pub(crate) fn run(
        self,
        workspace: &Workspace,
        now: Timestamp,
    ) -> Vec<Result<VerdictReport, Failure>> {
        let clusters = self.clusters;
        let request = self.into_request();
        let scope = ClusterScope::Exactly(clusters);
        let finished = match run::run(workspace, &request, scope, now, |_| Ok(()), &|_| {}) {
            Ok(finished) => finished,
            Err(error) => return vec![Err(to_failure(&error)); clusters.len()],
        };
        finished
            .clusters
            .iter()
            .map(|cluster| match &cluster.result {
                Ok(polled) => Ok(report::cluster_report(&request, polled)),
                Err(error) => Err(to_failure(error)),
            })
            .collect()
    }

    fn into_request(self) -> VerifyRequest {
        VerifyRequest {
            proposal: ProposalQuery {
                repository: self.repository.clone(),
                incident: Some(self.incident.to_owned()),
                stage: None,
                cluster: None,
                build_flags: Arguments::new(),
            },
            fetch: false,
            remote: None,
            restrictor: None,
            operator_version: None,
            access_flags: self.access.to_flags(),
            access: self.access.clone(),
            secrets: self.reads_secrets.then_some(ReadDetail::Whole),
            reconcile: false,
            timeout: Duration::ZERO,
            backup: self.backup,
            storage: self.storage.map(str::to_owned),
            depth: Depth::Quick,
            on_download: |_, _, _| {},
            credentials_file: None,
            ca_file: None,
            verdict_file: None,
            restore_file: None,
            rerun_flags: Arguments::new(),
        }
    }
}
