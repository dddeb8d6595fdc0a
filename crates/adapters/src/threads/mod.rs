//! Work on several threads: `parallel` runs it, and `memo` shares its results.

pub mod memo;
pub mod parallel;
