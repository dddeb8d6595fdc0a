//! A model of the Kubernetes API server: how it merges an apply, which defaults it sets, and which
//! requests it refuses.

pub(super) mod builtin;
pub(super) mod client_side_apply;
pub(super) mod dry_run;
pub(super) mod immutable;
pub(super) mod managed_fields;
pub(super) mod nulls;
pub(super) mod refusal;
pub(super) mod server_side_apply;
pub(super) mod undeclared;
