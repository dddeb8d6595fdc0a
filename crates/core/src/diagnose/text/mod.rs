//! Prepares the text of a log: splits it into lines, removes metadata and masks secrets.

pub(super) mod encoding_check;
pub(super) mod event_row;
mod frame;
pub(super) mod line_decoder;
pub(super) mod line_text;
pub(super) mod log_metadata;
pub(super) mod log_time;
pub(super) mod masker;
mod paste;
