//! The `merge` generator: later generators override the outputs of the first one that have the same
//! values for `mergeKeys`.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

use super::output::{MAX_APPLICATIONS, Output, describe_rejection, truncate_outputs};
use super::parameters::has_expression;

/// The values of an output for the merge keys. An unknown value is `None`, and a missing one null.
#[derive(PartialEq, Eq, Hash)]
struct Key<'a>(Vec<Option<&'a Value>>);

impl<'a> Key<'a> {
    fn new(output: &'a Output, names: &[&str]) -> Self {
        // Argo CD does not look into nested parameters here, even for a dotted name.
        let value_of = |name: &&str| match output.parameters.get(*name) {
            Some(value) => (!has_expression(value)).then_some(value),
            None => (!output.is_incomplete).then_some(&Value::Null),
        };
        Self(names.iter().map(value_of).collect())
    }

    fn is_known(&self) -> bool {
        self.0.iter().all(Option::is_some)
    }

    fn may_equal(&self, other: &Self) -> bool {
        let mut pairs = self.0.iter().zip(&other.0);
        pairs.all(|(own, other)| own.is_none() || other.is_none() || own == other)
    }
}

/// Merges the outputs of the child generators. `names` are the merge keys.
pub(super) fn merge(children: Vec<Vec<Output>>, names: &[&str]) -> Vec<Output> {
    let has_duplicates = children
        .iter()
        .any(|outputs| has_duplicate_keys(outputs, names));

    let mut merged = children
        .into_iter()
        .reduce(|bases, overrides| apply_overrides(&bases, &overrides, names))
        .unwrap_or_default();
    if has_duplicates {
        let doubt = describe_rejection("its `mergeKeys` do not tell all results apart");
        for output in &mut merged {
            output.add_doubt(Some(doubt.clone()));
        }
    }
    merged
}

fn has_duplicate_keys(outputs: &[Output], names: &[&str]) -> bool {
    let mut seen = HashSet::new();
    outputs
        .iter()
        .filter(|output| output.doubt.is_none())
        .any(|output| !seen.insert(Key::new(output, names)))
}

/// Applies the outputs of one later generator. If Git does not settle whether an override applies,
/// the result has the base both without and with it.
fn apply_overrides(bases: &[Output], overrides: &[Output], names: &[&str]) -> Vec<Output> {
    let mut certain = HashMap::new();
    let mut uncertain = Vec::new();
    for output in overrides {
        let key = Key::new(output, names);
        if key.is_known() && output.doubt.is_none() {
            certain.insert(key, output);
        } else {
            uncertain.push(output);
        }
    }

    let mut merged = Vec::new();
    for base in bases {
        if merged.len() > MAX_APPLICATIONS {
            break;
        }

        let key = Key::new(base, names);
        if let Some(winner) = certain.get(&key) {
            merged.push(base.overridden_by(winner));
            continue;
        }

        let candidates: Vec<&Output> = if key.is_known() {
            uncertain.clone()
        } else {
            overrides.iter().collect()
        };
        let variants: Vec<Output> = candidates
            .into_iter()
            .filter(|candidate| key.may_equal(&Key::new(candidate, names)))
            .map(|candidate| assume_match(base, candidate, names))
            .collect();

        let mut unchanged = base.clone();
        unchanged.add_doubt(variants.first().and_then(|variant| variant.doubt.clone()));
        merged.push(unchanged);
        merged.extend(variants);
    }

    truncate_outputs(&mut merged, MAX_APPLICATIONS);
    merged
}

/// Merges `candidate` into `base` on the assumption that their keys are equal, and marks the result
/// as uncertain.
fn assume_match(base: &Output, candidate: &Output, names: &[&str]) -> Output {
    let mut variant = base.overridden_by(candidate);
    variant.add_doubt(Some("its `mergeKeys` need an unknown value".to_owned()));
    for name in names {
        if let Some(value) = base.parameters.get(*name)
            && !has_expression(value)
        {
            variant.parameters.insert((*name).to_owned(), value.clone());
        }
    }

    // Merge keys are unique. So if all keys of the variant are known, it represents at most one
    // output and is no longer open-ended.
    variant.is_open_ended = base.is_open_ended && !Key::new(&variant, names).is_known();
    variant
}
