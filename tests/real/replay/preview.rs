//! Runs `leeward preview` for a commit, and reads the parts of its JSON that are judged.

use std::path::Path;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::commits::Commit;
use super::object::ObjectId;
use super::timed::run_timed;
use crate::testbed::Testbed;

pub(super) struct Preview {
    pub(super) code: Option<i32>,
    /// The report, or the error that leeward printed instead.
    pub(super) report: Result<Report, String>,
    pub(super) cpu_seconds: f64,
}

#[derive(Deserialize)]
pub(super) struct Report {
    pub(super) findings: Vec<Finding>,
    pub(super) roots: Vec<Root>,
}

#[derive(Deserialize)]
pub(super) struct Root {
    pub(super) path: String,
    pub(super) owner: Option<String>,
    pub(super) findings: Vec<Finding>,
    pub(super) objects: Vec<ShownObject>,
}

#[derive(Deserialize)]
pub(super) struct ShownObject {
    #[serde(deserialize_with = "read_id")]
    pub(super) id: ObjectId,
    pub(super) action: String,
    pub(super) basis: String,
    pub(super) intended: Vec<ShownField>,
    pub(super) unsure: Vec<ShownField>,
    pub(super) findings: Vec<Finding>,
}

#[derive(Deserialize)]
pub(super) struct ShownField {
    pub(super) pointer: String,
    pub(super) before: Option<Value>,
    pub(super) after: Option<Value>,
}

#[derive(Deserialize)]
pub(super) struct Finding {
    pub(super) id: String,
    pub(super) level: String,
    pub(super) fact: String,
}

impl Preview {
    /// Returns the warnings of all parts of the report.
    pub(super) fn warnings(&self) -> Vec<&Finding> {
        let Ok(report) = &self.report else {
            return Vec::new();
        };
        let of_roots = report.roots.iter().flat_map(|root| {
            let of_objects = root.objects.iter().flat_map(|object| &object.findings);
            root.findings.iter().chain(of_objects)
        });
        (report.findings.iter().chain(of_roots))
            .filter(|finding| finding.level == "warn")
            .collect()
    }
}

/// leeward writes a missing namespace as null.
fn read_id<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ObjectId, D::Error> {
    let mut id = Value::deserialize(deserializer)?;
    if id["namespace"].is_null() {
        id["namespace"] = "".into();
    }
    serde_json::from_value(id).map_err(D::Error::custom)
}

impl Root {
    /// Returns the path in the spelling of the truth, where the top folder is empty.
    pub(super) fn folder(&self) -> &str {
        if self.path == "." { "" } else { &self.path }
    }
}

impl ShownObject {
    pub(super) fn is_shown_as_changed(&self) -> bool {
        !self.intended.is_empty() || ["create", "change", "delete"].contains(&self.action.as_str())
    }
}

impl Finding {
    pub(super) fn is_warning(&self) -> bool {
        self.level != "note"
    }
}

impl Preview {
    pub(super) fn run(testbed: &Testbed, program: &str, clone: &Path, commit: &Commit) -> Self {
        let mut leeward = testbed.command(program);
        leeward
            .current_dir(clone)
            .args(["preview", "--base", &commit.parent, "--head", &commit.id])
            .args(["--git-only", "--format", "json"]);
        let output = run_timed(&mut leeward);

        let report = serde_json::from_str(&output.stdout)
            .map_err(|error| format!("{error}: {}", output.stderr.trim()));
        Self {
            code: output.code,
            report,
            cpu_seconds: output.cpu_seconds,
        }
    }
}
