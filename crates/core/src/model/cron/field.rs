//! One field of a cron expression: lists of numbers, names, ranges and steps → a set of numbers (robfig/cron v3,
//! `getField` and `getRange`). Must take the same texts as that parser, its oddities included.

/// A set of numbers below 64.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Field {
    /// One bit a number.
    bits: u64,
    /// Whether a `*` or `?` without a step stands in it, which decides how the two fields of days go together.
    pub(super) is_any: bool,
}

impl Field {
    /// Parses a field whose numbers lie between two, of which the least have names; empty parts of a list are left out, as
    /// the operator's parser does.
    pub(super) fn parse(text: &str, bounds: (u32, u32), names: &str) -> Option<Self> {
        let mut field = Self { bits: 0, is_any: false };
        for part in text.split(',').filter(|part| !part.is_empty()) {
            let part = range(part, bounds, names)?;
            field = Self { bits: field.bits | part.bits, is_any: field.is_any || part.is_any };
        }
        Some(field)
    }

    /// Returns whether a number is in it.
    pub(super) fn has(self, number: i8) -> bool {
        u32::try_from(number).is_ok_and(|number| self.bits & (1 << number) != 0)
    }

    /// Returns whether two fields have a number in common.
    pub(super) fn meets(self, other: Self) -> bool {
        self.bits & other.bits != 0
    }

    /// Returns its numbers, the least first.
    pub(super) fn numbers(self) -> impl Iterator<Item = i8> {
        (0..60).filter(move |number| self.has(*number))
    }
}

/// Parses `*`, `N`, `N-M`, each with a `/STEP` behind it or without.
fn range(text: &str, (least, most): (u32, u32), names: &str) -> Option<Field> {
    // A plus before a number is taken.
    let number = |text: &str| {
        let known = (least..).zip(names.split_whitespace()).find(|(_, name)| text.eq_ignore_ascii_case(name));
        known.map_or_else(|| text.parse().ok(), |(number, _)| Some(number))
    };
    let (ends, step) = match text.split_once('/') {
        Some((ends, step)) => (ends, Some(step.parse::<u32>().ok()?)),
        None => (text, None),
    };
    let (first, rest) = ends.split_once('-').map_or((ends, None), |(first, rest)| (first, Some(rest)));
    let is_star = matches!(first, "*" | "?");
    let (from, to) = match rest {
        // The parser looks at nothing behind a star, and reads `N/STEP` as a range to the end.
        _ if is_star => (least, most),
        Some(rest) => (number(first)?, number(rest)?),
        None => (number(first)?, if step.is_some() { most } else { number(first)? }),
    };
    if from < least || to > most || from > to || step == Some(0) {
        return None;
    }
    let every = step.unwrap_or(1);
    let bits = (from..=to).filter(|number| (number - from) % every == 0).fold(0, |bits, number| bits | 1 << number);
    Some(Field { bits, is_any: is_star && every == 1 })
}
