//! Reads the Helm releases of an Argo CD Application.

use serde_json::Value;

use super::PXC_CHART;
use super::chart::has_file;
use super::release::{Release, ValuesLayer};
use crate::discovery::argo::sources;
use crate::discovery::documents::strings;
use crate::discovery::scan::TreeScan;
use crate::discovery::unmanaged::qualified_name;
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// Returns one release for each source that is a chart.
pub(super) fn read_releases(
    scan: &TreeScan<'_>,
    application: &Object,
    file: &RepoPath,
) -> anyhow::Result<Vec<Release>> {
    let spec = &application.value["spec"];
    let mut releases = Vec::new();
    for (_, source) in sources(spec) {
        let Some(chart) = find_chart(scan, source)? else {
            continue;
        };
        let folder = RepoPath::parse(chart).unwrap_or_default();
        let helm = &source["helm"];
        let name = helm["releaseName"].as_str().unwrap_or(&application.id.name);

        let mut release = Release::new(file, chart);
        release.name = Some(qualified_name(
            spec["destination"]["namespace"].as_str(),
            name,
        ));
        for path in strings(&helm["valueFiles"]) {
            // `$source/path` and `/path` start at the top of a repository.
            let layer = match path.split_once('/') {
                Some((_, from_top)) if path.starts_with(['$', '/']) => {
                    ValuesLayer::read(scan, &RepoPath::default(), from_top)?
                }
                _ => ValuesLayer::read(scan, &folder, path)?,
            };
            release.layers.push(layer);
        }

        release.add_inline(helm.get("valuesObject").unwrap_or(&helm["values"]));
        release.add_unread_fields(helm, &["parameters", "fileParameters"]);

        // These files can override the Helm parameters. They are reported, but not evaluated.
        for name in [
            ".argocd-source.yaml".to_owned(),
            format!(".argocd-source-{}.yaml", application.id.name),
        ] {
            if has_file(scan, &folder, &name) {
                release
                    .layers
                    .push(ValuesLayer::unread(format!("`{folder}/{name}`")));
            }
        }

        releases.push(release);
    }

    Ok(releases)
}

/// Returns the name, path or address of a source's chart, or `None` for other kinds of sources.
fn find_chart<'a>(scan: &TreeScan<'_>, source: &'a Value) -> anyhow::Result<Option<&'a str>> {
    let oci_address = source["repoURL"]
        .as_str()
        .filter(|url| url.starts_with("oci://"));
    if let Some(chart) = source["chart"].as_str().or(oci_address) {
        return Ok(Some(chart));
    }

    let Some(path) = source["path"]
        .as_str()
        .map(|path| path.trim_start_matches('/'))
    else {
        return Ok(None);
    };

    let Ok(folder) = RepoPath::parse(path) else {
        return Ok(None);
    };

    // A missing folder named like Percona's chart is taken to be that chart in another repository.
    let is_chart = source.get("helm").is_some()
        || has_file(scan, &folder, "Chart.yaml")
        || folder.name() == PXC_CHART && scan.files.entry(folder.as_str())?.is_none();
    Ok(is_chart.then_some(path))
}
