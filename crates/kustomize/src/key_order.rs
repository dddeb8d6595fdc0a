//! The order of keys in the output: go-yaml v2's natural order.
//!
//! Letters sort after all other characters, and runs of digits compare as numbers. See
//! `goyaml.v2/sorter.go`.

use std::cmp::Ordering;
use std::sync::LazyLock;

use regex::Regex;

pub(super) fn compare(left: &str, right: &str) -> Ordering {
    // Fast path: for keys with only ASCII letters, byte order is the natural order.
    if left
        .bytes()
        .chain(right.bytes())
        .all(|byte| byte.is_ascii_alphabetic())
    {
        return left.cmp(right);
    }

    let left: Vec<char> = left.chars().collect();
    let right: Vec<char> = right.chars().collect();
    let Some(index) = left.iter().zip(&right).position(|(a, b)| a != b) else {
        return left.len().cmp(&right.len());
    };

    match (is_letter(left[index]), is_letter(right[index])) {
        (true, true) => left[index].cmp(&right[index]),
        (true, false) => Ordering::Greater,
        (false, true) => Ordering::Less,
        (false, false) => compare_numbers(&left, &right, index),
    }
}

/// Compares at the first difference, where neither side has a letter.
fn compare_numbers(left: &[char], right: &[char], index: usize) -> Ordering {
    // The numbers are read from the first difference on. For `105` and `12` that gives `05` and
    // `2`, where the zero looks like a leading zero. go-yaml keeps it significant by putting a 1 in
    // front of both numbers.
    let has_zero = left[index] == '0' || right[index] == '0';
    let mut preceding_digits = left[..index]
        .iter()
        .rev()
        .take_while(|character| is_digit(**character));
    let has_inner_zero = has_zero && preceding_digits.any(|digit| *digit != '0');
    let leading_digit = i64::from(has_inner_zero);
    let (left_value, left_length) = read_number(left, index, leading_digit);
    let (right_value, right_length) = read_number(right, index, leading_digit);

    left_value
        .cmp(&right_value)
        .then(left_length.cmp(&right_length))
        .then(left[index].cmp(&right[index]))
}

/// Returns the number at `index`, with `leading_digit` put in front, and the count of digits read.
/// The number wraps on overflow, as in Go.
fn read_number(key: &[char], index: usize, leading_digit: i64) -> (i64, usize) {
    let digits = key[index..]
        .iter()
        .take_while(|character| is_digit(**character));
    let mut value = leading_digit;
    let mut length = 0;
    for digit in digits {
        let digit_value = i64::from(u32::from(*digit)) - i64::from(b'0');
        value = value.wrapping_mul(10).wrapping_add(digit_value);
        length += 1;
    }
    (value, length)
}

/// Go's `unicode.IsLetter`.
fn is_letter(character: char) -> bool {
    static LETTER: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\p{L}").expect("the pattern is constant"));
    character.is_ascii_alphabetic()
        || (!character.is_ascii() && LETTER.is_match(character.encode_utf8(&mut [0; 4])))
}

/// Go's `unicode.IsDigit`.
fn is_digit(character: char) -> bool {
    static DIGIT: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\p{Nd}").expect("the pattern is constant"));
    character.is_ascii_digit()
        || (!character.is_ascii() && DIGIT.is_match(character.encode_utf8(&mut [0; 4])))
}

#[cfg(test)]
mod tests {
    use super::compare;

    #[test]
    fn sorts_naturally() {
        let mut keys = vec!["ab", "aB", "a10", "a9", "a_b", "a.b", "a-b", "a01", "a1"];
        keys.sort_by(|left, right| compare(left, right));
        assert_eq!(
            keys,
            ["a-b", "a.b", "a_b", "a1", "a01", "a9", "a10", "aB", "ab"]
        );
    }
}
