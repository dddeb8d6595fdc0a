//! A Helm release of the chart, as discovery finds it in Git.

use serde_json::Value;

use super::ValuesLocation;
use super::chart::Chart;
use super::values::merge_layers;
use super::version::ChartVersion;
use crate::failure::Failure;
use crate::model::finding::Finding;
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;

/// The object that installs a release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Installer {
    /// A `HelmRelease`.
    Flux(ObjectId),
    /// An Application.
    ArgoCd(ObjectId),
    /// A tool that runs outside the Kubernetes cluster, such as helmfile, or one that Git does not
    /// show.
    Other,
}

/// A release that creates one database cluster. An umbrella chart that has the chart twice gives
/// two.
///
/// leeward writes to one layer of its values, at `location`, and treats the others as constant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Release {
    pub name: String,
    /// Whether Git does not have the name, so that it was derived from the path of the values.
    pub is_name_assumed: bool,
    /// The namespace of the cluster. `None` stands for that of the object with the values.
    pub namespace: Option<String>,
    /// The file that declares the release.
    pub file: RepoPath,
    pub installer: Installer,
    pub chart_version: ChartVersion,
    /// The `alias` of the chart in an umbrella chart.
    pub alias: Option<String>,
    pub location: ValuesLocation,
    /// The chart's values from the layers below `location`, merged.
    pub inherited: Value,
    /// The files that have backup settings in `inherited`, lowest precedence first.
    pub inherited_files: Vec<RepoPath>,
    /// The chart's values from the layers above `location`, merged.
    pub overrides: Value,
    /// Descriptions of the layers that leeward cannot read.
    pub unread: Vec<String>,
    /// The warnings and refusals that apply to every change of this release.
    pub findings: Vec<Finding>,
}

impl Release {
    pub fn chart(&self) -> Chart<'_> {
        Chart {
            release: &self.name,
            alias: self.alias.as_deref(),
            version: self.chart_version.version,
        }
    }

    /// Returns the chart's values from all layers. `document` has those at [`Self::location`].
    pub fn merged_values(&self, document: &Value) -> Result<Value, Failure> {
        let written = self.location.read(document)?;
        Ok(merge_layers([&self.inherited, &written, &self.overrides]))
    }

    /// Returns the release with Flux's variables filled in.
    #[must_use]
    pub fn substituted(&self, substitution: &Substitution) -> Self {
        let substitute = |text: &String| substitution.apply_to_str(text);

        let mut release = self.clone();
        release.name = substitute(&self.name);
        release.namespace = self.namespace.as_ref().map(substitute);
        substitution.apply(&mut release.inherited);
        substitution.apply(&mut release.overrides);
        release
    }
}
