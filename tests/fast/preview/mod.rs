//! Tests of `leeward preview`.

mod from_files;
mod git_only;
mod helm_secrets;
mod sites;
