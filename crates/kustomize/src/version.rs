//! The versions of kustomize that a build can imitate, and a record of the features on which they
//! differ.

use std::cell::RefCell;
use std::collections::BTreeSet;

/// A range of kustomize releases that produce the same output.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Version {
    /// 5.5 and 5.6.
    V5_6,
    /// 5.7.
    V5_7,
    /// 5.8.0 and 5.8.1, which kubectl 1.35 to 1.37 and Flux 2.8 and 2.9 embed.
    #[default]
    V5_8_1,
    /// 5.8.2 and 5.8.3.
    V5_8_3,
}

impl Version {
    /// Every version, the oldest first.
    pub const ALL: [Self; 4] = [Self::V5_6, Self::V5_7, Self::V5_8_1, Self::V5_8_3];

    /// Returns the range that contains a release such as `v5.8.1`.
    pub fn of_release(number: &str) -> Option<Self> {
        let mut parts = number
            .trim_start_matches('v')
            .split('.')
            .map(|part| part.parse::<u32>().ok());
        let major = parts.next().flatten()?;
        let minor = parts.next().flatten()?;
        let patch = parts.next().flatten();
        match (major, minor, patch) {
            (5, 5 | 6, _) => Some(Self::V5_6),
            (5, 7, _) => Some(Self::V5_7),
            (5, 8, None | Some(0 | 1)) => Some(Self::V5_8_1),
            (5, 8, _) => Some(Self::V5_8_3),
            _ => None,
        }
    }

    /// Returns the number of the newest release in this range.
    pub fn number(self) -> &'static str {
        match self {
            Self::V5_6 => "5.6.0",
            Self::V5_7 => "5.7.1",
            Self::V5_8_1 => "5.8.1",
            Self::V5_8_3 => "5.8.3",
        }
    }

    pub(super) fn is_at_least(self, other: Self) -> bool {
        self >= other
    }
}

/// The version that a build imitates, and the version-dependent features that its input has used.
pub(super) struct VersionTracker {
    version: Version,
    differences: RefCell<BTreeSet<&'static str>>,
}

impl VersionTracker {
    pub(super) fn new(version: Version) -> Self {
        Self {
            version,
            differences: RefCell::default(),
        }
    }

    /// Records that the input uses `feature`, and returns the version to imitate.
    ///
    /// The user is told about each recorded feature, so call this only once it is certain that the
    /// result depends on the version.
    pub(super) fn record_use(&self, feature: &'static str) -> Version {
        self.differences.borrow_mut().insert(feature);
        self.version
    }

    /// Returns the recorded features.
    pub(super) fn into_differences(self) -> BTreeSet<&'static str> {
        self.differences.into_inner()
    }
}
