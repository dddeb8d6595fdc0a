//! Replaces the clusters of the base with live ones, so that the usual selection and planner work
//! for clusters that leeward cannot change in Git.

use std::collections::BTreeMap;
use std::sync::Arc;

use leeward_core::discovery::Root;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::incident::FoundIncident;
use leeward_core::model::path::RepoPath;
use leeward_core::model::placement::assign_sites;
use leeward_core::plan::LiveRecords;

use super::{BuiltRoot, PlanContext};
use crate::state::incidents::IncidentBranches;

impl PlanContext<'_> {
    /// Replaces the roots, clusters and incidents of the base with those of the `live` clusters,
    /// and keeps the configuration. Returns the clusters that the base declares.
    pub(crate) fn replace_with_live<'c>(
        &mut self,
        live: impl IntoIterator<Item = (&'c Cluster, &'c LiveRecords)>,
    ) -> anyhow::Result<Vec<Cluster>> {
        let declared = std::mem::take(&mut self.clusters);
        self.roots.clear();
        self.short_name_counts.clear();
        self.incidents.clear();
        self.findings.clear();
        self.broken_roots.clear();
        self.inventory.to_mut().unmanaged.clear();
        self.inventory.to_mut().unowned_roots.clear();
        self.has_all_roots = true;
        self.branches = IncidentBranches {
            used_ids: std::mem::take(&mut self.branches.used_ids),
            ..IncidentBranches::default()
        };

        let mut by_root: BTreeMap<RepoPath, Vec<Cluster>> = BTreeMap::new();
        for (cluster, records) in live {
            let root = &cluster.id.root;
            (by_root.entry(root.clone()).or_default()).push(cluster.clone());

            (self.branches.used_ids).extend(records.used_ids.iter().cloned());
            for incident in &records.open {
                self.incidents.push(FoundIncident {
                    folder: root.join("recovery")?.join(&incident.id)?,
                    incident: incident.clone(),
                });
            }
        }
        (self.incidents).sort_by(|a, b| a.folder.as_str().cmp(b.folder.as_str()));

        for (path, clusters) in by_root {
            let first_index = self.clusters.len();
            self.clusters.extend(clusters);

            let root = BuiltRoot {
                // A root without a kustomization would be refused as a folder of plain manifests.
                root: Root {
                    path: path.clone(),
                    kustomization: Some(path.join("kustomization.yaml")?),
                    ..Root::default()
                },
                built: Arc::default(),
                cluster_range: first_index..self.clusters.len(),
                conversion_refusal: None,
            };
            self.roots.insert(path, root);
        }

        assign_sites(&mut self.clusters, &self.config, self.request.context());
        Ok(declared)
    }
}
