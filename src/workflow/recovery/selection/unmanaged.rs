//! Messages about "unmanaged" clusters, which leeward cannot change in Git, such as those that
//! Terraform creates.

use std::collections::BTreeSet;

use crate::discovery::UnmanagedCluster;
use crate::failure::{Failure, refused};
use crate::model::config::Config;
use crate::model::finding::ids;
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
    // In this case the hint has only the command.
    if clusters.iter().any(|cluster| cluster.needs_manual_plan()) {
        message = format!("{message}: {}", list_advice(&clusters));
        if state.request.access.is_none() {
            message.push_str(
                ". Without a context, see docs/reference/repositories.md#fail-over-by-hand",
            );
        }
    }
    let mut findings = state.findings.iter();
    if let Some(ignored) = findings.find(|finding| finding.id == ids::CONFIG_UNCOMMITTED) {
        message = format!("{}; {message}", ignored.message);
    } else if state.config == Config::default() {
        message.push_str(". A new leeward.yaml starts with `version: 1`, and has to be committed");
    }
    Some(refused(message).hint(manual_change_advice(state, &clusters)))
}

/// Adds what leeward has not read or cannot change to a failure to select clusters: the user may
/// mean a cluster from there.
pub(crate) fn mention_unmanaged(state: &PlanContext, mut failure: Failure) -> Failure {
    let unread = unreadable_suffix(state);
    if !unread.is_empty() {
        failure.message.push_str(&unread);
        if !matches!(failure.hint, Some(Hint::Flags(_))) {
            failure.hint = Some(live_plan_command(state).into());
        }
    }
    if let Some(refusal) = refuse_unmanaged(state, |_| true) {
        failure.message = format!("{}; {}", failure.message, refusal.message);
        // A flag corrects the request, but advice would concern only the clusters that were read.
        let flags = failure.hint.filter(|hint| !matches!(hint, Hint::Advice(_)));
        failure.hint = flags.or(refusal.hint);
    }
    failure
}

/// Lists the unreadable folders and files, which may hide clusters, for the end of an error message.
pub(super) fn unreadable_suffix(state: &PlanContext) -> String {
    let unread = state.unread.iter().filter(|source| source.is_unbuilt());
    unread
        .flat_map(|source| ["; ".to_owned(), source.to_finding().message])
        .collect()
}

/// Says how to carry out the request for clusters that leeward cannot change.
pub(crate) fn manual_change_advice(state: &PlanContext, clusters: &[&UnmanagedCluster]) -> Hint {
    if clusters.iter().any(|cluster| cluster.needs_manual_plan()) {
        live_plan_command(state).into()
    } else {
        list_advice(clusters).into()
    }
}

fn list_advice(clusters: &[&UnmanagedCluster]) -> String {
    let advice: BTreeSet<String> = clusters.iter().map(|cluster| cluster.advice()).collect();
    Vec::from_iter(advice).join("; ")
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
