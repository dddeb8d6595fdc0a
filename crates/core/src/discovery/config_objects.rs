//! Looks up the `ConfigMap` or Secret that a Flux object refers to. Files are parsed only when a
//! name is requested.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;
use serde_json::json;

use super::documents;
use super::kustomization::Kustomization;
use super::rendering::read_text;
use super::scan::{TreeScan, mentions_config_kind};
use crate::model::json_fields::items;
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// Matches a `name` field in YAML or JSON, with an optional anchor.
static NAME_FIELD: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"name["']? *:[ \r\n]*(?:&[!-~]+ +)?["']?([a-zA-Z0-9_.-]+)"#)
        .expect("the pattern is constant")
});

/// A reference to a `ConfigMap` or a Secret.
pub(super) struct ConfigReference<'a> {
    pub(super) kind: &'a str,
    pub(super) name: &'a str,
    pub(super) namespace: Option<&'a str>,
    /// The file that contains the reference.
    pub(super) file: &'a RepoPath,
    /// The top-level file or kustomization through which `file` is applied. Breaks ties between
    /// equally near objects.
    pub(super) entry_point: &'a RepoPath,
}

impl ConfigReference<'_> {
    /// A missing namespace on either side matches any namespace.
    pub(super) fn matches(&self, object: &Object) -> bool {
        let namespaces = object.id.namespace.as_deref().zip(self.namespace);
        object.id.kind == self.kind
            && object.id.name == self.name
            && namespaces.is_none_or(|(actual, wanted)| actual == wanted)
    }
}

/// The objects with the same name, each with its file.
type Matches = Vec<(RepoPath, Object)>;

/// The `ConfigMap` and Secret objects of a tree.
pub(super) struct ConfigObjects<'a> {
    scan: &'a TreeScan<'a>,
    /// Maps a name to the files that mention it. Built on first use. An entry is removed once its
    /// files are parsed.
    files_by_mentioned_name: Option<BTreeMap<String, Vec<&'a RepoPath>>>,
    parsed: BTreeSet<&'a RepoPath>,
    by_name: BTreeMap<String, Matches>,
}

impl<'a> ConfigObjects<'a> {
    pub(super) fn new(scan: &'a TreeScan<'a>) -> Self {
        Self {
            scan,
            files_by_mentioned_name: None,
            parsed: BTreeSet::new(),
            by_name: BTreeMap::new(),
        }
    }

    /// Resolves a reference. If several files define the object, the nearest one wins; a tie gives
    /// `None`.
    pub(super) fn find(
        &mut self,
        reference: &ConfigReference<'_>,
    ) -> anyhow::Result<Option<&(RepoPath, Object)>> {
        self.load(reference.name)?;

        let candidates = self
            .by_name
            .get(reference.name)
            .into_iter()
            .flatten()
            .filter(|(_, object)| reference.matches(object));

        // Compare by the folders shared with the referring file, then with the entry point.
        let nearness = |file: &RepoPath| {
            (
                common_depth(&file.parent(), &reference.file.parent()),
                common_depth(file, reference.entry_point),
            )
        };
        let best = candidates.clone().map(|(file, _)| nearness(file)).max();
        let mut nearest = candidates.filter(|(file, _)| Some(nearness(file)) == best);
        let first = nearest.next();
        let is_tie = nearest.next().is_some();

        Ok(if is_tie { None } else { first })
    }

    /// Returns each `ConfigMap` with this name, with its file. For an entry of
    /// `configMapGenerator`, the result is a stub with only the name, because only a build can
    /// produce its data.
    pub(super) fn list_config_maps(&mut self, name: &str) -> anyhow::Result<Matches> {
        self.load(name)?;
        let mut found = self.by_name.get(name).cloned().unwrap_or_default();
        found.retain(|(_, object)| object.id.kind == "ConfigMap");

        let kustomizations = self.scan.kustomizations.iter();
        for file in kustomizations.filter(|file| file.text.contains(name)) {
            let Ok(kustomization) = Kustomization::read(&file.text) else {
                continue;
            };
            let generators = kustomization.field("configMapGenerator").map(items);
            if (generators.into_iter().flatten()).any(|generator| generator["name"] == name) {
                let stub =
                    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}});
                found.push((file.path.clone(), Object::new(stub)));
            }
        }
        Ok(found)
    }

    /// Parses the files that mention a name.
    fn load(&mut self, name: &str) -> anyhow::Result<()> {
        let mentions = match &mut self.files_by_mentioned_name {
            Some(mentions) => mentions,
            None => self.files_by_mentioned_name.insert(index_names(self.scan)?),
        };

        for file in mentions.remove(name).unwrap_or_default() {
            if self.parsed.contains(file) {
                continue;
            }
            self.parsed.insert(file);

            let values =
                documents::parse_matching(&read_text(self.scan.files, file)?, mentions_config_kind)
                    .values;
            for object in values.into_iter().map(Object::new) {
                self.by_name
                    .entry(object.id.name.clone())
                    .or_default()
                    .push((file.clone(), object));
            }
        }

        Ok(())
    }
}

fn index_names<'a>(scan: &'a TreeScan<'_>) -> anyhow::Result<BTreeMap<String, Vec<&'a RepoPath>>> {
    let mut mentions: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for file in &scan.config_candidates {
        for name in mentioned_names(&read_text(scan.files, file)?) {
            mentions.entry(name.to_owned()).or_default().push(file);
        }
    }
    Ok(mentions)
}

/// Returns the values of all `name` fields, without parsing the text.
pub(super) fn mentioned_names(text: &str) -> impl Iterator<Item = &str> {
    NAME_FIELD.captures_iter(text).map(|captures| {
        let (_, [name]) = captures.extract();
        name
    })
}

/// Returns how many leading components two paths share.
pub(super) fn common_depth(left: &RepoPath, right: &RepoPath) -> usize {
    left.as_str()
        .split('/')
        .zip(right.as_str().split('/'))
        .take_while(|(left, right)| left == right)
        .count()
}
