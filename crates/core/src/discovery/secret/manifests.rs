//! Indexes the objects that provide Secrets: Secret manifests, generators, external secret stores
//! and the Sealed Secrets controller. Each is kept both as written in its file and as deployed
//! after the build. An object's [`SecretPurpose`] says which of these it is.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::encoding::lossy_text;
use leeward_kustomize::files::{Entry, Files};
use serde_json::{Value, json};

use super::tree::SecretTree;
use crate::discovery::kustomization::{self, Kustomization};
use crate::discovery::{Owner, Root, documents, list_local_inputs, scan};
use crate::failure::Failure;
use crate::model::argo::argo_sources;
use crate::model::cluster::ClusterId;
use crate::model::flux::PATCH_FIELDS;
use crate::model::json_fields::items;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// An invented `kind`, which lets an entry of `secretGenerator` be indexed like an object.
pub(super) const GENERATOR_KIND: &str = "SecretGenerator";
/// A document without any of these words is not parsed.
const KEYWORDS: [&str; 3] = ["Secret", "OnePasswordItem", "sealed-secrets"];

/// The part that an object plays in delivering a Secret.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SecretPurpose {
    /// The object is, or creates, the Secret of this name.
    Secret(String),
    Store {
        kind: String,
        name: String,
    },
    SealingController,
}

/// Objects that are deployed together: one root folder as built for one Flux or Argo CD owner, or a
/// single file that is not part of any build.
pub(super) struct DeployUnit {
    /// The root, or the folder of the file.
    pub(super) path: RepoPath,
    pub(super) owner: Option<Owner>,
    /// Whether this is a built root, and not a single file.
    pub(super) is_built: bool,
    /// The input files that hold an object with a purpose.
    pub(super) files: Vec<RepoPath>,
    objects: Vec<Object>,
}

/// The objects with a purpose in one file.
pub(super) struct SecretFile {
    pub(super) objects: Vec<Object>,
    /// Whether the file contains anything besides a single object.
    pub(super) is_shared: bool,
}

/// Indices into `Manifests::units` and that unit's `objects`.
#[derive(Clone, Copy)]
struct Position {
    unit: usize,
    object: usize,
}

/// An object that may be the one searched for, with the root or file that it comes from.
#[derive(Clone, Copy)]
pub(super) struct CandidateObject<'a> {
    pub(super) unit: &'a DeployUnit,
    pub(super) object: &'a Object,
}

#[derive(Default)]
pub(super) struct Manifests {
    pub(super) files: BTreeMap<RepoPath, SecretFile>,
    /// The contents of the env files that generators read.
    pub(super) env_files: BTreeMap<RepoPath, String>,
    units: Vec<DeployUnit>,
    /// The objects by purpose and unit path.
    index: BTreeMap<SecretPurpose, BTreeMap<RepoPath, Vec<Position>>>,
}

impl Manifests {
    /// Reads a tree. `inputs` holds the input files of each root.
    pub(super) fn read(
        tree: &SecretTree<'_>,
        inputs: &[BTreeSet<RepoPath>],
    ) -> anyhow::Result<Self> {
        let mut manifests = Self::default();
        manifests.read_files(tree, inputs)?;
        for (root, inputs) in tree.roots.iter().zip(inputs) {
            manifests.add_root(tree, root, inputs);
        }
        manifests.add_unbuilt_files();
        Ok(manifests)
    }

    fn read_files(
        &mut self,
        tree: &SecretTree<'_>,
        inputs: &[BTreeSet<RepoPath>],
    ) -> anyhow::Result<()> {
        // kustomize accepts a manifest with any file name.
        let all_inputs: BTreeSet<&RepoPath> = inputs.iter().flatten().collect();
        for (path, entry) in tree.paths {
            if matches!(entry, Entry::File { .. })
                && let Ok(file) = RepoPath::parse(path)
                && (scan::has_yaml_or_json_name(path) || all_inputs.contains(&file))
            {
                self.read_file(tree.files, file)?;
            }
        }
        Ok(())
    }

    /// Builds and indexes a root, if any of its `inputs` has an object with a purpose.
    fn add_root(&mut self, tree: &SecretTree<'_>, root: &Root, inputs: &BTreeSet<RepoPath>) {
        let files: Vec<_> = inputs
            .iter()
            .filter(|file| self.files.contains_key(file))
            .cloned()
            .collect();
        if files.is_empty() {
            return;
        }

        // Build once per owner, because each has its own namespace and variables. A root without
        // an owner is built once, with `None`.
        let other_owners = root.other_owners.iter().cloned().map(Some);
        for owner in std::iter::once(root.owner.clone()).chain(other_owners) {
            let root_of_owner = Root {
                // A folder without a kustomization has no patches, so its other manifests cannot
                // affect `files`. A kustomization ignores this field.
                manifests: files.clone(),
                ..root.with_only_owner(owner.as_ref())
            };
            if let Some(objects) = (tree.build)(&root_of_owner) {
                self.add(DeployUnit {
                    path: root.path.clone(),
                    owner,
                    is_built: true,
                    files: files.clone(),
                    objects,
                });
            }
        }
    }

