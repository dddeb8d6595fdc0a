//! Further tests of `leeward status`.

mod cleanup;
mod ended;
mod next_commands;
mod reverted;
mod stored_backups;
