//! Keeps programs compiling that were written against an earlier release. leeward uses none of these
//! items.

use crate::model::incident::{Action, Incident};

/// Returns the newest incident with this action and endpoint.
pub fn find_open_incident<'a>(
    known: impl Iterator<Item = &'a Incident>,
    action: Action,
    endpoint: &str,
) -> Option<&'a Incident> {
    let matching = known
        .filter(|incident| incident.action == action && incident.affected.endpoint == endpoint);
    matching.max_by(|a, b| a.opened_at.cmp(&b.opened_at))
}
