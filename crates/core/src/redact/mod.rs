//! Removes secrets from everything that leeward outputs: reports, errors, saved evidence and pull
//! requests.
//!
//! Where a value comes from decides first: `declaration` finds the values that a controller fills in
//! from Secrets. Any other value that only the cluster has is secret too, unless its `Source` is public
//! and it is one of the `known_fields`.
//! A message writes a live setting as a `Resolved`, and passes the text of another program through
//! `redact_quoted`. Nothing filters the finished output.
//!
//! The rest is best effort. The [`mod@line`] module finds secrets by pattern, in logs and in the
//! strings of objects. A [`Redactor`] holds known secret values and finds them in various encodings.

mod container_options;
mod declaration;
mod encoding;
mod fields;
mod filter;
mod find;
mod helm_values;
pub(crate) mod known_fields;
pub mod line;
mod names;
mod observation;
mod origin;
mod patches;
#[cfg(test)]
mod properties;
mod prose;
mod redactor;
mod resolved;
mod sanitize;
mod secrets;
mod setting_fields;
mod source;
mod spellings;
mod template;
mod tokens;

pub(crate) use declaration::Declaration;
pub(crate) use filter::SecretFilter;
pub use line::redact_lines;
pub use redactor::{Redactor, redact_url_credentials};
pub use resolved::{Resolved, redact_quoted, secret_filter, trace_sources};
pub(crate) use resolved::{hide_in_object, serialize_quoted, serialize_resolved};
pub use sanitize::sanitize_line;
pub use secrets::{FORGE_TOKENS, secret_values};
pub(crate) use secrets::{is_secret, is_valid_secret_key};
pub(crate) use setting_fields::ADDRESS_FIELDS;
pub(crate) use source::Source;
pub use tokens::redact_tokens;

/// The placeholder for a secret.
pub const REDACTED: &str = "***";
/// Secrets with fewer bytes than this only match a whole text, because they would occur in most
/// sentences.
pub(crate) const MIN_SECRET_LENGTH: usize = 4;
