//! The test chart in `tests/fixtures/charts/pxc-db`, and `helm template` to render charts
//! independently of leeward.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::support::repo::{files_below, isolated_command};

/// The address of Percona's chart repository. The tests never contact it.
pub(crate) const REPOSITORY_URL: &str = "https://percona.github.io/percona-helm-charts/";
/// The test chart renders the same backup settings as this version of Percona's chart.
pub(crate) const VERSION: &str = "1.20.0";

/// Returns the folder of the test chart.
pub(crate) fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/charts/pxc-db")
}

/// Returns the paths and contents of an umbrella chart in `path`, without a `values.yaml`. The test
/// chart is its only dependency. It is vendored, so Helm downloads nothing.
pub(crate) fn umbrella_files(path: &str, alias: Option<&str>) -> Vec<(String, String)> {
    let mut dependency =
        json!({"name": "pxc-db", "version": VERSION, "repository": REPOSITORY_URL});
    if let Some(alias) = alias {
        dependency["alias"] = json!(alias);
    }
    let chart = json!({
        "apiVersion": "v2",
        "name": "shop",
        "version": "1.0.0",
        "dependencies": [dependency],
    });

    let vendored = files_below(&folder()).into_iter().map(|(file, bytes)| {
        (
            format!("{path}/charts/pxc-db/{}", file.display()),
            String::from_utf8(bytes).unwrap(),
        )
    });
    let chart = serde_yaml::to_string(&chart).unwrap();
    vendored
        .chain([(format!("{path}/Chart.yaml"), chart)])
        .collect()
}

/// Prepares `helm template`, with `home` as the home directory.
pub(crate) fn template_command(home: &Path, release: &str, chart: &Path) -> Command {
    let mut command = isolated_command("helm", home);
    command.args(["template", release]).arg(chart);
    command
}

/// Runs `helm template`, and returns the rendered objects or Helm's error message.
pub(crate) fn render(command: &mut Command) -> Result<Vec<Value>, String> {
    let output = command.output().expect("this test needs `helm` in PATH");
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }

    Ok(serde_yaml::Deserializer::from_slice(&output.stdout)
        .map(|document| Value::deserialize(document).unwrap())
        .filter(|object| !object.is_null())
        .collect())
}

/// Returns the `PerconaXtraDBCluster` among rendered objects.
pub(crate) fn find_cluster(objects: &[Value]) -> &Value {
    objects
        .iter()
        .find(|object| object["kind"] == "PerconaXtraDBCluster")
        .unwrap()
}
