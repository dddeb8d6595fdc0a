//! Tests of a whole diagnosis, from the evidence to the cause.

mod claims;
mod history_properties;
mod live_advice;
mod log_properties;
mod ranking;
