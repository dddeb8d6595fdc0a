//! Parses S3 endpoint URLs and reduces them to a canonical `host:port`.
//!
//! An endpoint is an address, and `ServerId` decides whether two addresses lead to one server. Print
//! URLs through [`mask_user_info`], since they can contain a key.

use serde::Serialize;

use super::location_variable::lowercase_literals;
use super::placeholder::{find_delimiter, has_placeholder};
use super::port_forward::{ServicePort, SiteAccess};
use super::raw_url::RawUrl;
use super::service;

/// A validated S3 endpoint URL: scheme, host and optional port.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Endpoint {
    /// The URL for `endpointUrl`.
    url: String,
    /// `host:port`, lower case.
    authority: String,
    /// The namespace in which the host is resolved, if it is a short Service name.
    #[serde(skip)]
    namespace: Option<String>,
    /// The site in which the host is resolved, if it may be a Service.
    #[serde(skip)]
    site: Option<SiteAccess>,
}

/// The reason why a URL is not a safe `endpointUrl` (docs/internals/operator.md 4, 12.24).
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum EndpointError {
    #[error("has no scheme, such as `https://`")]
    NoScheme,
    #[error("has a scheme that is neither https nor http")]
    Scheme,
    #[error("has a path: bucket and prefix have fields of their own")]
    Path,
    #[error("contains a user or password, which would be committed")]
    UserInfo,
    #[error("has no usable host and port")]
    Host,
}

impl Endpoint {
    /// Parses `https://host[:port]` and drops one trailing slash.
    pub fn parse(text: &str) -> Result<Self, EndpointError> {
        let url = RawUrl::new(text);
        let scheme = url.scheme().ok_or(EndpointError::NoScheme)?;
        let rest = url.without_scheme();
        let rest = rest.strip_suffix('/').unwrap_or(rest);
        if rest.contains('@') {
            return Err(EndpointError::UserInfo);
        }
        if rest.contains(['/', '?', '#']) {
            return Err(EndpointError::Path);
        }

        let scheme = scheme.to_ascii_lowercase();
        if default_port(&scheme).is_none() {
            return Err(EndpointError::Scheme);
        }

        let authority = normalize_authority(&scheme, rest).ok_or(EndpointError::Host)?;
        Ok(Self {
            url: format!("{scheme}://{rest}"),
            authority,
            namespace: None,
            site: None,
        })
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns `host:port`.
    pub fn authority(&self) -> &str {
        &self.authority
    }

    /// Returns the host in lower case.
    pub fn host(&self) -> &str {
        self.authority.rsplit_once(':').unwrap_or_default().0
    }

    /// Sets the namespace of the database that uses the endpoint.
    pub fn set_namespace(&mut self, namespace: Option<&str>) {
        self.namespace = namespace
            .filter(|namespace| service::full_name(&self.authority, namespace).is_some())
            .map(str::to_owned);
    }

    /// Sets the site of the database that uses the endpoint. The namespace has to be set first.
    pub fn set_site(&mut self, site: Option<&SiteAccess>) {
        self.site = self.service_port().and(site).cloned();
    }

    pub fn site(&self) -> Option<&SiteAccess> {
        self.site.as_ref()
    }

    /// Returns the Service to which a port can be forwarded, if the host may be one.
    pub fn service_port(&self) -> Option<ServicePort> {
        ServicePort::parse(&self.authority, self.namespace.as_deref())
    }

    /// Like [`Self::server`], but also differs between sites that each have a Service of the name.
    pub fn server_on_site(&self) -> (String, Option<SiteAccess>) {
        (self.server(), self.site.clone())
    }

    /// Returns `NAME.NAMESPACE.svc` if the host is a short Service name in a known namespace.
    pub fn service_name(&self) -> Option<String> {
        service::full_name(&self.authority, self.namespace.as_deref()?)
    }

    /// Like [`Self::authority`], but differs between namespaces that each have a Service of the name.
    pub fn server(&self) -> String {
        service::qualify(&self.authority, self.namespace.as_deref())
    }
}

fn default_port(scheme: &str) -> Option<&'static str> {
    match scheme {
        "https" => Some("443"),
        "http" => Some("80"),
        _ => None,
    }
}

