//! Two sites, their storages and a forge, on which `advance` runs.

pub(crate) mod checkpoint;
pub(crate) mod site;
pub(crate) mod world;
