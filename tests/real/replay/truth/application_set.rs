//! Has the real ApplicationSet controller generate the Applications of a commit.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::application::OWN_CLUSTER_URL;
use super::cache::{Cache, hash};
use super::declarations::{Declarations, is_cluster};
use super::snapshot::Snapshot;
use super::tree::{fixed_folder, parent};
use crate::replay::object::{entries, items, text};
use crate::support::git;
use crate::testbed::{Testbed, program};

/// The fields of a destination that the controller would look up among its clusters.
const CLUSTER_FIELDS: [&str; 2] = ["name", "server"];

pub(super) struct Expander<'a> {
    testbed: &'a Testbed,
    cache: Cache,
}

impl<'a> Expander<'a> {
    pub(super) fn new(testbed: &'a Testbed, cache_folder: &Path) -> Self {
        let program = format!("{:?}", program::path("argocd"));
        let version = [include_str!("application_set.rs"), &program];
        Self {
            testbed,
            cache: Cache::open(cache_folder, "applications", &version),
        }
    }

    /// Returns the Applications of the generators that need only this repository.
    ///
    /// If Git declares no cluster that they select, one stands in for those that are registered
    /// elsewhere.
    pub(super) fn applications(
        &self,
        snapshot: &Snapshot<'_>,
        site: &Declarations,
        set: &Value,
    ) -> Result<Vec<Value>, String> {
        let mut generators = items(set, "/spec/generators").to_vec();
        generators.retain(|generator| needs_only_git(snapshot, generator));
        if generators.is_empty() {
            return Ok(Vec::new());
        }
        let mut spec = set["spec"].clone();
        spec["generators"] = json!(generators);

        let selectors = generators_of_kind(&spec, "clusters");
        let mut clusters = Vec::new();
        if !selectors.is_empty() {
            clusters.extend(site.all().filter(|object| is_cluster(object)).cloned());
        }

        let mut applications = self.expand(snapshot, &spec, &clusters)?;
        if applications.is_empty() && !selectors.is_empty() {
            applications = self.expand(snapshot, &spec, &[stand_in_cluster(&selectors)])?;
        }

        for application in &mut applications {
            application["metadata"]["namespace"] = set["metadata"]["namespace"].clone();
        }
        Ok(applications)
    }

    fn expand(
        &self,
        snapshot: &Snapshot<'_>,
        spec: &Value,
        clusters: &[Value],
    ) -> Result<Vec<Value>, String> {
        let key = hash([json!([spec, clusters, git_inputs(snapshot, spec)]).to_string()]);

        self.cache.get_or_compute(&key, || {
            let served = ServedCommit::new(self.testbed, snapshot);
            let mut spec = spec.clone();
            served.redirect(&mut spec);
            hide_destination(&mut spec["template"]["spec"]);

            let mut applications = self.testbed.application_sets().generate(&spec, clusters)?;
            for application in &mut applications {
                restore_destination(&mut application["spec"]);
            }
            Ok(applications)
        })
    }
}

/// Returns whether a generator reads nothing but this repository and Argo CD's list of clusters.
fn needs_only_git(snapshot: &Snapshot<'_>, generator: &Value) -> bool {
    entries(generator, "").all(|(kind, settings)| match kind.as_str() {
        "list" | "clusters" | "selector" => true,
        "git" => snapshot.repository.has_url(text(settings, "/repoURL")),
        "matrix" | "merge" => items(settings, "/generators")
            .iter()
            .all(|nested| needs_only_git(snapshot, nested)),
        _ => false,
    })
}

/// Returns the settings of all generators of a kind, including the nested ones.
fn generators_of_kind<'a>(parent: &'a Value, kind: &str) -> Vec<&'a Value> {
    let mut found = Vec::new();
    for generator in items(parent, "/generators") {
        found.extend(generator.get(kind));
        found.extend(generators_of_kind(&generator["matrix"], kind));
        found.extend(generators_of_kind(&generator["merge"], kind));
    }
    found
}

/// Lists the folders and files that the Git generators can see.
fn git_inputs(snapshot: &Snapshot<'_>, spec: &Value) -> BTreeSet<String> {
    let mut inputs = BTreeSet::new();
    let candidates = |pattern: &Value| {
        snapshot
            .tree
            .below(&fixed_folder(text(pattern, "/path")))
            .collect::<Vec<_>>()
    };

    for generator in generators_of_kind(spec, "git") {
        for (path, _) in items(generator, "/directories").iter().flat_map(candidates) {
            inputs.insert(parent(path).to_owned());
        }
        for (path, file) in items(generator, "/files").iter().flat_map(candidates) {
            inputs.insert(format!("{path} {}", file.blob));
        }
    }
    inputs
}

/// Returns the Secret of a cluster that has the labels which the generators ask for.
fn stand_in_cluster(generators: &[&Value]) -> Value {
    let mut labels = json!({"argocd.argoproj.io/secret-type": "cluster"});
    for generator in generators {
        for (key, value) in entries(generator, "/selector/matchLabels") {
            labels[key] = value.clone();
        }
        for expression in items(generator, "/selector/matchExpressions") {
            if ["In", "Exists"].contains(&text(expression, "/operator")) {
                labels[text(expression, "/key")] = json!(text(expression, "/values/0"));
            }
        }
    }

    json!({
        "metadata": {"name": "stand-in", "labels": labels},
        "stringData": {"name": "stand-in", "server": "https://stand-in.invalid"},
    })
}

/// Moves the cluster of a template into `info`, where the controller still renders it. It creates
/// no Application for a project or cluster that it does not know.
fn hide_destination(spec: &mut Value) {
    let destination = spec["destination"].take();
    let info = CLUSTER_FIELDS.map(
        |field| json!({"name": field, "value": destination[field].as_str().unwrap_or_default()}),
    );

    spec["info"] = json!(info);
    spec["project"] = json!("default");
    spec["destination"] =
        json!({"server": OWN_CLUSTER_URL, "namespace": text(&destination, "/namespace")});
}

fn restore_destination(spec: &mut Value) {
    let info = spec["info"].take();
    for (index, field) in CLUSTER_FIELDS.into_iter().enumerate() {
        spec["destination"][field] = info[index]["value"].clone();
    }
}

/// A repository with the files of one commit and no history, which the repo-server would fetch.
struct ServedCommit {
    folder: TempDir,
    revision: String,
}

impl ServedCommit {
    fn new(testbed: &Testbed, snapshot: &Snapshot<'_>) -> Self {
        let folder = tempfile::tempdir_in(testbed.folder("replay")).unwrap();
        let path = folder.path();
        git::run(path, &["init", "--bare", "--initial-branch=main"]);
        let objects = snapshot.repository.objects_folder();
        let alternates = path.join("objects/info/alternates");
        std::fs::write(alternates, objects.to_str().unwrap()).unwrap();

        let tree = format!("{}^{{tree}}", snapshot.commit);
        let revision = git::run(path, &["commit-tree", "-m", "Serve a commit", &tree]);
        git::run(path, &["update-ref", "refs/heads/main", &revision]);
        Self { folder, revision }
    }

    /// Points all Git generators below `parent` at this repository.
    fn redirect(&self, parent: &mut Value) {
        let Some(Value::Array(generators)) = parent.get_mut("generators") else {
            return;
        };
        for generator in generators.iter_mut().filter_map(Value::as_object_mut) {
            for (kind, settings) in generator {
                if kind == "git" {
                    settings["repoURL"] = json!(format!("file://{}", self.folder.path().display()));
                    settings["revision"] = json!(self.revision);
                }
                self.redirect(settings);
            }
        }
    }
}
