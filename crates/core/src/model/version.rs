//! Operator versions, and the fields and behaviour that differ between them
//! (docs/internals/operator.md 12.22).
//!
//! Two versions matter for a cluster. The operator's version decides which fields the CRD has. The
//! cluster's `spec.crVersion` decides how scripts and labels behave.

use std::fmt;

use serde::Serialize;
use serde_json::Value;

use super::setting::Setting;
use crate::failure::{Failure, refused};
use crate::suggestion::{Flag, Hint, placeholder};

/// The oldest supported operator.
const OLDEST_SUPPORTED: Version = Version {
    major: 1,
    minor: 10,
    patch: 0,
};
/// The newest operator whose behaviour this module describes.
pub(crate) const NEWEST_KNOWN: Version = Version {
    major: 1,
    minor: 20,
    patch: 0,
};

/// A field of a storage, schedule, Backup or `pitr` that was added after 1.10
/// (docs/internals/operator.md 1).
#[derive(Clone, Copy)]
struct NewerField {
    name: &'static str,
    /// The first minor version of the operator whose CRD has the field.
    min_operator_minor: u32,
    /// The first minor `crVersion` with which the field has an effect, or 0 for any.
    min_cr_minor: u32,
}

/// The newer fields that are not in the table of [`Setting`].
const NEWER_FIELDS: &[NewerField] = &[
    NewerField {
        name: "azure",
        min_operator_minor: 12,
        min_cr_minor: 0,
    },
    NewerField {
        name: "allowParallel",
        min_operator_minor: 13,
        min_cr_minor: 0,
    },
    NewerField {
        name: "containerOptions",
        min_operator_minor: 14,
        min_cr_minor: 0,
    },
    NewerField {
        name: "topologySpreadConstraints",
        min_operator_minor: 14,
        min_cr_minor: 0,
    },
    NewerField {
        name: "activeDeadlineSeconds",
        min_operator_minor: 16,
        min_cr_minor: 16,
    },
    NewerField {
        name: "startingDeadlineSeconds",
        min_operator_minor: 17,
        min_cr_minor: 0,
    },
    NewerField {
        name: "suspendedDeadlineSeconds",
        min_operator_minor: 17,
        min_cr_minor: 0,
    },
    NewerField {
        name: "retention",
        min_operator_minor: 18,
        min_cr_minor: 0,
    },
    NewerField {
        name: "deleteFromStorage",
        min_operator_minor: 18,
        min_cr_minor: 18,
    },
    NewerField {
        name: "runningDeadlineSeconds",
        min_operator_minor: 19,
        min_cr_minor: 0,
    },
    NewerField {
        name: "prefix",
        min_operator_minor: 20,
        min_cr_minor: 0,
    },
];

/// A behaviour that only some versions have (docs/internals/operator.md 12 and 13).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Quirk {
    /// A Backup can be deleted while its storage is down, and its data stays.
    OrphansDataOnDelete,
    /// `@every` in a cron makes the operator panic.
    PanicsOnEvery,
    /// A restore deletes the data of all database nodes but one before it looks for its backup.
    DeletesDataBeforeRestore,
    /// Schedules of clusters that share a name are mixed up.
    ConfusesSameNamedClusters,
    /// With `allowParallel: false`, a Job that failed blocks later backups.
    CountsFailedJobs,
    /// The Job of an on-demand Backup has only the first 29 characters of its name.
    CutsJobNames,
    /// With `allowParallel: false`, a Backup holds a lease.
    TakesLease,
    /// A gap in the binlogs writes a marker beside the newest backup, which fails on volumes.
    MarksGaps,
    /// The operator can run backups in a sidecar of the database pods, which cannot write to
    /// volumes.
    HasSidecar,
    /// The binlog collector does not check its storage at startup, so it keeps running when the
    /// storage is down.
    CollectorSkipsStorageCheck,
    /// `pitr.timeBetweenUploads` is also the time limit of an upload. Later versions use
    /// `timeoutSeconds`.
    UploadIntervalIsTimeout,
    /// The backup scripts sign requests for `us-west-2` if a storage has no region.
    AssumesRegion,
    /// Backups do not receive the `AWS_SESSION_TOKEN` of the credentials Secret.
    IgnoresSessionToken,
    /// The finalizer `delete-s3-backup` deletes the data of a Backup.
    HonoursLegacyFinalizer,
    /// Retention selects Backups by the labels of crVersion 1.15 and older.
    PrunesByLegacyLabels,
    /// The binlog collector keeps the GTID set of each binlog in a cache file beside the binlogs.
    CachesGtidSets,
}

/// An operator version or a `crVersion`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Version {
    pub(crate) major: u32,
    pub(crate) minor: u32,
    pub(crate) patch: u32,
}

