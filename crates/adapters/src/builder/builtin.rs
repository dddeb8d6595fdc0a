//! Calls the built-in kustomize implementation, and converts its output and errors to leeward's
//! types.

use std::collections::BTreeSet;

use leeward_core::failure::{Failure, external, refused};
use leeward_core::model::object::Object;
use leeward_core::model::remote_address::VENDOR_HINT;
use leeward_core::suggestion::{Flag, Hint};
use leeward_kustomize::{BuildError, Cache, Limits, Options, Version};

use super::built::{BuildOutput, BuildTask, BuiltObject};
use super::output;

/// The name in reports. Section 6.6 of `docs/internals/conventions.md` explains the range of
/// versions.
pub(super) const NAME: &str = "the built-in builder (kustomize 5.5 to 5.8)";

/// Builds like the given kustomize version. Also returns the features in use that other versions
/// treat differently.
pub(super) fn build(
    task: &BuildTask,
    cache: &Cache,
    version: Version,
) -> (
    Result<leeward_kustomize::Built, BuildError>,
    BTreeSet<&'static str>,
) {
    let options = Options {
        restrictor: task.restrictor,
        extent: task.extent,
        limits: Limits::default(),
    };
    leeward_kustomize::build_as(version, task.files, task.root.as_str(), &options, cache)
}

/// Pairs each object with its YAML document.
pub(super) fn convert_output(built: leeward_kustomize::Built) -> anyhow::Result<BuildOutput> {
    let texts = output::split_documents(&built.text);
    if texts.len() != built.objects.len() {
        // They cannot be paired by position, so parse the objects from the text instead.
        return output::parse(built.text);
    }

    let objects = built.objects.iter().zip(texts);
    let objects = objects.map(|(object, text)| BuiltObject {
        object: Object::new(object.to_json()),
        text,
    });
    Ok(BuildOutput {
        objects: objects.collect(),
        text: built.text,
    })
}

/// Returns whether the build failed because the kustomization uses a Helm chart.
pub(super) fn is_chart(error: &BuildError) -> bool {
    matches!(error, BuildError::Unsupported { field, .. } if field.starts_with("helm"))
}

pub(super) fn to_failure(error: &BuildError) -> Failure {
    match error {
        BuildError::Unsupported { .. } => {
            let hint = if error.remote_base().is_some() {
                Hint::from(VENDOR_HINT)
            } else if is_chart(error) {
                Hint::from("vendor the rendered chart into the repository as a folder")
            } else {
                Hint::flag(Flag::BUILDER, "binary")
            };
            refused(format!("unsupported: {error}")).hint(hint)
        }
        BuildError::Invalid { .. } | BuildError::Limit { .. } => refused(error.to_string()),
        BuildError::Read(read) => external(read.to_string()),
    }
}
