//! The local machine: `atomic_file` writes files, and `process` runs other programs.

pub mod atomic_file;
pub mod process;
