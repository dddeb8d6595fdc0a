//! Prepares the copy of a root for `kustomize build --enable-helm`, or for a build without its charts.
//!
//! kustomize passes the fields of `helmCharts` to Helm unchecked, and they may come from a pull
//! request. So this module refuses those that could run a program or leave the repository. It also
//! downloads missing charts, because the build has no network access.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;
use leeward_core::discovery::kustomization::{KUSTOMIZATION_FILE_NAMES, find_in_folder};
use leeward_core::discovery::{FOLDER_FIELDS, read_build_input, resolve};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::model::path::RepoPath;
use leeward_core::model::yaml;
use leeward_kustomize::encoding;
use leeward_kustomize::files::{Entry, Files, Patched};
use memchr::memmem;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::export::ExportedRoot;
use super::{error_message, sandbox};
use crate::system::process::ExitReason;

/// The fields of a chart that are safe to pass on. kustomize ignores case, but this list does not, so
/// that no second spelling can replace a checked value.
const CHART_FIELDS: [&str; 16] = [
    "name",
    "version",
    "repo",
    "releaseName",
    "namespace",
    "nameTemplate",
    "valuesFile",
    "additionalValuesFiles",
    "valuesInline",
    "valuesMerge",
    "includeCRDs",
    "skipHooks",
    "skipTests",
    "apiVersions",
    "kubeVersion",
    "devel",
];

/// The settings for rendering charts.
pub(super) struct ChartRenderer {
    /// `None` if Helm is not installed.
    pub(super) helm: Option<PathBuf>,
    /// The only addresses from which charts are downloaded.
    pub(super) repositories: BTreeSet<String>,
    pub(super) timeout: Duration,
}

/// The fields of an entry of `helmCharts` that become paths or operands.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Chart {
    name: String,
    version: String,
    repo: String,
    release_name: String,
    values_file: String,
    additional_values_files: Vec<String>,
    devel: bool,
    /// The folder in which kustomize looks for the chart's folder.
    #[serde(skip)]
    home: RepoPath,
}

impl ChartRenderer {
    /// Checks the charts of `root`, and downloads the missing ones into `export`. Returns the Helm
    /// program, or `None` if the root has no chart.
    pub(super) fn prepare(
        &self,
        files: &dyn Files,
        root: &RepoPath,
        export: &ExportedRoot,
    ) -> anyhow::Result<Option<&Path>> {
        let inputs = export.inputs().iter().map(RepoPath::as_str);
        if list_chart_entries(files, inputs).is_empty() {
            return Ok(None);
        }

        let mut charts = Vec::new();
        for (file, fields) in read_kustomizations(files, root)? {
            let checked = check_charts(&file.parent(), &fields);
            charts.extend(checked.with_context(|| format!("failed to read `{file}`"))?);
            // Rewrite the file as JSON, so that kustomize reads exactly the fields that were
            // checked. YAML parsers disagree about merge keys.
            export.replace(&file, &Value::Object(fields))?;
        }

        let helm = self.helm.as_deref().ok_or_else(|| {
            refused("`helmCharts` needs the `helm` program in `PATH`").hint("install `helm`")
        })?;
        for chart in &charts {
            self.download_if_missing(helm, chart, export)?;
        }
        Ok(Some(helm))
    }

    fn download_if_missing(
        &self,
        helm: &Path,
        chart: &Chart,
        export: &ExportedRoot,
    ) -> anyhow::Result<()> {
        let Chart { name, repo, .. } = chart;
        let home = export.repository_folder().join(chart.home.as_str());
        if home.join(name).is_dir() {
            return Ok(());
        }

        let hint = format!("commit the chart as `{}`", chart.home.join(name)?);
        if !self.repositories.contains(repo) {
            let message = format!(
                "chart `{name}` is not in Git, and has no `repo` that the base branch uses"
            );
            return Err(refused(message).hint(hint).into());
        }

        let mut command = Command::new(helm);
        command
            .current_dir(export.home_folder())
            .args(["pull", "--untar", "--untardir"])
            .arg(home)
            .arg(format!("--version={}", chart.version))
            .arg(format!("--devel={}", chart.devel));
        if repo.starts_with("oci://") {
            command.arg(format!("{}/{name}", repo.trim_end_matches('/')));
        } else {
            command.arg(format!("--repo={repo}")).arg(name);
        }

        let context = format!("failed to download chart `{name}`");
        let result = sandbox::run_with_network(command, export.home_folder(), self.timeout)
            .context(context.clone())?;
        if result.exit == ExitReason::Success {
            return Ok(());
        }
        let message = error_message::extract(&result.stderr);
        Err(external(message).hint(hint)).context(context)
    }
}

/// Returns the entries of `helmCharts` in the kustomizations among `paths`. A kustomization that cannot
/// be read is left for its build to report.
pub fn list_chart_entries<'a>(
    files: &dyn Files,
    paths: impl Iterator<Item = &'a str>,
) -> Vec<Value> {
    let read_entries = |path: &str| {
        let file = resolve(files, &RepoPath::parse(path).ok()?).ok()??.real;
        let bytes = read_build_input(files, &file).ok()?;
        memmem::find(&bytes, b"helmCharts")?;
        parse_fields(&bytes)
            .ok()?
            .get("helmCharts")?
            .as_array()
            .cloned()
    };
    paths
        .filter(|path| {
            let name = path.rsplit_once('/').map_or(*path, |(_, name)| name);
            KUSTOMIZATION_FILE_NAMES.contains(&name)
        })
        .filter_map(read_entries)
        .flatten()
        .collect()
}

