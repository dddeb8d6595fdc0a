//! Further tests of `leeward preview`.

mod restore_controllers;
mod restores;
mod variables;
