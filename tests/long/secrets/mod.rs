//! Further tests of the promise that no command shows a secret.

mod masks;
mod planted;
