//! Further tests of `leeward check`.

mod drills;
mod layouts;
mod lifecycle;
mod tokens;
mod versions;