impl Version {
    /// Parses `1.19.0`, `1.19`, `v1.19.1` or `1.19.0-rc1`.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let number = text
            .strip_prefix('v')
            .unwrap_or(text)
            .split(['-', '+'])
            .next()
            .unwrap_or_default();
        let parts: Option<Vec<u32>> = number.split('.').map(|part| part.parse().ok()).collect();

        match parts.as_deref() {
            Some(&[major, minor]) => Ok(Self {
                major,
                minor,
                patch: 0,
            }),
            Some(&[major, minor, patch]) => Ok(Self {
                major,
                minor,
                patch,
            }),
            _ => Err(refused(format!(
                "operator version `{}` is not like `1.19.0`",
                text.escape_debug()
            ))),
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

/// The origin of a version number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum VersionSource {
    /// Read from configuration, a flag or the CR.
    Given,
    /// Assumed to equal the other version: the operator's for a `crVersion`, and the reverse.
    #[serde(rename = "other-axis")]
    Inferred,
    /// Neither version is known, so the newest one is assumed.
    Assumed,
}

/// The two versions that decide how the operator treats a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct VersionRules {
    pub operator: Version,
    #[serde(rename = "operator_from")]
    pub operator_source: VersionSource,
    /// `spec.crVersion`.
    #[serde(rename = "cr")]
    pub cr_version: Version,
    #[serde(rename = "cr_from")]
    pub cr_version_source: VersionSource,
}

impl VersionRules {
    /// Returns the rules for an operator version and a `crVersion`, either of which may be unknown.
    ///
    /// # Errors
    /// Refuses operators older than 1.10 and majors other than 1.
    pub fn new(operator: Option<Version>, cr: Option<Version>) -> Result<Self, Failure> {
        // Each version is the fallback for the other.
        let (given_operator, given_cr) = (operator, cr);
        let (operator, operator_source) = resolve_version(given_operator, given_cr);
        let (cr, cr_version_source) = resolve_version(given_cr, given_operator);

        let is_supported = |version: Version| {
            version >= OLDEST_SUPPORTED && version.major == OLDEST_SUPPORTED.major
        };
        let unsupported =
            format!("is not supported: leeward knows {OLDEST_SUPPORTED} to {NEWEST_KNOWN}");
        // Check `crVersion` first, because `--operator-version` cannot fix it.
        if cr_version_source == VersionSource::Given && !is_supported(cr) {
            let failure = refused(format!("`crVersion` {cr} {unsupported}"));
            let raise = format!("raise `spec.crVersion` to {OLDEST_SUPPORTED} or newer");
            return Err(if cr < OLDEST_SUPPORTED {
                failure.hint(raise)
            } else {
                failure
            });
        }

        if !is_supported(operator) {
            return Err(refused(format!("operator {operator} {unsupported}"))
                .hint(Hint::flag(Flag::OPERATOR_VERSION, placeholder("VERSION"))));
        }

        Ok(Self {
            operator,
            operator_source,
            cr_version: cr,
            cr_version_source,
        })
    }

    pub(crate) fn is_newer_than_known(&self) -> bool {
        (self.operator.major, self.operator.minor) > (NEWEST_KNOWN.major, NEWEST_KNOWN.minor)
    }

    /// Returns whether the CRD has a field. An unknown field is either dropped or makes the whole
    /// apply fail.
    pub(crate) fn crd_has_field(&self, field: &str) -> bool {
        find_newer_field(field)
            .is_none_or(|newer_field| self.operator.minor >= newer_field.min_operator_minor)
    }

    /// Returns whether a field has an effect.
    pub(crate) fn honours_field(&self, field: &str) -> bool {
        self.crd_has_field(field)
            && find_newer_field(field)
                .is_none_or(|newer_field| self.cr_version.minor >= newer_field.min_cr_minor)
    }

    /// Returns the first version in which a field has an effect, or `None` if it has one already.
    pub(crate) fn version_required_for(&self, field: &str) -> Option<Version> {
        let newer_field = find_newer_field(field).filter(|_| !self.honours_field(field))?;
        Some(Version {
            minor: newer_field.min_operator_minor,
            ..OLDEST_SUPPORTED
        })
    }

    /// Returns whether these versions have a quirk. The numbers are minor versions: 13 is 1.13.
    pub fn has_quirk(&self, quirk: Quirk) -> bool {
        let operator = self.operator.minor;
        let cr = self.cr_version.minor;
        match quirk {
            Quirk::OrphansDataOnDelete => operator <= 11,
            Quirk::PanicsOnEvery => operator >= 12,
            Quirk::DeletesDataBeforeRestore | Quirk::ConfusesSameNamedClusters => operator <= 13,
            Quirk::CountsFailedJobs => (13..=14).contains(&operator),
            Quirk::CutsJobNames | Quirk::PrunesByLegacyLabels => operator <= 15,
            Quirk::HonoursLegacyFinalizer => operator <= 17,
            Quirk::TakesLease => operator >= 17,
            Quirk::MarksGaps | Quirk::HasSidecar => operator >= 19,
            Quirk::CollectorSkipsStorageCheck => cr <= 13,
            Quirk::UploadIntervalIsTimeout => (14..=16).contains(&cr),
            Quirk::CachesGtidSets => cr >= 17,
            Quirk::AssumesRegion => cr >= 18,
            Quirk::IgnoresSessionToken => cr <= 19,
        }
    }

