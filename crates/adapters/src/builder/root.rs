//! Builds a root, which is either a kustomization or a file of Helm values.

use anyhow::Context as _;
use leeward_core::discovery::{BuildSettings, Controller, PreparedBuild, Root, read_build_input};
use leeward_core::failure::{FailureKind, kind_of};
use leeward_core::model::helm::FileDocument;
use leeward_core::model::object::Object;
use leeward_core::model::path::RepoPath;
use leeward_core::model::yaml;
use leeward_kustomize::encoding;
use leeward_kustomize::files::Files;
use leeward_kustomize::restrict::Restrictor;

use super::{BuildOutput, Builder, BuiltObject, Extent};
use crate::errors::to_failure;

impl Builder {
    /// Builds the kustomization of a root, with the settings of its first owner. For a file of Helm
    /// values, the output has the file's documents.
    ///
    /// # Errors
    /// As [`Self::build`].
    pub fn build_root(
        &self,
        files: &dyn Files,
        root: &Root,
        extent: Extent,
    ) -> anyhow::Result<BuildOutput> {
        let file = root
            .releases
            .iter()
            .find_map(|release| release.location.file.as_ref());
        let Some(FileDocument { path, .. }) = file else {
            let settings = BuildSettings::of_root(files, root)?;
            return self.build_with_settings(files, root, &settings, extent);
        };

        let text = encoding::lossy_text(&read_build_input(files, path)?).into_owned();
        let documents =
            yaml::parse_helm_values(&text).with_context(|| format!("failed to read `{path}`"))?;
        let objects = documents.into_iter().enumerate().map(|(index, value)| {
            let path = path.clone();
            let id = FileDocument { path, index }.object_id();
            BuiltObject {
                text: value.to_string(),
                object: Object { id, value },
            }
        });

        Ok(BuildOutput {
            objects: objects.collect(),
            text,
        })
    }

    /// Builds the kustomization of a root with `settings`. A partial build gets only those that take
    /// effect before it ends.
    pub fn build_with_settings(
        &self,
        files: &dyn Files,
        root: &Root,
        settings: &BuildSettings,
        extent: Extent,
    ) -> anyhow::Result<BuildOutput> {
        let build_alone = || self.build(files, &root.path, root.restrictor, extent);
        let settings = match extent {
            Extent::Whole => settings.clone(),
            Extent::Patched => settings.before_patches(&root.path),
            Extent::Accumulated => BuildSettings::default(),
        };
        let own = std::slice::from_ref(&root.path);
        if extent == Extent::Whole
            && let Some(built) = self.build_in_whole_folder(files, root, &settings, own)
        {
            return Ok(self.without_added_objects(files, root, &settings, built));
        }
        if settings.is_empty() {
            return build_alone();
        }

        let built = settings
            .prepare_kustomization(files, &root.path)
            .and_then(|prepared| {
                self.build_prepared(&prepared, &root.path, root.restrictor, extent)
            });
        match built {
            Ok(built) if settings.is_nested(&root.path) => {
                Ok(self.without_added_objects(files, root, &settings, built))
            }
            Ok(built) => Ok(built),
            Err(error) => Err(explain_failure(error, root, build_alone)),
        }
    }

    /// Builds `manifests` of the plain folder `root` with `settings`.
    pub fn build_resources(
        &self,
        files: &dyn Files,
        root: &Root,
        settings: &BuildSettings,
        manifests: &[RepoPath],
    ) -> anyhow::Result<BuildOutput> {
        if let Some(built) = self.build_in_whole_folder(files, root, settings, manifests) {
            return Ok(built);
        }
        let prepared = settings.prepare_resources(files, manifests)?;
        self.build_prepared(&prepared, &root.path, Restrictor::None, Extent::Whole)
    }

    /// Builds a whole plain folder as Flux does, and returns the objects that come from `own`.
    /// `own` lists some of the folder's manifests or subfolders, which the other parts may affect.
    ///
    /// Returns `None` if `own` can be built alone, or if the whole folder does not build. The
    /// caller then builds `own` alone, so that one broken part does not hide the others.
    pub fn build_in_whole_folder(
        &self,
        files: &dyn Files,
        root: &Root,
        settings: &BuildSettings,
        own: &[RepoPath],
    ) -> Option<BuildOutput> {
        if root.owner.as_ref()?.controller != Controller::Flux {
            return None;
        }
        let built = settings.prepare_whole_folder(files, own).transpose()?;
        let built = built.and_then(|prepared| {
            self.build_prepared(&prepared, &root.path, Restrictor::None, Extent::Whole)
        });
        match built {
            Ok(built) => Some(retain_objects(built, |object| {
                !BuildSettings::is_from_other_part(&object.value)
            })),
            Err(error) => {
                tracing::debug!("building `{}` alone: {error:#}", root.path);
                None
            }
        }
    }

    fn build_prepared(
        &self,
        prepared: &PreparedBuild<'_>,
        root: &RepoPath,
        restrictor: Restrictor,
        extent: Extent,
    ) -> anyhow::Result<BuildOutput> {
        let PreparedBuild { files, folder } = prepared;
        if folder == root {
            return self.build(files, folder, restrictor, extent);
        }

        let fork = self.fork_for_same_commit();
        let built = fork.build(files, folder, restrictor, extent);
        // The build ran in another folder, but callers look up omitted charts by `root`.
        if fork.usage().roots_without_charts.remove(folder) {
            fork.usage().roots_without_charts.insert(root.clone());
        }
        self.add_usage(&fork);
        built
    }

    /// Removes the objects that the owner's components add. They belong to the owner's own folder,
    /// and not to each kustomization in it.
    fn without_added_objects(
        &self,
        files: &dyn Files,
        root: &Root,
        settings: &BuildSettings,
        built: BuildOutput,
    ) -> BuildOutput {
        if !settings.has_components() {
            return built;
        }

        // If the components do not build, the owner's own folder reports that.
        let added = self
            .fork_for_same_commit()
            .build_resources(files, root, settings, &[]);
        let added = added.map_or_default(|added| added.objects);
        retain_objects(built, |object| {
            added.iter().all(|added| added.object.id != object.id)
        })
    }
}

fn retain_objects(mut built: BuildOutput, is_kept: impl Fn(&Object) -> bool) -> BuildOutput {
    built.objects.retain(|own| is_kept(&own.object));
    let documents: Vec<&str> = built.objects.iter().map(|own| own.text.as_str()).collect();
    built.text = documents.join("---\n");
    built
}

/// Explains a failed build with the owner's settings. If the kustomization also fails without those
/// settings, returns that error, because it names the lines of the user's file. Otherwise, reports
/// that the owner's settings have caused `error`.
fn explain_failure(
    error: anyhow::Error,
    root: &Root,
    build_alone: impl FnOnce() -> anyhow::Result<BuildOutput>,
) -> anyhow::Error {
    let Some(owner) = (root.owner.as_ref()).filter(|_| kind_of(&error) == FailureKind::Refused)
    else {
        return error;
    };

    build_alone().err().unwrap_or_else(|| {
        let mut failure = to_failure(&error);
        failure.message = format!(
            "with the settings of `{}` in `{}`: {}",
            owner.display_name,
            owner.file,
            error.root_cause()
        );
        anyhow::Error::from(failure).context(format!("failed to build `{}`", root.path))
    })
}
