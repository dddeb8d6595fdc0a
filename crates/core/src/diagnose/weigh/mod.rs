//! Weighs the matched lines of all logs against each other, and ranks the causes that they show.

pub(super) mod chronology;
mod doubt;
pub(super) mod health;
pub(super) mod judge;
mod meaning;
mod outcome;
mod peer;
mod quote;
pub(super) mod ranking;
mod server_log;
pub(super) mod suspect;
pub(super) mod unrestorable;
pub(super) mod unused_storages;
