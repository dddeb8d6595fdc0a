//! What is generated, mutated, or held against large corpora and every version of the operator. Each folder says by which
//! variable it runs longer; `cargo test --test long laws::` runs those of one folder.

#![expect(clippy::unwrap_used, clippy::panic, reason = "helpers of tests fail as tests do")]

mod corpus;
mod corpus_edit;
mod fuzz;
mod mutation;
mod properties;
#[path = "../support/mod.rs"]
mod support;
mod versions;
