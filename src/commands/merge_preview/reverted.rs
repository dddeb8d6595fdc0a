//! The stages that merging takes out of the base by hand, told by the incidents that both sides have. What leeward itself
//! takes out, it says in its own proposal.

use super::revisions::Revisions;
use super::sides::Sides;
use crate::git::{Base, Repository};
use crate::kustomize::files::Files as _;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::incident::Incident;
use crate::verify::undone;
use crate::workflow::reverted::{Reverted, findings};

/// Returns what merging breaks by taking stages out.
///
/// # Errors
/// Fails when a revision cannot be read.
pub(super) fn reverted(repository: &Repository, revisions: &Revisions, sides: &Sides) -> anyhow::Result<Vec<Finding>> {
    let changed = repository.changed_paths(&revisions.base.commit, &revisions.head.commit)?;
    let files: Vec<&String> = changed.iter().filter(|path| path.ends_with("/incident.yaml")).collect();
    let incident = |revision: &Base, path: &str| {
        let bytes = repository.tree(&revision.commit)?.read(path).unwrap_or_default();
        Ok::<_, anyhow::Error>(Incident::of_bytes(&bytes))
    };
    let mut gone = Vec::new();
    for path in files {
        let (Some(was), now) = (incident(&revisions.base, path)?, incident(&revisions.head, path)?) else { continue };
        let is_back = now.as_ref().is_none_or(|now| now.stage < was.stage);
        if is_back && !repository.is_leewards(&revisions.head.commit, &was.id)? {
            gone.push((was, now.is_some()));
        }
    }
    let broken = gone.iter().filter_map(|(incident, is_left)| {
        let root = sides.changed.iter().find(|one| one.deployed.path.as_str() == incident.cluster.root)?;
        let read = |object| Cluster::read(&root.deployed.path, object, None).ok().flatten();
        let mut clusters = root.deployed.after.iter().filter_map(read);
        let cluster = clusters.find(|cluster| incident.cluster.names(&cluster.id))?;
        let harm = undone(incident, &cluster.backup, *is_left)?;
        Some(Reverted { incident, is_left: *is_left, cluster: cluster.id.short(), harm })
    });
    Ok(findings(&broken.collect::<Vec<_>>()))
}
