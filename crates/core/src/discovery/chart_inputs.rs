//! Finds the files of this repository that an Argo CD Application passes to Helm: the folder of a
//! chart, and files of values.

use regex::Regex;
use serde_json::Value;

use super::deploy_source::{DeploySource, ThisRepository};
use super::scan::TreeScan;
use crate::model::argo::{ARGO_GROUP, argo_sources};
use crate::model::json_fields::strings;
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// A file or folder that an Application passes to Helm.
#[derive(Debug, Clone)]
pub(super) struct ChartInput {
    /// The Application, such as `Application argocd/cache`.
    pub(super) owner: String,
    /// The path, which may have unknown parts in the form `{{...}}`.
    path: RepoPath,
    /// Whether it is a file of values, and not the folder of a chart.
    pub(super) is_values: bool,
}

impl ChartInput {
    /// Returns whether Helm reads `file`, or may do so if a part of the path is unknown.
    pub(super) fn covers(&self, file: &RepoPath) -> bool {
        let mut parts = self.path.as_str().split("{{");
        let mut pattern = regex::escape(parts.next().unwrap_or_default());
        if !self.path.as_str().contains("{{") {
            return file.is_in(&self.path);
        }

        for part in parts {
            let (_, known) = part.split_once("}}").unwrap_or_default();
            pattern = format!("{pattern}.*{}", regex::escape(known));
        }
        Regex::new(&format!("^{pattern}$")).is_ok_and(|regex| regex.is_match(file.as_str()))
    }
}

/// Returns nothing if `object` is not an Application.
pub(super) fn read_chart_inputs(
    object: &Object,
    scan: &TreeScan<'_>,
    repository: &ThisRepository,
) -> Vec<ChartInput> {
    if object.id.group != ARGO_GROUP {
        return Vec::new();
    }
    let sources = argo_sources(&object.value["spec"]);
    let is_here = |source: &Value, path: &str| {
        (repository.source_match(&DeploySource::from_argo(source), path)).is_some()
    };

    let mut inputs = Vec::new();
    let mut add = |path: Option<RepoPath>, is_values: bool| {
        inputs.extend(path.map(|path| ChartInput {
            owner: object.id.to_string(),
            path,
            is_values,
        }));
    };
    for (_, source) in &sources {
        let chart = source["path"]
            .as_str()
            .filter(|path| is_here(source, path))
            .and_then(|path| RepoPath::parse_deployed(path).ok())
            .filter(|folder| is_chart(scan, folder));

        for entry in strings(&source["helm"]["valueFiles"]) {
            // `$NAME/PATH` starts at the top of the source whose `ref` is `NAME`.
            let file = match entry
                .strip_prefix('$')
                .and_then(|rest| rest.split_once('/'))
            {
                Some((name, path)) => (sources.iter())
                    .find(|(_, other)| other["ref"] == name && is_here(other, path))
                    .and_then(|_| RepoPath::parse_deployed(path).ok()),
                None => chart
                    .as_ref()
                    .and_then(|folder| match entry.strip_prefix('/') {
                        Some(from_top) => RepoPath::parse(from_top).ok(),
                        None => folder.join(entry).ok(),
                    }),
            };
            add(file, true);
        }

        let defaults = chart
            .as_ref()
            .and_then(|folder| folder.join("values.yaml").ok());
        add(defaults, true);
        add(chart, false);
    }
    inputs
}

pub(super) fn is_chart(scan: &TreeScan<'_>, folder: &RepoPath) -> bool {
    (folder.join("Chart.yaml")).is_ok_and(|file| scan.entries.contains_key(file.as_str()))
}
