//! Helpers for tests of leeward's text output: showing all details, and ignoring line wraps.

use crate::support::repo::TestRepo;

impl TestRepo {
    /// Turns on `--details` for all later runs. Tests use it to check a detail, or to search the
    /// full output for secrets.
    pub(crate) fn enable_details(&mut self) {
        self.set_env("LEEWARD_DETAILS", "1");
    }
}

/// Replaces each run of whitespace with one space, so that a comparison does not depend on where
/// lines wrap.
pub(crate) fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
