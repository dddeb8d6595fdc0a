//! Further tests of the promise that no command shows a secret.

mod case;
mod masks;
mod planted;
mod sources;
mod unknown_values;
