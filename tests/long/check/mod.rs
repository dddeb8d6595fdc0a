//! Further tests of `leeward check`.

mod drills;
mod tokens;
mod versions;
