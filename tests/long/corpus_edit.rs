//! Inserts leeward's `components` or `patches` entry into every kustomization of the corpus of
//! public repositories.
//!
//! The edit must add only that entry, and removing the entry must restore the file byte for byte.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use leeward_core::model::yaml;
use leeward_core::render::yaml_edit::{KustomizationItem, PatchTarget, insert_item, remove_item};
use serde_json::{Value, json};
use similar::{ChangeTag, TextDiff};

use crate::support::data;

const KUSTOMIZATION_NAMES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

#[test]
#[ignore = "group variants, needs ../shared/data/kustomize-corpus"]
fn nearly_all_kustomizations_can_be_edited_and_restored() {
    let files = read_kustomizations();
    for item in [component_entry("recovery/minio-a-1122"), patch_entry()] {
        let mut refusals: BTreeMap<String, Vec<&Path>> = BTreeMap::new();
        let mut accepted_count = 0;
        for (path, bytes) in &files {
            match insert_item(bytes, &item) {
                Ok(after) => {
                    assert_correct_edit(path, bytes, &after, &item);
                    accepted_count += 1;
                }
                Err(failure) => refusals
                    .entry(without_line_number(&failure.message))
                    .or_default()
                    .push(path),
            }
        }

        println!(
            "{}: {accepted_count} of {} accepted",
            item.key(),
            files.len()
        );
        for (reason, paths) in refusals {
            println!(
                "  {} refused: {reason}, as {}",
                paths.len(),
                paths[0].display()
            );
        }

        assert!(
            accepted_count * 100 >= files.len() * 95,
            "fewer than 95 % accepted"
        );
    }
}

#[test]
#[ignore = "group variants, needs ../shared/data/kustomize-corpus"]
fn two_entries_can_be_removed_in_either_order() {
    let files = read_kustomizations();
    let first = component_entry("recovery/minio-a-1122");
    let second = component_entry("recovery/minio-b-1123");
    for (path, bytes) in &files {
        let Ok(only_first) = insert_item(bytes, &first) else {
            continue;
        };

        let both = insert_item(&only_first, &second).unwrap();
        let only_second = remove_item(&both, &first.path).unwrap().unwrap();
        assert!(
            only_second == insert_item(bytes, &second).unwrap(),
            "{}",
            path.display()
        );
        assert!(
            remove_item(&only_second, &second.path).unwrap().as_ref() == Some(bytes),
            "{}",
            path.display()
        );
        assert!(
            remove_item(&both, &second.path).unwrap() == Some(only_first),
            "{}",
            path.display()
        );
    }
}

/// Asserts that the edit only inserts lines, adds nothing but `item` to the parsed value, and can
/// be undone.
fn assert_correct_edit(path: &Path, before: &[u8], after: &[u8], item: &KustomizationItem) {
    let path = path.display();
    let changes = TextDiff::from_lines(
        str::from_utf8(before).unwrap(),
        str::from_utf8(after).unwrap(),
    );
    let deleted_lines = changes
        .iter_all_changes()
        .filter(|change| change.tag() == ChangeTag::Delete)
        .count();

    // A last line without a line break gets one, which the diff counts as a deletion.
    // The same happens when the patch goes between the brackets of a flow-style list.
    let is_patch = item.target.is_some();
    let is_flow_list = is_patch && String::from_utf8_lossy(before).contains("patches: [");
    let may_change_one_line = is_flow_list || !before.ends_with(b"\n");
    assert!(
        deleted_lines <= usize::from(may_change_one_line),
        "{path}: changes a line"
    );
    assert!(after.len() > before.len(), "{path}: adds nothing");
    assert_eq!(
        parse_first_document(after),
        with_item(parse_first_document(before), item),
        "{path}: wrong value"
    );
    assert!(
        remove_item(after, &item.path).unwrap().as_deref() == Some(before),
        "{path}: not restored"
    );
}

/// Appends `item` to the matching list of a parsed kustomization.
fn with_item(mut value: Value, item: &KustomizationItem) -> Value {
    let (name, element) = match &item.target {
        None => ("components", json!(item.path)),
        Some(PatchTarget {
            group,
            version,
            kind,
            name,
            ..
        }) => {
            let target = json!({ "group": group, "version": version, "kind": kind, "name": name });
            ("patches", json!({ "path": item.path, "target": target }))
        }
    };

    let fields = value.as_object_mut().unwrap();
    let list = fields.entry(name).or_insert(json!(null));
    let mut elements = list.as_array().cloned().unwrap_or_default();
    elements.push(element);
    *list = Value::Array(elements);
    value
}

fn parse_first_document(bytes: &[u8]) -> Value {
    yaml::parse_documents(
        str::from_utf8(bytes)
            .unwrap()
            .trim_start_matches('\u{feff}'),
    )
    .unwrap()
    .remove(0)
}

/// Removes a leading `line N: `, so that equal errors can be grouped.
fn without_line_number(message: &str) -> String {
    match message.split_once(": ") {
        Some((prefix, rest)) if prefix.starts_with("line ") => rest.to_owned(),
        _ => message.to_owned(),
    }
}

fn component_entry(path: &str) -> KustomizationItem {
    KustomizationItem {
        path: path.to_owned(),
        target: None,
    }
}

fn patch_entry() -> KustomizationItem {
    let target = PatchTarget {
        group: "pxc.percona.com".to_owned(),
        version: Some("v1".to_owned()),
        kind: "PerconaXtraDBCluster".to_owned(),
        name: "^db-main$".to_owned(),
        namespace: None,
    };

    KustomizationItem {
        path: "recovery/minio-a-1122/backup-patch.yaml".to_owned(),
        target: Some(target),
    }
}

/// Returns the path and content of every kustomization in the corpus.
fn read_kustomizations() -> Vec<(PathBuf, Vec<u8>)> {
    let mut files = Vec::new();
    let mut folders = vec![data::kustomize_corpus("real")];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).unwrap().map(Result::unwrap) {
            let path = entry.path();
            let file_type = entry.file_type().unwrap();
            if file_type.is_dir() {
                folders.push(path);
            } else if file_type.is_file()
                && KUSTOMIZATION_NAMES
                    .iter()
                    .any(|name| entry.file_name() == *name)
            {
                files.push((path.clone(), fs::read(path).unwrap()));
            }
        }
    }

    files.sort();
    files
}
