//! Resolves the name of a storage as the pods of its database do.
//!
//! Only the lookup changes. Requests keep the name as it is written, because certificates and
//! signatures depend on it.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs as _};

use leeward_core::model::location::Endpoint;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use tokio::net::lookup_host;

pub(super) struct ServiceResolver(pub(super) Endpoint);

impl ServiceResolver {
    /// Returns the addresses of `host`. A short Service name is tried in its namespace first.
    pub(super) async fn lookup(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        if host == self.0.host() {
            for name in self.service_names() {
                if let Ok(addresses) = lookup_host((name, port)).await {
                    return Ok(addresses.collect());
                }
            }
        }
        let host = host.trim_matches(['[', ']']);
        Ok(lookup_host((host, port)).await?.collect())
    }

    /// Returns whether this machine has an address for the endpoint. Blocks without a time limit.
    pub(super) fn can_resolve(&self) -> bool {
        let url = reqwest::Url::parse(self.0.url()).ok();
        let as_written = url.as_ref().and_then(reqwest::Url::host_str);

        let mut names = self.service_names();
        names.extend(as_written.map(str::to_owned));
        names
            .into_iter()
            .any(|name| (name, 0).to_socket_addrs().is_ok())
    }

    /// Returns the full names of a short Service name. A pod completes the first with its cluster's
    /// domain, unless it has its own search list.
    fn service_names(&self) -> Vec<String> {
        match self.0.service_name() {
            Some(service) => vec![service.clone(), format!("{service}.cluster.local")],
            None => Vec::new(),
        }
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

/// Resolves every name to one address.
pub(super) struct FixedResolver(pub(super) SocketAddr);

impl Resolve for FixedResolver {
    fn resolve(&self, _: Name) -> Resolving {
        let addresses: Addrs = Box::new(std::iter::once(self.0));
        Box::pin(std::future::ready(Ok(addresses)))
    }
}
