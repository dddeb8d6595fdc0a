//! A typed view of an Argo CD Application, from Git or from an API server.

use serde_json::Value;

use super::json_fields::{indexed_entries, non_empty, string_list};
use super::path::RepoPath;
use super::revision::{FollowedSource, Revision};

pub(crate) const ARGO_GROUP: &str = "argoproj.io";
/// The namespace of an Application or an `ApplicationSet` that names none.
pub(crate) const DEFAULT_NAMESPACE: &str = "argocd";
/// The annotation that makes Argo CD ignore an Application.
pub(crate) const SKIP_RECONCILE: &str = "argocd.argoproj.io/skip-reconcile";
/// The two ways in which `spec.destination` can refer to the cluster that Argo CD runs in.
pub(crate) const LOCAL_DESTINATION: [(&str, &str); 2] = [
    ("server", "https://kubernetes.default.svc"),
    ("name", "in-cluster"),
];

#[derive(Clone, Copy)]
pub(crate) struct Application<'a>(pub(crate) &'a Value);

/// A source that deploys a folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FolderSource {
    /// The position in `spec.sources` and in the `revisions` of the status, if it is listed there.
    pub(crate) index: Option<usize>,
    pub(crate) folder: RepoPath,
    pub(crate) git: FollowedSource,
}

impl<'a> Application<'a> {
    pub(crate) fn project(self) -> &'a str {
        non_empty(&self.0["spec"]["project"]).unwrap_or("default")
    }

    /// Returns the namespace of the objects that have none.
    pub(crate) fn default_namespace(self) -> Option<&'a str> {
        non_empty(&self.0["spec"]["destination"]["namespace"])
    }

    /// Returns the fields of `spec.destination` that name a cluster, with their values.
    pub(crate) fn destinations(self) -> impl Iterator<Item = (&'static str, &'a str)> {
        let destination = &self.0["spec"]["destination"];
        ["server", "name"].into_iter().filter_map(move |field| {
            Some((field, non_empty(&destination[field])?.trim_end_matches('/')))
        })
    }

    /// Returns the destination, unless it is the cluster that Argo CD runs in.
    pub(crate) fn remote_destination(self) -> Option<&'a str> {
        let (_, name) = self
            .destinations()
            .find(|entry| !LOCAL_DESTINATION.contains(entry))?;
        Some(name)
    }

    /// An `automated` block turns automatic sync on, unless it has `enabled: false`.
    pub(crate) fn is_automated(self) -> bool {
        !self.automated().is_null() && self.automated()["enabled"] != false
    }

    /// Returns whether automatic sync is on and has an option such as `prune` or `selfHeal`.
    pub(crate) fn automates(self, option: &str) -> bool {
        self.is_automated() && self.automated()[option] == true
    }

    fn automated(self) -> &'a Value {
        &self.0["spec"]["syncPolicy"]["automated"]
    }

    pub(crate) fn sync_options(self) -> Vec<String> {
        string_list(&self.0["spec"]["syncPolicy"]["syncOptions"])
    }

    pub(crate) fn is_skipped(self) -> bool {
        self.0["metadata"]["annotations"][SKIP_RECONCILE] == "true"
    }

    /// Describes the setting that keeps Argo CD from syncing by itself, if any.
    pub(crate) fn pause_reason(self) -> Option<String> {
        if self.is_skipped() {
            Some(format!("metadata.annotations[{SKIP_RECONCILE}]: \"true\""))
        } else if self.automated().is_null() {
            Some("spec.syncPolicy.automated is not set".to_owned())
        } else {
            (!self.is_automated()).then(|| "spec.syncPolicy.automated.enabled: false".to_owned())
        }
    }

    /// Returns a source hydrator's staging branch and sync branch if they differ. Deploying then
    /// takes a second merge.
    pub(crate) fn hydrator_branches(self) -> Option<(&'a str, &'a str)> {
        let branch = |field: &str| self.0["spec"]["sourceHydrator"][field]["targetBranch"].as_str();
        branch("hydrateTo")
            .zip(branch("syncSource"))
            .filter(|(from, to)| from != to)
    }

    /// Returns the sources that have a valid `path`.
    pub(crate) fn folder_sources(self) -> Vec<FolderSource> {
        let sources = argo_sources(&self.0["spec"]).into_iter().enumerate();
        let parsed = sources.filter_map(|(index, (field, source))| {
            Some(FolderSource {
                index: field.starts_with("spec.sources").then_some(index),
                folder: RepoPath::parse_deployed(non_empty(&source["path"])?).ok()?,
                git: FollowedSource {
                    address: source["repoURL"].as_str().map(str::to_owned),
                    revision: Revision::from_argo_target(source["targetRevision"].as_str()),
                },
            })
        });
        parsed.collect()
    }
}

/// Returns the only source, or among several, the one whose folder is `root`.
pub(crate) fn find_source<'a>(sources: &'a [FolderSource], root: &str) -> Option<&'a FolderSource> {
    match sources {
        [only] => Some(only),
        several => several.iter().find(|source| source.folder.as_str() == root),
    }
}

/// Returns an Application's sources, each with its field path. With a source hydrator, this is the
/// dry source.
pub(crate) fn argo_sources(spec: &Value) -> Vec<(String, &Value)> {
    if let Some(dry_source) = spec.pointer("/sourceHydrator/drySource") {
        return vec![("spec.sourceHydrator.drySource".to_owned(), dry_source)];
    }
    let multiple = indexed_entries(spec, "spec", "sources");
    match spec.get("source") {
        Some(source) if multiple.is_empty() => vec![("spec.source".to_owned(), source)],
        _ => multiple,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_application_is_paused_unless_it_syncs_by_itself() {
        for (automated, skip, is_paused) in [
            (json!({}), "false", false),
            (json!({}), "true", true),
            (json!({"enabled": false}), "", true),
            (Value::Null, "", true),
        ] {
            let object = json!({
                "metadata": {"annotations": {SKIP_RECONCILE: skip}},
                "spec": {"syncPolicy": {"automated": automated}},
            });
            assert_eq!(
                Application(&object).pause_reason().is_some(),
                is_paused,
                "{object}"
            );
        }
    }

    #[test]
    fn a_trailing_slash_or_an_empty_name_is_no_remote_destination() {
        for (destination, remote) in [
            (
                json!({"server": "https://kubernetes.default.svc/", "name": ""}),
                None,
            ),
            (json!({"name": "in-cluster"}), None),
            (json!({"server": "", "name": "us"}), Some("us")),
        ] {
            let object = json!({"spec": {"destination": destination}});
            assert_eq!(Application(&object).remote_destination(), remote);
        }
    }
}
