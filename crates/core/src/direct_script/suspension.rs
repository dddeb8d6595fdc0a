//! Decides which controllers to suspend for a cluster, on which API server and in which order.
//!
//! Flux or Argo CD would revert a `kubectl patch` of the cluster. So the script first suspends each
//! reconciler (Kustomization or Application) that deploys the cluster's folder, the root. An
//! installation is one such object together with the site (API server) that it deploys to.

use std::collections::{BTreeSet, HashSet, VecDeque};

use serde_json::{Value, json};

use super::kubectl::Kubectl;
use super::parents::Parents;
use super::reconciler::{Reconciler, source_paths};
use super::script::ScriptBlock;
use crate::discovery::{Installation, Inventory, Root};
use crate::failure::{Failure, refused};
use crate::model::argo::SKIP_RECONCILE;
use crate::model::flux::{FLUX_FIELD_MANAGER, FLUX_RECONCILE};
use crate::model::object::ObjectId;
use crate::suggestion::{Flag, Hint, placeholder};

/// Writes the commands that keep controllers from reverting a patch.
pub struct Suspender<'a> {
    pub parents: Parents<'a>,
    pub inventory: &'a Inventory,
    /// The context of controllers that deploy to another API server.
    pub controller_context: Option<&'a str>,
    /// Whether any manifest in the repository mentions an `ApplicationSet`.
    pub has_application_set: bool,
}

/// A reconciler to suspend.
pub(super) struct Suspension<'a> {
    pub(crate) reconciler: Reconciler<'a>,
    /// Whether it is on another API server than the database.
    pub(crate) is_remote: bool,
}

impl<'a> Suspender<'a> {
    /// Adds the checks and suspensions that have to succeed before `cluster` is patched.
    pub(super) fn add_commands(
        &self,
        block: &mut ScriptBlock,
        root: &Root,
        cluster: &ObjectId,
        cluster_kubectl: Kubectl<'_>,
    ) -> Result<(), Failure> {
        let installations = self.inventory.installations(&root.path);
        check_single_site(root, &Vec::from_iter(installations))?;

        // An `ApplicationSet` would undo the suspension of an Application that it generates.
        let has_generated = installations
            .iter()
            .any(|installation| installation.is_generated);
        if installations.is_empty() || has_generated {
            return self.add_for_unknown_controller(block, cluster, cluster_kubectl);
        }

        // Stop before anything is suspended if the cluster is not on this API server.
        block
            .checks
            .push(cluster_kubectl.command("get", cluster, &["-o", "name"])?);
        let suspensions = self.find_suspensions(installations.iter(), false)?;
        self.add_suspensions(block, suspensions, cluster_kubectl)
    }

    /// Adds the commands for `suspensions`, which lists children before their parents.
    pub(super) fn add_suspensions(
        &self,
        block: &mut ScriptBlock,
        suspensions: Vec<Suspension<'_>>,
        cluster_kubectl: Kubectl<'_>,
    ) -> Result<(), Failure> {
        let mut suspend_commands = Vec::new();

        for Suspension {
            reconciler,
            is_remote,
        } in suspensions
        {
            let id = &reconciler.object.id;
            let kubectl = self.kubectl_for(id, is_remote, cluster_kubectl)?;
            add_source_checks(block, &reconciler, kubectl)?;
            suspend_commands.push(merge_patch(kubectl, id, &reconciler.suspend_patch())?);
            block
                .resume
                .push(merge_patch(kubectl, id, &reconciler.resume_patch())?);

            if let Some(source) = reconciler.flux_source() {
                block
                    .show_revision
                    .push(kubectl.command("get", &source, &[])?);
            }
        }

        // Suspend parents first, so that they cannot resume their children.
        block.commands.extend(suspend_commands.into_iter().rev());
        Ok(())
    }

    /// Returns the reconcilers of `installations`, followed by the ancestors that would undo their
    /// suspension.
    pub(super) fn find_suspensions(
        &self,
        installations: impl Iterator<Item = &'a Installation>,
        is_child_remote: bool,
    ) -> Result<Vec<Suspension<'a>>, Failure> {
        // Each entry also says whether its child is on another API server than the database.
        let mut pending: VecDeque<_> = installations
            .map(|installation| (installation, is_child_remote))
            .collect();
        let mut visited = HashSet::new();
        let mut suspensions = Vec::new();

        while let Some((installation, is_child_remote)) = pending.pop_front() {
            let owner = &installation.owner;
            // The script has contexts for only two API servers: the database's and the
            // controller's.
            let is_on_third_server = is_child_remote && owner.deploys_remotely();
            if installation.is_generated || is_on_third_server {
                let message = format!(
                    "`{}` would undo the suspension, and the script cannot suspend it",
                    owner.display_name
                );
                return Err(refused(message).hint(Hint::omit(Flag::DIRECT)));
            }

            let reconciler = self.parents.resolve(installation);
            let is_remote = is_child_remote || owner.deploys_remotely();

            let is_new = visited.insert((reconciler.object.id.clone(), is_remote));
            if is_new {
                pending.extend(
                    reconciler
                        .overriding_parent()
                        .map(|parent| (parent, is_remote)),
                );
                suspensions.push(Suspension {
                    reconciler,
                    is_remote,
                });
            }
        }

