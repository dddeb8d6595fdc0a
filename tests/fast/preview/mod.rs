//! Tests of `leeward preview`.

mod from_files;
mod sites;
mod variables;
