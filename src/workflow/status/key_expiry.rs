//! Warns about access keys that expire soon. `propose --key-expires` records the date as an
//! annotation of the storage.

use jiff::Timestamp;
use leeward_core::discovery;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::EXPIRY_ANNOTATION;
use leeward_core::readiness::warn_expiring_keys;

use crate::state::Deployment;

/// Returns a warning for each key in use that has expired or expires soon.
pub(super) fn find_expiring_keys(
    base: &Deployment,
    now: Timestamp,
) -> anyhow::Result<Vec<Finding>> {
    // Building all clusters is slow, so first search the files for the annotation. Search only for
    // the part after the slash, because a JSON patch writes the slash as `~1`.
    let (_, annotation_name) = EXPIRY_ANNOTATION.split_once('/').unwrap_or_default();
    if !discovery::any_manifest_contains(&base.tree()?, base.paths()?, annotation_name)? {
        return Ok(Vec::new());
    }

    let declared = base.clusters()?;
    Ok(warn_expiring_keys(
        &declared.clusters,
        |id| declared.display_name(id),
        now,
    ))
}
