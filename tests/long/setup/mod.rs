//! Further tests of `leeward init` and `leeward rbac`.
//! `advance::pipelines` runs the generated pipelines.

mod drill;
mod program_upload;
mod schedule;
