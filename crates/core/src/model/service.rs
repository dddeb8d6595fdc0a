//! The names of Kubernetes Services, which only the pods of one site can resolve.
//!
//! The functions take an endpoint in the form `host:port`.

/// The last labels that make `NAME.LABEL` a DNS name that all sites share. Any other may be a namespace.
const COMMON_DOMAINS: [&str; 26] = [
    "cloud",
    "cn",
    "co",
    "com",
    "corp",
    "de",
    "eu",
    "example",
    "fr",
    "home",
    "in",
    "internal",
    "invalid",
    "io",
    "jp",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "net",
    "nl",
    "org",
    "ru",
    "test",
    "uk",
    "us",
];

/// A host name that is, or may be, that of a Service.
#[derive(Debug, Clone)]
pub(super) struct ServiceName {
    /// `NAME.NAMESPACE` for all usual spellings, and otherwise the host as it is written.
    pub(super) host: String,
    /// False if a DNS server outside the site could have this name too.
    pub(super) is_certain: bool,
    pub(super) name: String,
    pub(super) namespace: Option<String>,
}

impl ServiceName {
    /// Parses `host` as a pod in `own_namespace` resolves it.
    pub(super) fn parse(host: &str, own_namespace: Option<&str>) -> Option<Self> {
        let labels: Vec<&str> = host.split('.').collect();
        match labels[..] {
            ["localhost"] => None,
            [name] => Some(Self::new(name, own_namespace)),
            [name, namespace, "svc"] => Some(Self::new(name, Some(namespace))),
            [name, namespace] => {
                let is_certain = is_service(host, |label| Some(label) == own_namespace);
                (is_certain || !COMMON_DOMAINS.contains(&namespace)).then(|| Self {
                    is_certain,
                    ..Self::new(name, Some(namespace))
                })
            }
            // Another cluster domain, or one pod of a headless Service.
            [name, namespace, "svc", ..] | [_, name, namespace, "svc", ..] => Some(Self {
                host: host.to_owned(),
                is_certain: labels.last() == Some(&"svc"),
                ..Self::new(name, Some(namespace))
            }),
            _ => None,
        }
    }

    fn new(name: &str, namespace: Option<&str>) -> Self {
        Self {
            host: format!("{name}.{}", namespace.unwrap_or_default()),
            is_certain: true,
            name: name.to_owned(),
            namespace: namespace.map(str::to_owned),
        }
    }

    /// Returns whether both names can lead to the same pods, if they are resolved on one site.
    pub(super) fn may_share_pods(&self, other: &Self) -> bool {
        let namespaces = self.namespace.as_ref().zip(other.namespace.as_ref());
        self.name == other.name && namespaces.is_none_or(|(first, second)| first == second)
    }
}

/// Returns the host of an endpoint that has no domain. A pod looks for it in its own namespace.
fn short_name(endpoint: &str) -> Option<&str> {
    let (host, port) = endpoint.split_once(':')?;
    let is_label = host.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    (is_label && host != "localhost" && port.parse::<u16>().is_ok()).then_some(host)
}

/// Returns `NAME.NAMESPACE.svc` if the endpoint is a short Service name, as a pod in `namespace`
/// would use it.
pub(super) fn full_name(endpoint: &str, namespace: &str) -> Option<String> {
    let name = short_name(endpoint)?;
    (!namespace.is_empty()).then(|| format!("{name}.{namespace}.svc"))
}

/// Returns the endpoint in a form that is the same server in all namespaces of a site. A location,
/// which continues with `/BUCKET`, works too.
pub(crate) fn qualify(endpoint: &str, namespace: Option<&str>) -> String {
    let authority = endpoint.split('/').next().unwrap_or_default();
    let name = namespace.and_then(|namespace| full_name(authority, namespace));
    match (name, endpoint.split_once(':')) {
        (Some(name), Some((_, rest))) => format!("{name}:{rest}"),
        _ => endpoint.to_owned(),
    }
}

/// Returns whether the endpoint is a Service. `NAME.NAMESPACE` looks like a public name. So it
/// counts only if `is_namespace` accepts the second label, if both labels are equal, or if the
/// second label cannot be a top-level domain.
pub fn is_service(endpoint: &str, is_namespace: impl Fn(&str) -> bool) -> bool {
    let host = endpoint.split(':').next().unwrap_or_default();
    match host.split('.').collect::<Vec<_>>()[..] {
        [_] => short_name(endpoint).is_some(),
        [name, namespace] => {
            name == namespace
                || (namespace.contains('-') && !namespace.starts_with("xn--"))
                || is_namespace(namespace)
        }
        [_, _, "svc", ..] | [.., "svc"] => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_short_name_depends_on_the_namespace() {
        assert_eq!(qualify("minio:9000", Some("db")), "minio.db.svc:9000");
        assert_eq!(qualify("minio:80/b/c", Some("db")), "minio.db.svc:80/b/c");
        assert_eq!(qualify("minio:9000", None), "minio:9000");

        for endpoint in [
            "minio.s3:9000",
            "localhost:9000",
            "[::1]:9000",
            "filesystem:buffer",
            "${HOST}:9000",
        ] {
            assert_eq!(qualify(endpoint, Some("db")), endpoint);
        }
    }

    #[test]
    fn recognizes_service_names() {
        let is_known = |namespace: &str| namespace == "storage";
        for endpoint in [
            "minio:9000",
            "minio.minio:9000",
            "s3.storage:9000",
            "s3.minio-tenant:9000",
            "minio.s3.svc:9000",
            "minio-0.minio.s3.svc:9000",
            "minio.s3.svc.corp.local:80",
        ] {
            assert!(is_service(endpoint, is_known), "{endpoint}");
        }

        for endpoint in [
            "minio.a.example:9000",
            "nas.lan:9000",
            "localhost:9000",
            "10.0.0.1:9000",
            "[::1]:9000",
            "svc.example:80",
        ] {
            assert!(!is_service(endpoint, is_known), "{endpoint}");
        }
    }
}
