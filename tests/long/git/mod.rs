//! Further tests of the Git adapter.

mod properties;
mod push;
