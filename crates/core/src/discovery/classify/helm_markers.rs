//! Recognizes the files that concern Helm by their text, without parsing them.

use std::sync::LazyLock;

use regex::Regex;

use super::values::mentions_other_operator;
pub(in crate::discovery) use crate::model::helm::chart::CHART_NAME as PXC_CHART;

/// Matches the chart outside comments, as in `chart = "pxc-db"` or
/// `helm install db percona/pxc-db`.
static CHART_REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
    let before = r#"(?:[Cc]hart(?:_ref|Name)?["']? *[:=] *(?:pulumi.String\()?["']?(?:[!-~]*/)?|percona/|helm .*/)"#;
    Regex::new(&format!(
        r"(?m)^[^#\n]*{before}{PXC_CHART}(?:[^a-z0-9/.-]|$)"
    ))
    .expect("the pattern is constant")
});

/// Matches a line that names a chart without installing it.
static CHART_QUERY: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"helm +(?:show|inspect|search|lint|diff|package|dep)|^[ \t@]*(?://|echo )")
        .expect("the pattern is constant")
});

/// Matches the path of a values file whose last part is computed, in a command or in Terraform.
static COMPUTED_PATH: LazyLock<Regex> = LazyLock::new(|| {
    let argument = r"(?:-f|--values)[ =]+\S*\$[^/\s]*(?:\s|$)";
    let function = r#"file\(\s*(?:[a-z]|"[^"]*\$\{[^"/]*")"#;
    Regex::new(&format!(
        r"{argument}|{function}|values *= *\[?\s*(?:var|local|each)\."
    ))
    .expect("the pattern is constant")
});

/// Returns whether a file that installs the chart may pass it the values file `name`.
pub(in crate::discovery) fn may_pass_values(text: &str, name: &str) -> bool {
    text.contains(name) || COMPUTED_PATH.is_match(text)
}

/// Returns whether a YAML file may have a release or backup values.
pub(in crate::discovery) fn is_candidate(text: &str) -> bool {
    let markers = [
        PXC_CHART,
        "storageName",
        "endpointUrl",
        "helm.toolkit.fluxcd.io/",
        "helmCharts",
    ];
    markers.iter().any(|marker| text.contains(marker)) || has_releases_key(text)
}

/// Returns whether a YAML file, other than a cluster manifest, suggests that Helm creates a cluster.
pub(in crate::discovery) fn suggests_cluster(text: &str) -> bool {
    text.contains(PXC_CHART) || mentions_backup_settings(text)
}

/// Returns whether a document, which need not be valid, installs Percona's chart or has its values.
pub(in crate::discovery) fn may_describe_cluster(document: &str) -> bool {
    let is_helm_input = top_level_kind(document).is_none_or(|kind| {
        [
            "HelmRelease",
            "Application",
            "ApplicationSet",
            "ConfigMap",
            "List",
        ]
        .contains(&kind)
    });
    let is_dependency =
        document.contains("dependencies") && document.contains(&format!("name: {PXC_CHART}"));

    is_helm_input
        && ((mentions_backup_settings(document) && !mentions_other_operator(document))
            || is_dependency
            || installs_chart(document))
}

/// Returns whether Helm may read a file, because it has neither objects nor helmfile's releases.
pub(in crate::discovery) fn may_be_values(text: &str) -> bool {
    top_level_kind(text).is_none() && !text.contains("\"apiVersion\"") && !has_releases_key(text)
}

/// Returns whether a file such as a script or Terraform code installs Percona's chart.
pub(in crate::discovery) fn installs_chart(text: &str) -> bool {
    // A Flux source only makes the chart available. It installs nothing.
    let is_flux_source =
        text.contains("source.toolkit.fluxcd.io/") && !text.contains("HelmRelease");
    let is_installation =
        |line: &str| CHART_REFERENCE.is_match(line) && !CHART_QUERY.is_match(line);

    !is_flux_source && text.contains(PXC_CHART) && text.lines().any(is_installation)
}

pub(in crate::discovery) fn mentions_backup_settings(text: &str) -> bool {
    text.contains("storageName") && text.contains("storages")
}

/// Returns whether a text has helmfile's key `releases`, with or without quotes.
pub(in crate::discovery) fn has_releases_key(text: &str) -> bool {
    let mut rests = text.split("releases").skip(1);
    rests.any(|rest| {
        rest.trim_start_matches(['"', '\'', ' ', '\t'])
            .starts_with(':')
    })
}

fn top_level_kind(text: &str) -> Option<&str> {
    let value = text.lines().find_map(|line| line.strip_prefix("kind:"))?;
    let mut words = value.split(|character: char| !character.is_ascii_alphanumeric());
    words.find(|word| !word.is_empty())
}
