//! The script of `plan --direct`, which makes a change with `kubectl` while the forge (such as
//! GitHub) or the controller (Flux or Argo CD) is down.
//!
//! leeward only prints the script. It is safe to run as a whole: the steps that belong after the
//! merge are comments.

mod contexts;
pub(super) mod kubectl;
pub(super) mod ownership;
mod parents;
mod reconciler;
mod release;
mod release_suspension;
pub(super) mod script;
mod suspension;

use std::collections::BTreeMap;

use anyhow::Context as _;
use serde_json::json;

use super::Recovery;
use crate::discovery::{self, Root};
use crate::failure::{Failure, refused};
use crate::kubernetes::KubeOptions;
use crate::model::cluster::Cluster;
use crate::model::incident::Stage;
use crate::model::yaml;
use crate::plan::ClusterPlan;
use crate::redact::{Redactor, secret_values};
use crate::render::patch::render_backup_patch;
use crate::state::deployment::read_clusters;
use crate::state::sites::access_for;
use crate::suggestion::{Flag, Hint, SuggestedCommand, placeholder};
use contexts::check_context;
use kubectl::Kubectl;
use ownership::patch_without_ownership;
use parents::Parents;
use script::{ScriptBlock, render_script};
use suspension::Suspender;

/// The inputs of the script besides the plan.
pub struct DirectOptions<'a> {
    /// The values of `--context` and `--kubeconfig`.
    pub access: KubeOptions,
    /// The context of controllers that deploy to another API server.
    pub controller_context: Option<&'a str>,
    /// The command that brings the same change into Git.
    pub propose: SuggestedCommand,
}

impl Recovery {
    /// Returns the lines of a script that suspends the controllers and changes the clusters as the
    /// plan does.
    ///
    /// # Errors
    /// Refuses if a command could reach the wrong API server or show a secret, and if no cluster
    /// changes.
    pub(crate) fn render_direct_script(
        &self,
        options: &DirectOptions<'_>,
    ) -> anyhow::Result<Vec<String>> {
        self.check_changes_cluster()?;

        let base = &self.deployment;
        let tree = base.tree()?;
        let mut roots = base.deployed_roots()?.to_vec();
        roots.extend(self.roots.iter().map(|(root, _)| root.clone()));

        let inventory = base.inventory_including(&roots)?;
        let fleet = base.fleet_with_config(self.config.clone())?;
        let suspender = Suspender {
            parents: Parents::new(&tree, &roots, &inventory),
            inventory: &inventory,
            controller_context: options.controller_context,
            has_application_set: discovery::any_manifest_contains(
                &tree,
                base.paths()?,
                "ApplicationSet",
            )?,
        };

        // Each cluster as the base branch has it, with its root (the folder that deploys it).
        let mut base_clusters = BTreeMap::new();
        for (root, built) in &self.roots {
            base_clusters.extend(
                read_clusters(root, built)?
                    .into_iter()
                    .map(|cluster| (cluster.id.clone(), (root, cluster))),
            );
        }

        // Only the clusters that the plan changes get an entry, and therefore commands.
        let changed_ids = self
            .plan
            .clusters
            .iter()
            .filter(|plan| !plan.changes_on_merge.is_empty())
            .map(|plan| &plan.cluster.id);
        let access_by_cluster: BTreeMap<_, _> = changed_ids
            .map(|id| (id, access_for(&self.config, id, &options.access)))
            .collect();
        let current_context = options.access.current_context();
        let mut blocks = Vec::new();

        for plan in &self.plan.clusters {
            let id = &plan.cluster.id;
            let Some(access) = access_by_cluster.get(id) else {
                let notes = vec![format!("{id} is left out: Git already has its change.")];
                blocks.push(ScriptBlock {
                    notes,
                    ..ScriptBlock::default()
                });
                continue;
            };

            let (root, current) = base_clusters
                .get(id)
                .with_context(|| format!("`{id}` is not in the base"))?;
            check_context(&fleet, &access_by_cluster, id, root)?;

            // The current context may change before the script, or its later steps, are run.
            let access = KubeOptions {
                context: access.context.clone().or_else(|| current_context.clone()),
                ..access.clone()
            };
            blocks.push(build_block(plan, current, root, &access, &suspender)?);
        }

        Ok(render_script(&blocks, &options.propose.to_string()))
    }

