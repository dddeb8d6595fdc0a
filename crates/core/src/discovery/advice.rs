//! Says what to do about a cluster that leeward cannot change.

use super::classify::Tool;
use super::root::script_advice;
use super::unmanaged::{ClusterOrigin, UnmanagedCluster};
use crate::model::declaration::Declaration;
use crate::model::everest;
use crate::suggestion::quoted;

impl UnmanagedCluster {
    /// Returns the entry for `leeward.yaml`, or the change to make in the cluster's own files.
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
                _ if self.settings_files.is_empty() => format!(
                    "change the backup settings in `{settings}` by hand, or in a file that it reads"
                ),
                _ => format!("change the backup settings in `{settings}` by hand"),
            };
            if self.is_deployed {
                return change;
            }

            let mut files = vec![Declaration::NotCluster(self.file.clone())];
            if let ClusterOrigin::Spec(Some(reader)) = &self.origin {
                files.push(Declaration::NotCluster(reader.clone()));
            }
            format!(
                "{change}, or add `{}` to leeward.yaml if it is not deployed",
                Declaration::to_lines(&files).concat()
            )
        })
    }

    /// Returns whether following [`Self::advice`] needs the settings that `plan --manual` prints.
    pub fn needs_manual_plan(&self) -> bool {
        self.specific_advice().is_none()
    }

    fn specific_advice(&self) -> Option<String> {
        let file = &self.file;
        if self.tool == Some(Tool::Everest) {
            return Some(everest::describe_failover("the `DatabaseCluster`", None));
        }

        Some(match &self.origin {
            ClusterOrigin::Component { field, root, .. } => format!(
                "in one commit, move `{field}` from `{file}` to `components` of the kustomization \
                 in `{root}`, then run this again"
            ),
            ClusterOrigin::UnusedComponent(folder) => format!(
                "if the cluster runs, list `{folder}` under `components` of the kustomization that \
                 deploys it; otherwise add `{}` to leeward.yaml",
                Declaration::NotCluster(folder.clone())
            ),
            ClusterOrigin::Manifest if self.obstacle.is_none() => {
                let folder = file.parent().to_string();
                let selector = format!("{folder}:{}", self.name.as_deref().unwrap_or("NAME"));
                format!(
                    "if `{file}` is deployed, select it with --cluster {} or add `{}` \
                     to leeward.yaml; otherwise add `{}`",
                    quoted(&selector),
                    Declaration::DeployedRoot(file.parent()),
                    Declaration::NotCluster(file.clone())
                )
            }
            ClusterOrigin::Manifest => format!(
                "if `{file}` is deployed, list it under `resources` of the kustomization next to \
                 it; otherwise add `{}` to leeward.yaml",
                Declaration::NotCluster(file.clone())
            ),
            ClusterOrigin::Applied(script) => script_advice(script, &file.parent()),
            ClusterOrigin::Fragment | ClusterOrigin::Spec(_) => return None,
            ClusterOrigin::Chart(_) | ClusterOrigin::Values | ClusterOrigin::Template(_) => {
                format!(
                    "name the release in leeward.yaml with `{}`, or add `{}` \
                     if there is none",
                    Declaration::Release(self.helm_values_entry.clone()?),
                    Declaration::NotCluster(self.settings_files.last()?.clone())
                )
            }
        })
    }
}
