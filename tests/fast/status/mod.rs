//! Tests of `leeward status`.

mod cleanup;
mod ended;
mod fixture;
mod from_git;
mod live;
mod next_commands;
mod reverted;
mod stored_backups;
mod unreadable;
