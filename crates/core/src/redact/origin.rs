//! Decides where each setting of a live cluster comes from, by comparing it with Git.
//!
//! | The live value | Origin |
//! |---|---|
//! | fills in a variable, a placeholder or ciphertext | [`Origin::Reference`] |
//! | is in Git, or no Secret can have supplied it | [`Origin::Public`] |
//! | differs from Git, and a Secret may have supplied it | [`Origin::Unknown`] |

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::SETTING_FIELDS;
use super::declaration::Declaration;
use super::known_fields::{is_known_field, scalar_text};
use crate::model::cluster::Cluster;
use crate::model::helm::UnreadValues;
use crate::model::object::child_pointer;
use crate::model::path::RepoPath;
use crate::model::placeholder::has_placeholder;
use crate::model::substitution::Substitution;

const SCHEDULES_POINTER: &str = "/spec/backup/schedule";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Origin {
    Public,
    /// The controller has filled in this text from Git.
    Reference(String),
    /// A Backup has recorded the value that this text from Git had earlier.
    EarlierReference(String),
    Unknown,
}

/// A text field of a live cluster that reports can show.
#[derive(Debug)]
pub(super) struct Setting {
    pub(super) pointer: String,
    pub(super) value: String,
    pub(super) origin: Origin,
}

/// The settings of a cluster as one root has them.
#[derive(Debug, PartialEq)]
pub(super) struct DeclaredCluster {
    pub(super) root: RepoPath,
    pub(super) namespace: Option<String>,
    pub(super) settings: Value,
    declaration: Declaration,
    /// Whether Flux or a plugin substitutes from a Secret. A value that Git lacks may then come from a
    /// patch of the Kustomization, or from a variable of an earlier commit.
    has_secret_source: bool,
}

impl DeclaredCluster {
    pub(super) fn new(cluster: &Cluster, substitution: Option<&Substitution>) -> Self {
        let settings = to_settings(&cluster.backup.value, &json!(cluster.server.image));

        // If Git shows no substitution, a variable may come from anywhere.
        let secret_variables = match substitution {
            Some(known) => Some(known.clone()).filter(Substitution::may_have_secrets),
            None => Some(Substitution::default()),
        };
        let unread_values = UnreadValues::from_source(&cluster.backup_source);
        let has_secret_source = substitution.is_some_and(Substitution::may_have_secrets)
            || has_placeholder(&settings.to_string());

        Self {
            root: cluster.id.root.clone(),
            namespace: cluster.id.namespace.clone(),
            declaration: Declaration::new(settings.clone(), secret_variables, unread_values),
            settings,
            has_secret_source,
        }
    }

    pub(super) fn may_have_secrets(&self) -> bool {
        self.has_secret_source || self.declaration.has_secret_fields()
    }

    pub(super) fn may_be_in(&self, namespace: &str) -> bool {
        (self.namespace.as_deref()).is_none_or(|known| known == namespace)
    }

    pub(super) fn compare(&self, live: &Value, has_unread_root: bool) -> Comparison {
        let mut restored = live.clone();
        let mut comparison = Comparison {
            secret_values: self.declaration.restore_references(&mut restored),
            ..Comparison::default()
        };

        for (pointer, value) in list_fields(live) {
            let in_git = self.settings.pointer(&pointer).map(scalar_text);
            let reference = restored.pointer(&pointer).map(scalar_text);
            let origin = match reference.filter(|text| *text != value) {
                Some(text) => Origin::Reference(text),
                None if in_git.as_ref() == Some(&value) => Origin::Public,
                None => {
                    comparison.difference_count += 1;
                    let has_secret_source = self.has_secret_source || has_unread_root;
                    if self.declaration.is_secret_field(&pointer) {
                        Origin::Unknown
                    } else {
                        undeclared_origin(&pointer, has_secret_source)
                    }
                }
            };
            comparison.settings.push(Setting {
                pointer,
                value,
                origin,
            });
        }
        comparison
    }
}