    /// Indexes each file that is not part of any root that was added.
    fn add_unbuilt_files(&mut self) {
        let mut unbuilt_files: BTreeSet<RepoPath> = self.files.keys().cloned().collect();
        for file in self.units.iter().flat_map(|unit| &unit.files) {
            unbuilt_files.remove(file);
        }

        for file in unbuilt_files {
            let objects = self.files[&file].objects.clone();
            self.add(DeployUnit {
                path: file.parent(),
                owner: None,
                is_built: false,
                files: vec![file],
                objects,
            });
        }
    }

    /// Returns the objects with a purpose that fit a cluster's namespace, on any site.
    pub(super) fn find(
        &self,
        purpose: &SecretPurpose,
        cluster: &ClusterId,
    ) -> Vec<CandidateObject<'_>> {
        let positions = self
            .index
            .get(purpose)
            .into_iter()
            .flat_map(BTreeMap::values)
            .flatten();
        positions
            .map(|position| self.get(*position))
            .filter(|candidate| candidate.is_visible_to(cluster))
            .collect()
    }

    /// Returns the objects with a purpose that a cluster's own root builds for its namespace.
    pub(super) fn find_in_root(
        &self,
        purpose: &SecretPurpose,
        cluster: &ClusterId,
    ) -> Vec<CandidateObject<'_>> {
        let positions = self
            .index
            .get(purpose)
            .and_then(|roots| roots.get(&cluster.root))
            .into_iter()
            .flatten();
        let candidates = positions.map(|position| self.get(*position));
        candidates
            .filter(|candidate| candidate.unit.is_built && candidate.is_visible_to(cluster))
            .collect()
    }

    fn get(&self, position: Position) -> CandidateObject<'_> {
        let unit = &self.units[position.unit];
        CandidateObject {
            unit,
            object: &unit.objects[position.object],
        }
    }

    fn add(&mut self, mut unit: DeployUnit) {
        unit.objects
            .retain(|object| !list_purposes(object).is_empty());

        for (number, object) in unit.objects.iter().enumerate() {
            let position = Position {
                unit: self.units.len(),
                object: number,
            };
            for purpose in list_purposes(object) {
                self.index
                    .entry(purpose)
                    .or_default()
                    .entry(unit.path.clone())
                    .or_default()
                    .push(position);
            }
        }

        self.units.push(unit);
    }

    fn read_file(&mut self, files: &dyn Files, file: RepoPath) -> anyhow::Result<()> {
        let bytes = files.read(file.as_str())?;
        let text = lossy_text(&bytes);

        let values = if kustomization::KUSTOMIZATION_FILE_NAMES.contains(&file.name()) {
            read_generators(&text)
        } else {
            documents::parse_matching(&text, |part| {
                KEYWORDS.iter().any(|word| part.contains(word))
            })
            .values
        };

        let objects: Vec<_> = values
            .into_iter()
            .map(Object::new)
            .filter(|object| !list_purposes(object).is_empty())
            .collect();
        let Some(first) = objects.first() else {
            return Ok(());
        };

        for env_file in objects
            .iter()
            .flat_map(|object| list_env_files(&file, object))
        {
            if let Some(Entry::File { .. }) = files.entry(env_file.as_str())? {
                let content = lossy_text(&files.read(env_file.as_str())?).into_owned();
                self.env_files.insert(env_file, content);
            }
        }

        let is_single_object = yaml::parse_documents(&text)
            .is_ok_and(|documents| documents.len() == 1 && documents[0] == first.value);
        let is_shared = !is_single_object;
        self.files.insert(file, SecretFile { objects, is_shared });
        Ok(())
    }
}

impl CandidateObject<'_> {
    /// Returns the namespace that the object is deployed to, if Git shows it.
    pub(super) fn namespace(&self) -> Option<&str> {
        self.object
            .id
            .namespace
            .as_deref()
            .or_else(|| self.unit.owner.as_ref()?.namespace.as_deref())
    }

    /// Returns whether the object can serve a cluster's namespace.
    pub(super) fn is_visible_to(&self, cluster: &ClusterId) -> bool {
        let kind = &self.object.id.kind;
        // The only indexed `HelmRelease` is the Sealed Secrets controller, which is cluster-wide.
        let serves_all = kind.starts_with("Cluster") || kind == "HelmRelease";
        serves_all
            || self
                .namespace()
                .zip(cluster.namespace.as_deref())
                .is_none_or(|(actual, wanted)| actual == wanted)
    }

    /// Returns the owner that deploys this object, if one of the owner's patches or components may
    /// change the object.
    pub(super) fn patching_owner(&self) -> Option<&Owner> {
        let owner = self.unit.owner.as_ref()?;
        let spec = &owner.manifest["spec"];
        let kind = self.object.id.kind.as_str();

        let may_match = |patch: &Value| match patch.get("target") {
            Some(target) => target["kind"].as_str().is_none_or(|selector| {
                // A regular expression is not evaluated, and is assumed to match.
                let is_regex = !selector.chars().all(char::is_alphanumeric);
                selector == kind || is_regex
            }),
            None => patch.to_string().contains(kind),
        };
        let may_change = |options: &Value| {
            let lists = PATCH_FIELDS.map(|field| options[field].as_array());
            options["components"].get(0).is_some()
                || lists.into_iter().flatten().flatten().any(may_match)
        };

        let by_argo = argo_sources(spec)
            .iter()
            .any(|(_, source)| may_change(&source["kustomize"]));
        (by_argo || may_change(spec)).then_some(owner)
    }
}

