//! Parses one field of a cron expression into the set of numbers that it matches.
//!
//! This follows `getField` and `getRange` of robfig/cron v3, which the operator uses, including
//! their quirks.

use std::ops::RangeInclusive;

/// A set of numbers below 64.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct CronField {
    /// Bit `n` is set if the field matches `n`.
    bits: u64,
    /// Whether the field has a `*` or `?` without a step. This decides how day of month and day of
    /// week combine.
    pub(super) is_wildcard: bool,
}

impl CronField {
    /// Parses a comma-separated list and skips its empty items. `names` has space-separated aliases
    /// for the numbers from the lower bound on, such as `jan feb mar` for 1, 2 and 3.
    pub(super) fn parse(text: &str, bounds: RangeInclusive<u32>, names: &str) -> Option<Self> {
        let (min, max) = bounds.into_inner();
        let mut field = Self {
            bits: 0,
            is_wildcard: false,
        };
        for part in text.split(',').filter(|part| !part.is_empty()) {
            let range = parse_range(part, min, max, names)?;
            field.bits |= range.bits;
            field.is_wildcard |= range.is_wildcard;
        }

        Some(field)
    }

    pub(super) fn contains(self, number: i8) -> bool {
        u32::try_from(number).is_ok_and(|number| self.bits & (1 << number) != 0)
    }

    pub(super) fn intersects(self, other: Self) -> bool {
        self.bits & other.bits != 0
    }

    /// Returns the matching numbers in ascending order.
    pub(super) fn numbers(self) -> impl Iterator<Item = i8> {
        // The largest number in any field is minute 59.
        (0..60).filter(move |number| self.contains(*number))
    }
}

/// Parses `*`, `N` or `N-M`, with an optional `/STEP`.
fn parse_range(text: &str, min: u32, max: u32, names: &str) -> Option<CronField> {
    let number = |text: &str| -> Option<u32> {
        for (value, name) in (min..).zip(names.split_whitespace()) {
            if text.eq_ignore_ascii_case(name) {
                return Some(value);
            }
        }
        // Like Go, `str::parse` accepts a leading plus sign.
        text.parse().ok()
    };

    let (range, step) = match text.split_once('/') {
        Some((range, step)) => (range, Some(step.parse::<u32>().ok()?)),
        None => (text, None),
    };
    let (first, last) = range
        .split_once('-')
        .map_or((range, None), |(first, last)| (first, Some(last)));
    let is_star = matches!(first, "*" | "?");
    let (from, to) = match last {
        // robfig/cron ignores the end of a range that starts with a star.
        _ if is_star => (min, max),
        Some(last) => (number(first)?, number(last)?),
        // `N/STEP` means `N-MAX/STEP`.
        None if step.is_some() => (number(first)?, max),
        None => (number(first)?, number(first)?),
    };

    if from < min || to > max || from > to || step == Some(0) {
        return None;
    }

    let step_size = step.unwrap_or(1);
    let bits = (from..=to)
        .filter(|number| (number - from) % step_size == 0)
        .fold(0, |bits, number| bits | 1 << number);
    Some(CronField {
        bits,
        is_wildcard: is_star && step_size == 1,
    })
}
