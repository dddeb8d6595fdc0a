//! Predicts how merging a change will affect the live cluster, without writing anything.
//!
//! The workflow finds the roots (deployed folders) that differ between the base and head revisions,
//! builds both versions, and reads the live objects. [`crate::preview`] then computes the
//! prediction.

mod built;
mod changes;
mod live_files;
mod live_owners;
mod live_reader;
mod request;
mod restores;
mod reverted;
mod revisions;
mod side;
mod sites;
mod source;
mod units;
mod unowned;

#[expect(deprecated, reason = "this is the released path")]
pub use crate::compat::preview as run;

pub use request::{LiveOptions, PreviewRequest, SecretAccess};

use jiff::Timestamp;

use crate::discovery::LiveApplications;
use crate::failure::Failure;
use crate::fleet::Fleet;
use crate::git::{Base, BaseBranch};
use crate::model::config::Config;
use crate::model::finding::Finding;
use crate::preview::MergeTarget;
use crate::preview::changed_roots::select_clusters;
use crate::report::{NamedCommit, PreviewReport, PreviewSummary};
use crate::state::Workspace;
use crate::state::config::config_or_warning;
use crate::workflow::shared::root_contexts;
use built::BuiltChanges;
use changes::DiscoveredChanges;
use live_owners::LiveOwners;
use live_reader::LiveReader;
use restores::RestoreReader;
use revisions::{Revisions, resolve_revisions};
use sites::SitePreviewer;

pub struct PreviewOutcome {
    pub report: PreviewReport,
    /// The reason why the report is partial: a site could not be read, or a root could not be
    /// built.
    pub failure: Option<Failure>,
    /// Notes about the kustomize implementation that built the roots.
    pub notes: Vec<String>,
}

impl PreviewOutcome {
    /// Returns the exit code for the first of these that applies: a live object could not be read,
    /// the report is partial, the report has differences.
    pub fn exit_code(&self) -> u8 {
        let has_failed_read = PreviewSummary::from_roots(&self.report.roots).has_failed_read;
        match &self.failure {
            Some(failure) if !has_failed_read => failure.kind.exit_code(),
            _ => self.report.summary().exit_code(),
        }
    }
}

/// Previews the change in `request`. Without `now`, the storage of a Restore is not read.
///
/// # Errors
/// Fails if Git or the live objects cannot be read, or if the revisions cannot be compared.
pub(crate) fn execute(
    workspace: &Workspace,
    request: &PreviewRequest,
    now: Option<Timestamp>,
) -> anyhow::Result<PreviewOutcome> {
    let repository = workspace.repository()?;
    let revisions = resolve_revisions(repository, request)?;
    let builder = workspace.builder();

    // `leeward.yaml` can assign a kubeconfig context to each cluster. It is read from the base
    // branch, so that a pull request cannot redirect its own preview. If it is invalid, that is
    // only a warning, which does not block the pull request that repairs it.
    let base_tip = revisions.newer_base.as_ref().unwrap_or(&revisions.base);
    let base_tip = workspace.deployment(base_tip);
    let reads_api_server = request.live.reads_api_server();
    let (config, config_warning) = if reads_api_server {
        config_or_warning(&base_tip.tree()?)
    } else {
        (Config::default(), None)
    };
    let (discovered, live_owners) = discover(workspace, &revisions, request, &config)?;
    let is_single_site = !config.has_own_contexts() || request.live.access.context.is_some();

    // If there is only one site (API server), start reading it while the roots are built.
    let reader_thread = is_single_site.then(|| {
        let mut options = request.live.clone();
        options.access.context = options.access.context.or_else(|| config.context.clone());
        let prefetch = discovered.prefetch(request.clusters.is_empty());
        std::thread::spawn(move || LiveReader::open(options, prefetch))
    });
    let mut built = discovered.build(&builder);
    if !request.clusters.is_empty() {
        built.skip_git_only();
    }
    let BuiltChanges {
        mut changed,
        git_only,
        site_marks,
        helm_clusters,
        mut findings,
        failure: build_failure,
        broken_root_count,
    } = built;
    findings.extend(reverted::find_harmful_reverts(
        workspace,
        &revisions,
        &changed,
        &helm_clusters,
    )?);
    findings.extend(select_clusters(&mut changed, &request.clusters)?);
    findings.extend(config_warning);

    // The fleet lists all clusters in Git, which takes more builds. It is needed to find the site
    // of a root by its context, or by its clusters if no Flux or Argo CD object owns the root.
    let has_unowned_root = changed.iter().any(|change| change.root.owner.is_none());
    let needs_fleet = config.has_own_contexts() || (reads_api_server && has_unowned_root);
    let fleet = if needs_fleet {
        base_tip.fleet_with_config(config)?
    } else {
        Fleet::default()
    };
    let base = workspace.deployment(&revisions.base);
    let head = workspace.deployment(&revisions.head);
    let previewer = SitePreviewer::new(
        &fleet,
        &site_marks,
        &live_owners,
        merge_target(repository.base_branch(&revisions.base)?),
        RestoreReader {
            base: &base,
            head: &head,
            now,
        },
    );

    let unplaced = previewer.preview_in_git(&request.live, git_only)?;
    let mut previews = if let Some(thread) = reader_thread {
        let reader = thread
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
        previewer.preview_one_site(reader, changed)?
    } else {
        let groups = root_contexts::group_by_context(&base_tip, &fleet, changed, |change| {
            live_owners.contexts_of(change)
        })?;
        previewer.preview_configured_sites(&request.live, groups)?
    };

    previews.roots.extend(unplaced);

    let failure = previews.failure.or(build_failure);
    findings.extend(previews.findings);
    findings.extend(live_owners.warnings());
    complete_hints(&mut findings, request);

    let report = PreviewReport {
        base: named_commit(&revisions.base),
        head: named_commit(&revisions.head),
        live_source: previews.sources.join(", "),
        request_count: (previews.request_count).map(|count| count + live_owners.request_count()),
        builder: builder.describe(),
        roots: previews.roots,
        findings,
        next: None,
        is_partial: failure.is_some(),
        broken_root_count,
    };

    Ok(PreviewOutcome {
        report,
        failure,
        notes: builder.notes(),
    })
}

/// Finds the changed roots. If Git does not show all of their owners, live Applications fill in.
fn discover(
    workspace: &Workspace,
    revisions: &Revisions,
    request: &PreviewRequest,
    config: &Config,
) -> anyhow::Result<(DiscoveredChanges, LiveOwners)> {
    let discover_with = |applications: &LiveApplications| {
        DiscoveredChanges::discover(workspace, revisions, request.restrictor, applications)
    };
    let in_git = discover_with(&LiveApplications::default())?;
    let live_owners = LiveOwners::read(&in_git.list_unsettled_sets(), &request.live, config);

    let applications = live_owners.applications();
    let discovered = if applications.is_empty() {
        in_git
    } else {
        discover_with(&applications)?
    };
    Ok((discovered, live_owners))
}

fn merge_target(base: BaseBranch) -> MergeTarget {
    MergeTarget {
        branch: base.branch,
        is_default: base.is_default,
        remote_urls: base.remote_urls,
    }
}

/// Makes the suggested commands use the repository of the request.
fn complete_hints(findings: &mut [Finding], request: &PreviewRequest) {
    for finding in findings {
        let hint = finding.hint.take();
        finding.hint = hint.map(|hint| request.repository.apply_to_hint(hint));
    }
}

fn named_commit(revision: &Base) -> NamedCommit {
    NamedCommit {
        name: revision.name.clone(),
        commit: revision.commit.id.clone(),
    }
}
