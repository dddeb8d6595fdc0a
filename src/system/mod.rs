//! The local machine: `atomic_file` writes files, and `process` runs other programs.

pub(crate) mod atomic_file;
pub(crate) mod process;
