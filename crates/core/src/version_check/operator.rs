//! Finds the operator among the objects in Git, and compares its version with a `crVersion`.

use std::collections::BTreeSet;

use memchr::memmem;
use serde_json::Value;

use super::Crds;
use crate::integrity::{RestoreVersions, parse_operator_image};
use crate::model::argo::argo_sources;
use crate::model::finding::{Finding, ids};
use crate::model::helm::version::installed_operator;
use crate::model::json_fields::{items, non_empty};
use crate::model::version::{NEWEST_KNOWN, Version};

const CHART: &str = "pxc-operator";
/// A release supports the resources of this many earlier minor versions.
const SUPPORTED_OLDER_MINORS: u32 = 2;

/// The operator and the CRDs that Git deploys to one site.
#[derive(Debug, Clone, Default)]
pub struct DeclaredOperator {
    versions: BTreeSet<Version>,
    pub crds: Crds,
}

impl DeclaredOperator {
    /// Adds an object, if it installs the operator or one of its CRDs.
    pub fn add(&mut self, object: &Value) {
        let spec = &object["spec"];
        match object["kind"].as_str() {
            Some("Deployment") => {
                let containers = items(&spec["template"]["spec"]["containers"]).iter();
                let images = containers.filter_map(|container| container["image"].as_str());
                self.versions
                    .extend(images.filter_map(parse_operator_image));
            }
            Some("HelmRelease") => {
                self.add_chart(&spec["chart"]["spec"], "version", &spec["values"]);
            }
            Some("Application") => {
                for (_, source) in argo_sources(spec) {
                    self.add_chart(source, "targetRevision", &source["helm"]["valuesObject"]);
                }
            }
            _ => self.crds.add_manifest(object),
        }
    }

    fn add_chart(&mut self, reference: &Value, version_field: &str, values: &Value) {
        if reference["chart"] != CHART {
            return;
        }
        let version = match non_empty(&values["image"]) {
            Some(image) => parse_operator_image(image),
            None => reference[version_field]
                .as_str()
                .and_then(installed_operator),
        };
        self.versions.extend(version);
    }

    /// Returns the operator's version, unless the site has none or several.
    pub fn version(&self) -> Option<Version> {
        self.versions
            .first()
            .copied()
            .filter(|_| self.versions.len() == 1)
    }
}

/// Returns whether a file may have an object that [`DeclaredOperator::add`] reads.
pub fn may_declare_operator(file: &[u8]) -> bool {
    let has = |text: &str| memmem::find(file, text.as_bytes()).is_some();
    (has(CHART) && has("chart"))
        || (has("percona-xtradb-cluster-operator") && has("Deployment"))
        || (has("pxc.percona.com") && has("CustomResourceDefinition"))
}

/// Notes an operator whose behaviour leeward does not know.
pub(super) fn check_known(versions: RestoreVersions) -> Option<Finding> {
    let version = versions.operator.or(versions.cr_version)?;
    versions.is_newer_than_known().then(|| {
        let message = format!(
            "version {version} is newer than {NEWEST_KNOWN}, the newest operator that leeward knows"
        );
        Finding::note(ids::VERSION_NEWER, message).hint("upgrade leeward, or test a restore")
    })
}

pub(super) fn check_cr_version(versions: RestoreVersions) -> Option<Finding> {
    // Without a `crVersion`, the operator sets its own.
    let cr_version = versions.cr_version?;
    let Some(operator) = versions.operator else {
        let note = Finding::note(ids::NOT_CHECKED, "the operator's version is not known");
        return Some(note.hint("set the cluster's `operatorVersion` in leeward.yaml"));
    };

    if cr_version.minor > operator.minor {
        let message = format!(
            "`crVersion` {cr_version} is newer than operator {operator}, so the pods get scripts that this operator does not support"
        );
        let hint = format!(
            "upgrade the operator and its CRDs to {cr_version}, or set `crVersion: {operator}`"
        );
        return Some(Finding::refuse(ids::VERSION_MISMATCH, message).hint(hint));
    }
    (operator.minor - cr_version.minor > SUPPORTED_OLDER_MINORS).then(|| {
        let message = format!(
            "`crVersion` {cr_version} is more than two minor versions behind operator {operator}"
        );
        Finding::warn(ids::VERSION_MISMATCH, message)
            .hint("raise `crVersion` and the images, one minor version at a time")
    })
}
