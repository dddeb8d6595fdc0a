//! Tests of behaviour that all commands share.

mod bad_flags;
mod completion;
mod default_output;
mod interrupted_writes;
mod named_site;
mod overview;
mod scripting;
mod variables;
