//! The operators of Flux's `envsubst`, including the cases in which they differ from those of bash.

use std::str::Chars;

use regex::Regex;

/// Limits nested replacements, each of which can multiply the length of a value.
const MAX_RESULT_BYTES: usize = 1 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    /// `${name}`
    Value,
    /// `${name:-default}`
    Default,
    /// `${#name}`
    Length,
    /// `${name:offset}` and `${name:offset:length}`
    Substring,
    /// `${name,,}`
    Lowercase,
    /// `${name,}`
    LowercaseFirst,
    /// `${name^^}`
    Uppercase,
    /// `${name^}`
    UppercaseFirst,
    /// `${name#pattern}`
    RemoveShortestPrefix,
    /// `${name##pattern}`
    RemoveLongestPrefix,
    /// `${name%pattern}`
    RemoveShortestSuffix,
    /// `${name%%pattern}`
    RemoveLongestSuffix,
    /// `${name/old/new}`
    ReplaceFirst,
    /// `${name//old/new}`
    ReplaceAll,
    /// `${name/#old/new}`
    ReplacePrefix,
    /// `${name/%old/new}`
    ReplaceSuffix,
}

impl Operator {
    /// Returns the result for the `value` of a variable, or `None` if leeward cannot predict it.
    pub(super) fn apply(self, value: &str, operands: &[String]) -> Option<String> {
        let first = operands.first().map_or("", String::as_str);
        let second = operands.get(1).map(String::as_str);

        Some(match self {
            Self::Default if value.is_empty() => operands.concat(),
            Self::Value | Self::Default => value.to_owned(),
            Self::Length => value.len().to_string(),
            Self::Substring => substring(value, first, second)?.to_owned(),
            Self::Lowercase => change_case(value, usize::MAX, char::to_lowercase),
            Self::LowercaseFirst => change_case(value, 1, char::to_lowercase),
            Self::Uppercase => change_case(value, usize::MAX, char::to_uppercase),
            Self::UppercaseFirst => change_case(value, 1, char::to_uppercase),
            Self::RemoveShortestPrefix => remove_prefix(value, first, Extent::Shortest)?,
            Self::RemoveLongestPrefix => remove_prefix(value, first, Extent::Longest)?,
            Self::RemoveShortestSuffix => remove_suffix(value, first, Extent::Shortest)?,
            Self::RemoveLongestSuffix => remove_suffix(value, first, Extent::Longest)?,
            Self::ReplaceFirst => value.replacen(first, second.unwrap_or_default(), 1),
            Self::ReplaceAll => replace_all(value, first, second.unwrap_or_default())?,
            // Without a replacement, these two leave the value alone.
            Self::ReplacePrefix => (second.zip(value.strip_prefix(first)))
                .map_or_else(|| value.to_owned(), |(new, rest)| format!("{new}{rest}")),
            Self::ReplaceSuffix => (second.zip(value.strip_suffix(first)))
                .map_or_else(|| value.to_owned(), |(new, rest)| format!("{rest}{new}")),
        })
    }
}

/// Counts bytes, and from the end if a number is negative. Returns `None` if that splits a character.
fn substring<'a>(value: &'a str, offset: &str, length: Option<&str>) -> Option<&'a str> {
    let length = length.map(str::parse::<isize>).transpose();
    let (Ok(offset), Ok(length)) = (offset.parse::<isize>(), length) else {
        return Some(value);
    };

    let start = match usize::try_from(offset) {
        Ok(offset) => offset.min(value.len()),
        Err(_) => value.len().saturating_add_signed(offset),
    };
    let end = match length {
        None => value.len(),
        Some(length) if length < 0 => value.len().saturating_add_signed(length),
        Some(length) => start.saturating_add_signed(length),
    };
    value.get(start..end.clamp(start, value.len()))
}

/// Converts the first `count` characters. As in Go, one character never becomes several.
fn change_case<T>(value: &str, count: usize, convert: fn(char) -> T) -> String
where
    T: ExactSizeIterator<Item = char>,
{
    let mut result = String::new();
    for (index, character) in value.chars().enumerate() {
        let converted = convert(character);
        if index < count && converted.len() == 1 {
            result.extend(converted);
        } else {
            result.push(character);
        }
    }
    result
}

fn replace_all(value: &str, old: &str, new: &str) -> Option<String> {
    let added_bytes = value.matches(old).count().saturating_mul(new.len());
    (added_bytes <= MAX_RESULT_BYTES).then(|| value.replace(old, new))
}

/// Which of the matching prefixes or suffixes is removed. An empty one never counts.
#[derive(Clone, Copy)]
enum Extent {
    Shortest,
    Longest,
}

fn remove_prefix(value: &str, pattern: &str, extent: Extent) -> Option<String> {
    // Flux also tries prefixes that end inside a character.
    if !value.is_ascii() && pattern.contains(['*', '?', '[']) {
        return None;
    }
    let Some(expression) = pattern_to_regex(pattern) else {
        // A malformed pattern matches nothing.
        return Some(value.to_owned());
    };
    let expression = Regex::new(&expression).ok()?;

    let mut ends = (1..=value.len()).filter(|&end| {
        value
            .get(..end)
            .is_some_and(|prefix| expression.is_match(prefix))
    });
    let end = match extent {
        Extent::Shortest => ends.next(),
        Extent::Longest => ends.next_back(),
    };
    Some(value[end.unwrap_or(0)..].to_owned())
}

/// Removes a suffix as Flux does: by removing a prefix from the reversed value. Flux also reverses
/// the pattern as plain text, which breaks a class such as `[0-9]`.
fn remove_suffix(value: &str, pattern: &str, extent: Extent) -> Option<String> {
    let reverse = |text: &str| text.chars().rev().collect::<String>();
    remove_prefix(&reverse(value), &reverse(pattern), extent).map(|rest| reverse(&rest))
}

/// Translates `*`, `?`, classes and escapes. Returns `None` if the pattern is malformed.
fn pattern_to_regex(pattern: &str) -> Option<String> {
    let mut expression = String::new();
    let mut characters = pattern.chars();
    while let Some(character) = characters.next() {
        match character {
            '*' => expression.push_str(".*"),
            '?' => expression.push('.'),
            '[' => expression.push_str(&read_class(&mut characters)?),
            '\\' => expression.push_str(&escape(characters.next()?)),
            _ => expression.push_str(&escape(character)),
        }
    }
    Some(format!("(?s)^{expression}$"))
}

/// Reads what follows `[`, and returns the class in the syntax of a regular expression.
fn read_class(characters: &mut Chars<'_>) -> Option<String> {
    let read_member = |characters: &mut Chars<'_>| match characters.next()? {
        '-' | ']' => None,
        '\\' => characters.next().map(escape),
        character => Some(escape(character)),
    };

    let mut class = String::from("[");
    if characters.as_str().starts_with('^') {
        class.extend(characters.next());
    }
    loop {
        class.push_str(&read_member(characters)?);
        if characters.as_str().starts_with('-') {
            class.extend(characters.next());
            class.push_str(&read_member(characters)?);
        }
        if characters.as_str().starts_with(']') {
            class.extend(characters.next());
            return Some(class);
        }
    }
}

fn escape(character: char) -> String {
    regex::escape(character.encode_utf8(&mut [0; 4]))
}
