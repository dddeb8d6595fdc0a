//! Fake forges, and repositories that they host.

pub(crate) mod fake;
pub(crate) mod fixture;
pub(crate) mod hosted_repo;
