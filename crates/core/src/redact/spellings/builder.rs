//! Chooses the template of each live setting from its origin.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::Spellings;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::location_template::segments;
use crate::model::substitution::may_have_reference;
use crate::redact::origin::{
    Comparison, DeclaredCluster, Origin, Setting, list_fields, storage_settings,
};
use crate::redact::template;

#[derive(Default)]
pub(in crate::redact) struct SpellingsBuilder<'a> {
    spellings: Spellings,
    targets: &'a [Storage],
    /// The text that Git has for each value of a setting.
    texts_in_git: BTreeMap<String, String>,
    /// The hosts and folder names that have a value from a Secret, with their template if Git has one.
    folder_templates: BTreeMap<String, Option<String>>,
    /// The value of each variable that leeward has named.
    own_variables: BTreeMap<String, String>,
}

impl<'a> SpellingsBuilder<'a> {
    pub(in crate::redact) fn new(targets: &'a [Storage], contexts: &BTreeSet<String>) -> Self {
        let mut builder = Self {
            targets,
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
    }

    /// `comparisons` has the settings of each live object, and their origins.
    pub(in crate::redact) fn build(mut self, comparisons: &[(Value, Comparison)]) -> Spellings {
        for (_, comparison) in comparisons {
            self.add_references(comparison);
        }
        for (live, comparison) in comparisons {
            self.add_live(live, &comparison.settings);
        }
        self.spellings
    }

    fn add_public(&mut self, settings: &Value) {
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

    fn add_live(&mut self, live: &Value, settings: &[Setting]) {
        let storages = list_storages(live);
        let mut shown = live.clone();
        for setting in settings {
            let name = setting.pointer.strip_prefix("/spec/backup/storages/");
            let storage = name.and_then(|rest| storages.get(rest.split('/').next()?));

            let template = self.choose_template(setting, storage);
            // Only Git makes a value public. Another cluster may have it from a Secret.
            // A cron expression is the exception, because unrelated clusters often have the same one.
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
        let is_in_target = storage.is_some_and(|storage| self.is_in_target(storage));
        if is_in_target && (is_folder || setting.origin == Origin::Unknown) {
            return self.spell_target_folder(owner, value);
        }

        self.spellings.add_secret_words(value);
        self.name_variable(&format!("{owner}_{field}"), value)
    }

    /// Returns the template of a folder that leeward has chosen on a target, and that Git no longer
    /// has. Its variables are those of the failed storage. Other clusters share its first folders, so
    /// it is never hidden as a whole.
    fn spell_target_folder(&mut self, owner: &str, folder: &str) -> String {
        let spell = |name: &str| match self.folder_templates.get(name) {
            Some(Some(template)) => template.clone(),
            Some(None) => {
                self.spellings.add_secret_words(name);
                self.name_variable(&format!("{owner}_folder"), name)
            }
            None => name.to_owned(),
        };
        folder.split('/').map(spell).collect::<Vec<_>>().join("/")
    }

    fn is_in_target(&self, storage: &Storage) -> bool {
        let location = format!("{}/", storage.location().unwrap_or_default());
        let mut folders = self.targets.iter().filter_map(Storage::location);
        folders.any(|folder| location.starts_with(&format!("{folder}/")))
    }

    /// Numbers the variable if a storage of the same name has another value.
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
