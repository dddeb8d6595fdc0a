//! Label selectors as Kubernetes writes them: `a=b, c in (d,e), !f`.
//!
//! Used for patch targets and replacements, over labels and over annotations. A selector Kubernetes rejects is an error.

use std::sync::LazyLock;

use regex::Regex;

use super::error::{Result, invalid};
use super::object::Texts;

/// One condition with the comma behind it.
static REQUIREMENT: LazyLock<Regex> = LazyLock::new(|| {
    let label = "[a-z0-9](?:[-a-z0-9]*[a-z0-9])?";
    let name = "(?:[A-Za-z0-9][-A-Za-z0-9_.]{0,61})?[A-Za-z0-9]";
    let key = format!(r"(?:{label}(?:\.{label})*/)?{name}");
    let set = format!(r"\s+(in|notin)\s*\(((?:\s*(?:{name})?\s*,)*\s*(?:{name})?\s*)\)");
    let value = format!(r"\s*(==|=|!=|>|<)\s*({name})?");
    let pattern = format!(r"^\s*(?:(!)\s*({key})|({key})(?:{set}|{value})?)\s*(?:,|$)");
    Regex::new(&pattern).expect("the pattern is constant")
});

/// A condition: the label, the operator (`!` if it must be missing, "" if it must be there) and the values.
type Requirement = (String, String, Vec<String>);

#[derive(Debug, Default)]
pub(super) struct LabelSelector(Vec<Requirement>);

impl LabelSelector {
    /// Reads a selector; "" selects everything.
    pub(super) fn read(text: &str) -> Result<Self> {
        let wrong = || invalid(format!("`{text}` is not a label selector"));
        let mut rest = text.trim();
        if rest.ends_with(',') {
            return Err(wrong());
        }
        let mut requirements = Vec::new();
        while !rest.is_empty() {
            let found = REQUIREMENT.captures(rest).ok_or_else(wrong)?;
            let first = |groups: &[usize]| {
                groups.iter().find_map(|at| found.get(*at)).map_or("", |part| part.as_str()).to_owned()
            };
            let operator = first(&[1, 4, 6]);
            let values: Vec<String> = first(&[5, 7]).split(',').map(|value| value.trim().to_owned()).collect();
            if matches!(operator.as_str(), ">" | "<") && values[0].parse::<i64>().is_err() {
                return Err(wrong());
            }
            requirements.push((first(&[2, 3]), operator, values));
            rest = &rest[found[0].len()..];
        }
        Ok(Self(requirements))
    }

    /// Whether a set of labels is selected.
    pub(super) fn matches(&self, labels: &Texts) -> bool {
        self.0.iter().all(|(key, operator, values)| {
            let value = labels.get(key.as_str()).map(|value| &**value);
            let is_one = value.is_some_and(|value| values.iter().any(|wanted| wanted == value));
            let number = value.and_then(|value| value.parse::<i64>().ok()).zip(values[0].parse().ok());
            match operator.as_str() {
                "" => value.is_some(),
                "!" => value.is_none(),
                "!=" | "notin" => !is_one,
                ">" => number.is_some_and(|(number, limit)| number > limit),
                "<" => number.is_some_and(|(number, limit)| number < limit),
                _ => is_one,
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selects_as_kubernetes_does() {
        let labels: Texts = [("a/b", "1"), ("c", "")].map(|(key, value)| (key.into(), value.into())).into();
        for (selector, want) in [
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
            assert_eq!(LabelSelector::read(selector).unwrap().matches(&labels), want, "{selector}");
        }
        for wrong in
            ["a,", ",a", "a b", "a in b", "ain(b)", "a=b c", "a=-", "-a", "A/b", "a>b", "!a=b", "a in (b", "a in (b c)"]
        {
            assert!(LabelSelector::read(wrong).is_err(), "{wrong}");
        }
    }
}
