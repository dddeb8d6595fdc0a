//! Verifies the merged stage of known clusters once, without fetching or waiting.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::{KubeOptions, ReadDetail};
use leeward_core::failure::Failure;
use leeward_core::model::incident::IncidentCluster;
use leeward_core::report::VerdictReport;
use leeward_core::suggestion::Arguments;

use super::proposals::ProposalState;
use super::verifier::Verifier;
use super::wait::PollTimer;
use super::{BackupSelection, BuildOverrides, PollOptions, report, stored_backup};
use crate::state::incidents::{ClusterScope, ProposalQuery, Proposals};
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::shared::integrity::CheckOptions;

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
        let count = self.clusters.len();
        self.try_run(workspace, now)
            .unwrap_or_else(|error| vec![Err(to_failure(&error)); count])
    }

    fn try_run(
        self,
        workspace: &Workspace,
        now: Timestamp,
    ) -> anyhow::Result<Vec<Result<VerdictReport, Failure>>> {
        let options = PollOptions {
            overrides: BuildOverrides::default(),
            access: self.access.clone(),
            secrets: self.reads_secrets.then_some(ReadDetail::Whole),
            reconcile: false,
            backup: self.backup,
            storage: self.storage.map(str::to_owned),
        };
        let verifier = Verifier {
            workspace,
            options: &options,
            keys: stored_backup::keys_from_secrets(&options).with_files(None, None)?,
            check: CheckOptions::quick(now),
            timer: PollTimer::start(now, Duration::ZERO),
        };

        let query = ProposalQuery {
            repository: self.repository.clone(),
            incident: Some(self.incident.to_owned()),
            stage: None,
            cluster: None,
            build_flags: Arguments::new(),
        };
        let base = workspace.base()?;
        let proposals = Proposals::find(base, &query, ClusterScope::Exactly(self.clusters))?;
        let state = ProposalState::build(
            base,
            &workspace.builder(),
            &options.overrides,
            proposals,
            None,
        )?;

        let results = verifier.poll_once(&Arc::new(state)).into_iter();
        let reports = results.map(|result| match result {
            Ok(polled) => Ok(report::cluster_report(&polled, &options, self.repository)),
            Err(error) => Err(to_failure(&error)),
        });
        Ok(reports.collect())
    }
}
