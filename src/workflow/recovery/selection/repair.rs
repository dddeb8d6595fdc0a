//! Selects the clusters, the incident and the values of a repair.

use std::collections::BTreeSet;

use leeward_core::failure::{Failure, refused, usage};
use leeward_core::model::backup::Storage;
use leeward_core::model::incident::{Action, Incident, Stage};
use leeward_core::model::location::canonical_endpoint;
use leeward_core::model::repair::RepairSettings;
use leeward_core::model::server_id::ServerId;
use leeward_core::model::setting::Setting;
use leeward_core::plan::{depends_on_bucket, would_change};
use leeward_core::suggestion::{Arguments, Flag, Hint};

use super::selected::{ClusterSelection, SelectedCluster};
use crate::workflow::recovery::base::PlanContext;

/// Leaves out the clusters that a repair does not concern, unless the user named them: those that
/// have the values already, and on Amazon S3 those with another bucket.
pub(crate) fn narrow_to_repairable(
    state: &PlanContext,
    mut selection: ClusterSelection,
) -> Result<ClusterSelection, Failure> {
    let request = state.request;
    let settings = &request.repair.settings;
    if settings.is_empty() || !request.selection.clusters.is_empty() {
        return Ok(selection);
    }

    let needs_repair = |selected: &SelectedCluster| {
        let Some(cluster) = state.cluster(&selected.id) else {
            return true;
        };
        let spec = &cluster.backup;
        let overlays = state.incidents_of(&selected.id);
        let is_open_repair = |incident: &Incident| {
            !incident.settings_in_use().is_empty()
                && incident.affected.storages.contains(&selected.storage)
        };
        let is_paused = || overlays.iter().any(|open| open.incident.pitr.was_enabled);
        let is_in_use = cluster
            .storage_server(&selected.storage)
            .is_some_and(|server| cluster.writes_to(&server));
        let lacks_collector = settings.are_all_of_collector() && !spec.pitr.enabled && !is_paused();

        overlays.iter().any(|open| is_open_repair(&open.incident))
            || (is_in_use && !lacks_collector && would_change(settings, spec, &selected.storage))
    };

    // If no cluster needs the repair, the planner says so for each.
    if selection.selected.iter().any(needs_repair) {
        leave_out(&mut selection, |selected| !needs_repair(selected));
    }
    // Choose a bucket only if the failed storage is known. Otherwise the user is asked for the
    // storage first.
    if selection.question.is_none()
        && let Some(bucket) = choose_bucket(state, &selection.selected)?
    {
        leave_out(&mut selection, |selected| {
            storage_of(state, selected).and_then(Storage::bucket) != Some(bucket)
        });
    }
    Ok(selection)
}

fn leave_out(selection: &mut ClusterSelection, filter: impl Fn(&SelectedCluster) -> bool) {
    let removed = selection
        .selected
        .extract_if(.., |selected| filter(selected));
    selection
        .left_out
        .extend(removed.map(|selected| selected.id));
}

fn storage_of<'a>(state: &'a PlanContext, selected: &SelectedCluster) -> Option<&'a Storage> {
    let cluster = state.cluster(&selected.id)?;
    cluster.backup.storages.get(&selected.storage)
}

/// Returns the bucket to repair if the clusters have several, and the new value can be right for
/// only one of them.
fn choose_bucket<'a>(
    state: &'a PlanContext,
    selected: &[SelectedCluster],
) -> Result<Option<&'a str>, Failure> {
    let settings = &state.request.repair.settings;
    let bucket_of = |selected: &SelectedCluster| {
        let storage = storage_of(state, selected)?;
        let mut fields = settings.iter().map(|(field, _)| field);
        (storage.bucket()).filter(|_| fields.any(|field| depends_on_bucket(field, storage)))
    };
    let buckets: BTreeSet<&str> = selected.iter().filter_map(bucket_of).collect();
    if buckets.len() < 2 {
        return Ok(None);
    }

    let diagnosis = state.request.diagnosis.as_ref();
    let diagnosed: BTreeSet<&str> = selected
        .iter()
        .filter(|selected| diagnosis.is_some_and(|diagnosis| diagnosis.is_about(&selected.id)))
        .filter_map(bucket_of)
        .collect();
    if diagnosed.len() == 1 {
        return Ok(diagnosed.first().copied());
    }

    let message = format!(
        "the buckets `{}` on Amazon S3 can be in different regions: name the clusters to repair",
        Vec::from_iter(buckets).join("`, `")
    );
    Err(refused(message).hint(Hint::flag(Flag::CLUSTER, &selected[0].id)))
}

