//! Guards against a new location that loses a variable whose value Git does not show. Any number of
//! sites may rely on that variable to stay apart.

use super::GuardContext;
use crate::model::finding::{Finding, Level, ids};
use crate::model::placeholder::has_placeholder;
use crate::plan::site_folder::{find_location_variable, old_storages};

pub(super) fn check(context: &GuardContext) -> Option<Finding> {
    if context.request.action.is_in_place() {
        return None;
    }

    let cluster = &context.subject.without_overlay;
    let (old, variable) = old_storages(cluster, &context.desired.affected.storages)
        .into_iter()
        .find_map(|storage| Some((&storage.name, find_location_variable(storage)?)))?;
    let shared = context
        .target_storages()
        .find(|storage| !storage.is_volume() && find_location_variable(storage).is_none())?;

    let new = &shared.name;
    let (level, hint) = if context.subject.incident_in_base.is_some() {
        (Level::Warn, "if several sites deploy this cluster, fail back, or move to a storage with the variable".to_owned())
    } else if has_placeholder(variable) {
        // A placeholder names one entry of a secret store, so its value differs between sites only
        // if each site has its own store.
        (
            Level::Warn,
            "if several sites deploy this cluster, give each a folder of its own before you merge"
                .to_owned(),
        )
    } else if context.is_new(new) {
        (
            Level::Refuse,
            format!(
                "write `endpointUrl` of `{old}` as `https://${{HOST}}:PORT`, or give the variable its value in Git"
            ),
        )
    } else {
        (
            Level::Refuse,
            format!(
                "add the variable to the bucket of `{new}`, or choose a target of leeward.yaml"
            ),
        )
    };
    let message = format!(
        "the location of `{old}` depends on `{variable}`, whose value is not in Git, but that of `{new}` does not: all sites that deploy `{}` would share it",
        cluster.id.root
    );
    Some(Finding::new(ids::SITES_SHARE_LOCATION, level, message).hint(hint))
}
