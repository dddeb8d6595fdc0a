//! Evidence about a storage's settings that is in no log and no Kubernetes object: what Git
//! declares and since when, and the region that a server asked a probe for.

use std::collections::BTreeMap;
use std::fmt;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::storage_settings::StorageSettings;
use crate::diagnose::text::line_text::truncate_for_display;
use crate::redact::line::redact_line;

const SHORT_ID_LENGTH: usize = 7;

/// The evidence about the settings of the failing storage. It is saved with the other evidence.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SettingsEvidence {
    /// When Git was read. The age of a commit is measured from this time.
    pub read_at: Timestamp,
    /// The regions that servers asked for, by the name of the probe's log.
    pub expected_regions: BTreeMap<String, String>,
    /// The storage in each cluster of Git that the evidence may be about.
    pub declared: Vec<DeclaredStorage>,
    /// Why `declared` is empty although the repository has the storage.
    pub unchecked: Option<String>,
}

/// A storage of one cluster in Git.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeclaredStorage {
    /// The cluster: `[ROOT:]NAMESPACE/NAME`.
    pub cluster: String,
    pub name: String,
    pub settings: StorageSettings,
    /// The cron expressions of the schedules that write to the storage.
    pub crons: Vec<String>,
    /// The operator's version according to `leeward.yaml`.
    pub operator_version: Option<String>,
    pub cr_version: Option<String>,
    /// The result of the search in Git's history, if the cause needed one.
    pub history: Option<SettingsHistory>,
}

/// Since when a storage has had its current settings. Only those that can explain the cause count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsHistory {
    /// The oldest commit that is known to have the current settings.
    pub commit: CommitSummary,
    pub before: EarlierSettings,
}

/// The state of a storage before a commit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EarlierSettings {
    /// The storage had these settings.
    Different(StorageSettings),
    /// The cluster did not have the storage.
    NoStorage,
    /// The cluster was not in its folder. It may have been elsewhere, or outside Git.
    NoCluster,
    /// The search ended at the commit, for this reason.
    Unchecked(String),
}

/// A commit of the base branch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CommitSummary {
    /// The full id.
    pub(crate) id: String,
    /// The committer date.
    #[serde(rename = "at")]
    pub(crate) committed_at: Timestamp,
    /// The first line of the message, with secrets masked.
    pub(crate) subject: String,
}

impl SettingsEvidence {
    pub fn is_empty(&self) -> bool {
        self.expected_regions.is_empty() && self.declared.is_empty() && self.unchecked.is_none()
    }
}

impl CommitSummary {
    pub fn new(id: &str, committed_at: Timestamp, subject: &str) -> Self {
        Self {
            id: id.to_owned(),
            committed_at,
            subject: truncate_for_display(&redact_line(subject)),
        }
    }

    /// Returns the first digits of the id. Saved evidence is untrusted, so other characters are
    /// dropped.
    pub(crate) fn short_id(&self) -> String {
        let digits = self.id.chars().filter(char::is_ascii_hexdigit);
        digits.take(SHORT_ID_LENGTH).collect()
    }
}

impl fmt::Display for CommitSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = format_time(self.committed_at);
        write!(
            f,
            "commit {} ({time}, `{}`)",
            self.short_id(),
            self.subject.replace('`', "'")
        )
    }
}

pub(crate) use crate::model::duration::format_time;
