//! Checks that no patch can reach another cluster with the same name.

use std::collections::BTreeMap;

use crate::discovery::Root;
use crate::failure::{Failure, refused};
use crate::fleet::Fleet;
use crate::kubernetes::KubeOptions;
use crate::model::cluster::ClusterId;
use crate::suggestion::{Arguments, placeholder};

/// Refuses a cluster whose context could be that of a cluster with the same name.
///
/// `planned` has the access to each cluster that the script changes.
pub(super) fn check_context(
    fleet: &Fleet,
    planned: &BTreeMap<&ClusterId, KubeOptions>,
    id: &ClusterId,
    root: &Root,
) -> Result<(), Failure> {
    let context_of = |id| {
        planned.get(id).map_or_else(
            || fleet.config().context(id),
            |access| access.context.as_deref(),
        )
    };
    let context = context_of(id);

    let conflict = fleet.name_clashes(id).find(|other| match context {
        Some(_) => context_of(other) == context,
        // The current context is enough for one of them if the script can check the folder of its controller.
        None => planned.contains_key(other) || root.owner.is_none(),
    });
    let Some(other) = conflict else { return Ok(()) };

    let message = format!(
        "`{id}` and `{other}` have the same name, so each needs its own context: set `context` for both under `clusters` in \
         leeward.yaml, or select one"
    );
    Err(refused(message).hint(
        Arguments::new()
            .flag("--cluster", id)
            .flag("--context", placeholder("NAME")),
    ))
}
