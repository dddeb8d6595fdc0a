//! leeward's exit codes, as listed in `docs/reference/command-line.md`.

/// The command did what was asked.
pub(crate) const SUCCESS: i32 = 0;
/// The command worked and found something: a difference, a failed check or a refused key.
pub(crate) const FOUND: i32 = 1;
/// The command line is invalid.
pub(crate) const USAGE: i32 = 2;
/// The input is invalid, or the plan is unsafe.
pub(crate) const REFUSED: i32 = 3;
/// An external system failed or could not be read.
pub(crate) const EXTERNAL: i32 = 4;
