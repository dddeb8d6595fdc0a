//! Reads the settings of a run, and reports mistakes in them while there is no outage yet.

use leeward_adapters::errors::to_external_failure;
use leeward_adapters::forge::{Forge, ForgeKind};
use leeward_adapters::git::{Remote, Repository, Tree};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::report::FindingReport;

use super::{AdvanceRequest, RunLog};
use crate::state::config::{read_committed_config, uncommitted_config};
use crate::state::unread::{UnreadReason, UnreadSource};
use crate::workflow::shared::broken_roots::build_hint;
use crate::workflow::shared::forges;

/// Warns if the work tree has changes to the `leeward.yaml` of the base.
///
/// # Errors
/// Refuses a file that only the work tree has, because every setting would be ignored.
pub(super) fn check_config(
    repository: &Repository,
    base: &Tree<'_>,
    base_name: &str,
    log: &mut RunLog,
) -> anyhow::Result<()> {
    const HINT: &str = "commit it, and push it to that branch";

    let config = read_committed_config(base)?;
    if uncommitted_config(repository, base)?.is_some() {
        if config.is_none() {
            let message = format!("`leeward.yaml` is not in `{base_name}`");
            return Err(refused(message).hint(HINT).into());
        }
        let message =
            format!("`leeward.yaml` has changes, but this run uses the one in `{base_name}`");
        let finding = Finding::warn(ids::CONFIG_UNCOMMITTED, message).hint(HINT);
        log.findings.push(FindingReport::new(&finding));
    }
    Ok(())
}

/// Warns about everything in Git whose clusters this run does not watch.
pub(super) fn warn_unread(sources: &[UnreadSource], request: &AdvanceRequest, log: &mut RunLog) {
    for source in sources {
        let mut finding = source.to_finding();
        if matches!(
            source.reason,
            UnreadReason::Unbuildable(_) | UnreadReason::HelmCharts(_)
        ) {
            finding.hint = Some(build_hint(&source.name, finding.hint, &request.repository));
        }
        log.findings.push(FindingReport::new(&finding));
    }
}

/// Connects to the forge even if all is well, so that a missing token is found before an outage.
pub(super) fn connect_forge(
    remote: &Remote<'_>,
    kind: Option<ForgeKind>,
    request: &AdvanceRequest,
    log: &mut RunLog,
) -> Result<Option<Forge>, Failure> {
    if !request.uses_forge {
        return Ok(None);
    }

    let connected = forges::detect_project(remote, kind)
        .and_then(|project| forges::connect(project, request.build.timeout));

    match connected {
        Ok(forge) => Ok(Some(forge)),
        Err(failure) if request.is_dry_run => {
            let failure = to_external_failure(&failure.into());
            let message = format!("pull requests were not read: {}", failure.message);
            let finding = Finding::warn(ids::FORGE_NOT_READ, message).optional_hint(failure.hint);
            log.findings.push(FindingReport::new(&finding));
            Ok(None)
        }
        Err(failure) => Err(failure),
    }
}
