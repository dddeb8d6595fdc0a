//! Decides where each setting of a live cluster comes from, by comparing it with Git.
//!
//! | The live value | Origin |
//! |---|---|
//! | fills in a variable, a placeholder or ciphertext | [`Origin::Reference`] |
//! | is in Git, or has a public [`Source`] | [`Origin::Public`] |
//! | is any other | [`Origin::Unknown`] |

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::ADDRESS_FIELDS;
use super::declaration::Declaration;
use super::known_fields::{is_known_field, scalar_text};
use super::source::{Applier, Source};
use crate::model::cluster::Cluster;
use crate::model::helm::UnreadValues;
use crate::model::object::child_pointer;
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;

const SCHEDULES_POINTER: &str = "/spec/backup/schedule";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Origin {
    Public,
    /// The controller has filled in this text from Git.
    Reference(String),
    /// A Backup has recorded the value that this text from Git had earlier.
    EarlierReference(String),
    /// A Secret may have supplied the value, and Git has no text for it.
    Unknown,
}

impl Origin {
    /// Returns the origin of a value that differs from Git. Images, cron expressions and the like name
    /// no storage, and are hidden only if Git shows that a Secret sets them.
    fn outside_git(pointer: &str, source: Source) -> Self {
        let field = pointer.rsplit('/').next().unwrap_or_default();
        if source.is_public() || !ADDRESS_FIELDS.contains(&field) {
            Self::Public
        } else {
            Self::Unknown
        }
    }
}

/// What the API server shows about the source of a live object.
#[derive(Clone, Copy)]
pub(super) struct LiveEvidence<'a> {
    /// `None` for a Backup, which has the source of its cluster.
    pub(super) applier: Option<&'a Applier>,
    /// The source that the live objects suggest. It applies only if Git does not settle the source,
    /// for example by declaring the object's owner.
    pub(super) source: Source,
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
    /// Whether the cluster gets any value from a Secret. If so, a live value that Git lacks may be
    /// secret too: it may come from a patch of the Kustomization, or from a reference in an earlier
    /// commit.
    has_secret_source: bool,
    /// The appliers whose inputs are all in Git.
    known_appliers: Vec<Applier>,
}

impl DeclaredCluster {
    /// `owner` is the manifest of the root's Kustomization or Application, if Git has one.
    pub(super) fn new(
        cluster: &Cluster,
        owner: Option<&Value>,
        substitution: Option<&Substitution>,
    ) -> Self {
        let settings = to_settings(&cluster.backup.value, &json!(cluster.server.image));

        // If Git shows no substitution, a variable may come from anywhere.
        let secret_variables = match substitution {
            Some(known) => Some(known.clone()).filter(Substitution::may_have_secrets),
            None => Some(Substitution::unknown()),
        };
        let unread_values = UnreadValues::from_source(&cluster.backup_source);
        let declaration = Declaration::new(settings.clone(), secret_variables, unread_values);
        let has_secret_source = declaration.has_secret_fields()
            || Source::of_owner(owner.unwrap_or(&Value::Null), substitution) == Source::Secret;

        let mut known_appliers =
            Vec::from_iter(owner.map(|owner| match owner["metadata"]["name"].as_str() {
                Some(name) if owner["kind"] == "Kustomization" => {
                    Applier::Kustomization(name.into())
                }
                _ => Applier::Application,
            }));
        if cluster.backup_source.release().is_some() {
            known_appliers.extend([Applier::Helm, Applier::Application]);
            // The Kustomization that applies a `HelmRelease` can change its values.
            known_appliers.extend(owner.map(|_| Applier::FluxHelmRelease));
        }

        Self {
            root: cluster.id.root.clone(),
            namespace: cluster.id.namespace.clone(),
            declaration,
            settings,
            has_secret_source,
            known_appliers,
        }
    }

    pub(super) fn may_be_in(&self, namespace: &str) -> bool {
        (self.namespace.as_deref()).is_none_or(|known| known == namespace)
    }

    /// Finds the origin of each `live` setting by comparing it with this declaration. With
    /// `has_unread_root`, the source is never public, because the object may belong to a
    /// declaration that could not be read.
    pub(super) fn compare(
        &self,
        live: &Value,
        evidence: LiveEvidence<'_>,
        has_unread_root: bool,
    ) -> Comparison {
        let has_owner =
            (evidence.applier).is_some_and(|applier| self.known_appliers.contains(applier));
        let source = if self.has_secret_source {
            Source::Secret
        } else if has_unread_root {
            Source::Unknown
        } else if has_owner {
            Source::Public
        } else {
            evidence.source
        };

        let mut restored = live.clone();
        let mut comparison = Comparison {
            secret_values: self.declaration.restore_references(&mut restored),
            source,
            has_owner,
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
                    if self.declaration.is_secret_field(&pointer) {
                        Origin::Unknown
                    } else {
                        Origin::outside_git(&pointer, source)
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
    /// The source of the settings that differ from Git.
    pub(super) source: Source,
    /// Whether Git may have references for these settings that leeward has not seen.
    pub(super) has_unread_references: bool,
    difference_count: usize,
    /// Whether the declaration has the owner that the live object names.
    has_owner: bool,
}

impl Comparison {
    /// Returns the origins of the `live` settings of a cluster that Git does not declare.
    pub(super) fn without_git(live: &Value, source: Source) -> Self {
        let to_setting = |(pointer, value): (String, String)| Setting {
            origin: Origin::outside_git(&pointer, source),
            pointer,
            value,
        };
        Self {
            settings: list_fields(live).into_iter().map(to_setting).collect(),
            source,
            ..Self::default()
        }
    }

    /// Corrects the origins of a Backup's settings, given the `current_values` of all live
    /// clusters.
    ///
    /// A reference whose value no cluster has any more becomes an `EarlierReference`, so that no
    /// command takes that value from the variable in Git. If the Backup's source is unknown, a
    /// value becomes public if only clusters with a public source have it.
    pub(super) fn mark_earlier_values(&mut self, current_values: &BTreeMap<String, Source>) {
        for setting in &mut self.settings {
            match (&setting.origin, current_values.get(&setting.value)) {
                (Origin::Reference(text), None) => {
                    setting.origin = Origin::EarlierReference(text.clone());
                }
                (Origin::Unknown, Some(Source::Public)) if self.source == Source::Unknown => {
                    setting.origin = Origin::Public;
                }
                _ => {}
            }
        }
    }

    /// Returns a sort key that is smallest for the declaration that fits the live object best. That
    /// is the one with the fewest settings that differ from Git, and then with the fewest
    /// references. Among equal ones, the key prefers the declaration with the object's owner, and
    /// then the one that hides the most.
    pub(super) fn distance(&self) -> impl Ord + use<> {
        let counts = (self.difference_count, self.secret_values.len());
        (counts, !self.has_owner, Reverse(self.source))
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

/// Returns whether the origin of the field at `pointer` is tracked, so that reports can hide its
/// value. That holds for the known fields, except types, storage names and leeward's annotations.
/// The user needs the name of a storage to act on it, and leeward writes its annotations itself.
fn is_reported(pointer: &str) -> bool {
    is_known_field(pointer)
        && !pointer.ends_with("/storageName")
        && !pointer.ends_with("/type")
        && !pointer.contains("/leeward~1")
}
