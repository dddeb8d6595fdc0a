//! Chooses the template of each live setting from its origin.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde_json::{Value, json};

use super::Spellings;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::location_template::segments;
use crate::model::substitution::may_have_reference;
use crate::redact::origin::{
    Comparison, DeclaredCluster, Origin, Setting, list_fields, storage_settings,
};
use crate::redact::{Source, template};

/// Limits the search for the root of a cluster in a folder, which takes cubic time.
const MAX_FOLDER_DEPTH: usize = 32;

#[derive(Default)]
pub(in crate::redact) struct SpellingsBuilder {
    spellings: Spellings,
    targets: Vec<Storage>,
    /// The settings of the live clusters, each with the greatest source of those that have it.
    current_values: BTreeMap<String, Source>,
    /// The hidden settings of Backups that no cluster had when they were added.
    earlier_values: BTreeSet<String>,
    /// The text that Git has for each value of a setting.
    texts_in_git: BTreeMap<String, String>,
    /// The hosts and folder names that have a value from a Secret, with their template if Git has one.
    folder_templates: BTreeMap<String, Option<String>>,
    /// `ROOT/NAME` of each cluster, which is a part of its folder on a target.
    cluster_folders: BTreeSet<String>,
    /// The value of each variable that leeward has named.
    own_variables: BTreeMap<String, String>,
}

impl SpellingsBuilder {
    pub(in crate::redact) fn new(targets: &[Storage], contexts: &BTreeSet<String>) -> Self {
        let mut builder = Self {
            targets: targets.to_vec(),
            ..Self::default()
        };
        for context in contexts {
            builder.spellings.add_public_name(context);
        }
        for target in targets {
            builder.add_public(&storage_settings(&target.name, &target.value));
        }
        builder
    }

    pub(in crate::redact) fn add_declared(&mut self, name: &str, declared: &DeclaredCluster) {
        self.spellings.add_public_name(name);
        self.spellings
            .add_public_name(declared.namespace.as_deref().unwrap_or_default());
        self.add_public(&declared.settings);
        if let Ok(folder) = declared.root.join(name) {
            self.cluster_folders.insert(folder.as_str().to_owned());
        }
    }

    /// Adds the settings of live clusters and of Backups, each with their origins.
    pub(in crate::redact) fn add_comparisons(
        &mut self,
        clusters: &[(Value, Comparison)],
        mut backups: Vec<(Value, Comparison)>,
    ) {
        for (_, comparison) in clusters {
            for setting in &comparison.settings {
                let known = self.current_values.entry(setting.value.clone());
                let source = known.or_insert(comparison.source);
                *source = comparison.source.max(*source);
            }
        }
        for (_, comparison) in &mut backups {
            comparison.mark_earlier_values(&self.current_values);
            let earlier = comparison.settings.iter().filter(|setting| {
                setting.origin != Origin::Public
                    && !self.current_values.contains_key(&setting.value)
            });
            self.earlier_values
                .extend(earlier.map(|setting| setting.value.clone()));
        }

        let comparisons = || clusters.iter().chain(&backups);
        for (live, comparison) in comparisons() {
            self.add_references(comparison);
            if comparison.has_unread_references {
                self.add_possible_references(live);
            }
        }
        for (live, comparison) in comparisons() {
            self.add_live(live, &comparison.settings);
        }
    }

    pub(in crate::redact) fn is_earlier_value(&self, value: &str) -> bool {
        self.earlier_values.contains(value)
    }

    pub(in crate::redact) fn spellings(&mut self) -> &mut Spellings {
        &mut self.spellings
    }

    pub(in crate::redact) fn add_public(&mut self, settings: &Value) {
        let values = list_fields(settings).into_iter().map(|(_, value)| value);
        for value in values.filter(|value| !may_have_reference(value)) {
            self.spellings.add(None, &value, &value);
            self.texts_in_git.insert(value.clone(), value);
        }
        for (name, storage) in list_storages(settings) {
            self.spellings.add_public_name(&name);
            if storage.resolved_location().is_some() && storage.location_variable().is_none() {
                self.spellings.add_storage(&storage, &storage);
            }
        }
    }

    fn add_references(&mut self, comparison: &Comparison) {
        for value in &comparison.secret_values {
            self.spellings.add_secret_words(value);
        }
        for setting in &comparison.settings {
            let (text, is_usable) = match &setting.origin {
                Origin::Reference(text) => (text, template::is_valid(text)),
                Origin::EarlierReference(text) => (text, false),
                Origin::Public | Origin::Unknown => continue,
            };
            if is_usable {
                let entry = self.texts_in_git.entry(setting.value.clone());
                entry.or_insert_with(|| text.clone());
            }

            let names: Vec<&str> = segments(&setting.value).collect();
            let templates: Vec<&str> = segments(text).collect();
            let has_template_for_each = names.len() == templates.len() && is_usable;
            for (index, name) in names.into_iter().enumerate() {
                if !templates.contains(&name) {
                    let template = has_template_for_each.then(|| templates[index].to_owned());
                    self.folder_templates
                        .entry(name.to_owned())
                        .or_insert(template);
                }
            }
        }
    }

