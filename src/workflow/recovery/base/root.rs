//! Builds one root (deployed folder) and reads its clusters as Flux or Argo CD would apply them.

use std::sync::Arc;

use leeward_adapters::builder::{BuildOutput, Builder, Extent};
use leeward_core::discovery::Root;
use leeward_core::failure::{Failure, hint_of, refused};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::path::RepoPath;
use leeward_core::redact;
use leeward_core::suggestion::{Flag, Hint};
use leeward_kustomize::files::Files;

use crate::state::Deployment;
use crate::state::changes::FileChanges;
use crate::state::deployment::{apply_flux_changes, build_manifests, read_clusters};
use crate::workflow::recovery::plain_folder::{
    Conversion, check_nested_incidents, convert_root, is_refusal,
};

/// A root with its build output and its clusters.
pub(crate) struct LoadedRoot {
    pub(crate) root: Root,
    pub(crate) built: Arc<BuildOutput>,
    pub(crate) clusters: Vec<Cluster>,
    /// The generated kustomization, if the root is a folder of plain manifests.
    pub(crate) created_kustomization: FileChanges,
    /// The reason why no kustomization can be generated for such a folder.
    pub(crate) conversion_refusal: Option<Failure>,
    /// The root's path and a warning, if a Flux variable has no value.
    pub(crate) unset_variable_warning: Option<(RepoPath, Finding)>,
}

impl LoadedRoot {
    /// Builds a root and reads its clusters. For a folder of plain manifests, it generates a
    /// kustomization first.
    pub(crate) fn load(
        deployment: &Deployment,
        builder: &Builder,
        root: Root,
    ) -> anyhow::Result<Self> {
        if root.is_plain() {
            return Self::load_from_files(&deployment.tree()?, builder, root);
        }
        match deployment.build_all_objects(&root, builder) {
            Ok(built) => Self::from_build(root, built),
            Err(error) if deployment.needs_outside_files(&root, &error, builder) => {
                Err(suggest_restrictor(&error, &root))
            }
            Err(error) => Err(error),
        }
    }

    /// Like [`Self::load`], for files that may differ from the base.
    pub(crate) fn load_from_files(
        files: &dyn Files,
        builder: &Builder,
        mut root: Root,
    ) -> anyhow::Result<Self> {
        if !root.is_plain() {
            let built = builder.build_root(files, &root, Extent::Whole)?;
            return Self::from_build(root, Arc::new(built));
        }

        match check_nested_incidents(files, &root)
            .and_then(|()| convert_root(files, &root, builder))
        {
            Ok(Conversion { changes, built }) => {
                // The only changed file is the generated kustomization.
                root.kustomization = changes.keys().next().cloned();
                Ok(Self {
                    created_kustomization: changes,
                    ..Self::from_build(root, Arc::new(built))?
                })
            }

            // The folder cannot get a kustomization, so its clusters cannot be recovered. They are
            // still read, so that the report can name those that stay on the failed storage.
            Err(error) if is_refusal(&error) => {
                let message = redact::redact_url_credentials(&format!("{error:#}"));
                let refusal = Failure {
                    hint: hint_of(&error).cloned(),
                    ..refused(message)
                };
                let built = build_manifests(files, &root, &root.cluster_manifests, builder)
                    .map_err(|_| error)?;

                Ok(Self {
                    conversion_refusal: Some(refusal),
                    ..Self::from_build(root, Arc::new(built))?
                })
            }
            Err(error) => Err(error),
        }
    }

    fn from_build(root: Root, built: Arc<BuildOutput>) -> anyhow::Result<Self> {
        let unset_variable_warning = find_unset_variable(&root, &built);
        let built = apply_flux_changes(built, &root);
        let clusters = read_clusters(&root, &built)?;
        Ok(Self {
            root,
            built,
            clusters,
            created_kustomization: FileChanges::new(),
            conversion_refusal: None,
            unset_variable_warning,
        })
    }
}

/// Returns the error for a root that fails only because it reads files outside its folder.
fn suggest_restrictor(error: &anyhow::Error, root: &Root) -> anyhow::Error {
    let failure =
        refused(error.root_cause().to_string()).hint(Hint::flag(Flag::LOAD_RESTRICTOR, "none"));
    anyhow::Error::from(failure).context(format!("failed to build `{}`", root.path))
}

/// Warns about the first variable that Flux cannot fill in.
fn find_unset_variable(root: &Root, built: &BuildOutput) -> Option<(RepoPath, Finding)> {
    let substitution = root
        .owners()
        .find_map(|owner| owner.substitution.as_ref())?;
    built
        .objects
        .iter()
        .filter(|built| built.text.contains("${"))
        .find_map(|built| {
            // Substitute in a copy, only to learn which variables stay unfilled.
            let unfilled = substitution.apply(&mut built.object.value.clone());
            let reason = unfilled
                .into_iter()
                .find(|variable| variable.is_unset)?
                .reason;
            let message = format!("`{}` in `{}`: {reason}", built.object.id, root.path);
            Some((
                root.path.clone(),
                Finding::warn(ids::VARIABLE_UNSET, message).hint("spec.postBuild.substitute"),
            ))
        })
}
