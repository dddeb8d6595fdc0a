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
pub struct GtidSet(BTreeMap<String, Vec<RangeInclusive<u64>>>);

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

        Ok(Self(sources))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the intervals of a source, in the order in which they were written.
    pub(super) fn intervals(&self, source: &str) -> &[RangeInclusive<u64>] {
        self.0.get(source).map_or(&[], Vec::as_slice)
    }

    /// Returns the highest transaction number of a source, or 0 if there is none.
    pub(super) fn last_number(&self, source: &str) -> u64 {
        let ends = self.intervals(source).iter().map(|range| *range.end());
        ends.max().unwrap_or(0)
    }

    pub(super) fn sources(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(super) fn shares_a_source_with(&self, other: &Self) -> bool {
        self.0.keys().any(|source| other.0.contains_key(source))
    }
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