    /// Treats each host and folder name of a storage outside the targets as a possible value of a
    /// secret variable. A failover copies such a value into the name of its folder on a target,
    /// where it has to be hidden too.
    fn add_possible_references(&mut self, live: &Value) {
        for storage in list_storages(live).values() {
            if self.find_target(storage).is_none() {
                let (url, bucket) = storage.url_and_bucket();
                let texts = [url, bucket, storage.string_field("prefix")];
                for name in texts.into_iter().flatten().flat_map(segments) {
                    self.folder_templates.entry(name.to_owned()).or_default();
                }
            }
        }
    }

    fn add_live(&mut self, live: &Value, settings: &[Setting]) {
        let storages = list_storages(live);
        let mut shown = live.clone();
        for setting in settings {
            let name = setting.pointer.strip_prefix("/spec/backup/storages/");
            let storage = name.and_then(|rest| storages.get(rest.split('/').next()?));

            let template = self.choose_template(setting, storage);
            // Do not record a shown value as public here. Only Git makes a value public, because
            // another cluster may have the same value from a Secret. A cron expression is the
            // exception, because unrelated clusters often have the same one.
            if template == setting.value && !setting.pointer.ends_with("/schedule") {
                continue;
            }
            let endpoint = storage.map(Storage::endpoint);
            self.spellings
                .add(endpoint.as_deref(), &setting.value, &template);
            if let Some(field) = shown.pointer_mut(&setting.pointer) {
                *field = template.into();
            }
        }

        for (storage, shown) in storages.values().zip(list_storages(&shown).values()) {
            if storage != shown {
                self.spellings.add_storage(storage, shown);
            }
        }
    }

    fn choose_template(&mut self, setting: &Setting, storage: Option<&Storage>) -> String {
        let value = &setting.value;
        let from_git = match &setting.origin {
            Origin::Public => Some(value.clone()),
            Origin::Reference(text) => template::is_valid(text).then(|| text.clone()),
            Origin::EarlierReference(_) => None,
            Origin::Unknown => self.texts_in_git.get(value).cloned(),
        };
        if let Some(template) = from_git {
            return template;
        }

        let field = setting.pointer.rsplit('/').next().unwrap_or_default();
        let owner = storage.map_or("cluster", |storage| &storage.name);
        let is_folder = matches!(field, "bucket" | "prefix");
        if let Some(target) = storage.and_then(|storage| self.find_target(storage))
            && (is_folder || setting.origin == Origin::Unknown)
        {
            return self.spell_target_folder(&target.clone(), owner, value);
        }

        self.spellings.add_secret_words(value);
        self.name_variable(&format!("{owner}_{field}"), value)
    }

    /// Returns the template of a folder that leeward has chosen on a target, and that Git no longer
    /// has. Only the parts of the path that came from secret variables of the failed storage are
    /// replaced. The path is never hidden as a whole, because other clusters share its first parts.
    fn spell_target_folder(&mut self, target: &Storage, owner: &str, folder: &str) -> String {
        let names: Vec<&str> = folder.split('/').collect();
        let (bucket, prefix) = target.bucket_and_prefix();
        let target_length = std::iter::once(bucket.as_str())
            .chain(prefix.split('/'))
            .zip(&names)
            .take_while(|(of_target, name)| of_target == *name)
            .count();
        let cluster_folder = self.find_cluster_folder(&names, target_length);

        let mut templates = Vec::new();
        for (index, &name) in names.iter().enumerate() {
            // A name from Git stays, even if a Secret has it too.
            let is_from_git = index < target_length || cluster_folder.contains(&index);
            templates.push(
                match self.folder_templates.get(name).filter(|_| !is_from_git) {
                    Some(Some(template)) => template.clone(),
                    Some(None) => {
                        self.spellings.add_secret_words(name);
                        self.name_variable(&format!("{owner}_folder"), name)
                    }
                    None => name.to_owned(),
                },
            );
        }
        templates.join("/")
    }

    /// Returns the first place, from `first` on, at which `names` has `ROOT/NAME` of a cluster.
    fn find_cluster_folder(&self, names: &[&str], first: usize) -> Range<usize> {
        let length = names.len().min(MAX_FOLDER_DEPTH);
        (first..length)
            .flat_map(|start| (start + 1..=length).rev().map(move |end| start..end))
            .find(|range| {
                self.cluster_folders
                    .contains(&names[range.clone()].join("/"))
            })
            .unwrap_or_default()
    }

    /// Returns the target in whose folder `storage` is.
    fn find_target(&self, storage: &Storage) -> Option<&Storage> {
        let location = format!("{}/", storage.location()?);
        self.targets.iter().find(|target| {
            let folder = target.location();
            folder.is_some_and(|folder| location.starts_with(&format!("{folder}/")))
        })
    }

    /// Returns a variable that stands for `value`, which has none in Git. Appends a number to
    /// `name` if that variable already stands for another value, as with two storages of the same
    /// name.
    fn name_variable(&mut self, name: &str, value: &str) -> String {
        let mut variable = template::own_variable(name);
        let mut number = 1;
        while (self.own_variables.get(&variable)).is_some_and(|other| other != value) {
            number += 1;
            variable = template::own_variable(&format!("{name}_{number}"));
        }
        self.own_variables
            .insert(variable.clone(), value.to_owned());
        variable
    }
}

fn list_storages(settings: &Value) -> BTreeMap<String, Storage> {
    let storages = json!({"storages": settings["spec"]["backup"]["storages"]});
    BackupSpec::from_value(&storages).map_or_else(|_| BTreeMap::new(), |spec| spec.storages)
}
