//! Tests of what an incident leaves on its target, and of the commands that delete it.

mod buckets;
mod restore_points;
pub(super) mod stored_world;
mod volumes;
