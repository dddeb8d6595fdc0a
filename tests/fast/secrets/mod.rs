//! Tests that no command shows a secret, and that this caution does not block a rescue.

mod cases;
mod site;
mod unknown_sources;
