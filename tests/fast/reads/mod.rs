//! Tests that no command reports good news about something that it could not read.

mod estate;
mod files;
mod helm_syntax;
mod layouts;
mod outcome;
mod sites;
mod sweep;