/// The result of comparing a live object with Git.
#[derive(Debug, Default)]
pub(super) struct Comparison {
    pub(super) settings: Vec<Setting>,
    /// The values of the references, also of those in fields that no report shows.
    pub(super) secret_values: Vec<String>,
    difference_count: usize,
}

impl Comparison {
    /// Marks the references of a Backup whose value no cluster has any more. A command must not read
    /// them from the variables of Git.
    pub(super) fn mark_earlier_values(&mut self, current_values: &BTreeSet<String>) {
        for setting in &mut self.settings {
            if let Origin::Reference(text) = &setting.origin
                && !current_values.contains(&setting.value)
            {
                setting.origin = Origin::EarlierReference(text.clone());
            }
        }
    }

    /// Is smallest for the declaration that has the most settings in clear text.
    pub(super) fn distance(&self) -> (usize, usize) {
        (self.difference_count, self.secret_values.len())
    }
}

/// Compares the `live` settings with the declaration that explains them best. Several sites can
/// declare a cluster of one name, and with `has_unread_root` the right one may be missing.
pub(super) fn compare<'a>(
    live: &Value,
    declarations: impl Iterator<Item = &'a DeclaredCluster>,
    has_unread_root: bool,
) -> Comparison {
    let best = declarations
        .map(|declared| declared.compare(live, has_unread_root))
        .min_by_key(Comparison::distance);

    best.unwrap_or_else(|| {
        let to_setting = |(pointer, value): (String, String)| Setting {
            origin: undeclared_origin(&pointer, has_unread_root),
            pointer,
            value,
        };
        Comparison {
            settings: list_fields(live).into_iter().map(to_setting).collect(),
            ..Comparison::default()
        }
    })
}

fn undeclared_origin(pointer: &str, has_secret_source: bool) -> Origin {
    let field = pointer.rsplit('/').next().unwrap_or_default();
    if has_secret_source && SETTING_FIELDS.contains(&field) {
        Origin::Unknown
    } else {
        Origin::Public
    }
}

/// Returns the part of a cluster's manifest that reports show.
pub(super) fn to_settings(backup: &Value, image: &Value) -> Value {
    json!({"spec": {"backup": backup, "pxc": {"image": image}}})
}

/// Returns the settings of a cluster that has only this storage.
pub(super) fn storage_settings(name: &str, storage: &Value) -> Value {
    to_settings(&json!({"storages": {name: storage}}), &Value::Null)
}

/// Returns the pointer and the text of each cron expression, and of each known field outside lists.
pub(super) fn list_fields(settings: &Value) -> BTreeSet<(String, String)> {
    let mut fields = BTreeSet::new();
    let mut pending = vec![(String::new(), settings)];
    while let Some((pointer, value)) = pending.pop() {
        match value {
            Value::Object(children) => pending.extend(
                children
                    .iter()
                    .map(|(key, child)| (child_pointer(&pointer, key), child)),
            ),
            Value::String(text) if !text.is_empty() && is_reported(&pointer) => {
                fields.insert((pointer, text.clone()));
            }
            _ => {}
        }
    }

    let schedules = settings
        .pointer(SCHEDULES_POINTER)
        .and_then(Value::as_array);
    for (index, schedule) in schedules.into_iter().flatten().enumerate() {
        if let Some(cron) = schedule["schedule"].as_str() {
            let pointer = format!("{SCHEDULES_POINTER}/{index}/schedule");
            fields.insert((pointer, cron.to_owned()));
        }
    }
    fields
}

/// The name of a storage is needed to act on it, and leeward writes its annotations itself.
fn is_reported(pointer: &str) -> bool {
    is_known_field(pointer)
        && !pointer.ends_with("/storageName")
        && !pointer.ends_with("/type")
        && !pointer.contains("/leeward~1")
}
