//! Sets up a repository for leeward: [`init`] writes the files, and [`rbac`] prints the rights that
//! they need.

mod contexts;
mod drill;
mod drill_steps;
pub(crate) mod init;
mod jobs;
mod progress;
mod questions;
pub(crate) mod rbac;
mod schedule_steps;
mod settlement;
mod sources;
mod step;
mod steps;
mod subject;
mod work_tree;

pub(crate) use contexts::ContextSearch;
pub(crate) use questions::Prompt;