    fn check_changes_cluster(&self) -> Result<(), Failure> {
        let stage = self.plan.stage;
        let changes_no_cluster = self
            .plan
            .clusters
            .iter()
            .all(|plan| plan.changes_on_merge.is_empty());

        if stage == Stage::Cleanup || (stage == Stage::Failback && changes_no_cluster) {
            let message = format!("stage {} changes files, not the cluster", stage.as_str());
            return Err(refused(message).hint("leave out --direct"));
        }

        if changes_no_cluster {
            let message = "the base already has this change: to patch a cluster that lacks it, plan on the commit before the merge";
            return Err(refused(message).hint(Hint::flag(Flag::BASE, placeholder("REV"))));
        }

        Ok(())
    }
}

/// Returns the steps for one cluster. `current` is the cluster as the base has it.
fn build_block(
    plan: &ClusterPlan,
    current: &Cluster,
    root: &Root,
    access: &KubeOptions,
    suspender: &Suspender<'_>,
) -> anyhow::Result<ScriptBlock> {
    let kubectl = Kubectl {
        context: access.context.as_deref(),
        kubeconfig: access.kubeconfig.as_deref(),
    };
    let deployed = release::as_deployed(current)?;
    let mut object = deployed.backup_source.object.clone();
    object.namespace = object.namespace.or_else(|| current.id.namespace.clone());

    let mut block = ScriptBlock {
        cluster: current.id.to_string(),
        ..ScriptBlock::default()
    };
    block.notes.push(format!(
        "{}: stop the controller, then patch the cluster if it has the old values.",
        current.id
    ));

    if kubectl.context.is_none() {
        block.notes.push(
            "These commands use the current context. To name one, plan with --context NAME."
                .to_owned(),
        );
    }

    if object.namespace.is_none() {
        block.notes.push(
            "Git names no namespace for this cluster, so that of the context is used.".to_owned(),
        );
    }

    let source = &current.backup_source;
    let patch = json_patch(plan, current, &deployed)?;
    if let Some(release) = source.release() {
        suspender.add_release_commands(&mut block, root, source, release, &object, kubectl)?;
        (block.commands).extend(patch_without_ownership(kubectl, &object, &patch)?);
    } else {
        suspender.add_commands(&mut block, root, &object, kubectl)?;
        // The default field manager lets Flux take these fields over after the merge.
        let arguments = ["--type", "json", "-p", &patch];
        (block.commands).push(kubectl.command("patch", &object, &arguments)?);
    }
    Ok(block)
}

/// Returns the JSON patch of a cluster, which tests each old value before it replaces it.
fn json_patch(plan: &ClusterPlan, current: &Cluster, deployed: &Cluster) -> anyhow::Result<String> {
    let name = current.id.namespaced_name();
    let incident = plan
        .incident
        .as_ref()
        .ok_or_else(|| refused("the plan was refused"))?;
    if let Some(location) = plan.find_site_dependent_location() {
        let message = format!(
            "the new location `{location}` of `{name}` depends on the site, and kubectl fills in no variables"
        );
        return Err(refused(message).hint("leave out --direct").into());
    }

    let rendered = render_backup_patch(incident, &plan.changes_on_merge, deployed, &name)?;
    let mut steps = yaml::parse_documents(&String::from_utf8_lossy(&rendered))?
        .pop()
        .unwrap_or_else(|| json!([]));
    if let Some(operations) = steps.as_array_mut() {
        release::adjust_pitr(operations, plan, current);
    }
    let text = steps.to_string();

    let redactor = Redactor::new(
        secret_values(&steps)
            .into_iter()
            .chain(secret_values(&plan.desired_spec.value)),
    );
    let contains_secret = redactor.redact(&text) != text;
    if contains_secret {
        let message = format!(
            "a value of the change of `{name}` may be a secret, which leeward does not print"
        );
        return Err(refused(message).hint("leave out --direct").into());
    }

    Ok(text)
}
