//! Evaluates probes, which are test requests from this machine to a storage.
//!
//! Pods may take another route, so a probe alone never makes a DNS, connection or certificate cause
//! certain. A name that only pods resolve, or a web page at the address, is no outage.

pub(super) mod comparison;
pub(super) mod results;
