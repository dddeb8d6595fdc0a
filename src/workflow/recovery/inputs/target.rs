//! Resolves the target, the new destination of backups, into the storage settings for one cluster.
//!
//! The target has to suit the action: a failover or a move needs S3, and a buffer needs volumes.

use anyhow::Context as _;
use leeward_core::failure::{Failure, refused, usage};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::incident::{Action, FoundIncident, Incident, Stage};
use leeward_core::model::target::Target;
use leeward_core::model::target_entry::{TargetEntry, TargetSyntax, TargetType};
use leeward_core::plan::selection::ChosenAction;
use leeward_core::plan::target_from_patch;
use leeward_core::render::json_patch;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use serde_json::Value;

use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::selection::incident::ResolvedIncident;

/// Returns the target of a cluster, or `None` if the stage needs none.
///
/// The sources are, in order: the request, `leeward.yaml`, the merged patch, and the cluster's
/// existing storages. `has_name_clash` means that the same folder deploys a cluster of this name
/// to another namespace.
pub(super) fn resolve_target(
    state: &PlanContext,
    this_incident: &ResolvedIncident,
    cluster: &Cluster,
    has_name_clash: bool,
) -> anyhow::Result<Option<Target>> {
    // Only the first stage chooses a destination.
    if this_incident.stage != Stage::Protect {
        return Ok(None);
    }
    let Some(target) = find_target(state, this_incident, cluster, has_name_clash)? else {
        return Ok(None);
    };

    let chosen = ChosenAction {
        action: this_incident.action,
        is_implied: state.request.incident.action.is_none(),
    };
    if !chosen.can_use(&target, &cluster.backup) {
        return Err(unsuitable_target_error(state, this_incident, &target).into());
    }
    Ok((!this_incident.action.is_in_place()).then_some(target))
}

/// Returns the target that the request names or implies.
fn find_target(
    state: &PlanContext,
    this_incident: &ResolvedIncident,
    cluster: &Cluster,
    has_name_clash: bool,
) -> anyhow::Result<Option<Target>> {
    // A rotation or a repair keeps the current destination, so it needs no definition of a name.
    if this_incident.action.is_in_place() {
        let named = state.request.target.name.clone().map(Target::Listed);
        return Ok(state.request.target.inline.clone().or(named));
    }

    let find_configured = |name: &str| state.config.target(&cluster.id, name);
    // An inline target is one that flags such as `--endpoint` or `--size` define.
    if let Some(inline) = &state.request.target.inline {
        let configured = state
            .request
            .target
            .name
            .as_deref()
            .and_then(find_configured);

        if matches!(inline, Target::Filesystem(_))
            && configured.is_some_and(|entry| entry.r#type == TargetType::S3)
        {
            return Err(
                usage("`--size` is for volumes, but `--to` names an S3 target")
                    .hint(Hint::omit(Flag::SIZE))
                    .into(),
            );
        }

        return Ok(Some(keep_buffer_name(state, this_incident, inline.clone())));
    }

    if state.request.target.credentials_secret.is_some() {
        return Err(
            usage("`--credentials-secret` needs `--endpoint`, or a rotation")
                .hint(Hint::flag(Flag::ACTION, "rotate"))
                .into(),
        );
    }

    let name = state
        .target
        .as_deref()
        .context("failed to determine the target")?;
    let definition = find_configured(name)
        .cloned()
        .or_else(|| read_target_from_overlay(state, this_incident, cluster, has_name_clash, name));
    Ok(Some(match definition {
        Some(definition) => definition.to_target(name, TargetSyntax::Fields)?,
        // The name should then be one of the cluster's existing storages.
        None => Target::Listed(name.to_owned()),
    }))
}

/// Suggests a new incident if the action comes from the open one, and otherwise dropping a flag.
fn unsuitable_target_error(
    state: &PlanContext,
    this_incident: &ResolvedIncident,
    target: &Target,
) -> Failure {
    let name = target.name();
    let is_configured =
        state.request.target.inline.is_none() && !matches!(target, Target::Listed(_));
    if is_configured && this_incident.action == Action::Move {
        return usage(format!(
            "target `{name}` is for volumes, but a move needs S3"
        ))
        .hint(Hint::flag(Flag::TO, placeholder("S3TARGET")));
    }

    // Scripts may rely on the exit code of a usage error for a target from `leeward.yaml`.
    let to_failure = |message: String| {
        if is_configured {
            usage(message)
        } else {
            refused(message)
        }
    };
    let action = match this_incident.action {
        Action::Rotate => "key rotation",
        action => action.as_str(),
    };

    match find_current_storage(state, this_incident) {
        Some(storage) if state.request.incident.action.is_none() => {
            let id = &this_incident.id;
            let command = (state.request.plan_command(&state.request.repository))
                .without(&[Flag::INCIDENT, Flag::STORAGE])
                .flag(Flag::STORAGE, storage);
            to_failure(format!(
                "incident `{id}` is a {action}, which cannot use target `{name}`"
            ))
            .hint(command)
        }
        _ if !is_configured && matches!(target, Target::Filesystem(_)) => {
            to_failure(format!("a {action} cannot use volumes")).hint(Hint::omit(Flag::SIZE))
        }
        _ => to_failure(format!("target `{name}` cannot be used for a {action}"))
            .hint(Hint::omit(Flag::ACTION)),
    }
}

/// Returns the storage from which a new incident would start: the target of the open incident if
/// backups already go there, and otherwise its original storage.
fn find_current_storage<'a>(
    state: &'a PlanContext,
    this_incident: &'a ResolvedIncident,
) -> Option<&'a String> {
    let is_open_incident = |incident: &&Incident| incident.id == this_incident.id.as_str();

    let merged = state.incidents_in_base().find(is_open_incident);
    if let Some(merged) = merged.filter(|incident| incident.writes_to_target()) {
        return merged.destination.storages.first();
    }
    let open = this_incident.open_incidents.iter().find(is_open_incident)?;
    let requested = state.request.selection.storage.as_ref();
    requested.or(open.affected.storages.first())
}

