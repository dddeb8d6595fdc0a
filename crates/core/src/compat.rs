//! Keeps programs compiling that were written against an earlier release. leeward calls none of these
//! methods. A module with more such items has a `compat` of its own.

use crate::integrity::Recoverer;
use crate::model::config::Config;
use crate::model::version::Version;

impl Config {
    /// Returns whether the file defines any target.
    pub fn has_targets(&self) -> bool {
        self.all_targets().next().is_some()
    }
}

impl Recoverer {
    /// Returns the recoverer of a cluster with this `crVersion`.
    pub fn from_cr_version(cr_version: &str) -> Self {
        Version::parse(cr_version).map_or(Self::Unknown, Self::of_version)
    }
}
