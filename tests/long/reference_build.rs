//! Builds a Git revision with the real `kustomize` or `kubectl`, so that no test trusts leeward's
//! own builder.

use std::collections::BTreeMap;
use std::sync::Mutex;

use serde::Deserialize as _;
use serde_json::Value;
use tempfile::TempDir;

use crate::support::repo::{TestRepo, run_kustomize};

/// The objects of a build, by [`object_key`].
pub(crate) type BuiltObjects = BTreeMap<String, Value>;

/// The objects of a build, or the error message of kustomize.
pub(crate) type BuildResult = Result<BuiltObjects, String>;

/// Earlier results by `TREE_ID:ROOT`. Many tests build the same tree, and kubectl is slow to start.
static CACHE: Mutex<BTreeMap<String, BuildResult>> = Mutex::new(BTreeMap::new());

/// Builds the folder `root` of a revision. Panics if kustomize fails.
pub(crate) fn build_root(repo: &TestRepo, revision: &str, root: &str) -> BuiltObjects {
    try_build_root(repo, revision, root)
        .unwrap_or_else(|error| panic!("`{root}` does not build: {error}"))
}

/// Like [`build_root`], for a root that may be broken.
pub(crate) fn try_build_root(repo: &TestRepo, revision: &str, root: &str) -> BuildResult {
    let tree = repo.git(&["rev-parse", &format!("{revision}^{{tree}}")]);
    let key = format!("{tree}:{root}");
    if let Some(result) = CACHE.lock().unwrap().get(&key) {
        return result.clone();
    }

    let result = build_tree(repo, &tree, root);
    CACHE.lock().unwrap().insert(key, result.clone());
    result
}

fn build_tree(repo: &TestRepo, tree: &str, root: &str) -> BuildResult {
    let checkout = TempDir::new().unwrap();
    let archive = checkout.path().join("tree.tar");
    repo.git(&["archive", "-o", archive.to_str().unwrap(), tree]);
    let tar = repo
        .command("tar")
        .arg("-xf")
        .arg(&archive)
        .current_dir(checkout.path())
        .status()
        .unwrap();

    assert!(tar.success());

    let run = run_kustomize(&checkout.path().join(root));
    if run.code != 0 {
        return Err(run.stderr);
    }

    Ok(serde_yaml::Deserializer::from_str(&run.stdout)
        .map(|document| Value::deserialize(document).unwrap())
        .map(|object| (object_key(&object), object))
        .collect())
}

/// Returns `KIND NAMESPACE/NAME`, with `-` for a missing part.
pub(crate) fn object_key(object: &Value) -> String {
    let text = |pointer: &str| {
        object
            .pointer(pointer)
            .and_then(Value::as_str)
            .unwrap_or("-")
    };

    format!(
        "{} {}/{}",
        text("/kind"),
        text("/metadata/namespace"),
        text("/metadata/name")
    )
}
