//! Kubernetes quantities: amounts of storage, parsed once and compared in bytes; any others, compared as exact numbers.
//! Must round as Kubernetes does and never through floating point.

use std::fmt;

use serde::Serialize;

use crate::failure::{Failure, refused};

/// An amount of storage: the text as written and its bytes, rounded up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Quantity {
    /// As written.
    text: String,
    bytes: u128,
}

/// Suffixes of powers of 1024, and of powers of 1000 from a billionth on (Kubernetes API reference, "Quantity").
const BINARY: [&str; 6] = ["Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];
const DECIMAL: [&str; 10] = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];

/// A unit in billionths.
const NANO: u128 = 1_000_000_000;

impl Quantity {
    /// Parses a positive quantity such as `500Gi` or `1.5T`.
    ///
    /// # Errors
    /// Refuses anything else.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let bytes = bytes(text).filter(|bytes| *bytes > 0);
        let fact = || refused(format!("size `{}` is not a quantity like `500Gi`", text.escape_debug()));
        Ok(Self { text: text.to_owned(), bytes: bytes.ok_or_else(fact)? })
    }

    pub fn bytes(&self) -> u128 {
        self.bytes
    }

    /// Returns `n` times this, in GiB rounded up, for people.
    pub fn times_in_gib(&self, n: u128) -> u128 {
        (self.bytes.saturating_mul(n)).div_ceil(1 << 30)
    }
}

impl fmt::Display for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Returns the bytes a text means, rounded up; a size has neither sign nor exponent, and no part of a byte as its unit.
fn bytes(text: &str) -> Option<u128> {
    let (number, suffix) = split(text);
    let is_size = !number.starts_with('.') && !number.ends_with('.') && !suffix.ends_with(|c: char| c.is_ascii_digit());
    let nanos = nanos(text).filter(|_| is_size && !matches!(suffix, "n" | "u" | "m"))?;
    Some(u128::try_from(nanos).ok()?.div_ceil(NANO))
}

/// Returns what a quantity of any kind (`1Gi`, `500m`, `-2`, `1e3`) means, in billionths, rounded away from zero as
/// Kubernetes rounds, and with a binary suffix at most 2^63-1 units; `None` if it is not a quantity or too large to tell.
pub fn nanos(text: &str) -> Option<i128> {
    let (number, suffix) = split(text.strip_prefix(['+', '-']).unwrap_or(text));
    let binary = (1..).zip(BINARY).find(|(_, name)| *name == suffix).map(|(place, _)| (10 * place, 0));
    let decimal = || (-3..).zip(DECIMAL).find(|(_, name)| *name == suffix).map(|(place, _)| (0, 3 * place));
    let exponent = || Some((0, suffix.strip_prefix(['e', 'E'])?.parse().ok()?));
    let (two, ten): (u32, i32) = binary.or_else(decimal).or_else(exponent)?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits = [whole, fraction.trim_end_matches('0')].concat();
    let digits = if digits.is_empty() && number.contains('0') { 0 } else { digits.parse::<u128>().ok()? };
    let places = i32::try_from(fraction.trim_end_matches('0').len()).ok()?;
    let shift = ten.checked_add(9)?.checked_sub(places)?;
    let power = 10u128.checked_pow(shift.unsigned_abs())?;
    let size = digits.checked_mul(1 << two)?;
    let nanos = if shift < 0 { size.div_ceil(power) } else { size.checked_mul(power)? };
    let most = if two > 0 { u128::from(i64::MAX.unsigned_abs()) * NANO } else { u128::MAX };
    let nanos = i128::try_from(nanos.min(most)).ok()?;
    Some(if text.starts_with('-') { -nanos } else { nanos })
}

/// Splits a text into its number and its suffix.
fn split(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_suffixes_of_kubernetes() {
        let bytes = |text| Quantity::parse(text).unwrap().bytes();
        assert_eq!(bytes("1Gi"), 1 << 30);
        assert_eq!(bytes("1.5G"), 1_500_000_000);
        assert_eq!(bytes("512"), 512);
        assert_eq!(Quantity::parse("100Gi").unwrap().times_in_gib(3), 300);
        for bad in ["", "Gi", "0", "-1Gi", "1.Gi", "1 Gi", "1e3", "٣Gi"] {
            assert!(Quantity::parse(bad).is_err(), "{bad}");
        }
    }
    #[test]
    fn tells_equal_quantities_however_they_are_written() {
        let same = [
            ["1Gi", "1024Mi", "1073741824"],
            ["0.5", "500m", ".5"],
            ["1", "1.", "+1.000"],
            ["1e3", "1k", "1E+3"],
            ["-100u", "-0.1m", "-100000n"],
            ["1n", "0.1n", "1e-12"],
            ["25e-1", "2.5", "2500m"],
            ["0", "-0", "0Gi"],
            ["10Ei", "8Ei", "9223372036854775807"],
        ];
        for group in same {
            let nanos = group.map(nanos);
            assert!(nanos[0].is_some() && nanos.iter().all(|one| *one == nanos[0]), "{group:?} {nanos:?}");
        }
        let apart =
            ["1", "1k", "1Ki", "1m", "1M", "-1", "1.1", "0.3Gi", "9223372036854775807", "1Ei", "1E", "1e-9"].map(nanos);
        assert_eq!(std::collections::BTreeSet::from(apart).len(), apart.len());
        for bad in
            ["", ".", "-", "1.2.3", "Gi", "1 Gi", "1ki", "1e", "1e1.5", "--1", "+-1", "0x1", "1e99999999999", "٣"]
        {
            assert_eq!(nanos(bad), None, "{bad}");
        }
    }
}
