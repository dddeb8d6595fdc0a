//! Resolves the target, the new destination of backups, into the storage settings for one cluster.
//!
//! The target has to suit the action: a failover or a move needs S3, and a buffer needs volumes.

use anyhow::Context as _;
use serde_json::Value;

use crate::failure::usage;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, FoundIncident, Incident, Stage};
use crate::model::target::Target;
use crate::model::target_entry::{TargetEntry, TargetSyntax, TargetType};
use crate::plan::target_from_patch;
use crate::render::json_patch;
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};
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
    // Only the first stage chooses a destination, and a rotation or a repair keeps the current one.
    if this_incident.action.is_in_place() || this_incident.stage != Stage::Protect {
        return Ok(None);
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
                    .hint("leave out --size")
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
    let target = match definition {
        Some(definition) => definition.to_target(name, TargetSyntax::Fields)?,
        // The name should then be one of the cluster's existing storages.
        None => Target::Listed(name.to_owned()),
    };

    match (&target, this_incident.action) {
        (Target::Filesystem(_), Action::Move) => Err(usage(format!(
            "target `{name}` is for volumes, but a move needs S3"
        ))
        .hint(Hint::flag(Flag::TO, placeholder("S3TARGET")))
        .into()),
        (Target::S3(_), Action::Buffer) | (Target::Filesystem(_), Action::Failover) => {
            Err(usage(format!(
                "target `{name}` cannot be used for a {}",
                this_incident.action.as_str()
            ))
            .hint(action_mismatch_hint(state, this_incident, name))
            .into())
        }
        _ => Ok(Some(target)),
    }
}

/// Suggests a new incident if the unsuitable action comes from the open one, and otherwise dropping
/// `--action`.
fn action_mismatch_hint(
    state: &PlanContext,
    this_incident: &ResolvedIncident,
    target: &str,
) -> Hint {
    let is_action_inherited = state.request.incident.action.is_none();
    let is_action_source =
        |incident: &&Incident| is_action_inherited && incident.id == this_incident.id.as_str();

    // The new incident starts from where backups go now: the open incident's target if that
    // incident is merged, and otherwise its original storage.
    let storages = if let Some(merged) = state.incidents_in_base().find(is_action_source) {
        Some(&merged.destination.storages)
    } else {
        let proposed = this_incident.open_incidents.iter().find(is_action_source);
        proposed.map(|incident| &incident.affected.storages)
    };

    match storages.and_then(|storages| storages.first()) {
        Some(storage) => SuggestedCommand::leeward(Subcommand::Plan)
            .flag(Flag::STORAGE, storage)
            .flag(Flag::TO, target)
            .into(),
        None => "leave out --action".into(),
    }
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

    target_from_patch(&patch, &overlay.incident, &cluster.id, has_name_clash)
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
