//! Further tests of behaviour that all commands share.

mod hints;
mod inferred_flags;
mod output;
mod settings;
