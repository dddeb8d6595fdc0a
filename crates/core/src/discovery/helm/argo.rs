//! Reads the Helm releases of an Argo CD Application.

use serde_json::Value;

use super::chart::has_file;
use super::installation::{Installation, Slot, overriding_field};
use super::layer::ValuesLayer;
use super::release::Release;
use crate::discovery::argo::suspension_reason;
use crate::discovery::classify::helm_markers::PXC_CHART;
use crate::discovery::scan::TreeScan;
use crate::discovery::unmanaged::qualified_name;
use crate::model::argo::{Application, argo_sources};
use crate::model::finding::{Finding, ids};
use crate::model::helm::Installer;
use crate::model::helm::values::parameter_layer;
use crate::model::json_fields::{items, strings, text_field};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// Returns one release for each source that is a chart.
pub(super) fn read_releases(
    scan: &TreeScan<'_>,
    application: &Object,
    file: &RepoPath,
) -> anyhow::Result<Vec<Release>> {
    let spec = &application.value["spec"];
    let namespace = Application(&application.value).default_namespace();
    let mut releases = Vec::new();
    for (field, source) in argo_sources(spec) {
        let Some(chart) = find_chart(scan, source)? else {
            continue;
        };
        let folder = RepoPath::parse(chart).unwrap_or_default();
        let helm = &source["helm"];
        let name = helm["releaseName"].as_str().unwrap_or(&application.id.name);

        let mut release = Release::new(file, chart);
        release.name = Some(qualified_name(namespace, name));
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

        release.installation = Installation {
            name: Some(name.to_owned()),
            namespace: namespace.map(str::to_owned),
            version: text_field(source, "targetRevision").filter(|_| {
                // For a folder in Git, the revision is a branch or a tag.
                source["chart"].is_string() || source["path"].is_null() || source["path"] == "."
            }),
            installer: Some(Installer::ArgoCd(application.id.clone())),
            object: Some(application.clone()),
            findings: Vec::from_iter(check_automated(application)),
            ..Installation::default()
        };
        add_inline_values(&mut release, &field, helm);
        add_parameters(&mut release, helm);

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

/// Adds `valuesObject` or `values`. Argo CD ignores `values` if both are set. `field` is the path of
/// the source, such as `spec.sources[0]`.
fn add_inline_values(release: &mut Release, field: &str, helm: &Value) {
    let has_content =
        |text: &str| !yaml::parse_helm_values(text).is_ok_and(|found| found.is_empty());
    let is_text =
        helm["valuesObject"].is_null() && helm["values"].as_str().is_some_and(has_content);

    let key = if is_text { "values" } else { "valuesObject" };
    let source = field.replace(['.', '['], "/").replace(']', "");
    let slot = Slot::Object {
        pointer: format!("/{source}/helm/{key}"),
        is_text,
    };
    release.add_inline(&helm[key], Some(slot));
}

/// Adds the parameters, which take precedence over all values.
fn add_parameters(release: &mut Release, helm: &Value) {
    for field in ["parameters", "fileParameters"] {
        for parameter in items(&helm[field]) {
            let name = parameter["name"].as_str().unwrap_or_default();
            let settings = ["backup.storages", "backup.schedule", "backup.pitr"];
            if settings.iter().any(|setting| name.contains(setting)) {
                let finding = overriding_field(&format!("`helm.{field}`"), &release.file);
                if !release.installation.findings.contains(&finding) {
                    release.installation.findings.push(finding);
                    release
                        .layers
                        .push(ValuesLayer::unread(format!("`{field}`")));
                }
                continue;
            }

            let is_string = parameter["forceString"] == true;
            let values = (parameter["value"].as_str())
                .and_then(|text| parameter_layer(name, text, is_string));
            release.layers.extend(values.map(|values| ValuesLayer {
                values,
                ..ValuesLayer::default()
            }));
        }
    }
}

fn check_automated(application: &Object) -> Option<Finding> {
    let reason = suspension_reason(Application(&application.value))?;
    let message = format!(
        "Argo CD `{}` will not apply a merged change by itself: {reason}",
        application.id
    );
    Some(Finding::warn(ids::CONTROLLER_SUSPENDED, message))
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
