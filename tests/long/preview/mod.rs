//! Further tests of `leeward preview`.

mod cases;
mod everyday;
mod live_owners;
mod owners;
mod restore_controllers;
mod restores;
mod variables;
mod whole_folder;
