//! The script of `plan --direct`, which makes a change with `kubectl` while the forge (such as
//! GitHub) or the controller (Flux or Argo CD) is down.
//!
//! leeward only prints the script. It is safe to run as a whole: the steps that belong after the
//! merge are comments.

mod block;
mod contexts;
mod kubectl;
mod ownership;
mod parents;
mod reconciler;
mod release;
mod release_suspension;
mod script;
mod suspension;

use std::collections::BTreeMap;

use anyhow::Context as _;

use crate::discovery::Root;
use crate::failure::{Failure, refused};
use crate::fleet::Fleet;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::Stage;
use crate::model::observed::Meta;
use crate::plan::Plan;
use crate::suggestion::{Flag, Hint, SuggestedCommand, placeholder};
use block::build_block;
use contexts::check_context;
pub use kubectl::Kubectl;
pub use ownership::patch_without_ownership;
pub use parents::Parents;
use script::render_script;
pub use script::{EXIT_STATUS, ScriptBlock, render_blocks};
pub use suspension::Suspender;

/// The inputs of the script besides the plan.
pub struct DirectScript<'a> {
    pub fleet: &'a Fleet,
    pub suspender: Suspender<'a>,
    /// Each cluster as the base branch has it, with its root (the folder that deploys it).
    pub base_clusters: BTreeMap<ClusterId, (&'a Root, Cluster)>,
    /// The API server of each cluster that the plan changes. The others get no commands.
    pub patched_clusters: BTreeMap<&'a ClusterId, Kubectl<'a>>,
    /// The metadata of the live clusters that the plan has read.
    pub live_clusters: &'a BTreeMap<ClusterId, Meta>,
    pub current_context: Option<String>,
    /// The command that brings the same change into Git.
    pub propose: &'a SuggestedCommand,
}

impl DirectScript<'_> {
    /// Returns the lines of the script.
    ///
    /// # Errors
    /// Refuses if a command could reach the wrong API server or show a secret.
    pub fn render(&self, plan: &Plan) -> anyhow::Result<Vec<String>> {
        let mut blocks = Vec::new();
        for plan in &plan.clusters {
            let id = &plan.cluster.id;
            let Some(kubectl) = self.patched_clusters.get(id) else {
                blocks.push(ScriptBlock {
                    notes: vec![format!("{id} is left out: Git already has its change.")],
                    ..ScriptBlock::default()
                });
                continue;
            };

            let (root, current) = self
                .base_clusters
                .get(id)
                .with_context(|| format!("`{id}` is not in the base"))?;
            check_context(self.fleet, &self.patched_clusters, id, root)?;

            // Name the current context explicitly, because it may change before the user runs the
            // script or its later steps.
            let kubectl = Kubectl {
                context: kubectl.context.or(self.current_context.as_deref()),
                ..*kubectl
            };
            let live = self.live_clusters.get(id);
            blocks.push(build_block(
                plan,
                current,
                live,
                root,
                kubectl,
                &self.suspender,
            )?);
        }

        Ok(render_script(&blocks, &self.propose.to_string()))
    }
}

/// Refuses a plan that leaves nothing for a script to do.
pub fn check_changes_cluster(plan: &Plan) -> Result<(), Failure> {
    let stage = plan.stage;
    let changes_no_cluster = plan
        .clusters
        .iter()
        .all(|plan| plan.changes_on_merge.is_empty());

    if stage == Stage::Cleanup || (stage == Stage::Failback && changes_no_cluster) {
        let message = format!("stage {} changes files, not the cluster", stage.as_str());
        return Err(refused(message).hint(Hint::omit(Flag::DIRECT)));
    }

    if changes_no_cluster {
        let message = "the base already has this change: to patch a cluster that lacks it, plan on the commit before the merge";
        return Err(refused(message).hint(Hint::flag(Flag::BASE, placeholder("REV"))));
    }

    Ok(())
}
