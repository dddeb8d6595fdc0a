//! The main job on the sample clusters of every operator version: what is proposed is built again and held against that
//! version's CRD with nothing pruned, and against each row of docs/operator.md 0, without the planner's code.
//! Needs a `kustomize` or `kubectl` program and the operator's files (`LEEWARD_DATA`, else `../shared/data`); names what it skips without them.

#![expect(clippy::print_stderr, reason = "a test says how much it ran")]

mod axes;
mod built;
mod data;
mod estate;
mod fields;
mod listed;
mod live;
mod manifest;
mod matrix;
mod rows;
mod runbook;
mod schema;
mod schema_proof;
mod second;
mod story;
mod tables;
