//! Builds a root, which is either a kustomization or a file of Helm values.

use anyhow::Context as _;

use super::{BuildOutput, Builder, BuiltObject, Extent};
use crate::discovery::{Root, read_build_input};
use crate::kustomize::encoding;
use crate::kustomize::files::Files;
use crate::model::helm::FileDocument;
use crate::model::object::Object;
use crate::model::yaml;

impl Builder {
    /// Builds the kustomization of a root. For a file of Helm values, the output has the file's
    /// documents.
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
            return self.build(files, &root.path, root.restrictor, extent);
        };

        let text = encoding::likely_text(&read_build_input(files, path)?).into_owned();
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
}