/// Converts `host[:port]` to lower case and adds the default port. Returns `None` if it is invalid.
fn normalize_authority(scheme: &str, rest: &str) -> Option<String> {
    let default_port = default_port(scheme)?;
    let (host, port) = match rest.rsplit_once(':') {
        // The last colon starts the port, unless it is inside an IPv6 address such as `[::1]`.
        Some((host, port)) if !port.contains(']') => (host, port),
        _ => (rest, default_port),
    };
    let host = host.strip_suffix('.').unwrap_or(host);
    let is_host_character =
        |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | '[' | ']' | ':');
    let is_valid = !host.is_empty()
        && host.chars().all(is_host_character)
        && port.parse::<u16>().is_ok_and(|port| port > 0);
    let host = host.to_ascii_lowercase();

    // A Service has the same address with and without the default cluster domain.
    let host = host
        .strip_suffix(".svc.cluster.local")
        .map_or(host.clone(), |service| format!("{service}.svc"));
    is_valid.then(|| format!("{host}:{port}"))
}

/// Returns the canonical `host:port` of a URL for a client that has no region.
pub fn canonical_endpoint(url: &str) -> String {
    canonical_endpoint_in_region(url, None)
}

/// Returns the canonical `host:port` of a URL. The client's `region` only matters for global AWS
/// endpoints.
pub fn canonical_endpoint_in_region(url: &str, region: Option<&str>) -> String {
    let url = RawUrl::new(url);
    let scheme = url.scheme().unwrap_or("http");
    let authority = url.authority();
    let query_start = find_delimiter(authority, &['?', '#']).unwrap_or(authority.len());
    let host_and_port = authority[..query_start]
        .rsplit('@')
        .next()
        .unwrap_or_default();
    let authority = normalize_authority(&scheme.to_ascii_lowercase(), host_and_port)
        .unwrap_or_else(|| lowercase_literals(host_and_port));
    canonical_aws_endpoint(&authority, region).unwrap_or(authority)
}

/// Returns whether `recorded`, the endpoint in an incident's record, is the canonical `endpoint`.
///
/// Up to version 0.3, leeward recorded the names of variables in lower case. Up to version 0.4, it
/// cut a placeholder at its first `/` or `#`, as if it were a URL.
pub fn is_recorded_endpoint(recorded: &str, endpoint: &str) -> bool {
    let is_cut_placeholder = has_placeholder(endpoint)
        && (endpoint.split(['/', '#']).next())
            .is_some_and(|cut| recorded.eq_ignore_ascii_case(cut));
    is_cut_placeholder || recorded.eq_ignore_ascii_case(endpoint)
}

/// Maps an alias of an Amazon S3 endpoint to `s3.REGION.amazonaws.com:443`. Global endpoints use
/// the client's `region`.
pub fn canonical_aws_endpoint(authority: &str, region: Option<&str>) -> Option<String> {
    // The host is `s3[-fips][VARIANT].amazonaws.com[.cn]`, with an optional `.dualstack` label.
    let (host, _) = authority.rsplit_once(':')?;
    let (name, domain_suffix) = host.split_once(".amazonaws.com")?;
    let name = name.replace(".dualstack", "");
    let variant = name.strip_prefix("s3")?;
    let variant = variant.strip_prefix("-fips").unwrap_or(variant);
    let region = match variant {
        "" | "-accelerate" => region.unwrap_or("us-east-1"),
        "-external-1" => "us-east-1",
        // `.REGION` or the older `-REGION`.
        _ => variant
            .strip_prefix(['.', '-'])
            .filter(|region| !region.contains('.'))?,
    };

    Some(format!("s3.{region}.amazonaws.com{domain_suffix}:443"))
}

/// Returns the region in the host name of an Amazon S3 URL.
pub fn region_from_url(url: &str) -> Option<String> {
    // A global endpoint takes the client's region. Pass an empty one to recognize that case below.
    let endpoint = canonical_endpoint_in_region(url, Some(""));
    let (region, _) = endpoint.strip_prefix("s3.")?.split_once(".amazonaws.com")?;
    Some(region.to_owned()).filter(|region| !region.is_empty())
}

