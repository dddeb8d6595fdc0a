//! The changes to the cluster objects and their Secrets, as `diff` code blocks that show only the
//! changed fields.
//!
//! The definition of a new storage has a different folder for each cluster. It is shown in a
//! collapsed section, so that the clusters can share the rest of their diff.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use similar::TextDiff;

use super::cluster_view::ClusterView;
use super::document::Document;
use super::inline::single_line;
use super::name_clusters;
use crate::model::incident::Stage;
use crate::preview::FieldChange;
use crate::report::abbreviate_list;
use crate::report::markdown::fenced;
use crate::report::phrases::group_by_ordered_key;

const MAX_FIRST_SCREEN_LINES: usize = 50;
const MAX_LINE_BYTES: usize = 200;
/// The most clusters whose new storages are shown. The files of the commit have all of them.
const MAX_DEFINITIONS: usize = 6;
const STORAGES_PATH: [&str; 3] = ["spec", "backup", "storages"];

pub(super) struct Diffs {
    /// Each hunk starts with a line that names its clusters.
    hunks: Vec<Vec<String>>,
    /// The number of hunks that fit on the first screen.
    visible_count: usize,
    /// For each cluster that gets storages, a hunk with their definitions.
    definitions: Vec<Vec<String>>,
}

impl Diffs {
    pub(super) fn new(clusters: &[ClusterView]) -> Self {
        let mut backup_diffs = Vec::new();
        let mut other_diffs = Vec::new();
        let mut definitions = Vec::new();
        for cluster in clusters {
            let (mut before, mut after) = match cluster.live {
                Some(object) => to_trees(&object.effective_changes),
                None => cluster.report.outcome.manifests.clone().unwrap_or_default(),
            };
            let is_live = cluster.live.is_some();
            let label = cluster.plain_label();

            // Compare `spec.backup` separately from the other fields. A cluster with a manual
            // change elsewhere can then still share the intended diff with the other clusters.
            let mut backup = DiffWriter::default();
            backup.compare(&[], &take_backup(&mut before), &take_backup(&mut after));
            let mut other = DiffWriter::default();
            other.compare(&[], &before, &after);

            if !backup.new_storages.is_empty() {
                definitions.push([vec![header(&label)], backup.new_storages].concat());
            }
            backup_diffs.push(((is_live, backup.lines), label.clone()));
            other_diffs.push(((is_live, other.lines), label));
        }

        // Clusters with equal diffs share one hunk.
        let diffs = backup_diffs.into_iter().chain(other_diffs);
        let mut hunks: Vec<Vec<String>> =
            group_by_ordered_key(diffs.filter(|((_, lines), _)| !lines.is_empty()))
                .into_iter()
                .map(|((is_live, lines), labels)| {
                    let before = if is_live { "live" } else { "Git" };
                    let names = name_clusters(&labels, clusters.len());
                    let title = format!("{names}: {before} → after the merge");
                    [vec![header(&title)], lines].concat()
                })
                .collect();
        hunks.splice(0..0, describe_new_key(clusters));

        let mut line_count = 0;
        let fits = |hunk: &&Vec<String>| {
            line_count += hunk.len();
            line_count <= MAX_FIRST_SCREEN_LINES
        };
        Self {
            visible_count: hunks.iter().take_while(fits).count(),
            hunks,
            definitions,
        }
    }

    pub(super) fn first_screen(&self) -> String {
        if self.hunks.is_empty() {
            return "The merge changes files only. The cluster objects stay as they are."
                .to_owned();
        }

        let blank_line = String::new();
        let mut lines = self.hunks[..self.visible_count].join(&blank_line);
        if self.visible_count == 0 {
            // The first hunk alone is too long, so show its beginning.
            lines.extend_from_slice(&self.hunks[0][..MAX_FIRST_SCREEN_LINES]);
        }
        if self.visible_count < self.hunks.len() {
            lines.push(header("continued below, in \"More changes\""));
        }
        code_block(&lines)
    }

    pub(super) fn fold(&self, document: &mut Document) {
        let blocks = |hunks: &[Vec<String>]| -> Vec<String> {
            hunks.iter().map(|hunk| code_block(hunk)).collect()
        };
        document.fold(
            "More changes",
            "",
            &blocks(&self.hunks[self.visible_count..]),
        );

        let total = self.definitions.len();
        let (summary, shown) = if total > MAX_DEFINITIONS {
            (format!("New storages, for 1 of {total} clusters"), 1)
        } else {
            ("New storages".to_owned(), total)
        };
        document.fold(&summary, "", &blocks(&self.definitions[..shown]));
    }
}

/// Returns the names of the Secrets of the storages that an incident is about.
fn list_rotated_secrets(cluster: &ClusterView) -> Vec<String> {
    let outcome = &cluster.report.outcome;
    let (Some(incident), Some((_, manifest))) = (&outcome.incident, &outcome.manifests) else {
        return Vec::new();
    };
    let storages = &manifest["spec"]["backup"]["storages"];
    (incident.affected.storages.iter())
        .filter_map(|name| storages[name]["s3"]["credentialsSecret"].as_str())
        .map(str::to_owned)
        .collect()
}

