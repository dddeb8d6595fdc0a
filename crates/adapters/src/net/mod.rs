//! HTTP requests that belong to no single adapter.
//!
//! - `http_client` configures the client that the forge and S3 adapters use too.
//! - `small_request` sends one request, for `download` and `pushgateway`.

pub mod download;
pub(crate) mod http_client;
pub mod pushgateway;
pub(crate) mod small_request;
