//! Collects the access and the keys for the commands that follow a recovery.

use leeward_adapters::forge::ForgeKind;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::lifecycle;
use leeward_core::model::cluster::ClusterId;
use leeward_core::next_step::Keys;
use leeward_core::next_step::recovery::step_after_merge;
use leeward_core::plan::ClusterPlan;
use leeward_core::report::FollowUp;
use leeward_core::suggestion::{Arguments, Flag, Hint, SuggestedCommand, placeholder};

use super::Recovery;
use super::request::RecoveryRequest;
use crate::state::RepositoryOptions;

/// The most clusters that a command in a pull request names one by one.
const MAX_NAMED_CLUSTERS: usize = 5;

/// Passes the API server and the keys of this run on to a command in a finding about `cluster`.
pub(super) fn carry_flags(
    hint: &mut Hint,
    recovery: &Recovery,
    request: &RecoveryRequest,
    cluster: &ClusterId,
) {
    let Hint::Command(command) = hint else { return };
    let mut invocation = request.repository.invocation();
    invocation.opens_pull_request = recovery.is_on_forge;
    if let Some(access) = &request.access {
        invocation.access = access.to_flags_for(recovery.config.own_context(cluster));
    }
    invocation.carry_into(command, keys_of(request));
}

/// Returns the command to run once the stage is merged.
pub(crate) fn command_after_merge(recovery: &Recovery, request: &RecoveryRequest) -> Option<Hint> {
    let access = request.access.as_ref();
    verify_command(recovery, &request.repository, access, keys_of(request)).map(Hint::from)
}

/// Returns the input for the commands in the pull request.
pub(crate) fn pull_request_follow_up(
    recovery: &Recovery,
    request: &RecoveryRequest,
    forge: Option<ForgeKind>,
) -> FollowUp {
    // Local paths are of no use to reviewers, and would make the text differ between machines.
    // A reviewer's own branch may be stale, so the commands name the fetched one.
    let has_base_flag = request.repository.base.is_some();
    let repository = RepositoryOptions {
        path: ".".into(),
        base: has_base_flag.then(|| recovery.base.name.clone()),
    };
    let access = request.access.clone().map(|access| KubeOptions {
        kubeconfig: None,
        ..access
    });

    // The reviewer merges on the forge, so no clone has that commit yet.
    let verify_command = verify_command(recovery, &repository, access.as_ref(), Keys::default())
        .map(|command| command.switch(Flag::FETCH));

    FollowUp {
        verify_command,
        base: repository.base,
        forge: forge.map(ForgeKind::flag_value),
        cluster_flags: select_planned_clusters(recovery, request),
        access_flags: failback_access_flags(recovery, access.as_ref()),
        incident_to_undo: choose_incident_to_undo(recovery),
    }
}

/// Returns the id of the incident whose failback undoes the plan.
fn choose_incident_to_undo(recovery: &Recovery) -> String {
    let plans = recovery.plan.clusters.iter();
    let per_cluster = plans.filter_map(|plan| plan.incident_to_undo.as_deref());
    lifecycle::shared_incident_to_undo(recovery.plan.incident.as_str(), per_cluster).to_owned()
}

/// Names each cluster of the plan. If there are too many, repeats the selection of this run.
fn select_planned_clusters(recovery: &Recovery, request: &RecoveryRequest) -> Arguments {
    let plans = &recovery.plan.clusters;
    if plans.len() > MAX_NAMED_CLUSTERS {
        return request.flags.clusters.clone();
    }

    Flag::CLUSTER.with_each(plans.iter().map(|plan| &plan.cluster.id))
}

/// Returns the flags with which a later failback can read the Backups of all planned clusters.
fn failback_access_flags(recovery: &Recovery, access: Option<&KubeOptions>) -> Arguments {
    let has_configured_context =
        |plan: &ClusterPlan| recovery.config.context(&plan.cluster.id).is_some();

    match access {
        Some(access) => access.to_flags(),
        None if recovery.plan.clusters.iter().all(has_configured_context) => Arguments::new(),
        None => Arguments::new().flag(Flag::CONTEXT, placeholder("NAME")),
    }
}

fn keys_of(request: &RecoveryRequest) -> Keys<'_> {
    let keys = &request.keys;
    Keys {
        reads_secrets: keys.reads_secrets,
        credentials: keys.credentials.as_deref(),
        ca_file: keys.ca_file.as_deref().filter(|_| keys.has_keys()),
    }
}

fn verify_command(
    recovery: &Recovery,
    repository: &RepositoryOptions,
    access: Option<&KubeOptions>,
    keys: Keys<'_>,
) -> Option<SuggestedCommand> {
    let step = step_after_merge(&recovery.plan, keys)?;
    let plans = recovery.plan.clusters.iter();
    let mut contexts = plans.map(|plan| recovery.config.own_context(&plan.cluster.id));
    let first_context = contexts.next()?;

    let mut invocation = repository.invocation();
    if let Some(access) = access {
        invocation.access = access.to_flags_for(first_context);
    }
    // If the clusters are on several sites, leave out `--context`, which would limit `verify` to
    // one of them.
    if contexts.any(|context| context != first_context) {
        invocation = invocation.without_context();
    }
    Some(invocation.command(&step))
}
