//! Versions of the operator and what each of them knows: the two axes of docs/operator.md 12.22.
//! Fields of the CRD follow the operator, behaviour of scripts and labels follows `crVersion`.

use std::fmt;

use serde::Serialize;

use crate::failure::{Failure, refused};

/// The oldest operator leeward renders for.
const OLDEST: Version = Version { major: 1, minor: 10, patch: 0 };
/// The newest operator whose rules were read.
const NEWEST: Version = Version { major: 1, minor: 20, patch: 0 };

/// Fields of storages, schedules and Backups that came after 1.10: the first operator whose CRD has them, and the first
/// `crVersion` that makes them work (docs/operator.md 1).
const FIELDS: [(&str, u32, u32); 16] = [
    ("verifyTLS", 11, 0),
    ("azure", 12, 0),
    ("allowParallel", 13, 0),
    ("containerOptions", 14, 0),
    ("topologySpreadConstraints", 14, 0),
    ("activeDeadlineSeconds", 16, 16),
    ("startingDeadlineSeconds", 17, 0),
    ("suspendedDeadlineSeconds", 17, 0),
    ("retention", 18, 0),
    ("deleteFromStorage", 18, 18),
    ("runningDeadlineSeconds", 19, 0),
    ("caBundle", 19, 19),
    ("prefix", 20, 0),
    ("forcePathStyle", 20, 0),
    ("skipBucketExistsCheck", 20, 0),
    ("checksumAlgorithm", 20, 0),
];

/// What only some versions do (docs/operator.md 12 and 13).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Quirk {
    /// A Backup can be deleted while its storage is down, and its data stays.
    LeavesData,
    /// `@every` in a cron makes the operator panic.
    PanicsOnEvery,
    /// A restore deletes the data of all database nodes but one before it looks for its backup.
    RestoresBlindly,
    /// Schedules of clusters that share a name are mixed up.
    MixesNamesakes,
    /// With `allowParallel: false`, a Job that failed blocks later backups.
    CountsFailedJobs,
    /// The Job of an on-demand Backup has only the first 29 characters of its name.
    CutsJobNames,
    /// With `allowParallel: false`, a Backup holds a lease.
    TakesLease,
    /// A gap in the binlogs writes a marker beside the newest backup, which fails on volumes.
    MarksGaps,
    /// The operator can have backups made inside database pods, which cannot write to volumes.
    HasSidecar,
    /// The binlog collector does not ask for its storage at the start, and survives when that is down.
    CollectsBlindly,
    /// One run of the binlog collector may take `pitr.timeBetweenUploads`; later ones have `timeoutSeconds`.
    HurriesCollector,
    /// The scripts of backups sign for `us-west-2` if a storage has no region.
    AssumesRegion,
    /// Backups do not receive the `AWS_SESSION_TOKEN` of the credentials Secret.
    IgnoresSessionToken,
    /// The finalizer `delete-s3-backup` deletes the data of a Backup.
    HonoursLegacyFinalizer,
    /// Retention selects Backups by the labels of crVersion 1.15 and older.
    PrunesByLegacyLabels,
}

/// A version as the operator numbers them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Version {
    pub major: u32,
    /// Minor: what rules depend on.
    pub minor: u32,
    /// Patch release, without new fields.
    pub patch: u32,
}

impl Version {
    /// Parses `1.19.0`, `1.19`, `v1.19.1` or `1.19.0-rc1`.
    ///
    /// # Errors
    /// Refuses anything else.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let number = text.strip_prefix('v').unwrap_or(text).split(['-', '+']).next().unwrap_or_default();
        let parts: Option<Vec<u32>> = number.split('.').map(|part| part.parse().ok()).collect();
        match parts.as_deref() {
            Some(&[major, minor]) => Ok(Self { major, minor, patch: 0 }),
            Some(&[major, minor, patch]) => Ok(Self { major, minor, patch }),
            _ => Err(refused(format!("operator version `{}` is not like `1.19.0`", text.escape_debug()))),
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

/// How a version came to be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// Read from configuration, a flag or the CR.
    Given,
    /// Taken from the other axis.
    OtherAxis,
    /// Neither was given: the newest rules.
    Assumed,
}

/// The rules for one cluster: both versions, and where each came from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Rules {
    /// The operator, and with it the CRD: which fields exist.
    pub operator: Version,
    /// Where `operator` came from.
    pub operator_from: Source,
    /// `spec.crVersion`: labels, scripts, `deleteFromStorage`.
    pub cr: Version,
    /// Where `cr` came from.
    pub cr_from: Source,
}

