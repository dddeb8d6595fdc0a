//! An entry of `clusters` in `leeward.yaml`: the settings for one cluster.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::failure::{Failure, refused};
use crate::model::target_entry::{TargetEntry, TargetSyntax};
use crate::model::version::Version;
use crate::suggestion::SuggestedCommand;

/// The settings for one cluster. Its key under `clusters` is `ROOT:NAMESPACE/NAME`, where `ROOT` is
/// the folder that is deployed. The shorter keys `NAMESPACE/NAME` and `NAME` match in every root.
/// If several keys match a cluster, the most specific one applies.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct ClusterEntry {
    /// The kubeconfig context of the API server that runs this cluster. It comes from the most
    /// specific key that sets one. An entry with only this field does not hide the other settings
    /// of a less specific key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    /// The version of the operator that runs this cluster, which decides which backup fields exist.
    /// If Git also deploys the operator, the version in its manifest applies.
    pub operator_version: Option<String>,
    /// Targets for this cluster only. They override top-level targets with the same name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub targets: BTreeMap<String, TargetEntry>,
    /// Declares that the binlog location of every target is still empty. Binlogs that are already
    /// there would be mistaken for this cluster's.
    pub binlogs_empty: Option<bool>,
}

impl ClusterEntry {
    pub(super) fn has_only_context(&self) -> bool {
        let Self {
            context,
            operator_version,
            targets,
            binlogs_empty,
        } = self;
        context.is_some()
            && operator_version.is_none()
            && targets.is_empty()
            && binlogs_empty.is_none()
    }

    pub(super) fn validate(&self) -> Result<(), Failure> {
        validate_context(self.context.as_deref())?;
        if let Some(version) = &self.operator_version {
            Version::parse(version)?;
        }
        for (name, entry) in &self.targets {
            entry.to_target(name, TargetSyntax::Fields)?;
        }
        Ok(())
    }
}

pub(super) fn validate_context(context: Option<&str>) -> Result<(), Failure> {
    if context.is_some_and(|name| name.trim().is_empty() || name.contains(char::is_control)) {
        let list_contexts = SuggestedCommand::kubectl("config").operand("get-contexts");
        return Err(refused("`context` is empty or has a control character").hint(list_contexts));
    }
    Ok(())
}
