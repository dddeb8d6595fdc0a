//! Tests of `leeward preview`.

mod from_files;
mod git_only;
mod sites;
mod variables;
