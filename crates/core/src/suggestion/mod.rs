//! Commands, flags and advice that leeward suggests to the user.
//!
//! A suggestion stays a value until it is printed, so callers can add flags to it and JSON reports
//! can list its arguments and effects without parsing text.

mod arguments;
mod command;
mod effects;
mod flag;
mod flux;
mod hint;
mod quote;
#[cfg(test)]
mod tests;
pub(crate) mod variables;

pub use arguments::{ArgumentValue, Arguments, placeholder};
pub use command::{Subcommand, SuggestedCommand};
pub(crate) use effects::Writes;
pub use effects::writing_flags;
pub use flag::Flag;
pub use hint::Hint;
pub use quote::quoted;
