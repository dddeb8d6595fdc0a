//! Predicts the Applications that an Argo CD `ApplicationSet` generates. Discovery uses them to
//! count the sites (Kubernetes clusters) that a folder is deployed to, and to find Helm releases.
//!
//! Only plain parameter references are evaluated. Any other template expression stays as written.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::{Captures, Regex};
use serde_json::{Value, json};

use super::documents::merge_values;
use super::read_error::UnreadableFile;
use super::rendering::read_text;
use super::scan::TreeScan;
use crate::kustomize::files::Entry;
use crate::model::json_fields::items;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// Limits the product of a matrix generator.
const MAX_APPLICATIONS: usize = 10_000;

/// The pattern for `*` in a Git generator's `directories`. It matches within one path segment.
const STAR_IN_DIRECTORIES: &str = "[^/]*";
/// The pattern for `*` in a Git generator's `files`. It matches across folders.
const STAR_IN_FILES: &str = ".*";

/// Matches `{{name}}`, `{{ .name }}` and `{{ index .path.segments 1 }}`.
static PARAMETER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{\{-? *\.?([a-zA-Z0-9_. \[\]-]+?) *-?\}\}").expect("the pattern is constant")
});

/// The parameters of one Application, by their dotted names.
type Parameters = BTreeMap<String, String>;

/// One result of a generator, from which the template makes an Application.
struct GeneratorOutput {
    parameters: Parameters,
    /// Whether a generator could not be evaluated from Git, so that this output stands for any
    /// number of Applications.
    is_open_ended: bool,
}

impl GeneratorOutput {
    fn known(parameters: Parameters) -> Self {
        Self {
            parameters,
            is_open_ended: false,
        }
    }

    fn open_ended() -> Self {
        Self {
            parameters: Parameters::new(),
            is_open_ended: true,
        }
    }

    /// Combines the two sides of a matrix. If both have a parameter, `left` wins.
    fn combine(left: &Self, right: &Self) -> Self {
        let mut parameters = right.parameters.clone();
        parameters.extend(left.parameters.clone());
        Self {
            parameters,
            is_open_ended: left.is_open_ended || right.is_open_ended,
        }
    }
}

/// Returns the Applications that `set` generates. A generator that cannot be evaluated from Git,
/// such as `clusters`, yields one Application with unresolved parameters.
pub(super) fn generate_applications(
    set: &Object,
    scan: &TreeScan<'_>,
) -> anyhow::Result<Vec<Object>> {
    let spec = &set.value["spec"];
    let mut applications = Vec::new();
    for generator in items(&spec["generators"]) {
        let mut template = json!({});
        // A generator is `{<type>: <settings>}`, and its settings can override the set's template.
        let overrides = generator
            .as_object()
            .into_iter()
            .flatten()
            .map(|(_, settings)| &settings["template"]);

        for layer in [&spec["template"]]
            .into_iter()
            .chain(overrides)
            .filter(|layer| layer.is_object())
        {
            merge_values(&mut template, layer);
        }

        template["apiVersion"] = set.value["apiVersion"].clone();
        template["kind"] = json!("Application");

        for output in evaluate_generator(generator, scan)? {
            let mut application = substitute(&template, &output.parameters);
            // An open-ended generator keeps its `{{...}}`, which stands for any number of sites.
            if !output.is_open_ended {
                number_destination(&mut application, applications.len() + 1);
            }
            applications.push(Object::new(application));
        }
    }

    Ok(applications)
}

/// Replaces the unevaluated parts of a destination, so that it counts as one site that differs from
/// all others.
fn number_destination(application: &mut Value, number: usize) {
    let Some(Value::Object(destination)) = application.pointer_mut("/spec/destination") else {
        return;
    };
    for value in destination
        .values_mut()
        .filter(|value| value.as_str().is_some_and(|text| text.contains("{{")))
    {
        *value = format!("<destination {number}>").into();
    }
}

/// Evaluates a list, Git, merge or matrix generator. Returns one output for each Application.
fn evaluate_generator(
    generator: &Value,
    scan: &TreeScan<'_>,
) -> anyhow::Result<Vec<GeneratorOutput>> {
    let mut generated = Vec::new();
    if let Some(list) = generator.get("list") {
        let elements = items(&list["elements"]).iter().map(flatten);
        generated.extend(elements.map(GeneratorOutput::known));
    } else if let Some(git) = generator.get("git") {
        let matches = git_parameters(git, scan)?;
        generated.extend(matches.into_iter().map(GeneratorOutput::known));
    } else if let Some(base) = generator.pointer("/merge/generators/0") {
        // The other generators of a merge only override parameters; they add no Applications.
        generated = evaluate_generator(base, scan)?;
    } else if let [left, right] = items(&generator["matrix"]["generators"]) {
        let left_outputs = evaluate_generator(left, scan)?;
        let right_outputs = evaluate_generator(right, scan)?;
        let product = left_outputs.iter().flat_map(|left| {
            right_outputs
                .iter()
                .map(move |right| GeneratorOutput::combine(left, right))
        });
        generated.extend(product.take(MAX_APPLICATIONS));
    }

    // The generator has another type, or found nothing here, so its Applications are unknown.
    if generated.is_empty() {
        generated.push(GeneratorOutput::open_ended());
    }
    for (label, wanted) in flatten(&generator["selector"]["matchLabels"]) {
        generated.retain(|output| {
            output
                .parameters
                .get(&label)
                .is_none_or(|value| *value == wanted)
        });
    }
    Ok(generated)
}

