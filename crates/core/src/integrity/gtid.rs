//! Parses sets of global transaction identifiers (GTIDs), such as `UUID:1-57:60,UUID:TAG:1-3`.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::FormatError;

const UUID_GROUP_LENGTHS: [usize; 5] = [8, 4, 4, 4, 12];
const MAX_TAG_LENGTH: usize = 32;
/// `MySQL` numbers transactions with positive, signed 64-bit integers.
const MAX_NUMBER: u64 = i64::MAX.unsigned_abs();

/// Transaction numbers by their *source*: a UUID in lower case, or `UUID:tag`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GtidSet {
    sources: BTreeMap<String, Vec<RangeInclusive<u64>>>,
    /// The `server_uuid` of the node that has executed the set, if it is known.
    node: Option<String>,
}

impl GtidSet {
    /// Parses a set. White space around its parts is ignored, and an empty text is the empty set.
    pub fn parse(text: &str) -> Result<Self, FormatError> {
        let invalid = |reason: &str| FormatError::new(format!("is not a GTID set: {reason}"));

        let mut sources: BTreeMap<String, Vec<RangeInclusive<u64>>> = BTreeMap::new();
        for entry in text.split(',').filter(|entry| !entry.trim().is_empty()) {
            let mut parts = entry.split(':').map(str::trim);
            let uuid = parts.next().and_then(parse_uuid);
            let uuid = uuid.ok_or_else(|| invalid("an entry does not start with a UUID"))?;

            let mut source = uuid.clone();
            let mut has_interval = false;
            for part in parts {
                has_interval = !is_tag(part);
                if has_interval {
                    let interval =
                        parse_interval(part).ok_or_else(|| invalid("an interval is invalid"))?;
                    sources.entry(source.clone()).or_default().push(interval);
                } else {
                    source = format!("{uuid}:{}", part.to_ascii_lowercase());
                }
            }

            if !has_interval {
                return Err(invalid("an entry does not end with an interval"));
            }
        }

        Ok(Self {
            sources,
            node: None,
        })
    }

    /// Records the node that has executed the set. Statements that Galera does not replicate get
    /// its UUID instead of the cluster's.
    #[must_use]
    pub fn executed_by(self, node: Option<String>) -> Self {
        Self { node, ..self }
    }

    /// Returns the UUID of all transactions, if they have the same.
    pub fn only_uuid(&self) -> Option<&str> {
        let mut uuids = self.sources().map(uuid_of);
        let first = uuids.next()?;
        uuids.all(|other| other == first).then_some(first)
    }

    /// Returns the set in the syntax of MySQL.
    pub(crate) fn to_text(&self) -> String {
        let format_source = |(source, intervals): (&String, &Vec<RangeInclusive<u64>>)| {
            let numbers: Vec<String> = intervals
                .iter()
                .map(|range| format!("{}-{}", range.start(), range.end()))
                .collect();
            format!("{source}:{}", numbers.join(":"))
        };
        self.sources
            .iter()
            .map(format_source)
            .collect::<Vec<_>>()
            .join(",")
    }

    /// Adds the transactions of a source that follow its last one, up to `last`.
    pub(super) fn extend_to(&mut self, source: &str, last: u64) {
        let added = self.last_number(source) + 1..=last;
        if !added.is_empty() {
            self.sources
                .entry(source.to_owned())
                .or_default()
                .push(added);
        }
    }

    pub(super) fn is_node_local(&self, source: &str) -> bool {
        self.node.as_deref() == Some(uuid_of(source))
    }

    /// Returns the sources with a UUID: the UUID itself and its tags.
    pub(super) fn sources_of(&self, uuid: &str) -> impl Iterator<Item = &str> {
        self.sources().filter(move |source| uuid_of(source) == uuid)
    }

    /// Returns the sources in which this set goes beyond `executed`.
    pub(super) fn sources_beyond(&self, executed: &Self) -> impl Iterator<Item = &str> {
        self.sources()
            .filter(|source| self.last_number(source) > executed.last_number(source))
    }

    pub(super) fn has_any_of(&self, source: &str, numbers: &RangeInclusive<u64>) -> bool {
        self.intervals(source)
            .iter()
            .any(|own| own.start() <= numbers.end() && numbers.start() <= own.end())
    }

    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.sources.iter().any(|(source, intervals)| {
            intervals
                .iter()
                .any(|numbers| other.has_any_of(source, numbers))
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.sources.is_empty()
    }

    /// Returns the intervals of a source, in the order in which they were written.
    pub(super) fn intervals(&self, source: &str) -> &[RangeInclusive<u64>] {
        self.sources.get(source).map_or(&[], Vec::as_slice)
    }

    /// Returns the highest transaction number of a source, or 0 if there is none.
    pub(super) fn last_number(&self, source: &str) -> u64 {
        let ends = self.intervals(source).iter().map(|range| *range.end());
        ends.max().unwrap_or(0)
    }

    pub(super) fn sources(&self) -> impl Iterator<Item = &str> {
        self.sources.keys().map(String::as_str)
    }

    pub(super) fn shares_a_source_with(&self, other: &Self) -> bool {
        self.sources
            .keys()
            .any(|source| other.sources.contains_key(source))
    }
}

/// Returns a source without its tag.
pub(super) fn uuid_of(source: &str) -> &str {
    source.split_once(':').map_or(source, |(uuid, _)| uuid)
}

/// Returns the UUID in lower case, if the text is one.
pub(super) fn parse_uuid(text: &str) -> Option<String> {
    let has_groups = text.split('-').map(str::len).eq(UUID_GROUP_LENGTHS);
    let is_hex = text.chars().all(|c| c == '-' || c.is_ascii_hexdigit());
    (has_groups && is_hex).then(|| text.to_ascii_lowercase())
}

fn is_tag(text: &str) -> bool {
    text.len() <= MAX_TAG_LENGTH
        && text.starts_with(|c: char| c == '_' || c.is_ascii_alphabetic())
        && text.chars().all(|c| c == '_' || c.is_ascii_alphanumeric())
}

fn parse_interval(text: &str) -> Option<RangeInclusive<u64>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last) = (first.parse().ok()?, last.parse().ok()?);
    (1 <= first && first <= last && last <= MAX_NUMBER).then_some(first..=last)
}

#[cfg(test)]
mod tests {
    use super::*;

    const UUID: &str = "3e11fa47-71ca-11e1-9e33-c80aa9429562";

    #[test]
    fn parses_line_breaks_upper_case_and_tags() {
        let text = format!("{}:1-5:7,\n{UUID}:9:Batch:1-3\n", UUID.to_uppercase());

        let set = GtidSet::parse(&text).unwrap();

        assert_eq!(set.intervals(UUID), [1..=5, 7..=7, 9..=9]);
        assert_eq!(set.last_number(&format!("{UUID}:batch")), 3);
    }

    #[test]
    fn rejects_truncated_and_invalid_sets() {
        for suffix in [
            "",
            ":",
            ":1-",
            ":0",
            ":5-3",
            ":1:tag",
            ":9223372036854775808",
        ] {
            assert!(
                GtidSet::parse(&format!("{UUID}{suffix}")).is_err(),
                "{suffix}"
            );
        }
        assert!(GtidSet::parse("3e11fa47:1-5").is_err());
    }
}
