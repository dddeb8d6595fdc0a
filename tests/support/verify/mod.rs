//! Merged incidents for `verify`, and assertions on its verdicts.

pub(crate) mod helpers;
pub(crate) mod stored_incident;
