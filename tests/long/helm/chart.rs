//! Compares the chart model and the test chart with what Percona's chart rendered. The recordings
//! are part of the optional test data (docs/internals/testing.md).

use std::fs::{read_dir, read_to_string};
use std::path::PathBuf;

use leeward_core::model::helm::chart::Chart;
use leeward_core::model::version::Version;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{data, helm_chart};

/// Every recording of this version is a failure, even with empty values. Helm 3.19, 4.1 and 4.2
/// render that chart, so the recordings do not describe it.
const UNRECORDED_VERSION: &str = "1.12.3";

/// One set of values.
struct Case {
    folder: PathBuf,
    release: String,
    values: Value,
}

impl Case {
    /// Returns the recording for a chart version, or `None` if the chart did not render.
    fn expected(&self, version: &str) -> Option<Value> {
        let text = read_to_string(self.folder.join(format!("expected-{version}.yaml"))).unwrap();
        (!text.starts_with("# does not render")).then(|| serde_yaml::from_str(&text).unwrap())
    }

    fn versions(&self) -> Vec<String> {
        let version = |name: &str| {
            let version = name.strip_prefix("expected-")?.strip_suffix(".yaml")?;
            Some(version.to_owned())
        };
        read_dir(&self.folder)
            .unwrap()
            .filter_map(|entry| version(entry.unwrap().file_name().to_str()?))
            .collect()
    }
}

fn read_cases() -> Vec<Case> {
    let entries = read_dir(data::folder("pxc-db-chart")).unwrap();
    let cases: Vec<Case> = entries
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.is_dir())
        .map(|folder| {
            let text = read_to_string(folder.join("values.yaml")).unwrap();
            let header = text.strip_prefix("# release: ").unwrap();
            Case {
                release: header.split_once(',').unwrap().0.to_owned(),
                values: serde_yaml::from_str(&text).unwrap(),
                folder,
            }
        })
        .collect();

    assert!(cases.len() >= 22, "only {} cases", cases.len());
    cases
}

/// Converts a cluster object and the names of its Secrets to the form of a recording.
fn to_recording(cluster: &Value, secrets: &[Value]) -> Value {
    let mut recording = json!({
        "name": cluster["metadata"]["name"],
        "crVersion": cluster["spec"]["crVersion"],
        "backup": cluster["spec"]["backup"],
    });
    if !secrets.is_empty() {
        recording["generatedSecrets"] = json!(secrets);
    }
    recording
}

fn predict(case: &Case, version: &str) -> Option<Value> {
    let chart = Chart {
        release: &case.release,
        alias: None,
        version: Version::parse(version).unwrap(),
    };
    let prediction = chart.render(&case.values).ok()?;

    let storages = &prediction.manifest["spec"]["backup"]["storages"];
    let secrets: Vec<Value> = (prediction.storages_with_keys.iter())
        .map(|name| storages[name]["s3"]["credentialsSecret"].clone())
        .collect();
    Some(to_recording(&prediction.manifest, &secrets))
}

#[test_with::path(../shared/data/pxc-db-chart)]
#[test]
fn the_model_agrees_with_every_recording() {
    let mut differences = Vec::new();

    for case in read_cases() {
        let versions = case.versions();
        assert!(versions.len() >= 9, "{versions:?}");

        for version in versions {
            let (expected, predicted) = (case.expected(&version), predict(&case, &version));
            if version == UNRECORDED_VERSION && expected.is_none() {
                continue;
            }
            if predicted != expected {
                differences.push(format!(
                    "{} {version}\n  chart: {}\n  model: {}",
                    case.folder.display(),
                    json!(expected),
                    json!(predicted)
                ));
            }
        }
    }

    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// Other tests rely on the test chart in place of Percona's.
#[test_with::path(../shared/data/pxc-db-chart)]
#[test_with::executable(helm)]
#[test]
fn the_test_chart_agrees_with_the_recordings_of_its_version() {
    let home = TempDir::new().unwrap();

    for case in read_cases() {
        let mut helm =
            helm_chart::template_command(home.path(), &case.release, &helm_chart::folder());
        helm.arg("--values").arg(case.folder.join("values.yaml"));

        let rendered = helm_chart::render(&mut helm).map(|objects| {
            let secrets: Vec<Value> = (objects.iter())
                .filter(|object| object["kind"] == "Secret")
                .map(|secret| secret["metadata"]["name"].clone())
                .collect();
            to_recording(helm_chart::find_cluster(&objects), &secrets)
        });
        assert_eq!(
            rendered.as_ref().ok(),
            case.expected(helm_chart::VERSION).as_ref(),
            "{}: {rendered:?}",
            case.folder.display()
        );
    }
}
