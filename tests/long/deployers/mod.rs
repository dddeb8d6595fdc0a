//! Tests of who deploys a cluster.

mod cases;
