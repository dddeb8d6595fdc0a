//! Tests of behaviour that all commands share.

mod bad_flags;
mod completion;
mod default_output;
mod hints;
mod inferred_flags;
mod interrupted_writes;
mod output;
mod overview;
mod scripting;
mod settings;
mod variables;
