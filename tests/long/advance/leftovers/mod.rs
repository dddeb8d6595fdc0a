//! Tests of what an incident leaves on its target, and of the commands that delete it.

mod buckets;
mod printed;
mod restore_points;
mod script;
mod shell;
pub(super) mod stored_world;
mod volumes;
