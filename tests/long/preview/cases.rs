//! Loads the cases in `../shared/data/everyday`, and previews them.

use std::path::PathBuf;

use serde_json::Value;

use crate::support::data;
use crate::support::repo::{Run, TestRepo, copy_dir};

pub(super) fn case_folder(name: &str) -> PathBuf {
    data::folder("everyday").join(name)
}

/// Commits the repository of a case on `main`.
pub(super) fn commit_case(name: &str) -> TestRepo {
    let repo = TestRepo::empty();
    copy_dir(&case_folder(name).join("repo"), &repo.path());
    repo.commit("Add the manifests");
    repo
}

/// Like [`commit_case`], and commits the edit of the case on the branch `edit`.
pub(super) fn commit_edit(name: &str) -> TestRepo {
    let repo = commit_case(name);
    repo.git(&["switch", "-q", "-c", "edit"]);
    let patch = case_folder(name).join("edit.patch");
    repo.git(&["apply", &patch.to_string_lossy()]);
    repo.commit("Edit");
    repo
}

pub(super) fn preview(repo: &TestRepo, source: &[&str]) -> Run {
    repo.leeward(&[&["preview", "--base", "main", "--format", "json"], source].concat())
}

/// Returns `KIND NAMESPACE/NAME` of each object that has entries in `list`, sorted.
pub(super) fn objects_with(report: &Value, list: &str) -> Vec<String> {
    let roots = report["roots"].as_array().unwrap().iter();
    let mut names: Vec<String> = roots
        .flat_map(|root| root["objects"].as_array().unwrap())
        .filter(|object| object[list].as_array().is_some_and(|list| !list.is_empty()))
        .map(|object| {
            let text = |field: &str| object["id"][field].as_str().unwrap_or("-");
            format!("{} {}/{}", text("kind"), text("namespace"), text("name"))
        })
        .collect();
    names.sort();
    names
}
