//! Checks that scripts and stored data keep working after an upgrade from a released version.
//!
//! The fixtures were written by the released programs, and never change. Each release is named by
//! its commit.

mod automation;
mod first_release;
mod flags;
mod incidents;
mod json;
mod library;

use std::path::{Path, PathBuf};

/// Returns the path of a file that `release` wrote.
fn fixture(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/fixtures/released")
        .join(release)
        .join(name)
}
