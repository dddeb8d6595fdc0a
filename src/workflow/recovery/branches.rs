//! The former path of `workflow::incidents`.

pub use crate::workflow::incidents::{Branches, read_branches as read}; // MOVED
