//! Tests of `leeward diagnose`.

mod about;
mod answers;
mod corpus;
mod from_here;
mod git;
mod logs;
mod next;
pub(crate) mod probe;
pub(crate) mod storages;
mod tls_algorithms;
mod verbose;
