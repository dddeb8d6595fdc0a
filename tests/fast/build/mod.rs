//! Tests of the two ways to build a kustomization: the built-in builder, and an external
//! `kustomize` or `kubectl`.

mod builtin;
mod command;
mod comparison;
