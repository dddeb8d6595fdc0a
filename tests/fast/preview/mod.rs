//! Tests of `leeward preview`.

mod from_files;
mod variables;
