//! Evaluates probes, which are test requests from this machine to a storage.

pub(super) mod comparison;
pub(super) mod results;
