//! The identity of a storage server.
//!
//! An endpoint does not identify a server. One Service has several names, and the same name or
//! variable can lead to another server on each site.

use core::net::Ipv6Addr;
use std::cmp::Ordering;

use super::path::RepoPath;
use super::service::ServiceName;

/// The Kubernetes cluster whose pods resolve an endpoint.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum SiteId {
    /// A kubeconfig context. `None` is the current one.
    Context(Option<String>),
    /// The site that deploys this root, if no context identifies it.
    Root(RepoPath),
}

impl Default for SiteId {
    fn default() -> Self {
        Self::Context(None)
    }
}

/// Whether two endpoints lead to one server. The closest match sorts first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ServerMatch {
    Same,
    Unknown,
    Different,
}

/// A storage server. Equal values are the same server, and [`Self::compare`] tells whether unequal
/// ones are known to differ.
///
/// It has no `Display`, because its address can contain the value of a Secret.
#[derive(Debug, Clone)]
pub struct ServerId {
    /// `host:port` in one spelling.
    address: String,
    /// Set if the address can mean another server on another site.
    site: Option<SiteId>,
    kind: AddressKind,
}

#[derive(Debug, Clone)]
enum AddressKind {
    /// A host name or an IP address that all sites share.
    Global,
    Service(ServiceName),
    /// The address has a variable or ciphertext after this many bytes.
    Unresolved {
        literal_length: usize,
    },
    /// A storage without a URL, such as volumes.
    Absent,
}

impl ServerId {
    /// Identifies a canonical `endpoint`, as a pod in `namespace` on `site` resolves it.
    pub(super) fn new(endpoint: &str, site: &SiteId, namespace: Option<&str>) -> Self {
        let (address, kind) = classify(endpoint, namespace);
        let is_local = matches!(
            kind,
            AddressKind::Service(_) | AddressKind::Unresolved { .. }
        );

        Self {
            address,
            site: is_local.then(|| site.clone()),
            kind,
        }
    }

    /// Returns whether the same endpoint can lead to another server on another site.
    pub fn depends_on_site(&self) -> bool {
        self.site.is_some()
    }

    pub fn compare(&self, other: &Self) -> ServerMatch {
        if self == other {
            ServerMatch::Same
        } else if self.may_be(other) || other.may_be(self) {
            ServerMatch::Unknown
        } else {
            ServerMatch::Different
        }
    }

    /// Returns whether two unequal ids may still be the same server. It is not symmetric, so
    /// `compare` calls it in both directions.
    fn may_be(&self, other: &Self) -> bool {
        match (&self.kind, &other.kind) {
            (AddressKind::Absent, _) | (_, AddressKind::Absent) => false,
            (AddressKind::Unresolved { literal_length }, _) => {
                // Compare only the known text before the variable, and only up to the first dot or
                // colon. The later labels of a Service's name differ between its spellings.
                let mut labels = self.address[..*literal_length].split_inclusive('.');
                let first_label = labels.next().unwrap_or_default();
                other
                    .address
                    .starts_with(first_label.split(':').next().unwrap_or_default())
            }
            (AddressKind::Service(first), AddressKind::Service(second)) => {
                // A name that is certainly a Service resolves only on its own site. So it cannot be
                // the server that the pods of another context reach.
                let is_local = first.is_certain || second.is_certain;
                first.may_share_pods(second) && !(is_local && self.has_other_context(other))
            }
            _ => self.address == other.address,
        }
    }

    fn has_other_context(&self, other: &Self) -> bool {
        matches!(
            (&self.site, &other.site),
            (Some(SiteId::Context(Some(first))), Some(SiteId::Context(Some(second)))) if first != second
        )
    }
}

