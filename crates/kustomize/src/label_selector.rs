//! Label selectors as Kubernetes writes them: `a=b, c in (d,e), !f`.
//!
//! Used for patch targets and replacements, over labels and over annotations. A selector Kubernetes
//! rejects is an error.

use std::sync::LazyLock;

use regex::Regex;

use super::error::{Result, invalid};
use super::object::StringMap;

/// Matches one requirement and the comma after it: `!key`, `key`, `key in (a,b)` or `key=value`.
static REQUIREMENT: LazyLock<Regex> = LazyLock::new(|| {
    let dns_label = "[a-z0-9](?:[-a-z0-9]*[a-z0-9])?";
    let name = "(?:[A-Za-z0-9][-A-Za-z0-9_.]{0,61})?[A-Za-z0-9]";
    let key = format!(r"(?:{dns_label}(?:\.{dns_label})*/)?{name}");
    let set = format!(
        r"\s+(?<set_operator>in|notin)\s*\((?<set>(?:\s*(?:{name})?\s*,)*\s*(?:{name})?\s*)\)"
    );
    let value = format!(r"\s*(?<operator>==|=|!=|>|<)\s*(?<value>{name})?");
    let pattern = format!(
        r"^\s*(?:(?<not>!)\s*(?<absent_key>{key})|(?<key>{key})(?:{set}|{value})?)\s*(?:,|$)"
    );

    Regex::new(&pattern).expect("the pattern is constant")
});

#[derive(Debug)]
struct LabelRequirement {
    key: String,
    condition: Condition,
}

/// The condition that a requirement places on one label.
#[derive(Debug)]
enum Condition {
    Exists,
    Absent,
    /// `=`, `==` or `in`.
    In(Vec<String>),
    /// `!=` or `notin`, which also accept a missing label.
    NotIn(Vec<String>),
    GreaterThan(i64),
    LessThan(i64),
}

#[derive(Debug, Default)]
pub(super) struct LabelSelector(Vec<LabelRequirement>);

impl LabelSelector {
    /// Reads a selector; "" selects everything.
    pub(super) fn read(text: &str) -> Result<Self> {
        let syntax_error = || invalid(format!("`{text}` is not a label selector"));
        let mut rest = text.trim();
        if rest.ends_with(',') {
            return Err(syntax_error());
        }

        let mut requirements = Vec::new();
        while !rest.is_empty() {
            let captures = REQUIREMENT.captures(rest).ok_or_else(syntax_error)?;
            // Returns the text of the first of these groups that matched, or an empty string.
            let capture = |groups: &[&str]| {
                groups
                    .iter()
                    .find_map(|group| captures.name(group))
                    .map_or("", |part| part.as_str())
                    .to_owned()
            };

            let operand = capture(&["set", "value"]);
            // An empty operand counts as one empty value, so `a=` selects a label that is empty.
            let values = || {
                operand
                    .split(',')
                    .map(|value| value.trim().to_owned())
                    .collect()
            };
            let number = || operand.parse::<i64>().map_err(|_| syntax_error());
            let condition = match capture(&["not", "set_operator", "operator"]).as_str() {
                "" => Condition::Exists,
                "!" => Condition::Absent,
                "!=" | "notin" => Condition::NotIn(values()),
                ">" => Condition::GreaterThan(number()?),
                "<" => Condition::LessThan(number()?),
                _ => Condition::In(values()),
            };

            requirements.push(LabelRequirement {
                key: capture(&["absent_key", "key"]),
                condition,
            });
            rest = &rest[captures[0].len()..];
        }

        Ok(Self(requirements))
    }

    /// Whether a set of labels is selected.
    pub(super) fn matches(&self, labels: &StringMap) -> bool {
        self.0.iter().all(|requirement| requirement.matches(labels))
    }
}

impl LabelRequirement {
    fn matches(&self, labels: &StringMap) -> bool {
        let value = labels.get(self.key.as_str()).map(|value| &**value);
        let is_in = |values: &[String]| values.iter().any(|listed| value == Some(listed.as_str()));
        let number = value.and_then(|value| value.parse::<i64>().ok());

        match &self.condition {
            Condition::Exists => value.is_some(),
            Condition::Absent => value.is_none(),
            Condition::In(values) => is_in(values),
            Condition::NotIn(values) => !is_in(values),
            Condition::GreaterThan(limit) => number.is_some_and(|number| number > *limit),
            Condition::LessThan(limit) => number.is_some_and(|number| number < *limit),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selects_as_kubernetes_does() {
        let labels: StringMap = [("a/b", "1"), ("c", "")]
            .map(|(key, value)| (key.into(), value.into()))
            .into();
        for (selector, expected) in [
            ("", true),
            ("a/b", true),
            ("!a/b", false),
            ("! d", true),
            ("a/b=1,c", true),
            ("a/b==1 , c=", true),
            ("a/b!=1", false),
            ("d!=1", true),
            ("a/b in (0, 1)", true),
            ("c in ()", true),
            ("c in (a,)", true),
            ("a/b notin(1)", false),
            ("a/b>0,a/b<2", true),
            ("c<1", false),
        ] {
            assert_eq!(
                LabelSelector::read(selector).unwrap().matches(&labels),
                expected,
                "{selector}"
            );
        }

        for malformed in [
            "a,",
            ",a",
            "a b",
            "a in b",
            "ain(b)",
            "a=b c",
            "a=-",
            "-a",
            "A/b",
            "a>b",
            "!a=b",
            "a in (b",
            "a in (b c)",
        ] {
            assert!(LabelSelector::read(malformed).is_err(), "{malformed}");
        }
    }
}
