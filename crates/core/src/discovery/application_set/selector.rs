//! Applies a label selector to the parameters of an output, or to the labels of a cluster.

use serde_json::Value;

use super::output::{Output, describe_rejection};
use super::parameters::{Parameters, flatten, has_expression};
use crate::discovery::documents::is_non_empty;
use crate::model::json_fields::items;

/// Returns whether a selector has no requirement, so that it selects everything.
pub(super) fn is_empty(selector: &Value) -> bool {
    !is_non_empty(&selector["matchLabels"]) && !is_non_empty(&selector["matchExpressions"])
}

/// Returns whether `output` is or may be selected. In the second case, it gets a doubt.
pub(super) fn admit(selector: &Value, output: &mut Output) -> bool {
    if is_empty(selector) {
        return true;
    }

    let labels = flatten(&output.parameters);
    match check(selector, &labels, output.is_incomplete) {
        Verdict::Selected => true,
        Verdict::Excluded => false,
        Verdict::Unknown(doubt) => {
            output.add_doubt(Some(doubt));
            true
        }
    }
}

/// The result of matching labels against a selector or one of its requirements.
pub(super) enum Verdict {
    Selected,
    Excluded,
    /// The result cannot be determined from Git, for the given reason.
    Unknown(String),
}

/// Applies a selector. `is_incomplete` says whether there may be more labels.
pub(super) fn check(selector: &Value, labels: &Parameters, is_incomplete: bool) -> Verdict {
    let match_labels = selector["matchLabels"].as_object().into_iter().flatten();
    let equalities = match_labels.map(|(key, value)| Requirement {
        key,
        operator: "In",
        values: std::slice::from_ref(value),
    });
    let expressions = items(&selector["matchExpressions"])
        .iter()
        .map(|expression| Requirement {
            key: expression["key"].as_str().unwrap_or_default(),
            operator: expression["operator"].as_str().unwrap_or_default(),
            values: items(&expression["values"]),
        });

    let mut verdict = Verdict::Selected;
    for requirement in equalities.chain(expressions) {
        match requirement.check(labels, is_incomplete) {
            Verdict::Selected => {}
            Verdict::Excluded => return Verdict::Excluded,
            unknown @ Verdict::Unknown(_) => verdict = unknown,
        }
    }
    verdict
}

struct Requirement<'a> {
    key: &'a str,
    operator: &'a str,
    values: &'a [Value],
}

impl Requirement<'_> {
    fn check(&self, labels: &Parameters, is_incomplete: bool) -> Verdict {
        let key = self.key;
        let label = labels.get(key);
        if label.map_or(is_incomplete, has_expression)
            || key.contains("{{")
            || self.values.iter().any(has_expression)
        {
            return Verdict::Unknown(format!("its selector for `{key}` needs an unknown value"));
        }
        if !self.values.iter().all(Value::is_string) {
            let problem = format!("a value in its selector for `{key}` is not a string");
            return Verdict::Unknown(describe_rejection(&problem));
        }

        let is_listed = label.is_some_and(|label| self.values.contains(label));
        let is_met = match self.operator {
            "In" => is_listed,
            "NotIn" => !is_listed,
            "Exists" => label.is_some(),
            "DoesNotExist" => label.is_none(),
            other => {
                let problem = format!("its selector has the operator `{other}`");
                return Verdict::Unknown(describe_rejection(&problem));
            }
        };
        if is_met {
            Verdict::Selected
        } else {
            Verdict::Excluded
        }
    }
}
