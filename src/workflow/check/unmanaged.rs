//! Reports the clusters whose recovery cannot be rehearsed: those of a root that does not build,
//! and those from Terraform and similar tools.

use std::sync::Arc;

use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::{ReadDetail, ReadRequest};
use leeward_adapters::threads::parallel;
use leeward_core::failure::FailureKind;
use leeward_core::integrity::Unchecked;
use leeward_core::model::backup::Storage;
use leeward_core::model::evidence::Trust;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::live::{ErrorReason, ReadResult};
use leeward_core::model::object::ObjectId;
use leeward_core::readiness::{CheckKind, CheckResult, Readiness, missing_schedule};
use leeward_core::report::{ClusterIdentity, ClusterReadiness, FindingReport};
use leeward_core::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};

use super::checker::Checker;
use super::read_cluster::ReadCluster;
use super::restore;
use super::restore_rehearsal::rehearse_live;
use super::versions::Operator;
use crate::state::sites::UnlistedSite;
use crate::state::unread::{UnreadReason, UnreadSource};
use crate::state::{Declared, ProbeCache};
use crate::workflow::recovery::WatchedCluster;
use crate::workflow::shared::integrity::StorageKeys;
use crate::workflow::shared::probes::Prober;

/// Returns an entry for each live cluster that leeward cannot change, and for each unread folder or
/// file that matches none of these clusters.
pub(super) fn check(checker: &Checker<'_>, warnings: &mut Vec<Finding>) -> Vec<ClusterReadiness> {
    let survey = &checker.rehearsal.survey;
    let mut sources: Vec<&UnreadSource> = checker.rehearsal.unread.iter().collect();
    warnings.extend(survey.warnings.iter().cloned());
    for site in &survey.unlisted {
        if is_listing_required(checker, site) {
            sources.push(&site.source);
        } else {
            warnings.push(site.source.to_finding());
        }
    }

    let keyless = without_keys(checker);
    let live = parallel::map(&survey.clusters, |cluster| {
        check_watched(checker, &keyless, cluster)
    });
    let unread = sources
        .into_iter()
        .map(|source| describe_source(checker, source));
    unread.chain(live).collect()
}

/// Returns whether the failed listing of a site fails the check. The right to list is optional,
/// unless a file shows that a cluster is missing.
fn is_listing_required(checker: &Checker<'_>, site: &UnlistedSite) -> bool {
    let Checker {
        request, rehearsal, ..
    } = checker;
    if !request.clusters.is_empty() {
        return false;
    }
    if rehearsal.unread.iter().any(UnreadSource::is_generated) {
        return true;
    }

    // If Git has clusters on this site and none of them was read, do not report the failed listing
    // too. These clusters are either excluded, or report the error themselves.
    let flag = request
        .access
        .as_ref()
        .and_then(|access| access.context.as_deref());
    let was_read = rehearsal
        .observations
        .clusters
        .iter()
        .any(|(id, observation)| {
            observation.state.is_ok()
                && rehearsal.config.resolve_context(id, flag) == site.context.as_deref()
        });
    !site.is_forbidden && (was_read || !site.has_managed_clusters)
}

