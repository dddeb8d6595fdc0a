//! Further tests of pushing to real Git remotes.
//!
//! For a long run of the races: `LEEWARD_PUSH_ROUNDS=200 cargo test --test long push::races`.

mod races;
