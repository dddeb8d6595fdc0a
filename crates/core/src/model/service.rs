//! The names of Kubernetes Services, which only the pods of one site can resolve.
//!
//! The functions take an endpoint in the form `host:port`.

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
pub fn qualify(endpoint: &str, namespace: Option<&str>) -> String {
    let authority = endpoint.split('/').next().unwrap_or_default();
    let name = namespace.and_then(|namespace| full_name(authority, namespace));
    match (name, endpoint.split_once(':')) {
        (Some(name), Some((_, rest))) => format!("{name}:{rest}"),
        _ => endpoint.to_owned(),
    }
}

/// Returns whether the endpoint is a Service. `NAME.NAMESPACE` looks like a public name, so it counts
/// only for a known namespace, or if it cannot end in a top-level domain.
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
