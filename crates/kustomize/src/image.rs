//! Sets image names, tags and digests.
//!
//! Like kustomize, it makes two passes: over every `containers` and `initContainers` list, then
//! over the field specs.

use serde::Deserialize;

use super::collection::ObjectCollection;
use super::error::Result;
use super::field_spec::{CreateMode, FieldSetter, FieldSpec, descend};
use super::field_write::{set_scalar, wrong_kind};
use super::node::{Node, Tag};
use super::pattern;
use super::version::{Version, VersionTracker};

/// An entry of `images`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct ImageEntry {
    /// The image to change. kustomize reads it as a regular expression.
    name: String,
    new_name: String,
    tag_suffix: String,
    new_tag: String,
    digest: String,
}

/// The paths of image volumes, each with the first version of kustomize that updates it.
const IMAGE_VOLUMES: [(&str, Version); 3] = [
    ("spec/volumes[]/image/reference", Version::V5_7),
    (
        "spec/template/spec/volumes[]/image/reference",
        Version::V5_7,
    ),
    (
        "spec/jobTemplate/spec/template/spec/volumes[]/image/reference",
        Version::V5_8_3,
    ),
];

/// Applies an entry of `images`.
pub(super) fn set_images(
    collection: &mut ObjectCollection,
    image: &ImageEntry,
    specs: &[FieldSpec],
    versions: &VersionTracker,
) -> Result<()> {
    // Matches `NAME[:TAG][@ALGORITHM:DIGEST]`.
    let optional_tag = r"(:[a-zA-Z0-9_.{}-]*)?";
    let optional_digest = r"(@[a-zA-Z0-9]+([.+_-][a-zA-Z0-9]+)*:[a-zA-Z0-9_.{}-]*)?";
    let pattern = pattern::compile_between(
        "^",
        &image.name,
        &format!("{optional_tag}{optional_digest}$"),
    )?;
    let is_match = |text: &str| {
        // Older versions recognize only `sha256` digests.
        let is_sha256_or_no_digest = text
            .split_once('@')
            .is_none_or(|(_, digest)| digest.starts_with("sha256:"));
        pattern.is_match(text)
            && (is_sha256_or_no_digest
                || versions
                    .record_use("an image digest other than `sha256`")
                    .is_at_least(Version::V5_8_3))
    };

    let mut set = |node: &mut Node| set_image(node, image, &is_match);
    let mut targets: Vec<_> = collection
        .objects_mut()
        .iter_mut()
        .filter(|object| object.kind() != "CustomResourceDefinition")
        .collect();
    for object in &mut targets {
        visit_container_lists(&mut object.node, &mut set)?;
    }

    for object in targets {
        let gvk = object.gvk();
        for spec in specs {
            spec.apply(&gvk, &mut object.node, CreateMode::Nothing, &mut set)?;
        }

        // Image volumes depend on the version, so they are not among the default specs.
        for (path, since) in IMAGE_VOLUMES {
            let path: Vec<String> = path.split('/').map(str::to_owned).collect();
            let is_covered_by_specs = specs.iter().any(|spec| *spec.path == *path);
            if !is_covered_by_specs {
                let is_volume_match = |text: &str| {
                    is_match(text)
                        && versions
                            .record_use("an image that is a volume")
                            .is_at_least(since)
                };
                descend(&mut object.node, &path, CreateMode::Nothing, &mut |node| {
                    set_image(node, image, &is_volume_match)
                })?;
            }
        }
    }

    Ok(())
}

fn visit_container_lists(node: &mut Node, set: FieldSetter<'_>) -> Result<()> {
    match node {
        Node::Scalar(_) => Ok(()),
        Node::List(list) => list
            .items
            .iter_mut()
            .try_for_each(|item| visit_container_lists(item, set)),
        Node::Map(map) => {
            for (key, value) in &mut map.entries {
                visit_container_lists(value, set)?;
                if matches!(&*key.value, "containers" | "initContainers")
                    && let Node::List(list) = value
                {
                    list.items
                        .iter_mut()
                        .try_for_each(|item| visit_container(item, set))?;
                }
            }

            Ok(())
        }
    }
}

fn visit_container(node: &mut Node, set: FieldSetter<'_>) -> Result<()> {
    match node {
        _ if node.is_null() => Ok(()),
        Node::Map(map) => map.get_mut("image").map_or(Ok(()), set),
        other => Err(wrong_kind("a mapping", other)),
    }
}

/// Updates an image reference if `is_match` accepts it.
fn set_image(node: &mut Node, image: &ImageEntry, is_match: &dyn Fn(&str) -> bool) -> Result<()> {
    let Node::Scalar(scalar) = node else {
        return Err(wrong_kind("a scalar", node));
    };
    if !is_match(&scalar.value) {
        return Ok(());
    }

    let (name, mut tag, mut digest) = split_image(&scalar.value);
    // A new tag or digest replaces both, so setting only one of them removes the other.
    if !image.new_tag.is_empty() || !image.digest.is_empty() {
        tag.clone_from(&image.new_tag);
        digest.clone_from(&image.digest);
    } else if !image.tag_suffix.is_empty() {
        tag.push_str(&image.tag_suffix);
        digest.clear();
    }

    let mut reference = if image.new_name.is_empty() {
        name
    } else {
        image.new_name.clone()
    };
    for (separator, part) in [(':', tag), ('@', digest)] {
        if !part.is_empty() {
            reference.push(separator);
            reference.push_str(&part);
        }
    }

    set_scalar(node, &reference, Tag::None)
}

/// Splits an image into name, tag and digest; a colon before the first slash is a port.
fn split_image(image: &str) -> (String, String, String) {
    let (registry, rest) = image.split_at(image.find('/').unwrap_or(0));
    let (rest, digest) = rest.split_once('@').unwrap_or((rest, ""));
    let (name, tag) = rest.split_once(':').unwrap_or((rest, ""));
    (
        format!("{registry}{name}"),
        tag.to_owned(),
        digest.to_owned(),
    )
}
