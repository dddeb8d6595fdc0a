//! Tests of `leeward key`.

mod create;
mod expiry;