/// Returns the files that the Git generators below `spec` select, but that cannot be parsed.
pub(super) fn find_broken_files(
    spec: &Value,
    scan: &TreeScan<'_>,
) -> anyhow::Result<Vec<UnreadableFile>> {
    let mut broken = Vec::new();
    for generator in items(&spec["generators"]) {
        for file in list_generator_files(&generator["git"], scan) {
            if let Err(cause) = yaml::parse_helm_values(&read_text(scan.files, &file)?) {
                broken.push(UnreadableFile::new(&file, cause));
            }
        }
        for combination in ["matrix", "merge"] {
            broken.extend(find_broken_files(&generator[combination], scan)?);
        }
    }
    Ok(broken)
}

fn list_generator_files(git: &Value, scan: &TreeScan<'_>) -> Vec<RepoPath> {
    let filter = PathFilter::new(&git["files"], STAR_IN_FILES);
    scan.entries
        .iter()
        .filter(|(path, entry)| matches!(entry, Entry::File { .. }) && filter.matches(path))
        .flat_map(|(path, _)| RepoPath::parse(path))
        .collect()
}

/// Evaluates a Git generator against this tree.
fn git_parameters(git: &Value, scan: &TreeScan<'_>) -> anyhow::Result<Vec<Parameters>> {
    let prefix = git["pathParamPrefix"]
        .as_str()
        .map_or_else(|| "path".to_owned(), |prefix| format!("{prefix}.path"));
    let directories = PathFilter::new(&git["directories"], STAR_IN_DIRECTORIES);

    let mut generated = Vec::new();
    for file in list_generator_files(git, scan) {
        // `find_broken_files` reports the error.
        for value in yaml::parse_helm_values(&read_text(scan.files, &file)?).unwrap_or_default() {
            // A file holds one set of parameters or a list of them.
            let elements = value
                .as_array()
                .map_or(std::slice::from_ref(&value), Vec::as_slice);
            for element in elements {
                let mut parameters = flatten(element);
                parameters.extend(path_parameters(&prefix, file.parent().as_str()));
                generated.push(parameters);
            }
        }
    }

    let mut folders = BTreeSet::new();
    for path in scan.entries.keys() {
        folders.extend(path.match_indices('/').map(|(end, _)| &path[..end]));
    }
    folders.retain(|folder| directories.matches(folder));
    generated.extend(
        folders
            .into_iter()
            .map(|folder| path_parameters(&prefix, folder)),
    );
    Ok(generated)
}

/// Returns the path parameters of a Git generator, in both the legacy and the Go template syntax.
fn path_parameters(prefix: &str, folder: &str) -> Parameters {
    let basename = folder.rsplit('/').next().unwrap_or_default();
    let mut parameters = Parameters::from([
        (prefix.to_owned(), folder.to_owned()),
        (format!("{prefix}.path"), folder.to_owned()),
        (format!("{prefix}.basename"), basename.to_owned()),
        (format!("{prefix}.basenameNormalized"), basename.to_owned()),
    ]);

    for (index, segment) in folder.split('/').enumerate() {
        parameters.insert(format!("{prefix}[{index}]"), segment.to_owned());
        parameters.insert(
            format!("index .{prefix}.segments {index}"),
            segment.to_owned(),
        );
    }

    parameters
}

/// The `directories` or `files` of a Git generator.
#[derive(Default)]
struct PathFilter {
    included: Vec<Regex>,
    excluded: Vec<Regex>,
}

impl PathFilter {
    /// Compiles the patterns. `star` is the regular expression for `*`.
    fn new(entries: &Value, star: &str) -> Self {
        let mut filter = Self::default();
        for entry in items(entries) {
            let pattern = regex::escape(entry["path"].as_str().unwrap_or_default());
            let pattern = pattern.replace(r"\*", star).replace(r"\?", "[^/]");
            let list = if entry["exclude"] == true {
                &mut filter.excluded
            } else {
                &mut filter.included
            };
            list.extend(Regex::new(&format!("^{pattern}$")).ok());
        }

        filter
    }

    fn matches(&self, path: &str) -> bool {
        let any_matches =
            |patterns: &[Regex]| patterns.iter().any(|pattern| pattern.is_match(path));
        any_matches(&self.included) && !any_matches(&self.excluded)
    }
}

/// Converts nested mappings to parameters with dotted names.
fn flatten(value: &Value) -> Parameters {
    let mut parameters = Parameters::new();
    for (key, value) in value.as_object().into_iter().flatten() {
        if value.is_object() {
            parameters.extend(
                flatten(value)
                    .into_iter()
                    .map(|(nested, value)| (format!("{key}.{nested}"), value)),
            );
        } else {
            parameters.insert(
                key.clone(),
                value
                    .as_str()
                    .map_or_else(|| value.to_string(), str::to_owned),
            );
        }
    }

    parameters
}

fn substitute(template: &Value, parameters: &Parameters) -> Value {
    let lookup = |captures: &Captures<'_>| {
        let (reference, [name]) = captures.extract();
        parameters
            .get(name)
            .cloned()
            .unwrap_or_else(|| reference.to_owned())
    };

    match template {
        Value::String(text) => PARAMETER.replace_all(text, lookup).into(),
        Value::Array(list) => list
            .iter()
            .map(|item| substitute(item, parameters))
            .collect(),
        Value::Object(map) => map
            .iter()
            .map(|(key, value)| (key.clone(), substitute(value, parameters)))
            .collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) => template.clone(),
    }
}
