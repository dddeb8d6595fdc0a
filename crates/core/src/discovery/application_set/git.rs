//! The `git` generator, which yields an output for each selected folder, or for each set of
//! parameters in the selected files.

use leeward_kustomize::files::Entry;
use serde_json::{Value, json};

use super::output::Output;
use super::parameters::{Parameters, Syntax, flatten, has_expression, normalize_name};
use super::patterns::{select_files, select_folders};
use crate::discovery::read_error::UnreadableFile;
use crate::discovery::rendering::read_text;
use crate::discovery::scan::TreeScan;
use crate::failure::{Failure, refused};
use crate::model::json_fields::{items, non_empty};
use crate::model::path::RepoPath;
use crate::model::revision::Revision;
use crate::model::yaml;

/// Returns the outputs of a Git generator, without its `values`.
pub(super) fn evaluate(
    settings: &Value,
    scan: &TreeScan<'_>,
    is_this_repository: &dyn Fn(&str) -> bool,
    syntax: Syntax,
) -> anyhow::Result<Vec<Output>> {
    let unknown_field = ["repoURL", "directories", "files"]
        .into_iter()
        .find(|field| has_expression(&settings[field]));
    if let Some(field) = unknown_field {
        return Ok(vec![Output::open_ended(format!(
            "`{field}` of its generator `git` needs an unknown value"
        ))]);
    }
    if !is_this_repository(settings["repoURL"].as_str().unwrap_or_default()) {
        return Ok(vec![Output::open_ended(
            "its generator `git` reads another repository",
        )]);
    }

    let style = PathStyle {
        prefix: non_empty(&settings["pathParamPrefix"]),
        syntax,
    };
    let mut outputs = if !items(&settings["directories"]).is_empty() {
        evaluate_folders(&settings["directories"], scan, &style)
    } else if !items(&settings["files"]).is_empty() {
        evaluate_files(&settings["files"], scan, &style)?
    } else {
        vec![Output::rejected(
            "its generator `git` has neither `directories` nor `files`",
        )]
    };

    if let Revision::Fixed(revision) = Revision::from_argo_target(settings["revision"].as_str()) {
        for output in &mut outputs {
            output.add_doubt(Some(format!("its generator `git` reads {revision}")));
        }
    }
    Ok(outputs)
}

fn evaluate_folders(patterns: &Value, scan: &TreeScan<'_>, style: &PathStyle<'_>) -> Vec<Output> {
    let matches = select_folders(patterns, &scan.entries);
    let mut outputs: Vec<Output> = matches
        .paths
        .into_iter()
        .map(|folder| Output::exact(style.parameters(folder, None)))
        .collect();

    outputs.extend(matches.submodule.map(|submodule| {
        Output::open_ended(format!(
            "its generator `git` reads the submodule `{submodule}`"
        ))
    }));
    outputs
}

fn evaluate_files(
    patterns: &Value,
    scan: &TreeScan<'_>,
    style: &PathStyle<'_>,
) -> anyhow::Result<Vec<Output>> {
    let mut outputs = Vec::new();
    for file in list_files(patterns, scan) {
        let elements = match read_elements(&file, scan)? {
            Ok(elements) => elements,
            Err(cause) => {
                let unreadable = UnreadableFile::new(&file, cause);
                outputs.push(Output::open_ended(unreadable.failure.message));
                continue;
            }
        };

        let (folder, name) = file.as_str().rsplit_once('/').unwrap_or((".", file.name()));
        for element in elements {
            let mut parameters = style.syntax.arrange(element);
            parameters.extend(style.parameters(folder, Some(name)));
            outputs.push(Output::exact(parameters));
        }
    }
    Ok(outputs)
}

/// Returns the files that the Git generators below `spec` select, but that cannot be parsed.
pub(in crate::discovery) fn find_broken_files(
    spec: &Value,
    scan: &TreeScan<'_>,
) -> anyhow::Result<Vec<UnreadableFile>> {
    let mut broken = Vec::new();
    for generator in items(&spec["generators"]) {
        for file in list_files(&generator["git"]["files"], scan) {
            if let Err(cause) = read_elements(&file, scan)? {
                broken.push(UnreadableFile::new(&file, cause));
            }
        }
        for combination in ["matrix", "merge"] {
            broken.extend(find_broken_files(&generator[combination], scan)?);
        }
    }
    Ok(broken)
}

fn list_files(patterns: &Value, scan: &TreeScan<'_>) -> Vec<RepoPath> {
    let paths = select_files(patterns, &scan.entries).paths;
    paths.into_iter().flat_map(RepoPath::parse).collect()
}

/// Returns the sets of parameters in a file. The inner error says why its content is not valid.
fn read_elements(
    file: &RepoPath,
    scan: &TreeScan<'_>,
) -> anyhow::Result<Result<Vec<Parameters>, Failure>> {
    let target = scan.resolve_links(file.clone())?;
    if !matches!(scan.entries.get(target.as_str()), Some(Entry::File { .. })) {
        return Ok(Err(refused("it is not a link to a file")));
    }
    Ok(parse_elements(&read_text(scan.files, &target)?))
}

/// Parses a mapping or a list of mappings. Only the first document counts, and an empty file is an
/// empty mapping.
fn parse_elements(text: &str) -> Result<Vec<Parameters>, Failure> {
    let elements = match yaml::parse_helm_values(text)?.into_iter().next() {
        Some(Value::Array(list)) => list,
        document => vec![document.unwrap_or_default()],
    };

    elements
        .into_iter()
        .map(|element| match element {
            Value::Object(parameters) => Ok(parameters),
            Value::Null => Ok(Parameters::new()),
            _ => Err(refused("it is neither a mapping nor a list of mappings")),
        })
        .collect()
}

/// How a generator names the parameters that describe a path.
struct PathStyle<'a> {
    /// The generator's `pathParamPrefix`.
    prefix: Option<&'a str>,
    syntax: Syntax,
}

impl PathStyle<'_> {
    /// Returns the parameters for a folder, or for a file in it.
    fn parameters(&self, folder: &str, file_name: Option<&str>) -> Parameters {
        let segments: Vec<&str> = folder.split('/').collect();
        let basename = segments.last().unwrap_or(&folder);
        let mut path = json!({
            "basename": basename,
            "basenameNormalized": normalize_name(basename),
        });
        if let Some(name) = file_name {
            path["filename"] = json!(name);
            path["filenameNormalized"] = json!(normalize_name(name));
        }

        let mut parameters = Parameters::new();
        if self.syntax == Syntax::FastTemplate {
            parameters.insert("path".to_owned(), path);
            parameters = flatten(&parameters);
            parameters.insert("path".to_owned(), json!(folder));
            for (index, segment) in segments.iter().enumerate() {
                parameters.insert(format!("path[{index}]"), json!(segment));
            }
        } else {
            path["path"] = json!(folder);
            path["segments"] = json!(segments);
            parameters.insert("path".to_owned(), path);
        }

        if let Some(prefix) = self.prefix {
            parameters = Parameters::from_iter([(prefix.to_owned(), parameters.into())]);
        }
        self.syntax.arrange(parameters)
    }
}
