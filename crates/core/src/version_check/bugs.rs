//! The operator's known bugs, from the table in `bugs.yaml`.

use std::sync::LazyLock;

use serde::{Deserialize, Deserializer};

use super::condition::Condition;
use crate::integrity::RestoreVersions;
use crate::model::finding::{Finding, Level, ids};
use crate::model::job::Job;
use crate::model::version::Version;

static BUGS: LazyLock<Vec<KnownBug>> = LazyLock::new(|| {
    serde_yaml::from_str(include_str!("bugs.yaml")).expect("the tests parse the table")
});

pub(crate) fn known_bugs() -> &'static [KnownBug] {
    &BUGS
}

/// One row of the table. The comment in `bugs.yaml` describes the fields.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct KnownBug {
    pub(crate) source: String,
    pub(crate) symptom: String,
    pub(crate) jobs: Vec<Job>,
    #[serde(default, deserialize_with = "parse_version")]
    pub(crate) since: Option<Version>,
    #[serde(default, deserialize_with = "parse_version")]
    pub(crate) fixed: Option<Version>,
    #[serde(default)]
    follows_cr_version: bool,
    pub(crate) workaround: Option<String>,
    #[serde(default)]
    pub(crate) log: Vec<Vec<String>>,
    pub(super) condition: Option<Condition>,
    #[serde(default)]
    fatal: bool,
}

impl KnownBug {
    /// Returns whether a line in lower case shows the symptom.
    pub(crate) fn matches(&self, line: &str) -> bool {
        self.log
            .iter()
            .any(|phrases| phrases.iter().all(|phrase| line.contains(phrase)))
    }

    /// Returns whether the bug can affect any Restore with `pitr`.
    pub(crate) fn affects_every_replay(&self) -> bool {
        self.condition == Some(Condition::Replay)
    }

    /// Returns whether the bug makes a Restore run without `pxc.configuration`.
    pub(crate) fn ignores_configuration(&self) -> bool {
        self.condition == Some(Condition::RestoreWithConfiguration)
    }

    /// Returns whether these versions have the bug, or `None` if that is unknown.
    pub(crate) fn affects(&self, versions: RestoreVersions) -> Option<bool> {
        let version = if self.follows_cr_version {
            versions.cr_version.or(versions.operator)
        } else {
            // Without the operator's version, `crVersion` is a lower bound for it. That decides if
            // `crVersion` already has the fix, or has a bug that was never fixed.
            let is_decisive = |oldest: &Version| match self.fixed {
                Some(fixed) => *oldest >= fixed,
                None => self.is_in(*oldest),
            };
            versions
                .operator
                .or(versions.cr_version.filter(is_decisive))
        };
        version.map(|version| self.is_in(version))
    }

    fn is_in(&self, version: Version) -> bool {
        self.since.is_none_or(|since| version >= since)
            && self.fixed.is_none_or(|fixed| version < fixed)
    }

    /// Names the bug, its versions and its symptom.
    pub(crate) fn describe(&self) -> String {
        let versions = match (self.since, self.fixed) {
            (Some(since), Some(fixed)) => format!("from operator {since}, fixed in {fixed}"),
            (None, Some(fixed)) => format!("fixed in operator {fixed}"),
            (Some(since), None) => format!("from operator {since}, no known fix"),
            (None, None) => "no known fix".to_owned(),
        };
        format!("{} ({}, {versions})", self.symptom, self.source)
    }

    /// Returns the workaround and the upgrade. Every row has at least one of them.
    pub(crate) fn remedy(&self) -> String {
        let parts = if self.follows_cr_version {
            "the operator, `crVersion` and `backup.image`"
        } else {
            "the operator"
        };
        let upgrade = self
            .fixed
            .map(|fixed| format!("upgrade {parts} to release {fixed} or newer"));
        let options: Vec<String> = self.workaround.iter().cloned().chain(upgrade).collect();
        options.join(", or ")
    }

    /// Reports the bug for a cluster that meets its condition, unless the versions are not affected.
    pub(crate) fn to_finding(&self, versions: RestoreVersions) -> Option<Finding> {
        let (level, caveat) = match self.affects(versions) {
            Some(true) if self.fatal => (Level::Refuse, ""),
            Some(true) => (Level::Warn, ""),
            None if self.is_in(versions.cr_version?) => {
                (Level::Warn, "if the operator is as old as `crVersion`, ")
            }
            Some(false) | None => return None,
        };
        let message = format!("{caveat}{}", self.describe());
        Some(Finding::new(ids::OPERATOR_FAULT, level, message).hint(self.remedy()))
    }
}

fn parse_version<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Version>, D::Error> {
    let text = String::deserialize(deserializer)?;
    Version::parse(&text)
        .map(Some)
        .map_err(serde::de::Error::custom)
}
