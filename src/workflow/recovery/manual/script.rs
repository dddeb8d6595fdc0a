//! The script of `plan --direct` for a change by hand. leeward does not know how to suspend the tool
//! that owns such a cluster, so the script only patches it.

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::direct_script::{
    EXIT_STATUS, ScriptBlock, patch_without_ownership, render_blocks,
};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::object::{ObjectId, PXC_GROUP, PXC_KIND};
use leeward_core::model::observed::Meta;
use leeward_core::plan::Plan;
use leeward_core::render::manual::{has_secret_in_patch, render_live_patch};
use leeward_core::report::ManualChange;
use leeward_core::suggestion::{Flag, Hint};
use serde_json::Value;

use super::clusters::ManualClusters;
use super::create_redactor;
use crate::workflow::recovery::direct::to_kubectl;

/// Ends the text that the script prints.
const DELIMITER: &str = "LEEWARD_NEXT_STEPS";

/// Returns the lines of the script. `changes` are in the order of `plan`.
pub(super) fn render(
    plan: &Plan,
    clusters: &ManualClusters,
    changes: &[ManualChange],
    access: &KubeOptions,
) -> Result<Vec<String>, Failure> {
    let kubectl = to_kubectl(access);

    let mut blocks = Vec::new();
    for plan in &plan.clusters {
        let id = &plan.cluster.id;
        let name = id.namespaced_name();
        let live = &clusters[id];
        let settings = live.records.settings_after(plan);
        let operations = render_live_patch(&live.object, &settings);
        if operations.is_empty() {
            continue;
        }

        let patch = Value::from(operations);
        if create_redactor(plan).redact_json(&patch) != patch
            || has_secret_in_patch(&live.object, &settings)
        {
            let message = format!(
                "a value of the change of `{name}` may be a secret, which leeward does not print"
            );
            return Err(refused(message).hint(Hint::omit(Flag::DIRECT)));
        }

        let namespace = id.namespace.as_deref().unwrap_or_default();
        let object = ObjectId::namespaced(PXC_GROUP, "v1", PXC_KIND, namespace, &id.name);
        let patch = patch.to_string();
        let mut block = ScriptBlock {
            notes: vec![format!(
                "{name}: patch the cluster if it has the old values."
            )],
            commands: patch_without_ownership(kubectl, &object, &patch)?.into(),
            cluster: name,
            ..ScriptBlock::default()
        };
        let meta = Meta::from_object(&live.object);
        block.check_patch(kubectl, &object, Some(&meta), &patch)?;
        blocks.push(block);
    }
    if blocks.is_empty() {
        return Err(
            refused("the live cluster already has this change").hint(Hint::omit(Flag::DIRECT))
        );
    }

    let mut lines = render_blocks(&blocks);
    // Print the instructions from a here-document. If they were shell comments, an interactive zsh
    // would run them as commands.
    lines.extend([String::new(), format!("cat <<'{DELIMITER}'")]);
    for change in changes {
        let mut text = vec![change.instruction()];
        text.extend(change.yaml.lines().map(str::to_owned));
        for step in &change.steps {
            text.push(step.text.clone());
            text.extend(step.command.iter().map(|command| format!("  {command}")));
        }
        lines.extend(text.iter().map(|line| line.replace(char::is_control, " ")));
    }
    lines.extend([DELIMITER, "", EXIT_STATUS].map(str::to_owned));
    Ok(lines)
}
