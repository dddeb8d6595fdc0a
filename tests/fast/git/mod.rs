//! Tests of the Git adapter against the `git` program.

mod base;
mod commit;
mod fixture;
mod landing;
mod open;
mod people;
mod propose;
pub(crate) mod push;
mod random;
mod sign;
pub(crate) mod tree;
mod trouble;
mod walk;
pub(crate) mod worker;
