//! Builds one root (deployed folder) and reads its clusters as Flux or Argo CD would apply them.

use anyhow::Context as _;

use crate::builder::{BuildOutput, Builder, BuiltObject, Extent};
use crate::discovery::Root;
use crate::failure::{Failure, hint_of, refused};
use crate::kustomize::files::Files;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::helm::Release;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::substitution::find_variable;
use crate::redact;
use crate::suggestion::{Flag, Hint};
use crate::workflow::recovery::changes::FileChanges;
use crate::workflow::recovery::plain_folder::{
    Conversion, build_manifests, check_nested_incidents, convert_root, is_refusal,
};
use crate::workflow::roots::needs_outside_files;

/// A root with its build output and its clusters.
pub(crate) struct LoadedRoot {
    pub root: Root,
    pub built: BuildOutput,
    pub clusters: Vec<Cluster>,
    /// The generated kustomization, if the root is a folder of plain manifests.
    pub created_kustomization: FileChanges,
    /// The reason why no kustomization can be generated for such a folder.
    pub conversion_refusal: Option<Failure>,
    /// The root's path and a warning, if a Flux variable has no value.
    pub unset_variable_warning: Option<(RepoPath, Finding)>,
}

impl LoadedRoot {
    /// Builds a root and reads its clusters. For a folder of plain manifests, it generates a
    /// kustomization first.
    pub(crate) fn load(
        files: &dyn Files,
        builder: &Builder,
        mut root: Root,
    ) -> anyhow::Result<Self> {
        if !root.is_plain() {
            let built = builder.build_root(files, &root, Extent::Whole);
            let built = built.map_err(|error| explain_build_error(error, files, &root, builder))?;
            return Self::from_build(root, built);
        }

        match check_nested_incidents(files, &root)
            .and_then(|()| convert_root(files, &root, builder))
        {
            Ok(Conversion { changes, built }) => {
                // The only changed file is the generated kustomization.
                root.kustomization = changes.keys().next().cloned();
                Ok(Self {
                    created_kustomization: changes,
                    ..Self::from_build(root, built)?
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
                    ..Self::from_build(root, built)?
                })
            }
            Err(error) => Err(error),
        }
    }

    fn from_build(root: Root, built: BuildOutput) -> anyhow::Result<Self> {
        let unset_variable_warning = find_unset_variable(&root, &built);
        let built = built.with_flux_changes(&root);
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

/// Suggests `--load-restrictor none` if the root fails to build only because it reads files outside
/// its folder.
fn explain_build_error(
    error: anyhow::Error,
    files: &dyn Files,
    root: &Root,
    builder: &Builder,
) -> anyhow::Error {
    if !needs_outside_files(files, &root.path, root.restrictor, builder) {
        return error;
    }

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
                Finding::warn("variable-unset", message).hint("spec.postBuild.substitute"),
            ))
        })
}

/// Reads the clusters of a build, as the controller applies it.
pub fn read_clusters(root: &Root, built: &BuildOutput) -> anyhow::Result<Vec<Cluster>> {
    let namespace = root.owners().find_map(|owner| owner.namespace.as_deref());

    let mut clusters = Vec::new();
    for BuiltObject { object, .. } in &built.objects {
        let cluster = Cluster::from_object(&root.path, object, namespace)
            .map_err(|failure| unresolved_variable_error(object).unwrap_or(failure))
            .with_context(|| format!("failed to read the objects of `{}`", root.path))?;
        clusters.extend(cluster);
    }

    for release in &root.releases {
        let cluster = read_release(root, release, built, namespace)
            .with_context(|| format!("failed to read the Helm values of `{}`", root.path))?;

        // Several owners of the root can each contribute the same release.
        let is_new = |new: &Cluster| clusters.iter().all(|known: &Cluster| known.id != new.id);
        let cluster = cluster.filter(is_new);
        clusters.extend(cluster);
    }
    Ok(clusters)
}

/// Predicts the cluster of a Helm release. Returns `None` if the build lacks its values.
fn read_release(
    root: &Root,
    release: &Release,
    built: &BuildOutput,
    default_namespace: Option<&str>,
) -> Result<Option<Cluster>, Failure> {
    let substitution = root.owners().find_map(|owner| owner.substitution.as_ref());
    let substitute = |text: &String| {
        substitution.map_or_else(|| text.clone(), |variables| variables.apply_to_str(text))
    };

    let id = &release.location.object;
    let name = substitute(&id.name);
    let namespace = id.namespace.as_ref().map(substitute);
    let objects = built.objects.iter().map(|built| &built.object);
    let source = objects
        .filter(|object| object.id.kind == id.kind && object.id.name == name)
        .max_by_key(|object| object.id.namespace == namespace);

    let release = substitution.map_or_else(
        || release.clone(),
        |variables| release.substituted(variables),
    );
    source
        .map(|source| Cluster::from_release(&root.path, release, source, default_namespace))
        .transpose()
}

/// Returns a refusal if the cluster's name, namespace or backup spec uses a variable whose value is
/// not in Git.
fn unresolved_variable_error(object: &Object) -> Option<Failure> {
    let pointers = ["/metadata/name", "/metadata/namespace", "/spec/backup"];
    let name = pointers
        .into_iter()
        .find_map(|pointer| find_variable(object.value.pointer(pointer)?))?;
    let message = format!(
        "the controller fills in `{name}` after the build, and Git does not have its value"
    );
    Some(refused(message).hint(format!("replace `{name}` with its value")))
}
