//! Tests of `leeward preview`.

mod backups;
mod from_files;
mod git_only;
mod helm_secrets;
mod merge;
mod sites;
