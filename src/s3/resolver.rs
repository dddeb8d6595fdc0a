//! Resolves the name of a storage as the pods of its database do.
//!
//! Only the lookup changes. Requests keep the name as it is written, because certificates and
//! signatures depend on it.

use std::io;
use std::net::SocketAddr;

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use tokio::net::lookup_host;

use crate::model::location::Endpoint;

pub(super) struct ServiceResolver(pub(super) Endpoint);

impl ServiceResolver {
    /// Returns the addresses of `host`. A short Service name is tried in its namespace first.
    pub(super) async fn lookup(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        if let Some(service) = self.0.service_name().filter(|_| host == self.0.host()) {
            // A pod completes the first name with its cluster's domain, unless it has its own
            // search list.
            for name in [service.clone(), format!("{service}.cluster.local")] {
                if let Ok(addresses) = lookup_host((name, port)).await {
                    return Ok(addresses.collect());
                }
            }
        }
        let host = host.trim_matches(['[', ']']);
        Ok(lookup_host((host, port)).await?.collect())
    }
}

impl Resolve for ServiceResolver {
    fn resolve(&self, name: Name) -> Resolving {
        let resolver = Self(self.0.clone());
        Box::pin(async move {
            // The client sets the port.
            let addresses = resolver.lookup(name.as_str(), 0).await?;
            Ok(Box::new(addresses.into_iter()) as Addrs)
        })
    }
}
