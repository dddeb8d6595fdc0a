//! Predicts how merging a change will affect the live cluster, without changing a branch or the
//! cluster.
//!
//! The workflow finds the roots (deployed folders) that differ between the base and head revisions,
//! builds both versions, and reads the live objects. [`leeward_core::preview`] then computes the
//! prediction.

mod backups;
mod built;
mod changes;
mod incidents;
mod live_files;
mod live_owners;
mod live_reader;
mod request;
mod restores;
mod revisions;
mod side;
mod sites;
mod source;
mod units;
mod unowned;
mod variables;

use jiff::Timestamp;
use leeward_adapters::builder::Builder;
use leeward_adapters::git::{Base, BaseBranch, Repository};
use leeward_core::discovery::LiveApplications;
use leeward_core::failure::{Failure, refused};
use leeward_core::fleet::Fleet;
use leeward_core::model::config::Config;
use leeward_core::preview::MergeTarget;
use leeward_core::preview::changed_roots::select_clusters;
use leeward_core::report::{NamedCommit, PreviewReport, PreviewSummary};

use crate::state::Workspace;
use crate::state::config::config_or_warning;
use crate::workflow::shared::root_contexts;
use backups::BackupReader;
use built::BuiltChanges;
use changes::DiscoveredChanges;
use live_owners::LiveOwners;
use live_reader::LiveReader;
pub(crate) use request::{LiveOptions, PreviewRequest, SecretAccess};
use restores::RestoreReader;
use revisions::{Revisions, conflict_warning, find_conflict, resolve_revisions};
use sites::SitePreviewer;

pub(crate) struct PreviewOutcome {
    pub(crate) report: PreviewReport,
    /// The reason why the report is partial: a site could not be read, or a root could not be
    /// built.
    pub(crate) failure: Option<Failure>,
    /// Notes about the work tree, and about the kustomize implementation that built the roots.
    pub(crate) notes: Vec<String>,
}

impl PreviewOutcome {
    /// Returns the exit code for the first of these that applies: a live object could not be read,
    /// the report is partial, the report has differences.
    pub(crate) fn exit_code(&self) -> u8 {
        let has_failed_read = PreviewSummary::from_roots(&self.report.roots).has_failed_read;
        match &self.failure {
            Some(failure) if !has_failed_read => failure.kind.exit_code(),
            _ => self.report.summary().exit_code(),
        }
    }

    /// Makes a warning about backups or data a failure, unless there already is one.
    pub(crate) fn fail_on_risk(&mut self) {
        if self.failure.is_none()
            && let Some(risk) = self.report.describe_risk()
        {
            let hint = "follow the hints of the warnings; if the effect is intended, merge without this check";
            self.failure = Some(refused(format!("the change is a risk: {risk}")).hint(hint));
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
    if let Some(failure) = find_conflict(&revisions) {
        return Ok(report_conflict(&revisions, request, failure));
    }
    let builder = workspace.builder();

    // `leeward.yaml` can assign a kubeconfig context to each cluster. It is read from the base
    // branch, so that a pull request cannot redirect its own preview. If it is invalid, that is
    // only a warning, which does not block the pull request that repairs it.
    let base_tip = workspace.deployment(revisions.base_tip());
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
    let incidents = incidents::read_changed_incidents(workspace, &revisions)?;
    findings.extend(incidents::find_harmful_reverts(
        &incidents,
        &changed,
        &helm_clusters,
    ));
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
    let backup_reader = BackupReader::new(&base, &head, incidents.proposed);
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
        &backup_reader,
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
    variables::accept_unset_variables(&mut previews.roots, &head)?;

    let failure = previews.failure.or(build_failure);
    findings.extend(previews.findings);
    findings.extend(live_owners.warnings());
    findings.extend(backup_reader.warn_about_unread_neighbours());

    let mut report = PreviewReport {
        base: named_commit(&revisions.base),
        head: named_commit(&revisions.branch),
        live_source: previews.sources.join(", "),
        request_count: (previews.request_count).map(|count| count + live_owners.request_count()),
        builder: builder.describe(),
        roots: previews.roots,
        findings,
        next: None,
        is_partial: failure.is_some(),
        broken_root_count,
    };
    complete_hints(&mut report, request);

    Ok(PreviewOutcome {
        report,
        failure,
        notes: list_notes(repository, request, &revisions, &builder),
    })
}

fn list_notes(
    repository: &Repository,
    request: &PreviewRequest,
    revisions: &Revisions,
    builder: &Builder,
) -> Vec<String> {
    let mut notes = builder.notes();
    if request.head.is_some() {
        return notes;
    }

    if revisions.branch.commit == revisions.base.commit {
        notes.push("the base is your current commit, and new files are not part of a preview until you commit them".to_owned());
    } else if repository.has_modified_files() {
        notes.push("your uncommitted changes are not part of this preview".to_owned());
    }
    notes
}

/// Returns the outcome for a branch that cannot be merged. It has a report as well as the failure,
/// so that the comment of an earlier run is replaced.
fn report_conflict(
    revisions: &Revisions,
    request: &PreviewRequest,
    failure: Failure,
) -> PreviewOutcome {
    let mut report = PreviewReport {
        base: named_commit(&revisions.base),
        head: named_commit(&revisions.branch),
        live_source: "not read".to_owned(),
        request_count: None,
        builder: String::new(),
        roots: Vec::new(),
        findings: vec![conflict_warning(&failure)],
        next: None,
        is_partial: true,
        broken_root_count: 0,
    };
    complete_hints(&mut report, request);

    PreviewOutcome {
        report,
        failure: Some(failure),
        notes: Vec::new(),
    }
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
fn complete_hints(report: &mut PreviewReport, request: &PreviewRequest) {
    let objects = report.roots.iter_mut().flat_map(|root| &mut root.objects);
    let of_objects = objects.flat_map(|object| &mut object.findings);
    for finding in of_objects.chain(&mut report.findings) {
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
