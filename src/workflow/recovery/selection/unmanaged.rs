//! Messages about "unmanaged" clusters, which leeward cannot change in Git, such as those that
//! Terraform creates.

use std::collections::BTreeSet;

use leeward_core::discovery::UnmanagedCluster;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::config::Config;
use leeward_core::model::finding::ids;
use leeward_core::plan::selection::list_unmanaged;
use leeward_core::suggestion::{ArgumentValue, Flag, Hint, SuggestedCommand};

use crate::workflow::recovery::base::PlanContext;

const WITHOUT_CONTEXT: &str =
    "Without a context, see docs/reference/repositories.md#fail-over-by-hand";
const WITHOUT_CONFIG: &str = "A new leeward.yaml starts with `version: 1`, and has to be committed";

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

    let hint = manual_change_advice(state, &clusters);
    Some(refused(describe_unmanaged(state, &clusters)).hint(hint))
}

/// Says which clusters leeward cannot change, and what is missing in order to change them.
fn describe_unmanaged(state: &PlanContext, clusters: &[&UnmanagedCluster]) -> String {
    let mut findings = state.findings.iter();
    let uncommitted = findings.find(|finding| finding.id == ids::CONFIG_UNCOMMITTED);
    let needs_manual_plan = clusters.iter().any(|cluster| cluster.needs_manual_plan());

    let reason = uncommitted.map_or_default(|finding| format!("{}; ", finding.message));
    let names = list_unmanaged(clusters);
    // If a cluster needs a manual plan, the hint holds that command, so the advice goes into the
    // message instead.
    let advice = needs_manual_plan.then(|| format!(": {}", list_advice(clusters)));
    let advice = advice.unwrap_or_default();

    let mut sentences = vec![format!("{reason}leeward cannot change {names}{advice}")];
    if needs_manual_plan && state.request.access.is_none() {
        sentences.push(WITHOUT_CONTEXT.to_owned());
    }
    if uncommitted.is_none() && state.config == Config::default() {
        sentences.push(WITHOUT_CONFIG.to_owned());
    }
    sentences.join(". ")
}

/// Explains a `failure` to select clusters with what leeward has not read or cannot change, because
/// the user may mean a cluster from there.
pub(crate) fn mention_unmanaged(state: &PlanContext, failure: Failure) -> Failure {
    let unread = unreadable_suffix(state);
    let refusal = refuse_unmanaged(state, |_| true);
    let unmanaged = (refusal.as_ref()).map_or_default(|refusal| format!("; {}", refusal.message));

    let hint = match (failure.hint, refusal) {
        (Some(flags @ Hint::Flags(_)), _) => Some(flags),
        _ if !unread.is_empty() => Some(live_plan_command(state).into()),
        // The advice of `failure` would concern only the clusters that leeward can change.
        (Some(Hint::Advice(_)) | None, Some(refusal)) => refusal.hint,
        (hint, _) => hint,
    };
    Failure {
        message: format!("{}{unread}{unmanaged}", failure.message),
        hint,
        ..failure
    }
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
