//! Says what to do about a cluster that leeward cannot change.

use serde_json::json;

use super::classify::Tool;
use super::root::script_advice;
use super::unmanaged::{ClusterOrigin, UnmanagedCluster};
use crate::suggestion::quoted;

/// How to move the backups of a cluster whose `spec.backup` Percona Everest overwrites.
pub const EVEREST_ADVICE: &str = "add a second `BackupStorage` for the new endpoint, and name it \
    in each `backupStorageName` of the `DatabaseCluster`; keep the old one, which restores need";

impl UnmanagedCluster {
    /// Returns the entry for `leeward.yaml`, or the change to make in the cluster's own files.
    #[doc(hidden)]
    pub fn advice(&self) -> String {
        self.specific_advice().unwrap_or_else(|| {
            if self.origin == ClusterOrigin::Fragment {
                return "change the backup settings where the cluster is defined".to_owned();
            }

            let settings = self.settings_files.last().unwrap_or(&self.file);
            let change = match (&self.origin, self.values_pointer.as_deref()) {
                (ClusterOrigin::Spec(None), Some("/backup")) => format!(
                    "change the backup settings in `{settings}` by hand, or name the file under \
                     `helmValues` if Percona's chart reads it"
                ),
                _ => format!("change the backup settings in `{settings}` by hand"),
            };
            if self.is_deployed {
                return change;
            }

            let mut files = vec![&self.file];
            if let ClusterOrigin::Spec(Some(reader)) = &self.origin {
                files.push(reader);
            }
            format!(
                "{change}, or add `notClusters: {}` to leeward.yaml if it is not deployed",
                json!(files)
            )
        })
    }

    /// Returns whether following [`Self::advice`] needs the settings that `plan --manual` prints.
    #[doc(hidden)]
    pub fn needs_manual_plan(&self) -> bool {
        self.specific_advice().is_none()
    }

    fn specific_advice(&self) -> Option<String> {
        let file = &self.file;
        if self.tool == Some(Tool::Everest) {
            return Some(EVEREST_ADVICE.to_owned());
        }

        Some(match &self.origin {
            ClusterOrigin::Component { field, root, .. } => format!(
                "in one commit, move `{field}` from `{file}` to `components` of the kustomization \
                 in `{root}`, then run this again"
            ),
            ClusterOrigin::UnusedComponent(folder) => format!(
                "if the cluster runs, list `{folder}` under `components` of the kustomization that \
                 deploys it; otherwise add `notClusters: {}` to leeward.yaml",
                json!([folder])
            ),
            ClusterOrigin::Manifest if self.obstacle.is_none() => {
                let folder = file.parent().to_string();
                let selector = format!("{folder}:{}", self.name.as_deref().unwrap_or("NAME"));
                format!(
                    "if `{file}` is deployed, select it with --cluster {} or add `deployedRoots: {}` \
                     to leeward.yaml; otherwise add `notClusters: {}`",
                    quoted(&selector),
                    json!([folder]),
                    json!([file])
                )
            }
            ClusterOrigin::Manifest => format!(
                "if `{file}` is deployed, list it under `resources` of the kustomization next to \
                 it; otherwise add `notClusters: {}` to leeward.yaml",
                json!([file])
            ),
            ClusterOrigin::Applied(script) => script_advice(script, &file.parent()),
            ClusterOrigin::Fragment | ClusterOrigin::Spec(_) => return None,
            ClusterOrigin::Chart(_) | ClusterOrigin::Values | ClusterOrigin::Template(_) => {
                format!(
                    "name the release in leeward.yaml with `helmValues: [{}]`, or add `notClusters: {}` \
                 if there is none",
                    self.helm_values_entry.as_ref()?,
                    json!([self.settings_files.last()?])
                )
            }
        })
    }
}
