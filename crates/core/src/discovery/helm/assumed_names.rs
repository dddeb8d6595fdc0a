//! Finds the values files whose release must keep its *assumed name*.
//!
//! If Git does not name the release of a values file, leeward derives a name from the file's path.
//! That name stays while an open incident or a key in `leeward.yaml` uses it, even if Git shows the
//! real name. Under any other name, the incident could not be cleaned up.

use std::collections::BTreeSet;

use super::inputs::{AssumedNames, HelmInputs};
use super::managed::{HelmErrors, ManagedRelease};
use crate::model::path::RepoPath;
use crate::model::selector::Selector;

/// Returns the values files that one of `selectors` finds only under an assumed name. `releases`
/// have the names that Git shows.
pub(in crate::discovery) fn find_files_with_assumed_names(
    tree: &HelmInputs<'_>,
    releases: &[ManagedRelease],
    mut selectors: Vec<String>,
) -> anyhow::Result<BTreeSet<RepoPath>> {
    // An assumed name has no namespace.
    selectors.retain(|selector| {
        matches!(Selector::new(selector).namespace, None | Some("-"))
            && !releases
                .iter()
                .any(|managed| managed.cluster.matches_selector(selector))
    });
    if selectors.is_empty() {
        return Ok(BTreeSet::new());
    }

    let inputs = HelmInputs {
        assumed_names: &AssumedNames::All,
        ..*tree
    };
    Ok(super::find_managed(&inputs, &mut HelmErrors::default())?
        .into_iter()
        .filter(|managed| managed.release.is_name_assumed)
        .filter(|managed| {
            selectors
                .iter()
                .any(|selector| managed.cluster.matches_selector(selector))
        })
        .filter_map(|managed| Some(managed.release.location.file?.path))
        .collect())
}
