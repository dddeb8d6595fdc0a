//! Numbers as Go reads and writes them.

use serde_json::Number;

/// Reads an integer with the base its prefix names, as `strconv.ParseInt(s, 0, 64)` and then `ParseUint` do.
pub(super) fn parse_int(text: &str) -> Option<i128> {
    let body = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (digits, radix) = match body.as_bytes() {
        [b'0', b'x' | b'X', ..] => (&body[2..], 16),
        [b'0', b'b' | b'B', ..] => (&body[2..], 2),
        [b'0', b'o' | b'O', ..] => (&body[2..], 8),
        [b'0', _, ..] => (&body[1..], 8),
        _ => (body, 10),
    };
    // Only a number without sign may pass i64.
    let size = i128::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with(['+', '-']))?;
    let value = if text.starts_with('-') { -size } else { size };
    let is_in_range =
        if body.len() == text.len() { u64::try_from(value).is_ok() } else { i64::try_from(value).is_ok() };
    is_in_range.then_some(value)
}

/// Returns a float as JSON that was written and read again: a whole number is an integer then. `None` for infinity.
pub(super) fn of_float(value: f64) -> Option<Number> {
    let whole = json_float(value).parse().ok().filter(|_| value != 0.0 || value.is_sign_positive());
    whole.and_then(Number::from_i128).or_else(|| Number::from_f64(value))
}

/// Writes a number that was read from JSON; `float` writes one that is not whole.
pub(super) fn written(number: &Number, float: fn(f64) -> String) -> String {
    number.as_f64().filter(|_| number.is_f64()).map_or_else(|| number.to_string(), float)
}

/// Writes a float as Go's `encoding/json` does.
pub(super) fn json_float(value: f64) -> String {
    // Go cleans e-09 to e-9.
    with_exponent(value, 1e-6..1e21).replace("e-0", "e-")
}

/// Writes a float as Go's `FormatFloat(v, 'g', -1, 64)` does.
pub(super) fn shortest_float(value: f64) -> String {
    with_exponent(value, 1e-4..1e6)
}

/// Writes a float with an exponent if it is outside a range; the exponent has two digits at least.
fn with_exponent(value: f64, plain: std::ops::Range<f64>) -> String {
    let text = format!("{value:e}");
    match text.split_once('e') {
        Some((digits, exponent)) if value != 0.0 && !plain.contains(&value.abs()) => {
            format!("{digits}e{:+03}", exponent.parse::<i32>().unwrap_or_default())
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
