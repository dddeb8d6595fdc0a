//! Parses and formats numbers as Go does, so that the output matches kustomize's.

use serde_json::Number;

/// Parses an integer with an optional base prefix, like `strconv.ParseInt(s, 0, 64)` with a
/// fallback to `ParseUint`.
pub(super) fn parse_int(text: &str) -> Option<i128> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (digits, radix) = match unsigned.as_bytes() {
        [b'0', b'x' | b'X', ..] => (&unsigned[2..], 16),
        [b'0', b'b' | b'B', ..] => (&unsigned[2..], 2),
        [b'0', b'o' | b'O', ..] => (&unsigned[2..], 8),
        [b'0', _, ..] => (&unsigned[1..], 8),
        _ => (unsigned, 10),
    };

    // `from_str_radix` would accept another sign here, as in `+-5` or `0x-5`. Go does not.
    if digits.starts_with(['+', '-']) {
        return None;
    }
    let magnitude = i128::from_str_radix(digits, radix).ok()?;
    let value = if text.starts_with('-') {
        -magnitude
    } else {
        magnitude
    };

    // Only a number without a sign may exceed the range of i64.
    let is_in_range = if text.starts_with(['+', '-']) {
        i64::try_from(value).is_ok()
    } else {
        u64::try_from(value).is_ok()
    };

    is_in_range.then_some(value)
}

/// Converts a float as a JSON round trip does: a whole number becomes an integer. Returns `None`
/// unless it is finite.
pub(super) fn from_float(value: f64) -> Option<Number> {
    // Negative zero stays a float, because an integer would lose the sign.
    if value == 0.0 && value.is_sign_negative() {
        return Number::from_f64(value);
    }

    let whole = json_float(value).parse::<i128>().ok();
    whole
        .and_then(Number::from_i128)
        .or_else(|| Number::from_f64(value))
}

/// Formats a JSON number, using `format_float` if it is not an integer.
pub(super) fn format_number(number: &Number, format_float: fn(f64) -> String) -> String {
    match number.as_f64() {
        Some(value) if number.is_f64() => format_float(value),
        _ => number.to_string(),
    }
}

/// Writes a float as Go's `encoding/json` does.
pub(super) fn json_float(value: f64) -> String {
    // Go removes the leading zero of a negative exponent: `e-09` becomes `e-9`.
    with_exponent(value, 1e-6..1e21).replace("e-0", "e-")
}

/// Writes a float as Go's `FormatFloat(v, 'g', -1, 64)` does.
pub(super) fn shortest_float(value: f64) -> String {
    with_exponent(value, 1e-4..1e6)
}

/// Formats a float. Outside `plain_range`, it gets an exponent of at least two digits.
fn with_exponent(value: f64, plain_range: std::ops::Range<f64>) -> String {
    let text = format!("{value:e}");
    match text.split_once('e') {
        Some((digits, exponent)) if value != 0.0 && !plain_range.contains(&value.abs()) => {
            // `+03` always writes the sign and pads to two digits: `e7` becomes `e+07`.
            format!(
                "{digits}e{:+03}",
                exponent.parse::<i32>().unwrap_or_default()
            )
        }
        _ => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_floats_as_go_does() {
        for (value, json, general) in [
            (1.0, "1", "1"),
            (0.1, "0.1", "0.1"),
            (0.000_01, "0.00001", "1e-05"),
            (12_345_678.9, "12345678.9", "1.23456789e+07"),
            (1e21, "1e+21", "1e+21"),
            (1e-7, "1e-7", "1e-07"),
            (-0.0, "-0", "-0"),
            (123_456.5, "123456.5", "123456.5"),
            (1e6, "1000000", "1e+06"),
            (0.0001, "0.0001", "0.0001"),
        ] {
            assert_eq!(json_float(value), json);
            assert_eq!(shortest_float(value), general);
        }
    }
}
