//! Tests of a whole diagnosis, from the evidence to the cause.

mod claims;
mod history_properties;
mod log_properties;
mod ranking;
