//! Finds the setting of a Flux Kustomization or an Argo CD Application that undoes an overlay (an
//! incident's patch).
//!
//! The root is built without each setting in turn, so a setting is named only if it really changes
//! the backup settings of a planned cluster.

use leeward_adapters::builder::Extent;
use leeward_core::discovery::{BuildSettings, Owner};
use leeward_core::model::finding::Finding;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::{Plan, refuse_owner_override};
use leeward_kustomize::files::Files;
use serde_json::Value;

use super::editor::RootEditor;
use crate::state::changes::{FileChanges, with_changes};

/// The error for a root whose owner overrides the backup settings that an overlay has to change.
#[derive(Debug, thiserror::Error)]
#[error("{}", finding.message)]
pub(crate) struct OwnerOverride {
    root: RepoPath,
    finding: Finding,
}

impl OwnerOverride {
    /// Refuses the clusters of the root.
    pub(crate) fn refuse(&self, plan: &mut Plan) {
        let clusters = plan.clusters.iter_mut();
        for planned in clusters.filter(|planned| planned.cluster.id.root == self.root) {
            planned.findings.insert(0, self.finding.clone());
        }
    }
}

impl RootEditor<'_> {
    /// Returns the first setting of the root's first owner that changes backup settings in the build
    /// with `changes`.
    pub(super) fn find_owner_override(
        &self,
        changes: &FileChanges,
    ) -> anyhow::Result<Option<OwnerOverride>> {
        match &self.root.in_base.root.owner {
            Some(owner) => self.find_override(&with_changes(self.files, changes), owner),
            None => Ok(None),
        }
    }

    /// Fails unless every other owner builds the same backup settings from `changes` as the first
    /// one, whose build has been proven.
    pub(super) fn prove_for_other_owners(&self, changes: &FileChanges) -> anyhow::Result<()> {
        let root = &self.root.in_base.root;
        let Some(first) = root
            .owner
            .as_ref()
            .filter(|_| !root.other_owners.is_empty())
        else {
            return Ok(());
        };

        let files = with_changes(self.files, changes);
        let proven_settings = BuildSettings::of_root(&files, root)?;
        let proven = self.build_backup_settings(&files, &proven_settings);
        for owner in &root.other_owners {
            let settings = BuildSettings::read(&files, owner, &root.path)?;
            if settings == proven_settings
                || self.build_backup_settings(&files, &settings) == proven
            {
                continue;
            }

            let cause = match self.find_override(&files, owner)? {
                Some(cause) => Some(cause),
                None => self.find_override(&files, first)?,
            };
            return Err(cause
                .unwrap_or_else(|| self.to_override(owner, "the build settings"))
                .into());
        }
        Ok(())
    }

    fn find_override(
        &self,
        files: &dyn Files,
        owner: &Owner,
    ) -> anyhow::Result<Option<OwnerOverride>> {
        let settings = BuildSettings::read(files, owner, &self.root.in_base.root.path)?;
        if settings.is_empty() {
            return Ok(None);
        }

        let with_all = self.build_backup_settings(files, &settings);
        let field = settings.fields().find(|field| {
            let without = self.build_backup_settings(files, &settings.without(field));
            without.is_some() && without != with_all
        });
        Ok(field.map(|field| self.to_override(owner, &format!("`{field}`"))))
    }

    /// Builds the root with `settings`, and returns the backup settings of every object whose kind
    /// is that of a planned cluster's backup source. Variables are not substituted. Returns `None`
    /// if the build fails.
    fn build_backup_settings(
        &self,
        files: &dyn Files,
        settings: &BuildSettings,
    ) -> Option<Vec<String>> {
        let root = &self.root.in_base.root;
        let built = (self.builder).build_with_settings(files, root, settings, Extent::Whole);

        let is_planned_kind = |kind: &str| {
            let mut overlays = self.root.overlays.iter();
            overlays.any(|overlay| overlay.plan.cluster.backup_source.object.kind == kind)
        };
        let mut found = Vec::new();
        for built in built.ok()?.objects {
            if is_planned_kind(&built.object.id.kind) {
                collect_backup_settings(&built.object.value["spec"], &mut found);
            }
        }

        // A prefix or a namespace can change the order of the objects.
        found.sort();
        Some(found)
    }

    fn to_override(&self, owner: &Owner, setting: &str) -> OwnerOverride {
        let root = self.root.in_base.root.path.clone();
        let finding = refuse_owner_override(owner, setting, &root);
        OwnerOverride { root, finding }
    }
}

/// Collects each `backup` in a cluster or in Helm values, and the values that are written as text.
fn collect_backup_settings(value: &Value, found: &mut Vec<String>) {
    match value {
        Value::Object(fields) => {
            for (key, child) in fields {
                if key == "backup" || (key == "values" && child.is_string()) {
                    found.push(child.to_string());
                } else {
                    collect_backup_settings(child, found);
                }
            }
        }
        Value::Array(items) => {
            for item in items {
                collect_backup_settings(item, found);
            }
        }
        _ => {}
    }
}
