//! Checks that scripts and stored data keep working after an upgrade from a released version.
//!
//! The fixtures were written by the released programs, and never change. Each folder is named after
//! the commit of its release.
//!
//! The patch of `cleanup` may differ from that of the second build of 0.1.0, if kustomize builds
//! the same objects from it.

mod automation;
mod drills;
mod first_release;
mod flags;
mod former_ids;
mod incidents;
mod json;
mod key_file;
mod recording;
mod rotation;

use std::path::{Path, PathBuf};

// Three builds were released as 0.1.0.
const V0_1_FIRST: &str = "c53f25b";
const V0_1_SECOND: &str = "a4733b46";
const V0_1_THIRD: &str = "d70c08c5";
const V0_2: &str = "6516bf4e";
const V0_3: &str = "880db46f";
const V0_4: &str = "0dda16d9";
const V0_5: &str = "86f56057";

/// Returns the path of a file that `release` wrote.
fn fixture(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/fixtures/released")
        .join(release)
        .join(name)
}
