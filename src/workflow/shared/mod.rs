//! The steps that several workflows take. Nothing here imports a workflow.

pub(crate) mod broken_roots;
pub(crate) mod comments;
pub(crate) mod deletions;
pub(crate) mod forges;
pub(crate) mod integrity;
pub(crate) mod new_plan;
pub(crate) mod output_files;
pub(crate) mod probes;
pub(crate) mod root_contexts;
