//! Tests of `leeward advance` on two sites with same-named clusters. `kustomize` decides what each
//! merge deploys. The forge, the API servers, the operator and the storages are fakes.

mod failback;
mod generated;
mod helm;
mod helm_commands;
mod incident;
mod input;
mod pipelines;
mod rescue;
mod site;
mod test_backups;
mod world;
