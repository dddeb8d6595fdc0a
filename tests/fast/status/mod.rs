//! Tests of `leeward status`.

mod from_git;
mod live;
mod unreadable;