/// Returns the files that a root's build reads, or none if the root is broken.
///
/// # Errors
/// Fails if the tree cannot be read.
pub(super) fn list_inputs(files: &dyn Files, root: &Root) -> anyhow::Result<BTreeSet<RepoPath>> {
    if root.kustomization.is_none() {
        return Ok(root.manifests.iter().cloned().collect());
    }
    match list_local_inputs(files, &root.path) {
        Err(refusal) if refusal.is::<Failure>() => Ok(BTreeSet::new()),
        inputs_or_read_error => inputs_or_read_error,
    }
}

/// Returns the env files of a generator that is defined in `file`.
pub(super) fn list_env_files(file: &RepoPath, generator: &Object) -> Vec<RepoPath> {
    let entries = items(&generator.value["envs"])
        .iter()
        .chain([&generator.value["env"]]);
    entries
        .filter_map(|entry| file.parent().join(entry.as_str()?).ok())
        .collect()
}

/// Returns each `secretGenerator` entry of a kustomization as an object.
fn read_generators(text: &str) -> Vec<Value> {
    let Ok(kustomization) = Kustomization::read(text) else {
        return Vec::new();
    };

    let convert = |entry: &Value| {
        let namespace = kustomization
            .field("namespace")
            .unwrap_or(&entry["namespace"]);
        let metadata = json!({"name": entry["name"], "namespace": namespace});
        json!({"kind": GENERATOR_KIND, "metadata": metadata, "envs": entry["envs"], "env": entry["env"]})
    };

    kustomization
        .field("secretGenerator")
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .map(convert)
        .collect()
}

fn list_purposes(object: &Object) -> BTreeSet<SecretPurpose> {
    if let Some(name) = object.provided_secret_name() {
        return [SecretPurpose::Secret(name.to_owned())].into();
    }

    match object.id.kind.as_str() {
        kind @ ("SecretStore" | "ClusterSecretStore") => [SecretPurpose::Store {
            kind: kind.to_owned(),
            name: object.id.name.clone(),
        }]
        .into(),
        "HelmRelease" if object.string_at("/spec/chart/spec/chart") == Some("sealed-secrets") => {
            [SecretPurpose::SealingController].into()
        }
        // The schema of another operator is not known, so any name in its object may be that of the
        // Secret.
        kind if kind == "OnePasswordItem"
            || (kind.contains("Secret") && !kind.ends_with("PushSecret")) =>
        {
            collect_names(&object.value)
                .into_iter()
                .map(SecretPurpose::Secret)
                .collect()
        }
        _ => BTreeSet::new(),
    }
}

fn collect_names(value: &Value) -> Vec<String> {
    let names_in_field = |(field, value): (&String, &Value)| match value.as_str() {
        Some(name) if field == "name" || field.ends_with("Name") => vec![name.to_owned()],
        _ => collect_names(value),
    };

    match value {
        Value::Object(fields) => fields.iter().flat_map(names_in_field).collect(),
        Value::Array(items) => items.iter().flat_map(collect_names).collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use leeward_kustomize::Memory;
    use leeward_kustomize::files::ReadError;

    use super::*;

    /// A tree whose files are listed, but cannot be read.
    struct Unreadable(Memory);

    impl Files for Unreadable {
        fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
            self.0.entry(path)
        }

        fn read(&self, _path: &str) -> Result<std::sync::Arc<[u8]>, ReadError> {
            self.0.read("missing")
        }

        fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
            self.0.list(path)
        }
    }

    #[test]
    fn a_broken_root_has_no_inputs_but_a_read_error_fails() {
        let file = "db/kustomization.yaml";
        let root = Root {
            path: RepoPath::parse("db").unwrap(),
            kustomization: Some(RepoPath::parse(file).unwrap()),
            ..Root::default()
        };
        let text = b"resources: [../../outside]".to_vec();
        let files = Memory(BTreeMap::from([(file.to_owned(), text)]));

        assert!(list_inputs(&files, &root).unwrap().is_empty());
        assert!(list_inputs(&Unreadable(files), &root).is_err());
    }
}
