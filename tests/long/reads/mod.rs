//! Tests that no command reports good news about something that it could not read.

pub(crate) mod estate;
mod files;
mod good_news;
mod helm_syntax;
pub(crate) mod layouts;
mod outcome;
mod sites;
mod sweep;