/// Returns the address in the spelling that is compared, and its kind.
fn classify(endpoint: &str, namespace: Option<&str>) -> (String, AddressKind) {
    if let Some(literal_length) = endpoint
        .find(['$', '{', '<'])
        .or_else(|| endpoint.find("enc["))
    {
        // Up to version 0.3, an incident has recorded the names of variables in lower case.
        return (
            endpoint.to_ascii_lowercase(),
            AddressKind::Unresolved { literal_length },
        );
    }

    let (host, port) = endpoint.rsplit_once(':').unwrap_or_default();
    let Ok(port) = port.parse::<u16>() else {
        return (endpoint.to_owned(), AddressKind::Absent);
    };

    if let Ok(address) = host.trim_matches(['[', ']']).parse::<Ipv6Addr>() {
        return (
            format!("{}:{port}", address.to_canonical()),
            AddressKind::Global,
        );
    }
    match ServiceName::parse(host, namespace) {
        Some(service) => (
            format!("{}:{port}", service.host),
            AddressKind::Service(service),
        ),
        None => (format!("{host}:{port}"), AddressKind::Global),
    }
}

// `kind` is not compared. `minio.storage` and `minio.storage.svc` are the same server, although
// their kinds can differ in `is_certain`.
impl Ord for ServerId {
    fn cmp(&self, other: &Self) -> Ordering {
        (&self.address, &self.site).cmp(&(&other.address, &other.site))
    }
}

impl PartialOrd for ServerId {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for ServerId {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for ServerId {}

#[cfg(test)]
mod tests {
    use super::ServerMatch::{Different, Same, Unknown};
    use super::*;
    use crate::model::location::canonical_endpoint;

    fn server(url: &str, context: &str, namespace: &str) -> ServerId {
        let site = SiteId::Context(Some(context.to_owned()));
        ServerId::new(&canonical_endpoint(url), &site, Some(namespace))
    }

    #[test]
    fn compares_the_endpoints_of_one_cluster() {
        for (first, second, expected) in [
            ("minio:9000", "minio.shop:9000", Same),
            ("minio:9000", "minio.shop.svc:9000", Same),
            ("minio", "http://MinIO.shop.svc.cluster.local.:80", Same),
            ("minio.storage", "minio.storage.svc", Same),
            ("https://s3.example.com", "s3.example.com:443", Same),
            ("[fd00::1]:9000", "[FD00:0:0::0001]:9000", Same),
            ("[::ffff:10.0.0.1]", "10.0.0.1", Same),
            ("minio.${DOMAIN}", "minio.${DOMAIN}", Same),
            ("minio", "minio.shop.svc.corp.example", Unknown),
            ("minio", "minio-0.minio.shop.svc", Unknown),
            ("minio:80", "minio:9000", Unknown),
            ("minio.test", "minio.test.svc", Unknown),
            ("minio.${DOMAIN}", "minio.example.com", Unknown),
            ("minio.shop.svc.${DOMAIN}", "minio", Unknown),
            ("${URL}", "s3.example.com", Unknown),
            ("minio.${DOMAIN}", "minio-b.example.com", Different),
            ("minio", "minio.storage.svc", Different),
            ("minio", "minio-b", Different),
            ("10.0.0.1:9000", "10.0.0.1:9001", Different),
            ("${URL}", "filesystem:buffer", Different),
        ] {
            let [left, right] = [first, second].map(|url| server(url, "eu", "shop"));
            assert_eq!(left.compare(&right), expected, "{first} {second}");
            assert_eq!(right.compare(&left), expected, "{second} {first}");
        }
    }

    #[test]
    fn compares_one_endpoint_on_two_sites() {
        for (url, expected) in [
            ("minio.example.com", Same),
            ("example.com", Same),
            ("example.de", Same),
            ("[fd00::1]:9000", Same),
            ("minio.storage", Unknown),
            ("minio.db", Unknown),
            ("minio.s3.svc.clusterset.local", Unknown),
            ("minio.${DOMAIN}", Unknown),
            ("minio", Different),
            ("minio.shop", Different),
            ("minio.storage.svc", Different),
        ] {
            let [eu, us] = ["eu", "us"].map(|context| server(url, context, "shop"));
            assert_eq!(eu.compare(&us), expected, "{url}");
        }
    }

    #[test]
    fn a_short_name_belongs_to_its_namespace() {
        let own = server("minio", "eu", "shop");
        assert_eq!(own.compare(&server("minio", "eu", "crm")), Different);
        assert_eq!(own.compare(&server("minio.shop", "eu", "crm")), Same);
    }
}
