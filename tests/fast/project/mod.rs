//! Tests of the source layout, the documentation and the examples.

#[path = "../../../build.rs"]
#[expect(dead_code, clippy::print_stdout, reason = "the build calls its entry, and cargo reads what it prints")]
mod commit_name;
mod examples;
mod findings;
mod image;
pub(crate) mod layers;
mod pages;
mod readme;