/// Replaces the user and password of a URL by `***`.
pub fn mask_user_info(url: &str) -> String {
    match (RawUrl::new(url).scheme(), url.rsplit_once('@')) {
        (Some(scheme), Some((_, rest))) => format!("{scheme}://***@{rest}"),
        (None, Some((_, rest))) => format!("***@{rest}"),
        _ => url.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_is_its_host_and_port() {
        let endpoint = Endpoint::parse("https://MinIO.a.example:9000/").unwrap();
        assert_eq!(endpoint.url(), "https://MinIO.a.example:9000");
        assert_eq!(endpoint.authority(), "minio.a.example:9000");
        assert_eq!(Endpoint::parse("https://s3").unwrap().authority(), "s3:443");
        assert_eq!(
            Endpoint::parse("http://[::1]:9000").unwrap().authority(),
            "[::1]:9000"
        );
        assert_eq!(
            Endpoint::parse("https://s3.a.example.")
                .unwrap()
                .authority(),
            "s3.a.example:443"
        );
        assert_eq!(Endpoint::parse("https://."), Err(EndpointError::Host));
        assert_eq!(
            canonical_endpoint("http://minio.ns.svc.Cluster.local.:9000"),
            "minio.ns.svc:9000"
        );
        assert_eq!(
            canonical_endpoint("http://minio.ns.svc:9000"),
            "minio.ns.svc:9000"
        );
        assert_eq!(canonical_endpoint("http://minio.ns:9000"), "minio.ns:9000");
        assert_eq!(
            canonical_endpoint("minio.a.example:9000/bucket"),
            "minio.a.example:9000"
        );
        assert_eq!(
            canonical_endpoint("https://minio.a.example"),
            "minio.a.example:443"
        );
    }

    #[test]
    fn a_variable_keeps_its_case() {
        assert_eq!(
            canonical_endpoint("https://S3.${Domain}:${PORT}/dumps"),
            "s3.${Domain}:${PORT}"
        );
    }

    #[test]
    fn aws_aliases_have_one_canonical_endpoint_per_region() {
        let names = [
            "https://s3.eu-west-1.amazonaws.com",
            "https://s3-eu-west-1.amazonaws.com/",
            "HTTPS://S3.dualstack.EU-west-1.amazonaws.com:443/bucket",
            "http://s3-fips.eu-west-1.amazonaws.com",
            "https://s3.amazonaws.com",
            "s3-accelerate.dualstack.amazonaws.com",
        ];

        for url in names {
            assert_eq!(
                canonical_endpoint_in_region(url, Some("eu-west-1")),
                "s3.eu-west-1.amazonaws.com:443",
                "{url}"
            );
        }

        for url in [
            "https://s3.amazonaws.com",
            "https://s3-external-1.amazonaws.com",
        ] {
            assert_eq!(
                canonical_endpoint(url),
                "s3.us-east-1.amazonaws.com:443",
                "{url}"
            );
        }

        assert_eq!(
            canonical_endpoint("https://s3.cn-north-1.amazonaws.com.cn"),
            "s3.cn-north-1.amazonaws.com.cn:443"
        );

        for other in [
            "pxc.s3.amazonaws.com:443",
            "sqs.eu-west-1.amazonaws.com:443",
            "s3.amazonaws.example:443",
        ] {
            assert_eq!(canonical_endpoint(&format!("https://{other}")), other);
        }
    }

    #[test]
    fn only_regional_aws_hosts_have_a_region() {
        assert_eq!(
            region_from_url("https://s3.eu-west-1.amazonaws.com").as_deref(),
            Some("eu-west-1")
        );

        for url in [
            "https://s3.amazonaws.com",
            "https://s3.eu-west-1.example.com",
            "https://minio:9000",
        ] {
            assert_eq!(region_from_url(url), None, "{url}");
        }
    }

    #[test]
    fn rejects_invalid_endpoints_with_the_reason() {
        let cases = [
            ("minio:9000", EndpointError::NoScheme),
            ("https://minio/bucket", EndpointError::Path),
            ("https://key:secret@minio", EndpointError::UserInfo),
            ("https://", EndpointError::Host),
            ("https://minio:99999", EndpointError::Host),
            ("ftp://minio", EndpointError::Scheme),
        ];

        for (text, expected) in cases {
            assert_eq!(Endpoint::parse(text), Err(expected), "{text}");
        }
    }

    #[test]
    fn never_shows_the_user_part_of_a_url() {
        assert_eq!(
            mask_user_info("https://key:secret@minio:9000"),
            "https://***@minio:9000"
        );
        assert_eq!(mask_user_info("key:secret@minio"), "***@minio");
        assert_eq!(mask_user_info("https://minio"), "https://minio");
    }
}
