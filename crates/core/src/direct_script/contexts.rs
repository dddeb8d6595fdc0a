//! Checks that a `kubectl patch` in the script of `plan --direct` cannot hit the wrong cluster.
//! Clusters with the same name on different API servers differ only in their kubeconfig context.

use std::collections::BTreeMap;

use super::Kubectl;
use crate::discovery::Root;
use crate::failure::{Failure, refused};
use crate::fleet::Fleet;
use crate::model::cluster::ClusterId;
use crate::suggestion::{Arguments, Flag, placeholder};

/// Refuses if another database cluster has the same name as `id`, and their kubeconfig contexts do
/// not tell them apart.
///
/// `patched_clusters` has the kubeconfig and context of each cluster that the script changes.
/// `root` is the folder that deploys the cluster `id`.
pub(super) fn check_context(
    fleet: &Fleet,
    patched_clusters: &BTreeMap<&ClusterId, Kubectl<'_>>,
    id: &ClusterId,
    root: &Root,
) -> Result<(), Failure> {
    let context_of = |id| match patched_clusters.get(id) {
        Some(kubectl) => kubectl.context,
        None => fleet.config().context(id),
    };
    let context = context_of(id);

    // If Git has the Flux or Argo CD object that deploys the cluster, the script can check that
    // object's source folder, and so notice a wrong API server.
    let can_verify_server = root.owner.is_some();
    let conflict = fleet.name_clashes(id).find(|other| match context {
        Some(_) => context_of(other) == context,
        // The script uses the current context. That is safe only if it patches just one of the two
        // clusters, and can verify the API server.
        None => patched_clusters.contains_key(other) || !can_verify_server,
    });
    let Some(other) = conflict else { return Ok(()) };

    let message = format!(
        "`{id}` and `{other}` have the same name, so each needs its own context: set `context` for both under `clusters` in \
         leeward.yaml, or select one"
    );
    Err(refused(message).hint(
        Arguments::new()
            .flag(Flag::CLUSTER, id)
            .flag(Flag::CONTEXT, placeholder("NAME")),
    ))
}
