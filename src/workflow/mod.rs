//! The work behind the commands. A workflow takes a request, reads Git, Kubernetes and S3 through the adapters, lets
//! `leeward_core` decide, and returns a report. Workflows know no command-line types and can call each other.

pub mod recovery;
pub mod sites;
