//! Reads the objects of a plain folder (manifests without a kustomization) from its files, and
//! compares them with the build of a kustomization.
//!
//! No generated kustomization takes part in the reading, so the comparison shows every effect of
//! adding or removing one.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use leeward_adapters::builder::{BuildOutput, Builder, Extent};
use leeward_core::discovery::{self, Controller, PathKind, Root};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::object::{Object, ObjectId, UnversionedKey, child_pointer};
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::Files;
use leeward_kustomize::read_manifest;
use serde_json::Value;

/// kustomize leaves objects with this annotation out of a build.
const LOCAL_CONFIG: &str = "config.kubernetes.io/local-config";

/// The objects that a controller applies from a plain folder.
pub(crate) struct PlainObjects {
    objects: BTreeMap<UnversionedKey<String>, PlainObject>,
    /// Whether only Flux deploys the folder. Flux passes plain manifests through kustomize too, so
    /// their values cannot differ from those of a kustomization that only lists them.
    is_flux_only: bool,
}

struct PlainObject {
    object: Object,
    file: RepoPath,
}

/// A difference between a plain folder and a kustomization. It holds no field value, which could be
/// a secret.
pub(crate) enum Difference {
    OnlyInFolder {
        id: ObjectId,
        file: RepoPath,
    },
    OnlyInKustomization {
        id: ObjectId,
    },
    Field {
        id: ObjectId,
        file: RepoPath,
        pointer: String,
    },
}

impl PlainObjects {
    /// Reads the manifests of a plain root.
    ///
    /// # Errors
    /// Refuses a document that is not a named Kubernetes object, and an object that is defined
    /// twice.
    pub(crate) fn read(files: &dyn Files, root: &Root, builder: &Builder) -> anyhow::Result<Self> {
        let is_flux_only = root.owner.is_some()
            && root
                .owners()
                .all(|owner| owner.controller == Controller::Flux);
        let mut objects = BTreeMap::new();

        for file in &root.manifests {
            for object in read_resource(files, root, file, builder)? {
                if is_flux_only && is_local_config(&object) {
                    continue;
                }

                let key = object.id.owned_key();
                let plain = PlainObject {
                    object,
                    file: file.clone(),
                };
                let earlier_definition = objects.insert(key, plain);
                if let Some(first) = earlier_definition {
                    let message = format!(
                        "`{}` is defined twice, in `{}` and `{file}`",
                        first.object.id, first.file
                    );
                    let hint = format!(
                        "move the definition that is not deployed out of `{}`",
                        root.path
                    );
                    return Err(refused(message).hint(hint).into());
                }
            }
        }

        Ok(Self {
            objects,
            is_flux_only,
        })
    }

    /// Returns the first difference from the build of a kustomization that only lists resources.
    pub(crate) fn compare(mut self, built: &BuildOutput) -> Option<Difference> {
        for object in built.objects.iter().map(|built| &built.object) {
            let Some(plain) = self.objects.remove(&object.id.owned_key()) else {
                return Some(Difference::OnlyInKustomization {
                    id: object.id.clone(),
                });
            };

            if !self.is_flux_only
                && let Some(pointer) = find_changed_field(&plain.object.value, &object.value, "")
            {
                return Some(Difference::Field {
                    id: plain.object.id,
                    file: plain.file,
                    pointer,
                });
            }
        }

        // Every built object was removed above, so any that remains is missing from the build.
        let (_, plain) = self.objects.pop_first()?;
        Some(Difference::OnlyInFolder {
            id: plain.object.id,
            file: plain.file,
        })
    }
}

/// Returns the objects of a manifest, or of a subfolder with its own kustomization.
fn read_resource(
    files: &dyn Files,
    root: &Root,
    path: &RepoPath,
    builder: &Builder,
) -> anyhow::Result<Vec<Object>> {
    let refuse = |message: String| {
        refused(message).hint(format!("fix `{path}`, or move it out of `{}`", root.path))
    };

    let target = discovery::resolve(files, path)?
        .ok_or_else(|| refuse(format!("`{path}` links to a missing file")))?;
    if target.kind == PathKind::Folder {
        let built = builder.build(files, path, root.restrictor, Extent::Whole)?;
        return Ok(built
            .objects
            .into_iter()
            .map(|built| built.object)
            .collect());
    }

    let bytes = discovery::read_build_input(files, &target.real)?;
    let documents =
        read_manifest(path.as_str(), &bytes).map_err(|error| refuse(error.to_string()))?;
    let objects: Vec<Object> = documents.into_iter().map(Object::new).collect();

    if objects
        .iter()
        .any(|object| object.id.kind.is_empty() || object.id.version.is_empty())
    {
        return Err(refuse(format!("`{path}` is not a Kubernetes manifest")).into());
    }

    if objects.iter().any(|object| object.id.name.is_empty()) {
        return Err(refuse(format!(
            "`{path}` has an object without `metadata.name`, which kustomize requires"
        ))
        .into());
    }

    Ok(objects)
}

fn is_local_config(object: &Object) -> bool {
    let annotation = object.value["metadata"]["annotations"].get(LOCAL_CONFIG);
    // The value can be a string or, if it is unquoted, a boolean.
    annotation.is_some_and(|value| value != "false" && value != false)
}

/// Returns the JSON pointer of the first field that differs. A null field equals a missing one.
fn find_changed_field(plain: &Value, built: &Value, pointer: &str) -> Option<String> {
    match (plain, built) {
        _ if plain == built => None,
        (Value::Object(plain_fields), Value::Object(built_fields)) => {
            let keys: BTreeSet<&String> = plain_fields.keys().chain(built_fields.keys()).collect();
            keys.into_iter().find_map(|key| {
                find_changed_field(&plain[key], &built[key], &child_pointer(pointer, key))
            })
        }
        (Value::Array(plain), Value::Array(built)) if plain.len() == built.len() => {
            (0..plain.len()).find_map(|index| {
                find_changed_field(&plain[index], &built[index], &format!("{pointer}/{index}"))
            })
        }
        // kustomize removes empty annotations, as the API server does.
        (Value::Object(fields), Value::Null)
            if fields.is_empty() && pointer == "/metadata/annotations" =>
        {
            None
        }
        _ => Some(pointer.to_owned()),
    }
}

impl Difference {
    /// Returns the refusal to create a kustomization in `folder`.
    pub(crate) fn to_refusal(&self, folder: &RepoPath) -> Failure {
        let hint = match self {
            Self::OnlyInFolder { file, .. } => {
                format!(
                    "remove the annotation `{LOCAL_CONFIG}` from `{file}`, or move the file out of `{folder}`"
                )
            }
            Self::OnlyInKustomization { .. } => {
                format!("write a kustomization.yaml in `{folder}` by hand")
            }
            Self::Field { file, .. } => {
                format!(
                    "write that value in `{file}` as `true`, `false`, a decimal number or a quoted string"
                )
            }
        };

        refused(format!(
            "a kustomization would change the objects of `{folder}`: {self}"
        ))
        .hint(hint)
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OnlyInFolder { id, file } => {
                write!(
                    f,
                    "`{id}` in `{file}` is deployed only without the kustomization"
                )
            }
            Self::OnlyInKustomization { id } => {
                write!(f, "`{id}` is deployed only with the kustomization")
            }
            Self::Field { id, file, pointer } => {
                write!(
                    f,
                    "kustomize reads `{}` of `{id}` in `{file}` as another value",
                    pointer.escape_debug()
                )
            }
        }
    }
}