fn describe_source(checker: &Checker<'_>, source: &UnreadSource) -> ClusterReadiness {
    let check = CheckKind::Plan;
    let path = source.name.clone();
    let any_site = Arguments::new().flag(Flag::CONTEXT, placeholder("NAME"));
    let config = &checker.rehearsal.config;
    let is_on_unlisted_site = || {
        let mut unlisted = checker.rehearsal.survey.unlisted.iter();
        unlisted.any(|site| site.context == config.clusters[&path].context)
    };
    let is_undeployed = checker.rehearsal.survey.is_complete
        && matches!(
            source.reason,
            UnreadReason::Unmanaged(_) | UnreadReason::Unowned
        );
    let plan = match &source.reason {
        _ if is_undeployed => {
            let message = format!("nothing deploys `{path}` on the sites that were listed");
            check
                .trusted(Trust::OtherTool, message)
                .hint(source.undeployed_hint())
        }
        _ if source.may_name_live_cluster(config) && is_on_unlisted_site() => {
            check.cannot_tell("leeward.yaml names a cluster whose site could not be listed")
        }
        _ if source.may_name_live_cluster(config) && checker.request.access.is_none() => check
            .not_checked("leeward.yaml names a cluster that is not in Git, and only Git was read"),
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
        UnreadReason::Remote(failure)
        | UnreadReason::Repository(failure)
        | UnreadReason::Site(failure) => check
            .cannot_tell(source.to_finding().message)
            .optional_hint(failure.hint.as_ref()),
    };

    let message = "leeward builds no cluster from this source";
    let mut results = restore::CHECKS
        .map(|check| CheckResult {
            trust: plan.trust,
            ..check.not_checked(message)
        })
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

pub(super) fn identify(watched: &WatchedCluster) -> ClusterIdentity {
    ClusterIdentity {
        cluster: watched.id.namespaced_name(),
        name: watched.display_name(),
        context: watched.live.access.context.clone(),
    }
}

fn check_watched(
    checker: &Checker<'_>,
    keyless: &Checker<'_>,
    watched: &WatchedCluster,
) -> ClusterReadiness {
    let identity = identify(watched);
    let by_hand = checker
        .request
        .plan_command()
        .switch(Flag::MANUAL)
        .append(&watched.to_flags());
    let plan = CheckKind::Plan
        .trusted(Trust::OtherTool, watched.describe_source())
        .hint(watched.source_hint().unwrap_or_else(|| by_hand.into()));
    let mut results = vec![plan];
    results.extend(checker.check_token(&watched.live.access));

    // If nothing in the repository names the cluster, it may belong to another team. The jobs have no
    // rights in its namespace, and must not fail for lack of them.
    let config = &checker.rehearsal.config;
    let is_foreign = watched.files.is_empty() && config.own_context(&watched.id).is_none();
    let excuse = |mut result: CheckResult| {
        if is_foreign && result.state == Readiness::NotChecked {
            result.trust = Some(Trust::OtherTool);
        }
        result
    };

    let mut live = match connect(checker, watched, is_foreign) {
        Ok(live) => live,
        Err(obstacle) => {
            results.extend(restore::CHECKS.map(|check| excuse(check.prevented_by(&obstacle))));
            return ClusterReadiness::new(identity, results);
        }
    };
    let mut outcome = if checker.request.reads_secrets && has_forbidden_keys(&live) {
        restore::check_live(keyless, &mut live, None)
    } else {
        restore::check_live(checker, &mut live, None)
    };

    let mut operator = Operator::from_config(config, &watched.id);
    outcome.add(operator.check_live(checker, &mut live));
    rehearse_live(checker, &mut live, operator.version, &mut outcome);

    results.extend(outcome.results.into_iter().map(excuse));
    if let Some(problem) = check_paused_binlogs(checker, watched) {
        results.retain(|result| result.check != CheckKind::Binlogs || result.state.is_problem());
        results.push(problem);
    }
    ClusterReadiness {
        findings: outcome.warnings.iter().map(FindingReport::new).collect(),
        history: outcome.history,
        ..ClusterReadiness::new(identity, results)
    }
}

/// A forbidden list of Backups is no failure if the cluster `is_foreign`, and so may be another team's.
fn connect(
    checker: &Checker<'_>,
    watched: &WatchedCluster,
    is_foreign: bool,
) -> Result<ReadCluster, Unchecked> {
    let live = &watched.live;
    let backups = live.backups.clone().map_err(|error| Unchecked {
        reason: match error.reason {
            ErrorReason::Forbidden if is_foreign => ErrorReason::NotRequested,
            _ => ErrorReason::CannotTell,
        },
        message: error.message,
        hint: error.hint,
    })?;
    let cluster = checker.workspace.live_cluster(
        Declared::Unknown,
        live.access.clone(),
        &live.state,
        &backups,
    );
    ReadCluster::connect(checker.workspace.sites(), cluster)
}

fn check_paused_binlogs(checker: &Checker<'_>, watched: &WatchedCluster) -> Option<CheckResult> {
    let check = CheckKind::Binlogs;
    match watched.parse() {
        Ok((cluster, records)) => watched
            .find_paused_binlogs(&cluster, &records, &checker.request.repository)
            .map(|paused| {
                check
                    .not_ready("binlogs-paused", paused.message)
                    .hint(paused.next_stage)
            }),
        Err(error) => {
            let failure = to_failure(&error);
            Some(
                check
                    .cannot_tell(&failure.message)
                    .optional_hint(failure.hint.as_ref()),
            )
        }
    }
}

/// Returns whether the run may read none of the cluster's keys. The generated roles cover only the
/// Secrets of the clusters in Git.
fn has_forbidden_keys(live: &ReadCluster) -> bool {
    let storages = live.cluster.spec.storages.values();
    let requests: Vec<ReadRequest> = storages
        .filter_map(Storage::credentials_secret)
        .map(|name| ReadRequest {
            id: ObjectId::namespaced("", "v1", "Secret", &live.cluster.namespace, name),
            detail: ReadDetail::MetadataOnly,
        })
        .collect();
    let is_forbidden = |result: &ReadResult| matches!(result, ReadResult::Unread(error) if error.reason == ErrorReason::Forbidden);
    !requests.is_empty() && live.client.read(&requests).values().all(is_forbidden)
}

/// Returns a checker that reports what needs a key as not checked.
fn without_keys<'a>(checker: &Checker<'a>) -> Checker<'a> {
    let Checker {
        workspace,
        request,
        rehearsal,
        clock,
        ..
    } = *checker;
    let hint = Hint::from("grant `get` on the Secrets of the cluster's storages");
    let keys = StorageKeys::new(false, request.build.timeout).with_hint(hint);
    Checker {
        prober: Prober::new(
            keys.clone(),
            clock,
            Arc::new(ProbeCache::new(workspace.forwards())),
        ),
        keys,
        ..Checker::new(workspace, request, rehearsal, None, clock)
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
