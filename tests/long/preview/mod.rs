//! Further tests of `leeward preview`.

mod owners;
mod restore_controllers;
mod restores;
mod variables;
mod whole_folder;