/// Returns the files with no `helmCharts` in the kustomizations that `root` loads. Returns `None` if
/// there are none, or if a kustomization cannot be read, which its build reports.
pub(super) fn without_charts<'a>(files: &'a dyn Files, root: &RepoPath) -> Option<Patched<'a>> {
    let mut changes = BTreeMap::new();
    for (file, mut fields) in read_kustomizations(files, root).ok()? {
        if fields.remove("helmCharts").is_some() {
            fields.remove("helmGlobals");
            // Make sure that a field remains, because kustomize rejects a file without fields.
            fields
                .entry("resources")
                .or_insert(Value::Array(Vec::new()));
            let bytes = Value::Object(fields).to_string().into_bytes();
            changes.insert(file.as_str().to_owned(), Some(bytes));
        }
    }
    (!changes.is_empty()).then_some(Patched {
        base: files,
        changes,
    })
}

/// Returns the fields of each kustomization that a build of `root` loads, by file.
fn read_kustomizations(
    files: &dyn Files,
    root: &RepoPath,
) -> anyhow::Result<BTreeMap<RepoPath, Map<String, Value>>> {
    let follow_links = |path: &RepoPath| -> anyhow::Result<RepoPath> {
        Ok(resolve(files, path)?.map_or_else(|| path.clone(), |resolved| resolved.real))
    };

    let mut kustomizations = BTreeMap::new();
    let mut pending = vec![root.clone()];
    while let Some(path) = pending.pop() {
        let folder = follow_links(&path)?;
        if files.entry(folder.as_str())? != Some(Entry::Folder) {
            continue;
        }
        let file = find_in_folder(files, &folder)?;
        let Some(file) = file.filter(|file| !kustomizations.contains_key(file)) else {
            continue;
        };

        let fields = parse_fields(&read_build_input(files, &follow_links(&file)?)?)?;
        let entries = fields
            .iter()
            .filter(|(key, _)| FOLDER_FIELDS.contains(&key.to_ascii_lowercase().as_str()))
            .filter_map(|(_, value)| value.as_array())
            .flatten()
            .filter_map(Value::as_str);
        for entry in entries {
            // An entry of several lines is inline YAML, unless it contains `/..`. That removes the
            // preceding path component with its line breaks, so the entry can still name a folder.
            let is_inline_yaml = entry.contains('\n') && !entry.contains("/..");
            if !is_inline_yaml {
                pending.push(folder.join(entry)?);
            }
        }
        kustomizations.insert(file, fields);
    }
    Ok(kustomizations)
}

/// Parses a kustomization by the rules for Helm values. kustomize reads the file with the same
/// library as Helm, so `off` in `valuesInline` is a boolean.
fn parse_fields(bytes: &[u8]) -> Result<Map<String, Value>, Failure> {
    let text = encoding::text(bytes).map_err(refused)?;
    match yaml::parse_helm_values(&text)?.into_iter().next() {
        Some(Value::Object(fields)) => Ok(fields),
        _ => Err(refused("a kustomization is not a mapping of fields")),
    }
}

/// Returns the charts of the kustomization in `folder`, unless it has a field that is not safe.
fn check_charts(folder: &RepoPath, fields: &Map<String, Value>) -> Result<Vec<Chart>, Failure> {
    // `generators` and the deprecated `helmChartInflationGenerator` are other ways to call Helm.
    check_keys(Some(fields), |key| {
        let name = key.to_ascii_lowercase();
        let may_call_helm = name.starts_with("helm") || name == "generators" || !key.is_ascii();
        !may_call_helm || ["helmCharts", "helmGlobals"].contains(&key)
    })?;

    // `configHome` would let the repository supply Helm plugins.
    let globals = fields.get("helmGlobals").unwrap_or(&Value::Null);
    check_keys(globals.as_object(), |key| key == "chartHome")?;
    let home = globals["chartHome"]
        .as_str()
        .filter(|home| !home.is_empty());
    let home = folder.join(home.unwrap_or("charts"))?;

    let mut charts = Vec::new();
    let entries = fields.get("helmCharts").and_then(Value::as_array);
    for entry in entries.into_iter().flatten() {
        check_keys(entry.as_object(), |key| CHART_FIELDS.contains(&key))?;
        let mut chart = Chart::deserialize(entry)
            .map_err(|error| refused(format!("`helmCharts` is invalid: {error}")))?;

        for (field, value) in [
            ("name", &chart.name),
            ("version", &chart.version),
            ("releaseName", &chart.release_name),
        ] {
            if value.starts_with(['-', '.']) || value.contains(['/', ',']) {
                let message =
                    format!("Helm would read the `{field}` of a chart as a flag or a path");
                return Err(
                    refused(message).hint("put folders into `helmGlobals.chartHome` or `repo`")
                );
            }
        }
        for file in chart
            .additional_values_files
            .iter()
            .chain([&chart.values_file])
        {
            // Helm splits the value of `--values` at commas.
            if folder.join(file)?.as_str().contains(',') {
                return Err(refused("the path of a values file has a comma").hint("rename it"));
            }
        }

        chart.home = if chart.repo.is_empty() || chart.version.is_empty() {
            home.clone()
        } else {
            home.join(&format!("{}-{}", chart.name, chart.version))?
        };
        charts.push(chart);
    }
    Ok(charts)
}

fn check_keys(
    fields: Option<&Map<String, Value>>,
    is_allowed: impl Fn(&str) -> bool,
) -> Result<(), Failure> {
    let mut keys = fields.into_iter().flat_map(Map::keys);
    match keys.find(|key| !is_allowed(key)) {
        Some(key) => {
            let message = format!(
                "leeward does not run Helm for a build with `{}`",
                key.escape_debug()
            );
            Err(refused(message).hint("remove the field, or commit the rendered chart"))
        }
        None => Ok(()),
    }
}
