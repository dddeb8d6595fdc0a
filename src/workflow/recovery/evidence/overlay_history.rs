//! Reads from Git whether an overlay (an incident's patch) has changed since a verdict was saved.

use leeward_adapters::git::{Base, Repository};
use leeward_core::model::incident::FoundIncident;
use leeward_core::redact::sanitize_line;
use leeward_core::verify::{OverlayHistory, VerdictClaim};

use crate::state::incidents::overlay_digest;

/// Compares the overlay in the base with the one that was verified. For a verdict without a digest,
/// the digest is computed from its commit.
pub(super) fn read_overlay_history(
    repository: &Repository,
    base: &Base,
    verdict: &VerdictClaim<'_>,
    overlay: &FoundIncident,
) -> anyhow::Result<OverlayHistory> {
    let FoundIncident { folder, incident } = overlay;
    let digest_at = |commit| overlay_digest(&repository.tree(commit)?, folder, incident.action);
    let local_commit = repository.commit_by_id(verdict.commit);
    let commit = match &local_commit {
        Some(local) => local.short_id().to_owned(),
        None => sanitize_line(verdict.commit),
    };

    let digest = match (verdict.change_digest, &local_commit) {
        (Some(digest), _) => digest.to_owned(),
        (None, None) => return Ok(OverlayHistory::UnknownCommit { commit }),
        (None, Some(local)) if !repository.is_ancestor(local, &base.commit)? => {
            let base = base.name.clone();
            return Ok(OverlayHistory::NotInBase { commit, base });
        }
        (None, Some(local)) => digest_at(local)?,
    };

    Ok(if digest == digest_at(&base.commit)? {
        OverlayHistory::Unchanged
    } else {
        OverlayHistory::Changed { commit }
    })
}
