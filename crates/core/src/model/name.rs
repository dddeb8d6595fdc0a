//! Validates names for Kubernetes and the operator, and suggests corrections for mistyped ones.
//!
//! Valid names are safe to write to Git: they have no control character, line break or Flux
//! variable.

use std::fmt;

use serde::Serialize;

use super::selector::Selector;
use crate::failure::{Failure, refused};
use crate::suggestion::{Flag, Hint};

/// The limit for the names of a Restore and its cluster together. The operator names its Jobs
/// `restore-job-RESTORE-CLUSTER` and `prepare-job-RESTORE-CLUSTER`. It creates them after it has
/// stopped the database, and Kubernetes refuses a Job name of more than 63 characters.
pub(crate) const MAX_RESTORE_AND_CLUSTER_CHARS: usize = 63 - "restore-job-".len() - "-".len();

/// The maximum length of an incident id, which becomes part of schedule, folder and branch names.
pub(crate) const INCIDENT_ID_MAX: usize = 24;
/// The maximum length of a schedule name: `<5 hex>-<name>` must fit into a label
/// (docs/internals/operator.md 12.31).
pub(crate) const SCHEDULE_NAME_MAX: usize = 57;

const MAX_DNS_LABEL_LENGTH: usize = 63;
const MAX_DNS_SUBDOMAIN_LENGTH: usize = 253;

/// The Jaro-Winkler similarity above which a name is suggested as a correction.
const MIN_SIMILARITY: f64 = 0.8;

/// Returns whether `text` is a DNS label (RFC 1123): lower case letters, digits and inner hyphens,
/// 1 to 63 characters.
pub(crate) fn is_dns_label(text: &str) -> bool {
    let is_alphanumeric =
        |c: Option<char>| c.is_some_and(|c| c.is_ascii_lowercase() || c.is_ascii_digit());
    text.len() <= MAX_DNS_LABEL_LENGTH
        && is_alphanumeric(text.chars().next())
        && is_alphanumeric(text.chars().last())
        && text
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
}

/// Returns the name that is most similar to `text`, if it is similar enough to suggest.
pub fn closest_name<'a>(text: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let similarity = |name: &str| strsim::jaro_winkler(text, name);
    let nearest = names.into_iter().reduce(|best, name| {
        if similarity(name) > similarity(best) {
            name
        } else {
            best
        }
    });
    nearest.filter(|name| similarity(name) > MIN_SIMILARITY)
}

/// Returns the `ROOT:NAMESPACE/NAME` that is most similar to `text`, or the first one if none is
/// similar.
pub fn closest_cluster_name<'a>(text: &str, names: &[&'a str]) -> Option<&'a str> {
    // Compare the root and the namespace only if the user typed them.
    let typed = Selector::new(text);
    let comparable_part = |name: &&'a str| {
        if typed.root.is_some() {
            *name
        } else if typed.namespace.is_some() {
            Selector::new(name).without_root
        } else {
            Selector::new(name).name
        }
    };

    match closest_name(text, names.iter().map(comparable_part)) {
        Some(nearest) => names
            .iter()
            .copied()
            .find(|name| comparable_part(name) == nearest),
        None => names.first().copied(),
    }
}

/// The id of an incident: a DNS label of at most [`INCIDENT_ID_MAX`] characters.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct IncidentId(String);

impl IncidentId {
    pub fn parse(text: &str) -> Result<Self, Failure> {
        if is_dns_label(text) && text.len() <= INCIDENT_ID_MAX {
            return Ok(Self(text.to_owned()));
        }
        let message = format!(
            "incident id `{}` is not a DNS label of at most {INCIDENT_ID_MAX} characters",
            text.escape_debug()
        );
        Err(refused(message).hint(Hint::flag(Flag::INCIDENT, "minio-a-1122")))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for IncidentId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Validates a DNS label, such as the name of a new storage. `description` names the value in the
/// error.
pub fn parse_dns_label(description: &str, text: &str) -> Result<String, Failure> {
    if is_dns_label(text) {
        return Ok(text.to_owned());
    }
    Err(refused(format!(
        "{description} `{}` is not a DNS label (lower case letters, digits, inner hyphens)",
        text.escape_debug()
    )))
}

/// Validates the name of a Kubernetes object, which is a DNS subdomain. `description` names the
/// value in the error.
pub fn parse_object_name(description: &str, text: &str) -> Result<String, Failure> {
    if text.len() <= MAX_DNS_SUBDOMAIN_LENGTH && text.split('.').all(is_dns_label) {
        return Ok(text.to_owned());
    }
    Err(refused(format!(
        "{description} `{}` is not a name Kubernetes accepts",
        text.escape_debug()
    )))
}

/// The longest list of names that is printed in full.
const MAX_NAMES: usize = 4;

/// Returns the end of a shortened list, such as ` and 5 more`. It is empty if nothing is omitted.
pub(crate) fn and_more(omitted: usize) -> String {
    match omitted {
        0 => String::new(),
        _ => format!(" and {omitted} more"),
    }
}

/// Joins names with commas, and shortens a long list to `a, b, c … and 5 more`.
pub fn abbreviate_list(names: &[impl AsRef<str>]) -> String {
    let (listed, omitted) = names.split_at(if names.len() > MAX_NAMES {
        MAX_NAMES - 1
    } else {
        names.len()
    });
    let listed = listed
        .iter()
        .map(AsRef::as_ref)
        .collect::<Vec<&str>>()
        .join(", ");

    if omitted.is_empty() {
        listed
    } else {
        format!("{listed} … and {} more", omitted.len())
    }
}

/// Returns `name` if it has at most `limit` bytes, or else its start and a checksum.
///
/// The checksum keeps the result unique. Cutting `daily-inc1` down to `daily` would bring back a
/// name that old backups still have, and retention would prune them.
pub(crate) fn shorten_name(name: &str, limit: usize) -> String {
    if name.len() <= limit {
        return name.to_owned();
    }

    let checksum = format!("-{:08x}", crc32fast::hash(name.as_bytes()));
    let start = &name[..name.floor_char_boundary(limit.saturating_sub(checksum.len()))];

    // Cut at the last hyphen, so that no partial word remains.
    let words = start.rsplit_once('-').map_or(start, |(words, _)| words);
    format!("{words}{checksum}")
}
