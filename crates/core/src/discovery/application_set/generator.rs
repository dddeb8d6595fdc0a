//! Evaluates a generator of any type, with its selector and its child generators.

use serde_json::Value;

use super::output::{MAX_APPLICATIONS, Output, truncate_outputs};
use super::parameters::{Syntax, has_expression};
use super::template::{Renderer, add_values};
use super::{clusters, git, list, merge, selector};
use crate::discovery::scan::TreeScan;
use crate::model::json_fields::{items, strings};
use crate::model::object::Object;

/// How deep Argo CD lets `matrix` and `merge` generators nest.
const MAX_NESTING: usize = 2;

/// Limits the work for one set, including the outputs that a selector drops.
const MAX_INTERMEDIATE_OUTPUTS: usize = 20 * MAX_APPLICATIONS;

/// Evaluates the generators of one set.
pub(super) struct Evaluator<'a> {
    set: &'a Object,
    scan: &'a TreeScan<'a>,
    is_this_repository: &'a dyn Fn(&str) -> bool,
    syntax: Syntax,
    /// How many outputs all generators have yielded so far.
    output_count: usize,
}

impl<'a> Evaluator<'a> {
    pub(super) fn new(
        set: &'a Object,
        scan: &'a TreeScan<'a>,
        is_this_repository: &'a dyn Fn(&str) -> bool,
    ) -> Self {
        Self {
            set,
            scan,
            is_this_repository,
            syntax: Syntax::from_spec(&set.value["spec"]),
            output_count: 0,
        }
    }

    /// Returns the outputs of an entry of `spec.generators`.
    pub(super) fn evaluate(&mut self, generator: &Value) -> anyhow::Result<Vec<Output>> {
        self.evaluate_nested(generator, 0)
    }

    /// Returns the outputs of a generator that has `depth` generators around it.
    fn evaluate_nested(&mut self, generator: &Value, depth: usize) -> anyhow::Result<Vec<Output>> {
        if self.output_count > MAX_INTERMEDIATE_OUTPUTS {
            return Ok(vec![Output::beyond_limit()]);
        }

        let fields = generator.as_object().into_iter().flatten();
        let types: Vec<_> = fields
            .filter(|(name, settings)| *name != "selector" && !settings.is_null())
            .collect();
        if types.is_empty() || (types.len() > 1 && depth > 0) {
            return Ok(vec![Output::rejected(
                "a generator does not have exactly one type",
            )]);
        }

        let mut outputs = Vec::new();
        for (name, settings) in types {
            outputs.extend(self.evaluate_type(name, settings, depth)?);
        }
        self.output_count += outputs.len();

        outputs.retain_mut(|output| selector::admit(&generator["selector"], output));
        Ok(outputs)
    }

    fn evaluate_type(
        &mut self,
        name: &str,
        settings: &Value,
        depth: usize,
    ) -> anyhow::Result<Vec<Output>> {
        let syntax = self.syntax;
        let mut outputs = match name {
            "matrix" | "merge" if depth >= MAX_NESTING => {
                vec![Output::rejected("its generators are nested too deeply")]
            }
            "matrix" => return self.evaluate_matrix(settings, depth),
            "merge" => return self.evaluate_merge(settings, depth),
            "list" => return Ok(list::evaluate(settings, syntax)),
            "clusters" => return Ok(clusters::evaluate(settings, self.set, self.scan, syntax)),
            "git" => git::evaluate(settings, self.scan, self.is_this_repository, syntax)?,
            "clusterDecisionResource" => vec![Output::open_ended(format!(
                "its generator `{name}` reads the live cluster"
            ))],
            _ => vec![Output::open_ended(format!(
                "its generator `{name}` reads a service outside Git"
            ))],
        };

        for output in &mut outputs {
            add_values(output, &settings["values"], syntax);
        }
        Ok(outputs)
    }

    /// Combines each output of the first child with each output of the second.
    fn evaluate_matrix(&mut self, settings: &Value, depth: usize) -> anyhow::Result<Vec<Output>> {
        let [first, second] = items(&settings["generators"]) else {
            return Ok(vec![Output::rejected(
                "its matrix does not have two generators",
            )]);
        };

        let is_dependent = has_expression(second);
        let mut second_outputs = Vec::new();
        if !is_dependent {
            second_outputs = self.evaluate_nested(second, depth + 1)?;
        }

        let mut product = Vec::new();
        for first_output in self.evaluate_nested(first, depth + 1)? {
            if product.len() > MAX_APPLICATIONS {
                break;
            }
            if is_dependent {
                second_outputs = self.evaluate_dependent(second, &first_output, depth + 1)?;
            }
            for second_output in &second_outputs {
                product.push(Output::combine(&first_output, second_output, self.syntax));
            }
        }

        truncate_outputs(&mut product, MAX_APPLICATIONS);
        Ok(product)
    }

    /// Evaluates the second child of a matrix, whose settings can use the parameters of `first`.
    fn evaluate_dependent(
        &mut self,
        generator: &Value,
        first: &Output,
        depth: usize,
    ) -> anyhow::Result<Vec<Output>> {
        let mut renderer = Renderer::for_generator(first, self.syntax);
        let mut outputs = self.evaluate_nested(&renderer.render(generator), depth)?;

        // If the generator's settings have an unsupported expression, report that expression. Any
        // other doubt about these outputs is only its consequence.
        if let Some(obstacle) = renderer.first_unsupported() {
            for output in &mut outputs {
                output.doubt = Some(format!("its generator {obstacle}"));
            }
        }
        Ok(outputs)
    }

    fn evaluate_merge(&mut self, settings: &Value, depth: usize) -> anyhow::Result<Vec<Output>> {
        let generators = items(&settings["generators"]);
        let keys: Vec<&str> = strings(&settings["mergeKeys"]).collect();
        if generators.len() < 2 || keys.is_empty() {
            return Ok(vec![Output::rejected(
                "its merge lacks `mergeKeys` or a second generator",
            )]);
        }

        let mut children = Vec::new();
        for generator in generators {
            children.push(self.evaluate_nested(generator, depth + 1)?);
        }
        Ok(merge::merge(children, &keys))
    }
}