impl Rules {
    /// Returns the rules for an operator version and a `crVersion`, either of which may be unknown.
    ///
    /// # Errors
    /// Refuses operators older than 1.10 and majors other than 1.
    pub fn new(operator: Option<Version>, cr: Option<Version>) -> Result<Self, Failure> {
        let (operator, operator_from) = one_of(operator, cr);
        let (cr, cr_from) = one_of(cr, Some(operator).filter(|_| operator_from != Source::Assumed));
        let is_known = |version: Version| version >= OLDEST && version.major == OLDEST.major;
        let known = format!("is not supported: leeward knows {OLDEST} to {NEWEST}");
        // No flag helps against the version of the cluster itself.
        if cr_from == Source::Given && !is_known(cr) {
            let failure = refused(format!("`crVersion` {cr} {known}"));
            let raise = format!("raise `spec.crVersion` to {OLDEST} or newer");
            return Err(if cr < OLDEST { failure.hint(raise) } else { failure });
        }
        if !is_known(operator) {
            return Err(refused(format!("operator {operator} {known}")).hint("--operator-version 1.19.0"));
        }
        Ok(Self { operator, operator_from, cr, cr_from })
    }

    /// Returns whether the operator is newer than the newest whose rules were read.
    pub fn is_newer_than_known(&self) -> bool {
        (self.operator.major, self.operator.minor) > (NEWEST.major, NEWEST.minor)
    }

    /// Returns whether the CRD has a field: else it is dropped, or stops everything that is applied with it.
    pub fn knows(&self, field: &str) -> bool {
        since(field).is_none_or(|(operator, _)| self.operator.minor >= operator)
    }

    /// Returns whether a field has an effect.
    pub fn honours(&self, field: &str) -> bool {
        self.knows(field) && since(field).is_none_or(|(_, cr)| self.cr.minor >= cr)
    }

    /// Returns whether the cluster's versions do something that others do not.
    pub fn has(&self, quirk: Quirk) -> bool {
        let operator = self.operator.minor;
        let cr = self.cr.minor;
        match quirk {
            Quirk::LeavesData => operator <= 11,
            Quirk::PanicsOnEvery => operator >= 12,
            Quirk::RestoresBlindly | Quirk::MixesNamesakes => operator <= 13,
            Quirk::CountsFailedJobs => (13..=14).contains(&operator),
            Quirk::CutsJobNames | Quirk::PrunesByLegacyLabels => operator <= 15,
            Quirk::HonoursLegacyFinalizer => operator <= 17,
            Quirk::TakesLease => operator >= 17,
            Quirk::MarksGaps | Quirk::HasSidecar => operator >= 19,
            Quirk::CollectsBlindly => cr <= 13,
            Quirk::HurriesCollector => (14..=16).contains(&cr),
            Quirk::AssumesRegion => cr >= 18,
            Quirk::IgnoresSessionToken => cr <= 19,
        }
    }

    /// Returns whether retention deletes anything: operators from 1.16 on look for labels that older clusters do not give
    /// their Backups.
    pub fn prunes(&self) -> bool {
        self.has(Quirk::PrunesByLegacyLabels) || self.cr.minor >= 16
    }
}

/// Returns the first operator and the first `crVersion` of a field that came after 1.10.
fn since(field: &str) -> Option<(u32, u32)> {
    FIELDS.iter().find(|(name, ..)| *name == field).map(|(_, operator, cr)| (*operator, *cr))
}

/// Returns the version of an axis: its own, else the other's, else the newest.
fn one_of(own: Option<Version>, other: Option<Version>) -> (Version, Source) {
    match (own, other) {
        (Some(version), _) => (version, Source::Given),
        (None, Some(version)) => (version, Source::OtherAxis),
        (None, None) => (NEWEST, Source::Assumed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_axis_stands_for_both_and_none_for_the_newest() {
        let v = |text| Some(Version::parse(text).unwrap());
        let rules = Rules::new(None, v("1.18.0")).unwrap();
        assert_eq!((rules.operator.minor, rules.operator_from), (18, Source::OtherAxis));
        let rules = Rules::new(v("1.19.1"), None).unwrap();
        assert_eq!((rules.cr.patch, rules.cr_from), (1, Source::OtherAxis));
        let rules = Rules::new(None, None).unwrap();
        assert_eq!((rules.operator.minor, rules.cr_from), (20, Source::Assumed));
        assert!(Rules::new(v("1.21.0"), None).unwrap().is_newer_than_known());
    }

    #[test]
    fn refuses_versions_without_known_rules() {
        for bad in ["1.9.0", "2.0.0", "0.19.0"] {
            assert!(Rules::new(Some(Version::parse(bad).unwrap()), None).is_err(), "{bad}");
        }
        assert!(Version::parse("latest").is_err());
    }

    #[test]
    fn a_field_needs_its_crd_and_some_need_the_cluster_to_follow() {
        let v = |text| Some(Version::parse(text).unwrap());
        let of = |operator, cr| Rules::new(v(operator), v(cr)).unwrap();
        let ca = |rules: Rules| (rules.knows("caBundle"), rules.honours("caBundle"));
        assert_eq!(ca(of("1.18.0", "1.18.0")), (false, false));
        assert_eq!(ca(of("1.20.0", "1.18.0")), (true, false));
        assert_eq!(ca(of("1.20.0", "1.19.0")), (true, true));
        assert!(of("1.10.0", "1.10.0").honours("nodeSelector"), "what is not listed is known to all");
    }
}
