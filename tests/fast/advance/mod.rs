//! Tests of `leeward advance` on two sites with same-named clusters. `kustomize` decides what each
//! merge deploys. The forge, the API servers, the operator and the storages are fakes.

mod branches;
mod builds;
mod central_controller;
pub(crate) mod checkpoint;
mod cronjob;
mod failback;
mod generated;
mod hanging;
pub(crate) mod helm;
mod helm_commands;
mod incident;
mod input;
mod leftovers;
mod monitoring;
mod moved;
mod new_plan;
mod open_pulls;
mod parallel_sites;
pub(crate) mod pipelines;
mod readiness;
pub(crate) mod refused_key;
mod rehearsal;
mod replay;
mod rescue;
mod reverts;
mod rules;
mod server_keys;
mod silence;
pub(crate) mod site;
mod target_order;
mod targets;
mod test_backups;
mod unmanaged;
pub(crate) mod world;
