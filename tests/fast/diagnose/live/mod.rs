//! Tests of `diagnose` with a kubeconfig, which reads its evidence from the Kubernetes API.

mod causes;
mod health;
