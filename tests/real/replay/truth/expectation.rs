//! What a commit really changes, and so what its preview has to show.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::replay::object::ObjectId;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Expectation {
    pub(crate) changes: Vec<Change>,
    /// The deployments whose inputs change, and that cannot be built.
    pub(crate) unbuilt: Vec<Unbuilt>,
    /// The paths that any owner deploys, before or after the commit.
    pub(crate) deployed_paths: BTreeSet<String>,
    /// The changed files that no owner reads for certain.
    pub(crate) undeployed_files: BTreeSet<String>,
    /// The owners that deploy nothing from this repository, on any site.
    pub(crate) foreign_owners: BTreeSet<String>,
    /// The CPU time of `flux build` for the changed owners, before and after the commit.
    pub(crate) flux_seconds: f64,
    /// The same for kustomize, which builds the folders of Argo CD.
    pub(crate) kustomize_seconds: f64,
}

/// Says which deployment a change belongs to.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Place {
    pub(crate) site: String,
    pub(crate) owner: String,
    /// The folder or values file in the repository.
    pub(crate) path: String,
    /// The deployment's inputs that the commit changes.
    pub(crate) changed_files: Vec<String>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) place: Place,
    pub(crate) id: ObjectId,
    pub(crate) before: Option<Value>,
    pub(crate) after: Option<Value>,
    pub(crate) detail: Detail,
    /// Whether a preview must show the change. It may show any change.
    pub(crate) is_required: bool,
}

/// How closely a preview has to describe a change.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) enum Detail {
    /// With its folder and its fields.
    Fields,
    /// By its id, because it moves between owners, is generated or is encrypted.
    Object,
    /// By its owner or its path, because it is a values file.
    Values,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Unbuilt {
    pub(crate) place: Place,
    pub(crate) reason: String,
}
