//! Warns about kustomizations that leeward created and that leave out manifests, in the base and in open proposals.

use std::collections::BTreeMap;

use super::row::Row;
use crate::discovery::{CreatedKustomization, SurveyedTree};
use crate::git::{Base, Repository};
use crate::kustomize::files::Files as _;
use crate::model::finding::Finding;
use crate::model::path::RepoPath;

/// Returns a warning for each incomplete kustomization. Its incident may have ended long ago.
///
/// # Errors
/// Fails if Git cannot be read.
pub(super) fn find_incomplete(repository: &Repository, base: &Base, rows: &[Row]) -> anyhow::Result<Vec<Finding>> {
    let tree = repository.tree(&base.commit)?;
    let paths = tree.walk()?;
    let merged = CreatedKustomization::find_all(&tree, &paths)?;

    let mut proposed = BTreeMap::new();
    for row in rows.iter().filter(|row| !row.is_in_base()) {
        if let Some(proposal) = &row.proposed
            && let Some(incident) = &row.incident
            && let Ok(folder) = RepoPath::parse(&incident.cluster.root)
            && let Ok(None) = tree.entry(folder.join("kustomization.yaml")?.as_str())
            && let Some(created) = CreatedKustomization::read(&repository.tree(&proposal.tip)?, &folder)?
        {
            proposed.insert((&proposal.branch, folder), created);
        }
    }
    if merged.is_empty() && proposed.is_empty() {
        return Ok(Vec::new());
    }

    let surveyed = SurveyedTree::read(&tree, &paths, &tree.remote_addresses()?)?;
    let mut findings = Vec::new();
    for created in merged {
        findings.extend(created.check_complete(&surveyed)?);
    }

    for ((branch, _), created) in proposed {
        for finding in created.check_complete(&surveyed)?.into_iter().chain(created.check_entries_exist(&tree)?) {
            let fact = format!("update `{branch}` before you merge it: {}", finding.fact);
            // A target that was given by flags is not stored, so the command cannot be printed.
            findings.push(Finding { fact, ..finding }.hint("repeat the `propose` command that wrote the branch"));
        }
    }
    Ok(findings)
}
