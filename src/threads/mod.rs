//! Work on several threads: `parallel` runs it, and `memo` shares its results.

pub(crate) mod memo;
pub(crate) mod parallel;
