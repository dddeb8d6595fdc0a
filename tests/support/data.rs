//! Paths of the third-party test data, which is not part of this repository.
//!
//! The data is in `../shared/data`. A test that needs it has an attribute such as
//! `#[test_with::path(../shared/data/pxc-operator)]`, and is ignored if that folder is missing at
//! compile time. To use another folder, set `LEEWARD_DATA` and pass `--include-ignored`.
//! A test in a group names the folder in the reason of its `#[ignore]` instead.
//!
//! The folders have these sources:
//!
//! - `pxc-operator`: see docs/internals/testing.md#optional-test-data. `1.20.0-dev` is the
//!   operator's commit `b3b0b10a7c2a`.
//! - `pxc-db-chart`: Helm 3.20 on `charts/pxc-db` of `percona/percona-helm-charts`, in nine
//!   versions from 1.12.3 to 1.20.0, with 22 sets of values.
//! - `kustomize-corpus/krusty`: about half of the cases in `api/krusty/*_test.go` of
//!   `kubernetes-sigs/kustomize`, tag `kustomize/v5.5.0`.
//! - `kustomize-corpus/real`: kustomize 5.5.0 on 1,319 roots of 31 public repositories, mostly
//!   `redhat-appstudio/infra-deployments` at `e952b7605e4f` and `kubeflow/manifests` at
//!   `009c88084074`.
//! - `kustomize-newer`: kustomize 5.5.0, 5.6.0, 5.7.1, 5.8.1 and 5.8.2 on 13 small kustomizations.
//! - `reports`, `more-reports`: 52 logs rebuilt or inferred from public bug reports, and three
//!   constructed ones.
//! - `recent-reports`: five more such logs.
//! - `recordings`: logs and uploads of the operator's backup script, and of XtraBackup 2.4.20, against
//!   MinIO. Its README says which programs were real.
//! - `more-layouts`: constructed repositories.
//! - `masks`, `unknown-values`: constructed repositories and live objects, whose secrets are made up.
//! - `pasted`, `secrets-and-text/pasted-table`: constructed output of `kubectl`.
//!
//! The recorded cases have this layout:
//!
//! - `pxc-db-chart`: `CASE/values.yaml` starts with `# release: NAME, namespace: NAME`.
//!   `CASE/expected-VERSION.yaml` has the rendered `name`, `crVersion`, `backup` and any
//!   `generatedSecrets`, or `# does not render`.
//! - `kustomize-corpus/krusty`: `TEST/input/`, `TEST/expected.yaml`, and `TEST/case.json` with the
//!   fields that `tests/long/corpus.rs` reads.
//! - `kustomize-corpus/real`: `OWNER+REPO/` has the inputs, and `_expected/OWNER+REPO/DIR.yaml.gz`
//!   the output, with `__` for `/`. `manifest.jsonl` has `repo`, `dir` and `load_restrictor` for
//!   each root.
//! - `kustomize-newer`: `CASE/` has the inputs, and `expected-VERSION.yaml.out` or
//!   `expected-VERSION.refused`.
//! - `reports`: the files that `tests/fixtures/reports/shared.tsv` lists.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Returns the data folder, which may not exist.
pub(crate) fn root() -> PathBuf {
    path_from_env("LEEWARD_DATA")
        .unwrap_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("../shared/data"))
}

/// Returns the folder of the data set `name`. Panics if it is missing.
pub(crate) fn folder(name: &str) -> PathBuf {
    let folder = root().join(name);
    assert!(
        folder.is_dir(),
        "this test needs `{}` (set LEEWARD_DATA)",
        folder.display()
    );
    folder
}

/// Returns the folder with the CRDs and sample manifests of each operator version. Panics if it is
/// missing.
pub(crate) fn operator_files() -> PathBuf {
    folder("pxc-operator")
}

/// Returns the folder of the kustomize corpora, which may not exist. `LEEWARD_CORPUS` overrides it.
pub(crate) fn corpus_root() -> PathBuf {
    path_from_env("LEEWARD_CORPUS").unwrap_or_else(|| root().join("kustomize-corpus"))
}

/// Returns the corpus `real` (public repositories) or `krusty` (kustomize's own tests). Panics if
/// it is missing.
pub(crate) fn kustomize_corpus(name: &str) -> PathBuf {
    let folder = corpus_root().join(name);
    assert!(
        folder.is_dir(),
        "this test needs `{}` (set LEEWARD_CORPUS)",
        folder.display()
    );
    folder
}

/// Reads a table of tab-separated values, and returns the cells of each row by the name of their column.
pub(crate) fn read_table(path: &Path) -> Vec<BTreeMap<String, String>> {
    let text = std::fs::read_to_string(path).expect("the table is readable");
    let mut rows = text.lines().map(|row| row.split('\t').map(str::to_owned));
    let columns: Vec<String> = rows.next().expect("the table has a header").collect();
    rows.map(|row| columns.iter().cloned().zip(row).collect())
        .collect()
}

#[expect(
    clippy::disallowed_methods,
    reason = "tests find their data through the environment"
)]
fn path_from_env(name: &str) -> Option<PathBuf> {
    std::env::var_os(name).map(PathBuf::from)
}
