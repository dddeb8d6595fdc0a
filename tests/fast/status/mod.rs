//! Tests of `leeward status`.

mod cleanup;
mod fixture;
mod from_git;
mod live;
mod reverted;
mod stored_backups;
mod unreadable;
