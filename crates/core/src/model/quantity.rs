//! Parses Kubernetes quantities such as `500Gi`, with integer arithmetic and the rounding that
//! Kubernetes uses, and formats sizes.

use std::fmt;

use serde::Serialize;

use crate::failure::{Failure, refused};

/// A storage size, with its original spelling and its value rounded up to whole bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Quantity {
    text: String,
    bytes: u128,
}

/// The powers of 1024, starting at 2^10 (Kubernetes API reference, "Quantity").
const BINARY_SUFFIXES: [&str; 6] = ["Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];
/// The powers of 1000, starting at 10^-9.
const DECIMAL_SUFFIXES: [&str; 10] = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];

const NANOS_PER_UNIT: u128 = 1_000_000_000;
/// `NANOS_PER_UNIT` as a power of ten.
const NANOS_EXPONENT: i32 = 9;
const BYTES_PER_GIB: u128 = 1 << 30;

impl Quantity {
    /// Parses a positive quantity such as `500Gi` or `1.5T`.
    pub(crate) fn parse(text: &str) -> Result<Self, Failure> {
        let bytes = parse_bytes(text).filter(|bytes| *bytes > 0);
        let invalid = || {
            refused(format!(
                "size `{}` is not a quantity like `500Gi`",
                text.escape_debug()
            ))
        };

        Ok(Self {
            text: text.to_owned(),
            bytes: bytes.ok_or_else(invalid)?,
        })
    }

    pub(crate) fn bytes(&self) -> u128 {
        self.bytes
    }

    /// Returns the total size of `count` such volumes, rounded up to GiB.
    pub(crate) fn total_gib(&self, count: u128) -> u128 {
        self.bytes.saturating_mul(count).div_ceil(BYTES_PER_GIB)
    }
}

impl fmt::Display for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Parses a size and rounds it up to whole bytes. Exponents and units smaller than a byte are
/// rejected.
fn parse_bytes(text: &str) -> Option<u128> {
    let (number, suffix) = split_suffix(text);
    let has_bare_point = number.starts_with('.') || number.ends_with('.');
    let has_exponent = suffix.ends_with(|c: char| c.is_ascii_digit());
    let is_fractional_unit = matches!(suffix, "n" | "u" | "m");
    if has_bare_point || has_exponent || is_fractional_unit {
        return None;
    }

    let nanos = parse_nanos(text)?;
    Some(u128::try_from(nanos).ok()?.div_ceil(NANOS_PER_UNIT))
}

/// Parses any quantity (`1Gi`, `500m`, `-2`, `1e3`) into billionths, or returns `None` if it is
/// invalid or overflows.
///
/// Like Kubernetes, this rounds away from zero and caps a quantity with a binary suffix at 2^63-1
/// units.
pub(crate) fn parse_nanos(text: &str) -> Option<i128> {
    let (number, suffix) = split_suffix(text.strip_prefix(['+', '-']).unwrap_or(text));
    let (power_of_two, power_of_ten) = parse_suffix(suffix)?;

    // Read the number without its decimal point: `1.50` is 15 with one decimal place.
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let fraction = fraction.trim_end_matches('0');
    let digits = [whole, fraction].concat();
    let mantissa = if digits.is_empty() && number.contains('0') {
        // Trimming the zeros of `.0` has left no digits.
        0
    } else {
        digits.parse::<u128>().ok()?
    };
    let decimal_places = i32::try_from(fraction.len()).ok()?;

    // nanos = mantissa * 2^power_of_two * 10^exponent
    let exponent = power_of_ten
        .checked_add(NANOS_EXPONENT)?
        .checked_sub(decimal_places)?;
    let scale = 10u128.checked_pow(exponent.unsigned_abs())?;
    let unscaled = mantissa.checked_mul(1 << power_of_two)?;
    let nanos = if exponent < 0 {
        unscaled.div_ceil(scale)
    } else {
        unscaled.checked_mul(scale)?
    };

    let max = if power_of_two > 0 {
        u128::from(i64::MAX.unsigned_abs()) * NANOS_PER_UNIT
    } else {
        u128::MAX
    };
    let nanos = i128::try_from(nanos.min(max)).ok()?;
    Some(if text.starts_with('-') { -nanos } else { nanos })
}

/// Returns `(a, b)` for a suffix that multiplies by 2^a * 10^b.
fn parse_suffix(suffix: &str) -> Option<(u32, i32)> {
    // `Ki` is 1024^1, and each power of 1024 is ten powers of two.
    if let Some((power, _)) = (1..).zip(BINARY_SUFFIXES).find(|(_, name)| *name == suffix) {
        return Some((10 * power, 0));
    }
    // `n` is 1000^-3, and each power of 1000 is three powers of ten.
    if let Some((power, _)) = (-3..)
        .zip(DECIMAL_SUFFIXES)
        .find(|(_, name)| *name == suffix)
    {
        return Some((0, 3 * power));
    }

    let exponent = suffix.strip_prefix(['e', 'E'])?.parse().ok()?;
    Some((0, exponent))
}

fn split_suffix(text: &str) -> (&str, &str) {
    text.split_at(
        text.find(|c: char| !c.is_ascii_digit() && c != '.')
            .unwrap_or(text.len()),
    )
}

/// Formats a size in binary units, rounded down to one decimal.
pub fn format_size(bytes: u64) -> String {
    let units = ["KiB", "MiB", "GiB", "TiB"];
    if bytes < 1024 {
        return format!("{bytes} bytes");
    }

    // Count in tenths of the unit, to get one decimal without floating point.
    let mut tenths = u128::from(bytes) * 10 / 1024;
    let mut unit = units[0];
    for next in &units[1..] {
        if tenths / 10 < 1024 {
            break;
        }
        tenths /= 1024;
        unit = next;
    }

    format!("{}.{} {unit}", tenths / 10, tenths % 10)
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
        assert_eq!(Quantity::parse("100Gi").unwrap().total_gib(3), 300);
        for bad in ["", "Gi", "0", "-1Gi", "1.Gi", "1 Gi", "1e3", "٣Gi"] {
            assert!(Quantity::parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn different_spellings_of_a_quantity_are_equal() {
        let same = [
            ["1Gi", "1024Mi", "1073741824"],
            ["0.5", "500m", ".5"],
            ["1", "1.", "+1.000"],
            ["1e3", "1k", "1E+3"],
            ["-100u", "-0.1m", "-100000n"],
            // Rounded up to one billionth.
            ["1n", "0.1n", "1e-12"],
            ["25e-1", "2.5", "2500m"],
            ["0", "-0", "0Gi"],
            // Capped at 2^63-1.
            ["10Ei", "8Ei", "9223372036854775807"],
        ];

        for group in same {
            let nanos = group.map(parse_nanos);
            assert!(
                nanos[0].is_some() && nanos.iter().all(|value| *value == nanos[0]),
                "{group:?} {nanos:?}"
            );
        }

        let distinct = [
            "1",
            "1k",
            "1Ki",
            "1m",
            "1M",
            "-1",
            "1.1",
            "0.3Gi",
            "9223372036854775807",
            "1Ei",
            "1E",
            "1e-9",
        ]
        .map(parse_nanos);

        assert_eq!(
            std::collections::BTreeSet::from(distinct).len(),
            distinct.len()
        );

        for bad in [
            "",
            ".",
            "-",
            "1.2.3",
            "Gi",
            "1 Gi",
            "1ki",
            "1e",
            "1e1.5",
            "--1",
            "+-1",
            "0x1",
            "1e99999999999",
            "٣",
        ] {
            assert_eq!(parse_nanos(bad), None, "{bad}");
        }
    }
}
