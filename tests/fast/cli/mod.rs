//! Tests of behaviour that all commands share.

mod bad_flags;
mod completion;
mod found_out;
mod hints;
mod output;
mod short;
mod spoken;
