//! An entry of `helmValues` in `leeward.yaml`: a values file and the release that reads it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::failure::{Failure, refused};
use crate::model::helm::version::ChartVersion;
use crate::model::name::parse_object_name;
use crate::model::path::RepoPath;

/// Stand for the release and the namespace in a suggested entry of `helmValues`.
pub(in crate::model) const RELEASE_PLACEHOLDERS: [&str; 2] = ["NAME", "NAMESPACE"];

/// An entry of `helmValues` names a values file for the Helm chart `pxc-db`, and the one release
/// that reads it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct HelmValuesEntry {
    /// The path of the file that leeward edits, from the top of the repository.
    pub file: String,
    /// The name of the Helm release.
    pub release: String,
    /// The namespace of the Helm release.
    pub namespace: String,
    /// The key under which the values of the chart are nested, such as `pxc-db` in an umbrella
    /// chart, or `a.b` for two levels. By default, leeward looks for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The version of `pxc-db`, or a range. The default is the newest one that leeward knows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chart_version: Option<String>,
    /// The values files that `file` overrides, lowest precedence first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inherits: Vec<String>,
}

impl HelmValuesEntry {
    pub fn new(file: &RepoPath, release: &str, namespace: &str) -> Self {
        Self {
            file: file.to_string(),
            release: release.to_owned(),
            namespace: namespace.to_owned(),
            key: None,
            chart_version: None,
            inherits: Vec::new(),
        }
    }

    /// Returns an entry whose release and namespace the user has to fill in.
    pub(crate) fn with_placeholders(file: &RepoPath) -> Self {
        let [release, namespace] = RELEASE_PLACEHOLDERS;
        Self::new(file, release, namespace)
    }

    pub fn validate(&self) -> Result<(), Failure> {
        for path in self.inherits.iter().chain([&self.file]) {
            RepoPath::parse(path)?;
        }
        parse_object_name("release", &self.release)?;
        parse_object_name("namespace", &self.namespace)?;

        if ChartVersion::resolve(self.chart_version.as_deref()).is_none() {
            return Err(
                refused("`chartVersion` is not a version of `pxc-db` from 1.9.0 on")
                    .hint("chartVersion: 1.18.0"),
            );
        }
        Ok(())
    }
}
