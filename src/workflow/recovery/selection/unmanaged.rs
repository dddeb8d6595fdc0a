//! Messages about "unmanaged" clusters, which leeward cannot change in Git, such as those that
//! Terraform creates.

use std::collections::BTreeSet;

use crate::discovery::UnmanagedCluster;
use crate::failure::{Failure, refused};
use crate::plan::selection::list_unmanaged;
use crate::suggestion::{ArgumentValue, Flag, Hint, SuggestedCommand};
use crate::workflow::recovery::base::PlanContext;

/// Returns the refusal for clusters that leeward cannot change, or `None` if there are none.
pub(crate) fn refuse_unmanaged(
    state: &PlanContext,
    filter: impl Fn(&UnmanagedCluster) -> bool,
) -> Option<Failure> {
    let clusters: Vec<&UnmanagedCluster> = state
        .inventory
        .unmanaged
        .iter()
        .filter(|cluster| filter(cluster))
        .collect();
    if clusters.is_empty() {
        return None;
    }

    let mut message = format!("leeward cannot change {}", list_unmanaged(&clusters));
    // For such a cluster, the hint has only the command. One example is enough for all of them.
    if let Some(cluster) = clusters.iter().find(|cluster| cluster.needs_manual_plan()) {
        message = format!("{message}: {}", cluster.advice());
    }
    Some(refused(message).hint(manual_change_advice(state, &clusters)))
}

/// Adds the clusters that leeward cannot change to a failure to select clusters: the user may mean
/// one of them.
pub(crate) fn mention_unmanaged(state: &PlanContext, mut failure: Failure) -> Failure {
    if let Some(refusal) = refuse_unmanaged(state, |_| true) {
        failure.message = format!("{}; {}", failure.message, refusal.message);
        failure.hint = failure.hint.or(refusal.hint);
    }
    failure
}

/// Says how to carry out the request for clusters that leeward cannot change.
pub(crate) fn manual_change_advice(state: &PlanContext, clusters: &[&UnmanagedCluster]) -> Hint {
    let (manual, others): (Vec<&UnmanagedCluster>, Vec<_>) = clusters
        .iter()
        .partition(|cluster| cluster.needs_manual_plan());
    if others.is_empty() {
        return live_plan_command(state).into();
    }

    let distinct: BTreeSet<String> = others.into_iter().map(UnmanagedCluster::advice).collect();
    let mut advice = Vec::from_iter(distinct);
    if !manual.is_empty() {
        advice.push(format!(
            "for the others, run `{}`",
            live_plan_command(state)
        ));
    }
    advice.join("; ").into()
}

/// Returns this request as a command that plans from the live clusters.
pub(crate) fn live_plan_command(state: &PlanContext) -> SuggestedCommand {
    let request = state.request;
    let mut command =
        (request.plan_command(&request.repository)).without(&[Flag::EXCLUDE, Flag::MANUAL]);

    // If the request selects clusters in Git, `plan` would not turn to the live ones by itself.
    let selectors = &request.selection.clusters;
    let selects_declared = state.clusters.iter().any(|cluster| {
        selectors.is_empty()
            || selectors
                .iter()
                .any(|name| cluster.id.matches_selector(name))
    });
    if selects_declared {
        command = command.without(&[Flag::CLUSTER]).switch(Flag::MANUAL);
    }

    if request.access.is_some() {
        return command;
    }
    command.flag(
        Flag::CONTEXT,
        ArgumentValue::known_or(state.config.context.as_ref(), "NAME"),
    )
}
