//! Versions of kustomize whose output differs, and where a build came upon such a difference.

use std::cell::RefCell;
use std::collections::BTreeSet;

/// A version of kustomize. The versions between two of these print the same.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Version {
    /// 5.5 and 5.6.
    V5_6,
    /// 5.7.
    V5_7,
    /// 5.8.0 and 5.8.1: what kubectl 1.35 to 1.37 and Flux 2.8 and 2.9 have built in.
    #[default]
    V5_8_1,
    /// 5.8.2 and 5.8.3.
    V5_8_3,
}

impl Version {
    /// Every version, the oldest first.
    pub const ALL: [Self; 4] = [Self::V5_6, Self::V5_7, Self::V5_8_1, Self::V5_8_3];

    /// Returns the version that prints what a release prints, such as `v5.8.1`.
    pub fn of_release(number: &str) -> Option<Self> {
        let mut parts = number.trim_start_matches('v').split('.').map(|part| part.parse::<u32>().ok());
        match (parts.next()??, parts.next()??, parts.next().flatten()) {
            (5, 5 | 6, _) => Some(Self::V5_6),
            (5, 7, _) => Some(Self::V5_7),
            (5, 8, None | Some(0 | 1)) => Some(Self::V5_8_1),
            (5, 8, _) => Some(Self::V5_8_3),
            _ => None,
        }
    }

    /// Returns the number of the newest release that prints this.
    pub fn number(self) -> &'static str {
        match self {
            Self::V5_6 => "5.6.0",
            Self::V5_7 => "5.7.1",
            Self::V5_8_1 => "5.8.1",
            Self::V5_8_3 => "5.8.3",
        }
    }
}

/// The version that a build follows.
pub(super) struct Versions {
    version: Version,
    differences: RefCell<BTreeSet<&'static str>>,
}

impl Versions {
    pub(super) fn new(version: Version) -> Self {
        Self { version, differences: RefCell::default() }
    }

    /// Returns whether the version does something that came with `since`. Ask only if the output depends on it: it is noted.
    pub(super) fn has(&self, since: Version, what: &'static str) -> bool {
        self.differences.borrow_mut().insert(what);
        self.version >= since
    }

    /// Returns what other versions do in another way.
    pub(super) fn into_differences(self) -> BTreeSet<&'static str> {
        self.differences.into_inner()
    }
}
