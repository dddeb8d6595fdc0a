//! One result of a generator, and how much of it Git settles.

use serde_json::Value;

use super::parameters::{Parameters, Syntax, flatten};
use crate::discovery::documents::merge_values;

/// The most Applications that are listed for one set.
pub(super) const MAX_APPLICATIONS: usize = 10_000;

/// The parameters from which the template makes one Application.
#[derive(Clone, Default)]
pub(super) struct Output {
    pub(super) parameters: Parameters,
    /// Why Git does not settle this output.
    pub(super) doubt: Option<String>,
    /// Whether it may have more parameters than those that are known.
    pub(super) is_incomplete: bool,
    /// Whether it stands for any number of outputs.
    pub(super) is_open_ended: bool,
}

impl Output {
    pub(super) fn exact(parameters: Parameters) -> Self {
        Self {
            parameters,
            ..Self::default()
        }
    }

    pub(super) fn open_ended(doubt: impl Into<String>) -> Self {
        Self {
            parameters: Parameters::new(),
            doubt: Some(doubt.into()),
            is_incomplete: true,
            is_open_ended: true,
        }
    }

    /// Returns the open-ended output for a generator that is not valid. Argo CD then keeps the
    /// Applications that it generated earlier, which Git does not show.
    pub(super) fn rejected(problem: &str) -> Self {
        Self::open_ended(describe_rejection(problem))
    }

    /// Stands for the outputs that are not listed because there are too many.
    pub(super) fn beyond_limit() -> Self {
        Self::open_ended(format!(
            "its generators yield more than {MAX_APPLICATIONS} results"
        ))
    }

    /// Records a doubt, unless there is an earlier one.
    pub(super) fn add_doubt(&mut self, doubt: Option<String>) {
        self.doubt = self.doubt.take().or(doubt);
    }

    /// Returns an output with the parameters of both. Those of `winner` take precedence.
    pub(super) fn overridden_by(&self, winner: &Self) -> Self {
        let mut parameters = self.parameters.clone();
        for (name, value) in &winner.parameters {
            merge_values(parameters.entry(name).or_insert(Value::Null), value);
        }

        Self {
            parameters,
            doubt: winner.doubt.clone().or_else(|| self.doubt.clone()),
            is_incomplete: self.is_incomplete || winner.is_incomplete,
            is_open_ended: self.is_open_ended || winner.is_open_ended,
        }
    }

    /// Combines the outputs of the first and the second generator of a matrix.
    pub(super) fn combine(first: &Self, second: &Self, syntax: Syntax) -> Self {
        let mut combined = second.overridden_by(first);
        if syntax != Syntax::FastTemplate {
            return combined;
        }

        let conflict = second
            .parameters
            .iter()
            .find(|(name, value)| combined.parameters.get(*name) != Some(value));
        combined.add_doubt(conflict.map(|(name, _)| {
            describe_rejection(&format!("both generators of its matrix set `{name}`"))
        }));
        combined.parameters = flatten(&combined.parameters);
        combined
    }
}

/// Returns the doubt about a set that Argo CD does not accept.
pub(super) fn describe_rejection(problem: &str) -> String {
    format!("Argo CD rejects it because {problem}")
}

/// Replaces the outputs after the first `limit` with an open-ended one.
pub(super) fn truncate_outputs(outputs: &mut Vec<Output>, limit: usize) {
    if outputs.len() > limit {
        outputs.truncate(limit);
        outputs.push(Output::beyond_limit());
    }
}
