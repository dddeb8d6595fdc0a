//! Runs leeward in real pods, and beside them, on a node with a real kubelet.
//!
//! Each test has its own node. `scripts/node` describes the node and its workstation, and each
//! script in `scripts/parts` adds one component. Percona's database images cannot be built here, so
//! the tests replace them with the scripts in `scripts/percona-image`.

pub(crate) mod benchmark;
pub(crate) mod drill;
pub(crate) mod environment;
pub(crate) mod isolation;
pub(crate) mod outside;
pub(crate) mod setup_faults;
mod site;
pub(crate) mod story;
