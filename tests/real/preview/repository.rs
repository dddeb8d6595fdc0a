//! Creates a local repository that looks like a pull request: `main`, and a checked-out branch
//! `change`.
//!
//! The commit ids are the same in every run, so snapshots can contain them.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::support::git;
use crate::testbed::gitea::FileTree;

pub(crate) struct ChangeRepo {
    folder: PathBuf,
}

impl ChangeRepo {
    /// Creates a repository in an empty folder, with `before` on `main` and `after` on `change`.
    pub(crate) fn new(folder: PathBuf, before: &FileTree, after: &FileTree) -> Self {
        let change = Self { folder };
        change.git(&["init", "-q", "-b", "main"]);
        change.commit(before);
        change.git(&["checkout", "-q", "-b", "change"]);
        for path in before.keys().filter(|path| !after.contains_key(*path)) {
            change.git(&["rm", "-q", path]);
        }
        change.commit(after);
        change
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Writes files and commits them.
    fn commit(&self, files: &FileTree) {
        for (path, text) in files {
            let path = self.folder.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        self.git(&["add", "--all"]);
        self.git(&["commit", "-q", "-m", "x"]);
    }

    fn git(&self, args: &[&str]) {
        git::run(&self.folder, args);
    }
}

/// Returns the files of a kustomization with one file for each object.
pub(crate) fn kustomization_files(folder: &str, objects: &[Value]) -> FileTree {
    let names: Vec<String> = (0..objects.len())
        .map(|index| format!("object-{index}.json"))
        .collect();
    let file = |name: &str| format!("{folder}/{name}");
    let mut tree: FileTree = names
        .iter()
        .zip(objects)
        .map(|(name, object)| (file(name), object.to_string()))
        .collect();
    tree.insert(
        file("kustomization.yaml"),
        json!({"resources": names}).to_string(),
    );

    tree
}

/// Returns the objects that deploy a folder: a `Kustomization` and its `GitRepository`, or an
/// `Application` and its `AppProject`. Their name and their namespace are the folder's name.
///
/// `controller` is a value of `--controller`: `flux`, `argocd` or `argocd-ssa` (server-side apply).
pub(crate) fn controller_objects(controller: &str, folder: &str) -> [Value; 2] {
    let object = |version: &str, kind: &str, spec: Value| {
        let metadata = json!({"name": folder, "namespace": folder});
        json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec})
    };
    let url = "https://git.example/z.git";
    let path = format!("./{folder}");

    if controller == "flux" {
        let source_ref = json!({"kind": "GitRepository", "name": folder});
        let spec = json!({"path": path, "prune": true, "interval": "1h", "sourceRef": source_ref});
        let source = json!({"url": url, "interval": "1h", "ref": {"branch": "main"}});
        return [
            object("kustomize.toolkit.fluxcd.io/v1", "Kustomization", spec),
            object("source.toolkit.fluxcd.io/v1", "GitRepository", source),
        ];
    }

    let options = if controller == "argocd-ssa" {
        json!(["ServerSideApply=true"])
    } else {
        json!([])
    };
    let spec = json!({
        "project": folder,
        "destination": {"namespace": folder, "server": "https://kubernetes.default.svc"},
        "source": {"repoURL": url, "path": folder, "targetRevision": "main"},
        "syncPolicy": {"automated": {"prune": true}, "syncOptions": options},
    });

    [
        object("argoproj.io/v1alpha1", "Application", spec),
        object("argoproj.io/v1alpha1", "AppProject", json!({})),
    ]
}

/// Returns [`kustomization_files`] plus the manifest of the `Kustomization` or `Application` that
/// deploys them.
pub(crate) fn deployed_files(controller: &str, folder: &str, objects: &[Value]) -> FileTree {
    let [owner, _] = controller_objects(controller, folder);
    let mut tree = kustomization_files(folder, objects);
    tree.insert(format!("owners/{folder}.json"), owner.to_string());
    tree
}
