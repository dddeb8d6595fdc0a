//! Tests of `leeward withdraw`.

mod branches;
