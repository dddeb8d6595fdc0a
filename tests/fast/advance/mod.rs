//! Tests of `leeward advance` on two sites with same-named clusters. If `kustomize` is installed, it
//! decides what each merge deploys. The forge, the API servers, the operator and the storages are fakes.

mod incident;
mod input;