/// Gives an unnamed volume target the name that it has in the open incident.
fn keep_buffer_name(
    state: &PlanContext,
    this_incident: &ResolvedIncident,
    mut inline: Target,
) -> Target {
    let open_incident = this_incident
        .open_incidents
        .iter()
        .find(|incident| incident.id == this_incident.id.as_str());
    if state.request.target.name.is_none()
        && let Target::Filesystem(buffer) = &mut inline
        && let Some(open_incident) = open_incident
    {
        buffer.name.clone_from(&open_incident.destination.target);
    }
    inline
}

/// Reads a target back from the incident's merged patch (overlay). A target that was defined with
/// flags is stored nowhere else.
fn read_target_from_overlay(
    state: &PlanContext,
    this_incident: &ResolvedIncident,
    cluster: &Cluster,
    has_name_clash: bool,
    target: &str,
) -> Option<TargetEntry> {
    // One of the cluster's own storages needs no definition.
    if cluster.backup.storages.contains_key(target) {
        return None;
    }
    let overlay = state
        .merged_overlay(&this_incident.id, &cluster.id)
        .filter(|overlay| overlay.incident.destination.target == target)?;
    let patch = read_overlay_operations(state, overlay)?.into();

    target_from_patch(
        &patch,
        &overlay.incident,
        cluster.stored_id(),
        has_name_clash,
    )
}

/// Returns what an overlay does to the backup settings, or `None` if its patch is lost or damaged.
pub(super) fn read_overlay_operations(
    state: &PlanContext,
    overlay: &FoundIncident,
) -> Option<Vec<Value>> {
    let path = overlay.folder.join("backup-patch.yaml").ok()?;
    let bytes = state.files.read(path.as_str()).ok()?;
    Some(json_patch::backup_operations(&json_patch::parse(&bytes)?))
}
