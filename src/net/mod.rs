//! HTTP requests that belong to no single adapter.
//!
//! - `http_client` configures the client that the forge and S3 adapters use too.
//! - `backoff` computes the pause before a retry.
//! - `small_request` sends one request, for `download` and `pushgateway`.

pub(crate) mod backoff;
pub(crate) mod download;
pub(crate) mod http_client;
pub(crate) mod pushgateway;
pub(crate) mod small_request;
