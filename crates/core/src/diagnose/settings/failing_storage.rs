//! The storage that a diagnosis is about, with its current settings: those of the live cluster, or
//! else those in Git.

use super::settings_evidence::{DeclaredStorage, SettingsEvidence};
use super::storage_settings::StorageSettings;
use crate::diagnose::diagnosis::Diagnosis;
use crate::diagnose::evidence::Evidence;
use crate::diagnose::objects::history::find_lone_collector_failure;
use crate::integrity::operator_image_version;
use crate::model::version::{Version, VersionRules};

#[derive(Debug, Clone, Default)]
pub(crate) struct FailingStorage<'a> {
    pub(crate) name: Option<String>,
    /// `None` if the settings are unknown, or differ between the clusters in question.
    pub(crate) settings: Option<StorageSettings>,
    /// The entries of Git that the evidence may be about.
    pub(crate) declared: Vec<&'a DeclaredStorage>,
    /// `None` if neither the operator's version nor `crVersion` is known.
    pub(crate) rules: Option<VersionRules>,
    /// Whether the live cluster sends binlogs to it, but no backups.
    pub(crate) has_only_binlogs: bool,
}

impl<'a> FailingStorage<'a> {
    pub(crate) fn new(
        diagnosis: &Diagnosis,
        evidence: &Evidence,
        settings: &'a SettingsEvidence,
    ) -> Self {
        let mut declared: Vec<&DeclaredStorage> = settings.declared.iter().collect();
        let configured_version = common(&declared, |entry| entry.operator_version.as_deref());
        let observed = evidence.observed.as_ref();
        let name = live_storage_name(diagnosis, evidence)
            .or_else(|| common(&declared, |entry| Some(entry.name.clone())));
        let live_settings = observed.and_then(|observed| {
            StorageSettings::from_spec(observed.backup_spec.as_ref()?, name.as_ref()?)
        });

        let operator_version = observed
            .and_then(|observed| operator_image_version(&observed.operators))
            .or_else(|| Version::parse(configured_version?).ok());
        let cr_version = observed
            .and_then(|observed| Some(observed.cluster.as_ref()?.cr_version.as_str()))
            .or_else(|| common(&declared, |entry| entry.cr_version.as_deref()))
            .and_then(|text| Version::parse(text).ok());
        let rules = (operator_version.or(cr_version))
            .and_then(|_| VersionRules::new(operator_version, cr_version).ok());

        // Keep only the entries whose settings in Git match the live ones, as far as they can
        // explain the cause. The history of any other entry does not show how the live settings
        // came about.
        if let Some(live) = &live_settings {
            let cause = diagnosis.leading_suspect.cause;
            declared.retain(|entry| live.changes_since(&entry.settings, cause).is_empty());
        }

        let live_spec = observed.and_then(|observed| observed.backup_spec.as_ref());
        Self {
            has_only_binlogs: live_spec
                .zip(name.as_ref())
                .is_some_and(|(spec, name)| spec.sends_only_binlogs_to(name)),
            settings: live_settings
                .or_else(|| common(&declared, |entry| Some(entry.settings.clone()))),
            name,
            declared,
            rules,
        }
    }
}

/// Returns the name of the failing storage, as far as it is known without Git. If only the binlog
/// collector fails at an endpoint, that is the collector's storage.
pub fn live_storage_name(diagnosis: &Diagnosis, evidence: &Evidence) -> Option<String> {
    let storages = diagnosis.context.iter().flat_map(|found| &found.storages);
    let name = evidence.storage.iter().chain(storages).next()?;

    let collector_storage = evidence.observed.as_ref().and_then(|observed| {
        find_lone_collector_failure(observed, &observed.storage_location(name))
    });
    Some(collector_storage.unwrap_or(name).to_owned())
}

/// Returns the value on which all entries agree.
fn common<'a, T: PartialEq>(
    entries: &[&'a DeclaredStorage],
    value: impl Fn(&'a DeclaredStorage) -> Option<T>,
) -> Option<T> {
    let mut values = entries.iter().map(|entry| value(entry));
    let first = values.next()?;
    if values.all(|other| other == first) {
        first
    } else {
        None
    }
}
