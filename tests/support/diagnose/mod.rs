//! Evidence for `diagnose`.

pub(crate) mod live;
pub(crate) mod logs;
