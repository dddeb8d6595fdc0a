//! A Helm release of the chart, as discovery finds it in Git.

use serde_json::Value;

use super::chart::Chart;
use super::version::ChartVersion;
use super::{OtherLayers, ValuesLocation};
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
    /// The Application or `ApplicationSet` that reads the values, if they are in a file of their own.
    pub reader: Option<Value>,
    pub chart_version: ChartVersion,
    /// The `alias` of the chart in an umbrella chart.
    pub alias: Option<String>,
    pub location: ValuesLocation,
    pub other_layers: OtherLayers,
    /// Descriptions of the layers that leeward cannot read.
    pub unread: Vec<String>,
    /// The warnings and refusals that apply to every change of this release.
    pub findings: Vec<Finding>,
}

impl Release {
    /// Returns whether the chart's defaults are certain, which needs its version and all values.
    pub(crate) fn has_known_defaults(&self) -> bool {
        self.chart_version.has_known_minor() && self.unread.is_empty()
    }

    pub(crate) fn chart(&self) -> Chart<'_> {
        Chart {
            release: &self.name,
            alias: self.alias.as_deref(),
            version: self.chart_version.version,
        }
    }

    /// Returns the chart's values from all layers. `document` has those at [`Self::location`].
    pub fn merged_values(&self, document: &Value) -> Result<Value, Failure> {
        let written = self.location.read(document)?;
        Ok(self.other_layers.merge_with(&written))
    }

    /// Returns the release with Flux's variables filled in.
    #[must_use]
    pub fn substituted(&self, substitution: &Substitution) -> Self {
        let substitute = |text: &String| substitution.apply_to_str(text);

        let mut release = self.clone();
        release.name = substitute(&self.name);
        release.namespace = self.namespace.as_ref().map(substitute);
        release.other_layers.substitute(substitution);
        release
    }
}
