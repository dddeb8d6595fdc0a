//! The built-in builder, and its errors as the rest of the program knows them.

use std::collections::BTreeSet;

use super::built::{Built, BuiltObject, Task};
use super::output;
use crate::failure::{Failure, outside, refused};
use crate::kustomize::{self, BuildError, Cache, Limits, Options, Version};
use crate::model::object::Object;

/// What it is called in reports: the output it follows (docs/kustomize.md 1.6).
pub(super) const NAME: &str = "the built-in builder (kustomize 5.5 to 5.8)";

/// Builds as a version does; also returns what other versions do in another way.
pub(super) fn build(
    task: &Task,
    cache: &Cache,
    version: Version,
) -> (Result<kustomize::Built, BuildError>, BTreeSet<&'static str>) {
    let options = Options { restrictor: task.restrictor, extent: task.extent, limits: Limits::default() };
    kustomize::build_as(version, task.files, task.root.as_str(), &options, cache)
}

/// Returns the objects of a build with their texts.
pub(super) fn read(built: kustomize::Built) -> anyhow::Result<Built> {
    let texts = output::documents(&built.text);
    if texts.len() != built.objects.len() {
        return output::read(built.text);
    }
    let objects = built.objects.iter().zip(texts);
    let objects = objects.map(|(object, text)| BuiltObject { object: Object::new(object.to_json()), text });
    Ok(Built { objects: objects.collect(), text: built.text })
}

/// Returns whether a kustomization inflates a Helm chart.
pub(super) fn is_chart(error: &BuildError) -> bool {
    matches!(error, BuildError::Unsupported { field, .. } if field.starts_with("helmChart"))
}

/// Returns the failure for an error of the built-in builder.
pub(super) fn refusal(error: &BuildError) -> Failure {
    match error {
        BuildError::Unsupported { .. } => {
            let hint = if error.remote_base().is_some() {
                "vendor the base into the repository as a folder"
            } else if is_chart(error) {
                "vendor the rendered chart into the repository as a folder"
            } else {
                "--builder binary"
            };
            refused(format!("unsupported: {error}")).hint(hint)
        }
        BuildError::Invalid { .. } | BuildError::Limit { .. } => refused(error.to_string()),
        BuildError::Read(read) => outside(read.to_string()),
    }
}
