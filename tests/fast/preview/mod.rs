//! Tests of `leeward preview`.

mod from_files;
mod git_only;
mod helm_secrets;
mod restore_controllers;
mod restores;
mod sites;
mod variables;