/// Returns the hunk for the encrypted Secrets that get a new key. It shows no value.
fn describe_new_key(clusters: &[ClusterView]) -> Option<Vec<String>> {
    let incident =
        (clusters.iter()).find_map(|cluster| cluster.report.outcome.incident.as_ref())?;
    let files = &incident.cause.new_key.as_ref()?.files;
    if incident.stage != Stage::Protect || files.is_empty() {
        return None;
    }

    let names: BTreeSet<String> = clusters.iter().flat_map(list_rotated_secrets).collect();
    let subject = ["Secret".to_owned()].into_iter().chain(names);
    let title = format!(
        "{} in {}: Git → after the merge",
        subject.collect::<Vec<_>>().join(" "),
        abbreviate_list(files)
    );
    let mut lines = vec![header(&title)];
    for field in ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"] {
        lines.push(format!("-{field}: (old key, encrypted)"));
        lines.push(format!("+{field}: (new key, encrypted)"));
    }
    Some(lines)
}

fn header(title: &str) -> String {
    format!("@@ {title} @@")
}

fn code_block(lines: &[String]) -> String {
    let lines: Vec<String> = (lines.iter())
        .map(|line| single_line(line, MAX_LINE_BYTES))
        .collect();
    fenced("diff", &lines.join("\n"))
}

/// Returns two objects that have only the changed fields, with their old and their new values.
fn to_trees(changes: &[FieldChange]) -> (Value, Value) {
    let mut before = json!({});
    let mut after = json!({});
    for change in changes {
        insert(&mut before, &change.pointer, change.before.as_ref());
        insert(&mut after, &change.pointer, change.after.as_ref());
    }
    (before, after)
}

/// Sets the field at a JSON pointer, and creates its parents. Null stands for an absent field.
fn insert(tree: &mut Value, pointer: &str, value: Option<&Value>) {
    let mut node = tree;
    for step in pointer.split('/').skip(1) {
        if !node.is_object() {
            *node = json!({});
        }
        node = &mut node[step.replace("~1", "/").replace("~0", "~")];
    }
    *node = value.cloned().unwrap_or_default();
}

/// Moves `spec.backup` out of an object, into a new one.
fn take_backup(object: &mut Value) -> Value {
    let backup = object.pointer_mut("/spec/backup").map(Value::take);
    json!({"spec": {"backup": backup}})
}

#[derive(Default)]
struct DiffWriter {
    lines: Vec<String>,
    /// The definitions that `lines` abbreviates.
    new_storages: Vec<String>,
}

impl DiffWriter {
    /// Writes the fields that differ between two mappings. `path` has one step for each level of
    /// indentation.
    fn compare(&mut self, path: &[&str], before: &Value, after: &Value) {
        let depth = path.len();
        for key in changed_keys(before, after) {
            let child = [path, &[key]].concat();
            match (&before[key], &after[key]) {
                (Value::Null, new) if path == STORAGES_PATH => {
                    self.push('+', depth, &format!("{key}: {{…}}"));
                    let definition = to_yaml(key, new);
                    (self.new_storages).extend(definition.lines().map(|line| format!("+{line}")));
                }
                (_, Value::Null) if path == STORAGES_PATH => {
                    self.push('-', depth, &format!("{key}: {{…}}"));
                }
                (old @ Value::Object(_), new @ Value::Object(_)) => {
                    self.push(' ', depth, &format!("{key}:"));
                    self.compare(&child, old, new);
                }
                (Value::Array(old), Value::Array(new)) if can_pair_items(old, new) => {
                    self.push(' ', depth, &format!("{key}:"));
                    for (old, new) in old.iter().zip(new).filter(|(old, new)| old != new) {
                        self.compare_items(&child, old, new);
                    }
                }
                (old, new) => self.compare_lines(depth, &to_yaml(key, old), &to_yaml(key, new)),
            }
        }
    }

    /// Writes the name and the changed fields of an item of a list.
    fn compare_items(&mut self, path: &[&str], before: &Value, after: &Value) {
        let depth = path.len();
        let name_line = |item: &Value| format!("- {}", to_yaml("name", &item["name"]));
        if before["name"] == after["name"] {
            self.push(' ', depth, &name_line(after));
            self.compare(&[path, &["-"]].concat(), before, after);
            return;
        }

        let keys = changed_keys(before, after);
        for (sign, item) in [('-', before), ('+', after)] {
            self.push(sign, depth, &name_line(item));
            for key in keys.iter().filter(|key| **key != "name") {
                self.push(sign, depth + 1, &to_yaml(key, &item[key]));
            }
        }
    }

    fn compare_lines(&mut self, depth: usize, before: &str, after: &str) {
        for change in TextDiff::from_lines(before, after).iter_all_changes() {
            let sign = change.tag().to_string().chars().next().unwrap_or(' ');
            self.push(sign, depth, change.value());
        }
    }

    fn push(&mut self, sign: char, depth: usize, text: &str) {
        let indent = "  ".repeat(depth);
        (self.lines).extend(text.lines().map(|line| format!("{sign}{indent}{line}")));
    }
}

fn changed_keys<'a>(before: &'a Value, after: &'a Value) -> BTreeSet<&'a str> {
    [before, after]
        .into_iter()
        .filter_map(Value::as_object)
        .flat_map(Map::keys)
        .map(String::as_str)
        .filter(|key| before[key] != after[key])
        .collect()
}

/// Returns whether two lists have the same number of items, and all of them have a name.
fn can_pair_items(before: &[Value], after: &[Value]) -> bool {
    before.len() == after.len() && (before.iter().chain(after)).all(|item| item["name"].is_string())
}

/// Returns the YAML of a field, which is empty for an absent one.
fn to_yaml(key: &str, value: &Value) -> String {
    if value.is_null() {
        return String::new();
    }
    serde_yaml::to_string(&json!({key: value})).expect("every JSON value is valid YAML")
}
