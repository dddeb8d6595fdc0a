//! Lists the clusters to watch, and warns about the sites and sources that stay unwatched.

use leeward_adapters::errors::to_failure;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::report::FindingReport;

use crate::state::sites::SiteListing;
use crate::workflow::advance::proposal_spec::ProposalSpec;
use crate::workflow::advance::run_log::RunLog;
use crate::workflow::advance::settings::warn_unread;
use crate::workflow::advance::snapshot::Snapshot;
use crate::workflow::recovery::{LiveSurvey, WatchedCluster};

pub(crate) struct UnmanagedClusters {
    pub(crate) clusters: Vec<WatchedCluster>,
    /// Whether a read has failed. A missing right to list does not count, because it is optional.
    pub(crate) is_incomplete: bool,
    pub(crate) has_forbidden_site: bool,
}

impl UnmanagedClusters {
    /// An error becomes a warning, so that the run still reports its steps.
    pub(in crate::workflow::advance) fn list(snapshot: &Snapshot<'_>, log: &mut RunLog) -> Self {
        let result = survey(snapshot);
        let has_failed = result.is_err();
        let survey = result.unwrap_or_else(|error| {
            let message = format!(
                "the live clusters were not listed: {}",
                to_failure(&error).message
            );
            LiveSurvey {
                warnings: vec![Finding::warn(ids::CONTEXT_UNREAD, message)],
                ..LiveSurvey::default()
            }
        });

        let mut sources = snapshot.unmanaged_sources.clone();
        sources
            .retain(|source| !survey.covers(source, snapshot.config(), &snapshot.request.access));
        let is_incomplete = has_failed
            || sources.iter().any(|source| source.failure().is_some())
            || survey.unlisted.iter().any(|site| !site.is_forbidden);
        let has_forbidden_site = survey.unlisted.iter().any(|site| site.is_forbidden);

        sources.extend(survey.unlisted.into_iter().map(|site| site.source));
        warn_unread(&sources, snapshot.request, log);
        log.findings
            .extend(survey.warnings.iter().map(FindingReport::new));
        Self {
            clusters: survey.clusters,
            is_incomplete,
            has_forbidden_site,
        }
    }
}

fn survey(snapshot: &Snapshot<'_>) -> anyhow::Result<LiveSurvey> {
    let workspace = snapshot.workspace;
    let listing = SiteListing::read(
        workspace.sites(),
        workspace.base()?.fleet()?,
        &snapshot
            .clusters
            .iter()
            .map(|cluster| &cluster.id)
            .collect(),
        &snapshot.request.access,
        &snapshot.failed_contexts(),
    )?;

    let request = ProposalSpec::FIRST_STAGE.to_request(snapshot, &[])?;
    LiveSurvey::from_listing(workspace, &request, listing)
}
