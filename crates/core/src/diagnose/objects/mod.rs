//! Reads evidence from Kubernetes objects: which backups fail, and which logs explain why.

pub(super) mod history;
pub(super) mod log_selection;
pub(super) mod object_logs;
pub(super) mod observed;
mod redact_object;
