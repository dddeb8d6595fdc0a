//! The code through which leeward talks to external systems.
//!
//! - [`git`] reads and writes repositories, and [`forge`] manages their pull requests.
//! - [`builder`] builds kustomizations, in memory or with another program.
//! - [`kubernetes`] talks to API servers, and [`s3`] to storages.
//!
//! The other modules support these:
//!
//! - [`net`] sends HTTP requests, [`system`] writes files and runs other programs, and [`threads`]
//!   runs work in parallel.
//! - [`errors`] converts errors.

pub mod builder;
pub mod errors;
pub mod forge;
pub mod git;
pub mod kubernetes;
pub mod net;
pub mod s3;
pub mod system;
pub mod threads;