        Ok(suspensions)
    }

    /// Returns the flags for the API server of the reconciler `id`.
    pub(super) fn kubectl_for<'k>(
        &'k self,
        id: &ObjectId,
        is_remote: bool,
        cluster_kubectl: Kubectl<'k>,
    ) -> Result<Kubectl<'k>, Failure> {
        if !is_remote {
            return Ok(cluster_kubectl);
        }

        let context = self.controller_context.ok_or_else(|| {
            let message = format!(
                "`{id}` is on another API server than the database, and its context is not known"
            );
            refused(message).hint(Hint::flag(Flag::CONTROLLER_CONTEXT, placeholder("NAME")))
        })?;
        Ok(Kubectl {
            context: Some(context),
            ..cluster_kubectl
        })
    }

    /// Protects the cluster object itself from Flux. Argo CD has no such switch, so the user has to
    /// suspend it.
    fn add_for_unknown_controller(
        &self,
        block: &mut ScriptBlock,
        cluster: &ObjectId,
        cluster_kubectl: Kubectl<'_>,
    ) -> Result<(), Failure> {
        block.notes.extend([
            "Git does not say which controller applies this cluster. The annotation below stops only Flux.".to_owned(),
            format!("Suspend any other controller first. For Argo CD, set {SKIP_RECONCILE}=true"),
            "as an annotation of the Application, and remove it after the merge.".to_owned(),
        ]);

        if self.has_application_set {
            require_confirmation(block);
        } else {
            block.commands.push(REMINDER.to_owned());
        }

        let annotate = |value: Value| json!({"metadata": {"annotations": {FLUX_RECONCILE: value}}});
        block.commands.push(merge_patch(
            cluster_kubectl,
            cluster,
            &annotate("disabled".into()),
        )?);
        block.resume.push(merge_patch(
            cluster_kubectl,
            cluster,
            &annotate(Value::Null),
        )?);
        Ok(())
    }
}

/// Checks that a reconciler deploys the expected folder, because two sites often use the same names.
pub(super) fn add_source_checks(
    block: &mut ScriptBlock,
    reconciler: &Reconciler<'_>,
    kubectl: Kubectl<'_>,
) -> Result<(), Failure> {
    for source in source_paths(&reconciler.object.value) {
        // `kubectl wait` cannot compare with an empty value, or with one that contains `=`.
        if source.path.is_empty() || source.path.contains('=') {
            continue;
        }

        // With `--timeout=0`, `kubectl wait` is an assertion.
        let condition = format!("--for=jsonpath={}={}", source.field, source.path);
        let check = kubectl.command("wait", &reconciler.object.id, &[&condition, "--timeout=0"])?;
        if !block.checks.contains(&check) {
            block.checks.push(check);
        }
    }
    Ok(())
}

/// Stops the script until the user has suspended an Application that an `ApplicationSet` may control.
pub(super) fn require_confirmation(block: &mut ScriptBlock) {
    block.notes.extend([
        "An ApplicationSet removes that annotation unless its spec.preservedFields.annotations lists it."
            .to_owned(),
        "Add it there first, and suspend the controller that deploys the ApplicationSet.".to_owned(),
        "Then confirm with: export CONTROLLER_SUSPENDED=yes".to_owned(),
    ]);
    block.checks.push(CONFIRMATION.to_owned());
}

/// Refuses a root that is deployed to several sites.
pub(super) fn check_single_site(
    root: &Root,
    installations: &[&Installation],
) -> Result<(), Failure> {
    let sites: BTreeSet<_> = installations
        .iter()
        .map(|installation| &installation.site)
        .collect();
    // A template, such as an `ApplicationSet`, can deploy to any number of sites.
    let has_template = installations
        .iter()
        .any(|installation| installation.is_template);
    if sites.len() > 1 || has_template {
        let message = format!(
            "`{}` is deployed to several sites, and the script would change only one",
            root.path
        );
        return Err(refused(message).hint(Hint::omit(Flag::DIRECT)));
    }

    Ok(())
}

/// A shell command that fails unless the user has set `CONTROLLER_SUSPENDED=yes`.
const CONFIRMATION: &str = concat!(
    r#"{ test "${CONTROLLER_SUSPENDED-}" = yes || "#,
    "{ echo 'Suspend the Application first: see the comments in this script.' >&2; false; }; }",
);
const REMINDER: &str =
    "echo 'Unknown controller: unless it is Flux, it can revert this change.' >&2";

pub(super) fn merge_patch(
    kubectl: Kubectl<'_>,
    id: &ObjectId,
    patch: &Value,
) -> Result<String, Failure> {
    kubectl.command(
        "patch",
        id,
        &[
            FLUX_FIELD_MANAGER,
            "--type",
            "merge",
            "-p",
            &patch.to_string(),
        ],
    )
}
