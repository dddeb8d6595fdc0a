//! Replaces the parameter references in the strings of a template.

use serde_json::Value;

use super::go_template::{self, Obstacle, Scope};
use super::output::Output;
use super::parameters::{Parameters, Syntax};

/// Fills in the parameters of one output, and remembers what it could not evaluate.
pub(super) struct Renderer<'a> {
    output: &'a Output,
    syntax: Syntax,
    obstacles: Vec<Obstacle>,
}

impl<'a> Renderer<'a> {
    pub(super) fn new(output: &'a Output, syntax: Syntax) -> Self {
        Self {
            output,
            syntax,
            obstacles: Vec::new(),
        }
    }

    /// Returns a renderer for the settings of a generator. It leaves a reference to a missing
    /// parameter as it is, because another generator may set it.
    pub(super) fn for_generator(output: &'a Output, mut syntax: Syntax) -> Self {
        if let Syntax::Go { prints_missing } = &mut syntax {
            *prints_missing = false;
        }
        Self::new(output, syntax)
    }

    /// Renders every string and every key of `template`.
    pub(super) fn render(&mut self, template: &Value) -> Value {
        match template {
            Value::String(text) => self.render_text(text).into(),
            Value::Array(list) => list.iter().map(|item| self.render(item)).collect(),
            Value::Object(fields) => fields
                .iter()
                .map(|(key, field)| (self.render_text(key), self.render(field)))
                .collect(),
            Value::Null | Value::Bool(_) | Value::Number(_) => template.clone(),
        }
    }

    fn render_text(&mut self, text: &str) -> String {
        let Syntax::Go { prints_missing } = self.syntax else {
            return replace_names(text, &self.output.parameters);
        };

        let scope = Scope {
            parameters: &self.output.parameters,
            is_complete: !self.output.is_incomplete,
            prints_missing,
        };
        go_template::render(text, &scope, &mut self.obstacles)
    }

    /// Describes the first expression that could not be evaluated, as a phrase that begins with
    /// `subject`.
    pub(super) fn doubt(&self, subject: &str) -> Option<String> {
        // Do not report a missing parameter of an incomplete output. That output already has a
        // doubt, which explains why the parameter is missing.
        let obstacle = if self.output.is_incomplete {
            self.first_unsupported()
        } else {
            self.obstacles.first()
        };
        obstacle.map(|obstacle| format!("{subject} {obstacle}"))
    }

    /// Returns the first obstacle that more parameters would not remove.
    pub(super) fn first_unsupported(&self) -> Option<&Obstacle> {
        self.obstacles
            .iter()
            .find(|obstacle| !matches!(obstacle, Obstacle::MissingParameter(_)))
    }
}

/// Replaces each `{{name}}` whose parameter is a string. Argo CD leaves any other as it is.
fn replace_names(text: &str, parameters: &Parameters) -> String {
    let mut rendered = String::new();
    let mut rest = text;
    while let Some((before, inside)) = rest.split_once("{{")
        && let Some((name, after)) = inside.split_once("}}")
    {
        let reference = &rest[before.len()..rest.len() - after.len()];
        let value = parameters.get(name.trim()).and_then(Value::as_str);
        rendered.push_str(before);
        rendered.push_str(value.unwrap_or(reference));
        rest = after;
    }

    rendered + rest
}

/// Adds the `values` of a generator to one of its outputs. They can refer to its other parameters,
/// but not to each other.
pub(super) fn add_values(output: &mut Output, values: &Value, syntax: Syntax) {
    if values.as_object().is_none_or(Parameters::is_empty) {
        return;
    }

    let mut renderer = Renderer::for_generator(output, syntax);
    let nested = Parameters::from_iter([("values".to_owned(), renderer.render(values))]);
    let doubt = renderer.doubt("an entry of its generator's `values`");

    output.parameters.extend(syntax.arrange(nested));
    output.add_doubt(doubt);
}
