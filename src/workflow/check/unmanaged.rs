//! Reports the clusters whose recovery cannot be rehearsed: those of a root that does not build,
//! and those from Terraform and similar tools.

use super::cluster::{Checker, ReadCluster};
use super::restore;
use crate::failure::FailureKind;
use crate::model::finding::ids;
use crate::parallel;
use crate::readiness::{CheckKind, CheckResult, missing_schedule};
use crate::report::{ClusterIdentity, ClusterReadiness, FindingReport};
use crate::state::unread::{UnreadReason, UnreadSource};
use crate::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};
use crate::workflow::backups::verify::{SelectedCluster, read_undeclared};

/// Returns an entry for each unread folder or file, and for each live cluster that such a file may
/// have created. Git does not show which file created which cluster.
pub(super) fn check(checker: &Checker<'_>, notes: &mut Vec<String>) -> Vec<ClusterReadiness> {
    let request = checker.request;
    let sources = &checker.rehearsal.unread;
    let mut entries: Vec<ClusterReadiness> = sources
        .iter()
        .map(|source| describe_source(checker, source))
        .collect();

    if sources.iter().any(UnreadSource::is_generated)
        && let Some(access) = &request.access
    {
        let surveyed = checker.workspace.survey_fleet();
        let undeclared = read_undeclared(checker.workspace.sites(), surveyed.fleet, access, notes);

        // The rehearsal has listed the other sources in Git.
        let unread = surveyed
            .unread
            .iter()
            .filter(|source| matches!(source.reason, UnreadReason::Repository(_)))
            .chain(&undeclared.unread);
        entries.extend(unread.map(|source| describe_source(checker, source)));
        entries.extend(parallel::map(&undeclared.clusters, |cluster| {
            check_undeclared(checker, cluster)
        }));
    }
    entries
}

fn describe_source(checker: &Checker<'_>, source: &UnreadSource) -> ClusterReadiness {
    let check = CheckKind::Plan;
    let path = source.name.clone();
    let any_site = Arguments::new().flag(Flag::CONTEXT, placeholder("NAME"));
    let plan = match &source.reason {
        UnreadReason::Unbuildable(failure) => {
            let result = match failure.kind {
                FailureKind::External => check.cannot_tell(&failure.message),
                FailureKind::Usage | FailureKind::Refused => {
                    check.not_ready(ids::ROOT_UNBUILDABLE, &failure.message)
                }
            };
            let build = SuggestedCommand::leeward(Subcommand::Build)
                .operand(&path)
                .flag(Flag::BASE, &checker.rehearsal.base.name);
            result
                .optional_hint(failure.hint.as_ref())
                .fallback_hint(checker.request.repository.apply_to(build))
        }
        UnreadReason::HelmCharts(_) => skip_plan(checker, "a cluster from `helmCharts`", &any_site),
        UnreadReason::Unmanaged(cluster) if cluster.needs_manual_plan() => skip_plan(
            checker,
            &format!("{cluster}: {}", cluster.advice()),
            &any_site,
        ),
        UnreadReason::Unmanaged(cluster) => check
            .not_checked(format!("leeward cannot change {cluster}"))
            .hint(cluster.advice()),
        UnreadReason::Unowned => check
            .not_checked("no Flux or Argo CD object of this repository deploys the folder")
            .hint(Hint::flag(
                Flag::CLUSTER,
                placeholder(format!("{path}:NAME")),
            )),
        UnreadReason::MissingValues(_) => check.failed_by(&source.to_finding()),
        UnreadReason::MissingCluster(failure) => check
            .not_ready("cluster-missing", &failure.message)
            .optional_hint(failure.hint.as_ref()),
        UnreadReason::Repository(failure) | UnreadReason::Site(failure) => check
            .cannot_tell(source.to_finding().message)
            .optional_hint(failure.hint.as_ref()),
    };

    let message = "leeward builds no cluster from this source";
    let mut results = restore::CHECKS
        .map(|check| check.not_checked(message))
        .to_vec();
    if let UnreadReason::Unmanaged(cluster) = &source.reason
        && cluster.has_disabled_backups()
    {
        results.retain(|result| result.check != CheckKind::Schedule);
        results.push(missing_schedule());
    }
    results.push(plan);
    let identity = ClusterIdentity {
        cluster: path.clone(),
        name: path,
        context: None,
    };
    ClusterReadiness::new(identity, results)
}

fn check_undeclared(checker: &Checker<'_>, cluster: &SelectedCluster) -> ClusterReadiness {
    let context = cluster.access.context.clone();
    let identity = ClusterIdentity {
        cluster: cluster.selector.clone(),
        name: match &context {
            Some(context) => format!("{context} {}", cluster.selector),
            None => cluster.selector.clone(),
        },
        context,
    };
    let flags = cluster
        .access
        .to_flags()
        .flag(Flag::CLUSTER, &cluster.selector);
    let mut results = vec![skip_plan(checker, "a cluster that no root builds", &flags)];

    match ReadCluster::connect(checker.workspace.sites(), cluster.clone()) {
        Ok(mut live) => {
            let outcome = restore::check_live(checker, &mut live, None);
            results.extend(outcome.results);
            ClusterReadiness {
                findings: outcome.warnings.iter().map(FindingReport::new).collect(),
                history: outcome.history,
                ..ClusterReadiness::new(identity, results)
            }
        }
        Err(obstacle) => {
            results.extend(restore::CHECKS.map(|check| check.prevented_by(&obstacle)));
            ClusterReadiness::new(identity, results)
        }
    }
}

fn skip_plan(checker: &Checker<'_>, subject: &str, flags: &Arguments) -> CheckResult {
    CheckKind::Plan
        .not_checked(format!("leeward cannot change {subject}"))
        .hint(
            checker
                .request
                .plan_command()
                .switch(Flag::MANUAL)
                .append(flags),
        )
}