/// Returns the newest of the `candidates` that is a repair of this server and can still change.
///
/// `servers` are those of the storage in the base, which a merged repair may have changed.
pub(super) fn find_open_repair<'a>(
    state: &PlanContext,
    candidates: impl Iterator<Item = &'a Incident>,
    selected: &[SelectedCluster],
    servers: &BTreeSet<ServerId>,
) -> Option<&'a Incident> {
    let is_same_server = |incident: &&Incident| {
        let is_selected = |selected: &SelectedCluster| incident.cluster.matches_id(&selected.id);
        let settings = RepairSettings::from_recorded(&incident.settings);
        let new_endpoint = settings.get(Setting::Endpoint).map(canonical_endpoint);

        let has_failed =
            |endpoint: &String| servers.contains(&state.incident_server_at(incident, endpoint));

        has_failed(&incident.affected.endpoint)
            || new_endpoint.iter().any(has_failed)
            || selected.iter().any(is_selected)
    };
    let is_superseded = |incident: &&Incident| {
        let mut merged = state.incidents_in_base();
        merged.any(|later| later.supersedes(incident))
    };

    candidates
        .filter(|incident| incident.action == Action::Repair)
        .filter(is_same_server)
        .filter(|incident| !is_superseded(incident))
        .max_by(|a, b| a.opened_at.cmp(&b.opened_at))
}

/// Returns the values for stage protect of a repair: those of the request, else those that the
/// `continued` incident has proposed. The planner adds the values that are merged already.
pub(super) fn resolve_settings(
    state: &PlanContext,
    action: Action,
    continued: Option<&Incident>,
    selected: &[SelectedCluster],
) -> Result<RepairSettings, Failure> {
    let request = state.request;
    if action != Action::Repair || request.incident.stage != Stage::Protect {
        return Ok(RepairSettings::default());
    }
    if !request.repair.settings.is_empty() {
        if request.repair.diagnosed == Some(Setting::Endpoint) {
            refuse_plain_http(state, &request.repair.settings, selected)?;
        }
        return Ok(request.repair.settings.clone());
    }

    let Some(continued) = continued else {
        return Err(missing_value_error());
    };
    let is_merged = |selected: &SelectedCluster| {
        let mut overlays = state.incidents_of(&selected.id).into_iter();
        overlays.any(|overlay| overlay.incident.id == continued.id)
    };
    if selected.iter().all(is_merged) {
        return Ok(RepairSettings::default());
    }

    // These values come from a branch, which anyone may push. So refuse those that weaken TLS,
    // unless the user types them again.
    let settings = RepairSettings::from_recorded(&continued.settings);
    if settings.get(Setting::VerifyTls) == Some("false") {
        let message = format!(
            "incident `{}` turns off the verification of certificates, which has to be typed",
            continued.id
        );
        return Err(refused(message).hint(typed_again(&settings)));
    }
    refuse_plain_http(state, &settings, selected)?;
    Ok(settings)
}

/// Refuses an endpoint that the user did not type, if it replaces https by plain http.
fn refuse_plain_http(
    state: &PlanContext,
    settings: &RepairSettings,
    selected: &[SelectedCluster],
) -> Result<(), Failure> {
    let mut storages = selected
        .iter()
        .filter_map(|selected| storage_of(state, selected));
    match settings.get(Setting::Endpoint) {
        Some(url) if url.starts_with("http:") && storages.any(|old| !old.uses_plain_http()) => {
            let message = format!("`{url}` turns TLS off, which has to be typed");
            Err(refused(message).hint(typed_again(settings)))
        }
        _ => Ok(()),
    }
}

fn typed_again(settings: &RepairSettings) -> Arguments {
    Arguments::new()
        .flag(Flag::ACTION, Action::Repair.as_str())
        .append(&settings.to_flags())
}

/// Returns the error for a repair without a new value, which lists the flag of every setting.
fn missing_value_error() -> Failure {
    let settings = Setting::in_flag_order();
    let mut flags: Vec<&str> = settings.iter().map(|setting| setting.flag().0).collect();
    let last = flags.pop().unwrap_or_default();
    let message = format!("a repair needs a new value: {} or {last}", flags.join(", "));
    usage(message).hint(Setting::Region.flag_hint())
}
