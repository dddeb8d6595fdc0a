//! Warns about manifests that are missing from a kustomization that leeward created, in the base or
//! in a proposal.
//!
//! leeward adds a `kustomization.yaml` to a folder of plain manifests so that it can include an
//! incident's patch. From then on, a new manifest in that folder is deployed only if it is listed.

use std::collections::BTreeMap;

use leeward_core::discovery::CreatedKustomization;
use leeward_core::model::finding::Finding;
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::Files as _;

use crate::state::Deployment;
use crate::state::incidents::IncidentRecord;

/// Returns a warning for each incomplete kustomization. Its incident may have ended long ago.
///
/// # Errors
/// Fails if Git cannot be read.
pub(super) fn find_incomplete(
    base: &Deployment,
    records: &[IncidentRecord],
) -> anyhow::Result<Vec<Finding>> {
    let repository = base.repository()?;
    let tree = base.tree()?;
    let in_base = CreatedKustomization::find_all(&tree, base.paths()?)?;

    // Collect the kustomizations that an unmerged branch adds and that the base does not have yet.
    let mut proposed = BTreeMap::new();
    for record in records.iter().filter(|record| !record.is_active()) {
        if let Some(proposal) = &record.proposed
            && let Some(incident) = &record.incident
            && let Ok(folder) = RepoPath::parse(&incident.cluster.root)
            && let Ok(None) = tree.entry(folder.join("kustomization.yaml")?.as_str())
            && let Some(created) =
                CreatedKustomization::read(&repository.tree(&proposal.tip)?, &folder)?
        {
            proposed.insert((&proposal.name, folder), created);
        }
    }

    if in_base.is_empty() && proposed.is_empty() {
        return Ok(Vec::new());
    }

    base.with_index(|base_index| {
        let mut findings = Vec::new();
        for created in in_base {
            findings.extend(created.check_complete(base_index)?);
        }

        // Check the proposed kustomizations against the base too, which may have gained or lost
        // manifests since the proposal.
        for ((branch, _), created) in proposed {
            for finding in created
                .check_complete(base_index)?
                .into_iter()
                .chain(created.check_entries_exist(&tree)?)
            {
                let message = format!("update `{branch}` before you merge it: {}", finding.message);
                // The exact command cannot be suggested, because its storage flags are not stored.
                findings.push(
                    Finding { message, ..finding }
                        .hint("repeat the `propose` command that wrote the branch"),
                );
            }
        }

        Ok(findings)
    })
}