    /// Returns whether retention deletes anything: operators from 1.16 on look for labels that
    /// older clusters do not give their Backups.
    pub(crate) fn prunes(&self) -> bool {
        self.has_quirk(Quirk::PrunesByLegacyLabels) || self.cr_version.minor >= 16
    }
}

/// Removes the session token from a Secret if backups ignore it. An unknown `crVersion` counts as
/// current, and an unsupported one cannot be relied on to use the token.
pub fn remove_ignored_token(mut secret: Value, cr_version: Option<Version>) -> Value {
    let uses_token = VersionRules::new(None, cr_version)
        .is_ok_and(|rules| !rules.has_quirk(Quirk::IgnoresSessionToken));
    if !uses_token && let Some(Value::Object(data)) = secret.get_mut("data") {
        data.remove("AWS_SESSION_TOKEN");
    }
    secret
}

fn find_newer_field(name: &str) -> Option<NewerField> {
    let Some(setting) = Setting::all().find(|setting| setting.key() == name) else {
        return NEWER_FIELDS
            .iter()
            .find(|field| field.name == name)
            .copied();
    };
    let definition = setting.definition();
    Some(NewerField {
        name: setting.key(),
        min_operator_minor: definition.min_operator_minor,
        min_cr_minor: definition.min_cr_minor,
    })
}

fn resolve_version(given: Option<Version>, fallback: Option<Version>) -> (Version, VersionSource) {
    match (given, fallback) {
        (Some(version), _) => (version, VersionSource::Given),
        (None, Some(version)) => (version, VersionSource::Inferred),
        (None, None) => (NEWEST_KNOWN, VersionSource::Assumed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_session_token_only_if_backups_use_it() {
        let secret =
            serde_json::json!({"data": {"AWS_ACCESS_KEY_ID": "YQ==", "AWS_SESSION_TOKEN": "dA=="}});
        for (cr_version, is_kept) in [
            ("1.20.0", true),
            ("", true),
            ("1.19.0", false),
            ("1.9.0", false),
        ] {
            let seen = remove_ignored_token(secret.clone(), Version::parse(cr_version).ok());
            assert_eq!(seen == secret, is_kept, "{cr_version}");
            assert_eq!(seen["data"]["AWS_ACCESS_KEY_ID"], "YQ==");
        }
    }

    #[test]
    fn a_missing_version_defaults_to_the_other_one_or_the_newest() {
        let version = |text| Some(Version::parse(text).unwrap());
        let rules = VersionRules::new(None, version("1.18.0")).unwrap();
        assert_eq!(
            (rules.operator.minor, rules.operator_source),
            (18, VersionSource::Inferred)
        );

        let rules = VersionRules::new(version("1.19.1"), None).unwrap();
        assert_eq!(
            (rules.cr_version.patch, rules.cr_version_source),
            (1, VersionSource::Inferred)
        );

        let rules = VersionRules::new(None, None).unwrap();
        assert_eq!(
            (rules.operator.minor, rules.cr_version_source),
            (20, VersionSource::Assumed)
        );
        assert!(
            VersionRules::new(version("1.21.0"), None)
                .unwrap()
                .is_newer_than_known()
        );
    }

    #[test]
    fn refuses_versions_without_known_rules() {
        for bad in ["1.9.0", "2.0.0", "0.19.0"] {
            assert!(
                VersionRules::new(Some(Version::parse(bad).unwrap()), None).is_err(),
                "{bad}"
            );
        }
        assert!(Version::parse("latest").is_err());
    }

    #[test]
    fn a_field_can_depend_on_both_the_operator_and_the_cr_version() {
        let version = |text| Some(Version::parse(text).unwrap());
        let rules_for = |operator, cr| VersionRules::new(version(operator), version(cr)).unwrap();
        let ca_support = |rules: VersionRules| {
            (
                rules.crd_has_field("caBundle"),
                rules.honours_field("caBundle"),
            )
        };
        assert_eq!(ca_support(rules_for("1.18.0", "1.18.0")), (false, false));
        assert_eq!(ca_support(rules_for("1.20.0", "1.18.0")), (true, false));
        assert_eq!(ca_support(rules_for("1.20.0", "1.19.0")), (true, true));
        assert!(
            rules_for("1.10.0", "1.10.0").honours_field("nodeSelector"),
            "all versions support an unlisted field"
        );
    }
}
