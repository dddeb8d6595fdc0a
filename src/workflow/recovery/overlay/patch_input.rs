//! Finds the "patch input": the form that a cluster has when kustomize applies a patch to it.
//!
//! Name prefixes, namespaces and Flux variables are applied later, so a patch cannot be written
//! from the final build.

use std::collections::BTreeSet;

use anyhow::Context as _;
use leeward_adapters::builder::Extent;
use leeward_core::discovery::BuildSettings;
use leeward_core::discovery::kustomization::Kustomization;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::object::Object;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::{BackupChange, ClusterPlan};
use leeward_core::render::overlay::{ActivationMethod, lenient_patch_target, patch_target};
use leeward_core::render::variables::Variables;
use leeward_core::render::yaml_edit::PatchTarget;
use serde_json::Value;

use super::editor::RootEditor;
use super::removal::OverlayHost;
use crate::state::changes::{FileChanges, read_with_changes};

/// The objects of a root as they are when a patch is applied.
pub(crate) struct PatchInputs(Vec<Candidate>);

/// An object, with the identity that the rest of the build is expected to give it.
struct Candidate {
    object: Object,
    final_name: String,
    /// `None` if the namespace is set later, so that it cannot tell candidates apart.
    final_namespace: Option<String>,
}

impl RootEditor<'_> {
    /// Returns the target of a new patch. It requires the namespace only if that tells clusters of
    /// the root apart.
    pub(crate) fn choose_target(&self, patch_input: &Cluster) -> PatchTarget {
        let object = &patch_input.backup_source.object;
        let ids = self
            .root
            .in_base
            .built
            .objects
            .iter()
            .map(|built| &built.object.id);

        // kustomize also matches the name that an object had before it got a prefix, a suffix or
        // the value of a variable.
        let may_match = |name: &str| name.contains(&object.name) || object.name.contains('$');
        let namespaces: BTreeSet<_> = ids
            .filter(|id| id.kind == object.kind && may_match(&id.name))
            .map(|id| &id.namespace)
            .collect();
        if namespaces.len() > 1 {
            patch_target(object)
        } else {
            lenient_patch_target(object)
        }
    }

    /// Returns the changes of a plan with Flux variables (`${...}`) put back in place of their
    /// values. `spec` is the backup spec before substitution, which the changes will be applied to.
    pub(crate) fn restore_variables(
        &self,
        plan: &ClusterPlan,
        spec: &Value,
    ) -> anyhow::Result<Vec<BackupChange>> {
        let incident = plan.incident.as_ref().context("the plan was refused")?;
        let substitution = self
            .root
            .in_base
            .root
            .owners()
            .find_map(|owner| owner.substitution.as_ref());
        Ok(Variables { spec, substitution }
            .restore(&plan.changes_with_location_variables(), incident))
    }

    /// Builds the cluster as it is when `method` applies the patch. Refuses a cluster that
    /// cannot be identified.
    pub(crate) fn build_patch_input(
        &self,
        method: ActivationMethod,
        cluster: &Cluster,
        changes: &FileChanges,
    ) -> anyhow::Result<Cluster> {
        self.find_patch_input(&self.build_patch_inputs(method, changes)?, cluster)
    }

    /// Builds the objects of the root as they are when `method` applies a patch.
    pub(crate) fn build_patch_inputs(
        &self,
        method: ActivationMethod,
        changes: &FileChanges,
    ) -> anyhow::Result<PatchInputs> {
        let extent = match method {
            ActivationMethod::Component => Extent::Accumulated,
            ActivationMethod::Append => Extent::Patched,
        };
        let partial_build = self.build(changes, extent)?;

        let root = &self.root.in_base.root;
        let kustomization = match &self.root.host {
            OverlayHost::Kustomization(file) => Some(Kustomization::parse(
                file,
                &read_with_changes(self.files, file, changes)?,
            )?),
            OverlayHost::Values(_) => None,
        };
        let read_field = |name: &str| {
            let value = kustomization.as_ref().and_then(|parsed| parsed.field(name));
            value.and_then(Value::as_str).unwrap_or_default()
        };
        let settings = BuildSettings::of_root(self.files, root)?;
        // The owner's `namePrefix` and `nameSuffix` replace those of the kustomization that it
        // deploys directly. If the root is nested in that kustomization, they are added to the
        // root's own.
        let affixes = |name: &str| match settings.text(name) {
            Some(added) if settings.is_nested(&root.path) => (added, read_field(name)),
            Some(added) => (added, ""),
            None => ("", read_field(name)),
        };
        let (owner_prefix, own_prefix) = affixes("namePrefix");
        let (owner_suffix, own_suffix) = affixes("nameSuffix");
        let prefix = format!("{owner_prefix}{own_prefix}");
        let suffix = format!("{own_suffix}{owner_suffix}");
        let keeps_namespace =
            read_field("namespace").is_empty() && settings.text("namespace").is_none();

        let substitution = root.owners().find_map(|owner| owner.substitution.as_ref());
        let substitute = |value: &str| {
            substitution.map_or_else(
                || value.to_owned(),
                |substitution| substitution.apply_to_str(value),
            )
        };
        let candidates = partial_build.objects.into_iter().map(|built| {
            let id = &built.object.id;
            Candidate {
                final_name: substitute(&format!("{prefix}{}{suffix}", id.name)),
                final_namespace: id
                    .namespace
                    .as_deref()
                    .filter(|_| keeps_namespace)
                    .map(substitute),
                object: built.object,
            }
        });
        Ok(PatchInputs(candidates.collect()))
    }

    /// Returns the input that becomes the backup source of `cluster`. Refuses a cluster that
    /// cannot be identified.
    pub(crate) fn find_patch_input(
        &self,
        inputs: &PatchInputs,
        cluster: &Cluster,
    ) -> anyhow::Result<Cluster> {
        let id = &cluster.backup_source.object;
        let is_values_file = matches!(self.root.host, OverlayHost::Values(_));
        let mut matching: Vec<&Candidate> = inputs
            .0
            .iter()
            .filter(|Candidate { object, .. }| {
                object.id.group == id.group && object.id.kind == id.kind
            })
            .filter(|candidate| !is_values_file || candidate.object.id == *id)
            .collect();
        if matching.len() > 1 {
            matching.retain(|candidate| {
                candidate.final_name == id.name
                    && (candidate.final_namespace.is_none()
                        || candidate.final_namespace == id.namespace)
            });
        }

        match matching[..] {
            [only] => Ok(self.read_patch_input(cluster, &only.object)?),
            _ => Err(refused(format!(
                "cannot tell which cluster of `{}` becomes `{}` before its transformers run",
                cluster.id.root, cluster.id.name
            ))
            .into()),
        }
    }

    /// Reads `cluster` from `source`, an earlier form of its backup source.
    fn read_patch_input(&self, cluster: &Cluster, source: &Object) -> Result<Cluster, Failure> {
        let root = &self.root.in_base.root;
        let location = cluster.backup_source.location();

        match root
            .releases
            .iter()
            .find(|release| Some(&release.location) == location)
        {
            Some(release) => {
                Cluster::from_partial_release(&root.path, release.clone(), source, None)
            }
            None => read_unsubstituted(&root.path, source),
        }
    }
}

/// Reads a cluster whose Flux variables are not substituted yet, so that `pitr.enabled` may still
/// be a string.
fn read_unsubstituted(root: &RepoPath, object: &Object) -> Result<Cluster, Failure> {
    // The parser expects a boolean there. Take the string out, and put it back after parsing.
    let mut object = object.clone();
    let variable = object
        .value
        .pointer_mut("/spec/backup/pitr/enabled")
        .filter(|value| value.is_string())
        .map(Value::take);

    let mut cluster = Cluster::from_partial_object(root, &object, None)?;
    if let Some(variable) = variable {
        cluster.backup.value["pitr"]["enabled"] = variable;
    }
    Ok(cluster)
}
