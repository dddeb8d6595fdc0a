//! Sets image names, tags and digests.
//!
//! Two passes, as in kustomize: every `containers` and `initContainers` list anywhere, then the fields of the table.

use serde::Deserialize;

use super::collection::Collection;
use super::error::Result;
use super::field_spec::{Create, FieldSpec, Set, descend};
use super::field_write::{set_scalar, wrong_kind};
use super::node::{Node, Tag};
use super::pattern;
use super::version::{Version, Versions};

/// An entry of `images`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Image {
    /// The name to look for, a pattern in fact.
    name: String,
    new_name: String,
    /// What is added to the tag.
    tag_suffix: String,
    new_tag: String,
    digest: String,
}

/// Images that are volumes, and since when they are set.
const VOLUMES: [(&str, Version); 3] = [
    ("spec/volumes[]/image/reference", Version::V5_7),
    ("spec/template/spec/volumes[]/image/reference", Version::V5_7),
    ("spec/jobTemplate/spec/template/spec/volumes[]/image/reference", Version::V5_8_3),
];

/// Applies an entry of `images`.
pub(super) fn set_images(
    collection: &mut Collection,
    image: &Image,
    specs: &[FieldSpec],
    versions: &Versions,
) -> Result<()> {
    let digest = r"(@[a-zA-Z0-9]+([.+_-][a-zA-Z0-9]+)*:[a-zA-Z0-9_.{}-]*)?$";
    let pattern = pattern::compile("^", &image.name, &format!(r"(:[a-zA-Z0-9_.{{}}-]*)?{digest}"))?;
    let is_meant = |text: &str| {
        let is_known = text.split_once('@').is_none_or(|(_, digest)| digest.starts_with("sha256:"));
        pattern.is_match(text) && (is_known || versions.has(Version::V5_8_3, "an image digest other than `sha256`"))
    };
    let mut set = |node: &mut Node| set_image(node, image, &is_meant);
    let mut targets: Vec<_> =
        collection.objects.iter_mut().filter(|object| object.kind() != "CustomResourceDefinition").collect();
    for object in &mut targets {
        walk(&mut object.node, &mut set)?;
    }
    for object in targets {
        let gvk = object.gvk();
        for spec in specs {
            spec.apply(&gvk, &mut object.node, Create::Nothing, &mut set)?;
        }
        for (path, since) in VOLUMES {
            let path: Vec<String> = path.split('/').map(str::to_owned).collect();
            if specs.iter().all(|spec| *spec.path != *path) {
                let is_set = |text: &str| is_meant(text) && versions.has(since, "an image that is a volume");
                descend(&mut object.node, &path, Create::Nothing, &mut |node| set_image(node, image, &is_set))?;
            }
        }
    }
    Ok(())
}

/// Visits the images of all container lists.
fn walk(node: &mut Node, set: Set<'_>) -> Result<()> {
    match node {
        Node::Scalar(_) => Ok(()),
        Node::List(list) => list.items.iter_mut().try_for_each(|item| walk(item, set)),
        Node::Map(map) => {
            for (key, value) in &mut map.entries {
                walk(value, set)?;
                if matches!(&*key.value, "containers" | "initContainers")
                    && let Node::List(list) = value
                {
                    list.items.iter_mut().try_for_each(|item| container(item, set))?;
                }
            }
            Ok(())
        }
    }
}

/// Visits the image of a container.
fn container(node: &mut Node, set: Set<'_>) -> Result<()> {
    match node {
        _ if node.is_null() => Ok(()),
        Node::Map(map) => map.get_mut("image").map_or(Ok(()), set),
        other => Err(wrong_kind("a mapping", other)),
    }
}

/// Sets an image that matches.
fn set_image(node: &mut Node, image: &Image, is_meant: &dyn Fn(&str) -> bool) -> Result<()> {
    let Node::Scalar(scalar) = node else { return Err(wrong_kind("a scalar", node)) };
    if !is_meant(&scalar.value) {
        return Ok(());
    }
    let (name, mut tag, mut digest) = split(&scalar.value);
    if !image.new_tag.is_empty() || !image.digest.is_empty() {
        tag.clone_from(&image.new_tag);
        digest.clone_from(&image.digest);
    } else if !image.tag_suffix.is_empty() {
        tag.push_str(&image.tag_suffix);
        digest.clear();
    }
    let mut out = if image.new_name.is_empty() { name } else { image.new_name.clone() };
    for (mark, part) in [(':', tag), ('@', digest)] {
        if !part.is_empty() {
            out.push(mark);
            out.push_str(&part);
        }
    }
    set_scalar(node, &out, Tag::None)
}

/// Splits an image into name, tag and digest; a colon before the first slash is a port.
fn split(image: &str) -> (String, String, String) {
    let (start, rest) = image.split_at(image.find('/').unwrap_or(0));
    let (rest, digest) = rest.split_once('@').unwrap_or((rest, ""));
    let (name, tag) = rest.split_once(':').unwrap_or((rest, ""));
    (format!("{start}{name}"), tag.to_owned(), digest.to_owned())
}
