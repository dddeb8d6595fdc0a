//! Decides whether a log line concerns a backup storage, another known service (such as a proxy),
//! or an unrelated host.
//!
//! If the hosts of the storages are unknown, no host is treated as unrelated. `weigh::peer` then asks
//! for other evidence.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, AhoCorasickKind};
use regex::Regex;

use crate::diagnose::objects::observed::Observed;
use crate::diagnose::parse::{is_database_host, is_named_like_a_storage};
use crate::diagnose::text::line_text::{authorities, regex, without_names};
use crate::diagnose::text::log_metadata::strip_metadata;
use crate::model::backup::Storage;
use crate::model::cause::Cause::{self, ClusterWiring, DatabaseSide, SecretMissing};
use crate::model::location_template::lowercase_literals;
use crate::model::observed::BackupObject;

/// How many hosts of one line are kept.
const MAX_HOSTS: usize = 4;
const MINIO_PORT: &str = "9000";
/// AWS has several endpoint names for one region, so all hosts in these domains count as the same.
const AWS_DOMAINS: [&str; 2] = [".amazonaws.com", ".amazonaws.com.cn"];

/// A cheap prefilter for `HOST_PATTERN`.
const HOST_MARKERS: [&str; 5] = [
    "lookup ",
    "onnect to ",
    "dial tcp",
    "resolve host",
    "host='",
];

/// Matches hosts outside URLs, in DNS errors and in the connection errors of curl, urllib3 and Go.
/// In saved evidence, a variable or `***` can stand for a part of a host.
static HOST_PATTERN: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r"(?i)\blookup ([a-z0-9$*][\w.${}*-]*)",
        r"|connect to ([a-z$*][\w.${}*-]*)(?:(?: port |:)(\d+))",
        r"|dial tcp ([a-z$*][\w.${}*-]*):(\d+)",
        r"|resolve host:? '?([a-z0-9][\w.-]*\.[\w.${}*-]+|[$*][\w.${}*-]+)",
        r"|\bhost='([^']+)'(?:, port=(\d+))?",
    ))
});
/// Matches the IP address and port in a Go connection error.
static DIALLED_ADDRESS: LazyLock<Regex> =
    LazyLock::new(|| regex(r"dial tcp (\[[0-9a-f:.]+\]|\d+\.\d+\.\d+\.\d+):(\d+)"));
/// An automaton for the phrases of all services, and the index of the service that each phrase
/// belongs to.
static SERVICE_PHRASES: LazyLock<(AhoCorasick, Vec<usize>)> = LazyLock::new(|| {
    let phrases = || {
        SERVICES.iter().enumerate().flat_map(|(index, service)| {
            service
                .phrases
                .split('|')
                .map(move |phrase| (index, phrase))
        })
    };

    // Only a few lines are searched, so a DFA is not worth building.
    let kind = Some(AhoCorasickKind::NoncontiguousNFA);
    let automaton = AhoCorasick::builder()
        .kind(kind)
        .ascii_case_insensitive(true)
        .build(phrases().map(|(_, phrase)| phrase));
    (
        automaton.expect("the table is small"),
        phrases().map(|(index, _)| index).collect(),
    )
});

/// A service other than a storage whose errors can appear in backup logs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Service {
    /// The name in reports.
    pub(crate) name: &'static str,
    /// The cause to report if the service fails, or `None` if backups do not need it.
    pub(crate) cause: Option<Cause>,
    /// Phrases that identify the service, whichever host the line mentions.
    pub(crate) phrases: &'static str,
    /// Hosts that identify the service.
    hosts: &'static str,
    /// Suffixes of the first DNS label that identify a non-HTTP service. Only used for lines
    /// without a URL.
    host_label_suffixes: &'static str,
}

/// Defines services from rows of the form `name cause, phrases [at hosts] [called suffixes];`. `|`
/// separates values.
macro_rules! services {
    ($($name:literal $cause:expr, $phrases:literal $(at $hosts:literal)? $(called $suffixes:literal)?;)*) => {
        &[$(Service {
            name: $name,
            cause: $cause,
            phrases: $phrases,
            hosts: concat!($($hosts)?),
            host_label_suffixes: concat!($($suffixes)?),
        }),*]
    };
}

/// The services whose failure must not be mistaken for a storage failure. If a line matches
/// several, the first wins.
pub(super) const SERVICES: &[Service] = services! {
    // Errors of net/http, botocore, urllib3 and curl.
    "the proxy of the pod" Some(ClusterWiring),
        "proxyconnect|proxy url|resolve proxy|proxyerror|connect to proxy|tunnel connection failed|\
         proxy authentication required|proxy connect aborted|from proxy after connect";
    "the keyring of the database" Some(DatabaseSide),
        "keyring_vault|component_keyring|keyring_kms|keyring_kmip|hashicorp vault|from vault|to vault";
    // The AWS SDKs ask it for credentials where no Secret is named (docs/internals/operator.md 8).
    "the identity service of the node" Some(SecretMissing), "ec2 imds|ec2imds|ec2metadata|imds role|instance metadata"
        at "169.254.169.254|169.254.170.2|169.254.170.23|metadata.google.internal";
    // The operator's `upgradeOptions.versionServiceEndpoint`.
    "the version service of the operator" None,
        "failed to ensure version|failed to check version|version service|versions/v1"
        at "check.percona.com|check-dev.percona.com";
    // What MinIO's nodes log of each other.
    "the storage's own nodes" None, "offline temporarily|temporary offline|remote server offline|grid: |/minio/grid/";
    "telemetry" None, "telemetry";
    "monitoring" None,
        "pmm-agent|pmm-server|pmm-admin|pmm-client|component=client|component=connection|monitoring-service";
    "kubectl and its API server" None,
        "unable to connect to the server:|error from server (|error from server:|the connection to the server |\
         logged in to the server|getting credentials: exec|current server api group list";
    "the Kubernetes API" None, "/api/v1|/apis/|leader election|leaderelection|:10250|:6443"
        at "kubernetes.default|kubernetes.default.svc|kubernetes.default.svc.cluster.local|10.96.0.1|10.43.0.1";
    // Backup scripts do not assume roles. Pods use `AssumeRoleWithWebIdentity`, which is
    // deliberately not listed.
    "the account of who typed a command" None,
        "calling the assumerole operation|calling the getcalleridentity operation|\
         calling the getsessiontoken operation";
    // The collector asks the database first (docs/internals/operator.md 9).
    "the database" Some(DatabaseSide), "get pxc ip|get first pxc host|peer-list"
        called "-pxc|-pxc-unready|-pxc-0|-pxc-1|-pxc-2|-haproxy|-haproxy-replicas|-proxysql|-proxysql-unready";
};

/// The peer of a failed connection in `MinIO`'s own log.
pub(crate) static MINIO_DEPENDENCY: Service = Service {
    name: "a server that MinIO calls",
    cause: Some(ClusterWiring),
    phrases: "",
    hosts: "",
    host_label_suffixes: "",
};

/// The host or service that a line mentions.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum LineSubject {
    /// The line mentions none.
    #[default]
    Unknown,
    /// Host names, each with its port if known.
    Hosts(Vec<String>),
    /// An IP address and a port. Without a host name, the port can still identify a storage.
    Address { ip: String, port: String },
    /// A known service, with any hosts that the line mentions.
    Service(&'static Service, Vec<String>),
}

/// How a line relates to the cluster's storages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Relevance {
    /// The line concerns a storage, or nothing suggests otherwise.
    Storage,
    /// The line concerns another known service.
    Service(&'static Service),
    /// The line concerns a host that has no storage of the cluster.
    Unrelated,
    /// Nothing shows that the line concerns a storage.
    Unidentified,
}

impl LineSubject {
    pub(crate) fn from_line(line: &str) -> Self {
        let mut hosts: Vec<String> = authorities(line).collect();
        let has_url = !hosts.is_empty();
        hosts.extend(hosts_outside_urls(line));

        // Keep the first mention of each host, whatever its port.
        let mut seen = BTreeSet::new();
        hosts.retain(|host| !host.is_empty() && seen.insert(strip_port(host).to_owned()));
        hosts.truncate(MAX_HOSTS);
        match find_service(line, &hosts, has_url) {
            Some(service) => Self::Service(service, hosts),
            None if hosts.is_empty() => {
                DIALLED_ADDRESS
                    .captures(line)
                    .map_or(Self::Unknown, |found| Self::Address {
                        ip: found[1].to_owned(),
                        port: found[2].to_owned(),
                    })
            }
            None => Self::Hosts(hosts),
        }
    }

    /// Returns the host to show in reports. For a service this is the last one, which the client
    /// actually contacted.
    pub(crate) fn host(&self) -> Option<String> {
        match self {
            Self::Unknown => None,
            Self::Hosts(hosts) => hosts.first().cloned(),
            Self::Address { ip, port } => Some(format!("{ip}:{port}")),
            Self::Service(_, hosts) => hosts.last().cloned(),
        }
    }
}

/// Returns the `host` or `host:port` of each match of `HOST_PATTERN`.
fn hosts_outside_urls(line: &str) -> Vec<String> {
    if !HOST_MARKERS.iter().any(|marker| line.contains(marker)) {
        return Vec::new();
    }

    HOST_PATTERN
        .captures_iter(line)
        .map(|captures| {
            // Only one alternative of the pattern matches. Its groups are the host and maybe a
            // port.
            let groups = captures.iter().skip(1).flatten();
            let parts: Vec<&str> = groups
                .map(|group| group.as_str().trim_end_matches('.'))
                .collect();
            lowercase_literals(&parts.join(":"))
        })
        .collect()
}

/// Identifies a known service by its phrases, or else by its host.
fn find_service(line: &str, hosts: &[String], has_url: bool) -> Option<&'static Service> {
    let (phrases, service_indices) = &*SERVICE_PHRASES;
    // A phrase inside a user-chosen name does not count. Removing names is slow, so check for any
    // match first.
    let text = phrases
        .is_match(line)
        .then(|| without_names(&strip_metadata(line)));
    let by_phrase = text.and_then(|text| {
        phrases
            .find_iter(&text)
            .map(|found| service_indices[found.pattern().as_usize()])
            .min()
    });

    let matches_host = |service: &Service| {
        service
            .hosts
            .split('|')
            .any(|known| hosts.iter().any(|host| strip_port(host) == known))
    };
    let matches_suffix = |service: &Service| {
        let first_label = hosts
            .first()
            .and_then(|host| strip_port(host).split('.').next())
            .unwrap_or_default();
        let mut suffixes = service
            .host_label_suffixes
            .split('|')
            .filter(|suffix| !suffix.is_empty());
        let is_database = !service.host_label_suffixes.is_empty()
            && hosts.iter().any(|host| is_database_host(host));
        is_database || (!has_url && suffixes.any(|suffix| first_label.ends_with(suffix)))
    };

    by_phrase.map(|index| &SERVICES[index]).or_else(|| {
        SERVICES
            .iter()
            .find(|service| matches_host(service) || matches_suffix(service))
    })
}

/// The hosts and ports of a cluster's storages.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct StorageHosts {
    /// Empty if the storages are unknown.
    hosts: BTreeSet<String>,
    ports: BTreeSet<String>,
}

impl StorageHosts {
    /// Combines `endpoints` with those in the cluster's `spec.backup` and its Backups.
    pub(crate) fn new(endpoints: &[String], observed: Option<&Observed>) -> Self {
        let spec = observed.and_then(|observed| observed.backup_spec.as_ref());
        let configured = spec
            .into_iter()
            .flat_map(|spec| spec.storages.values())
            .map(Storage::endpoint);

        // Backups record past endpoints only. Without the spec, they would make a current storage
        // look unrelated.
        let backups = observed
            .into_iter()
            .filter(|_| spec.is_some())
            .flat_map(|observed| &observed.backups);
        let recorded = backups.filter_map(BackupObject::endpoint);
        let all = endpoints.iter().cloned().chain(configured).chain(recorded);
        let mut hosts = BTreeSet::new();
        let mut ports = BTreeSet::new();

        for endpoint in all {
            hosts.insert(strip_port(&endpoint).to_owned());
            ports.extend(
                endpoint
                    .strip_prefix(strip_port(&endpoint))
                    .and_then(|port| port.strip_prefix(':'))
                    .map(str::to_owned),
            );
        }

        Self { hosts, ports }
    }

    /// Returns whether the storages are unknown.
    pub(crate) fn is_empty(&self) -> bool {
        self.hosts.is_empty()
    }

    pub(crate) fn relevance(&self, subject: &LineSubject) -> Relevance {
        let is_known = |hosts: &[String]| hosts.iter().any(|host| self.contains(strip_port(host)));
        match subject {
            // A service that backups need takes the blame even if the line also names a storage,
            // as a proxy error does. Any other service takes it only if no storage is named.
            LineSubject::Service(service, hosts) if service.cause.is_some() || !is_known(hosts) => {
                Relevance::Service(service)
            }
            LineSubject::Unknown | LineSubject::Service(..) => Relevance::Storage,
            _ if self.hosts.is_empty() => Relevance::Storage,
            LineSubject::Hosts(hosts) if is_known(hosts) => Relevance::Storage,
            LineSubject::Address { ip, port } if self.contains(ip) || self.ports.contains(port) => {
                Relevance::Storage
            }
            LineSubject::Hosts(_) | LineSubject::Address { .. } => Relevance::Unrelated,
        }
    }

    /// Returns whether the line names the host of a storage. If the storages are unknown, the name has
    /// to suggest one.
    pub(crate) fn identifies(&self, subject: &LineSubject) -> bool {
        match subject {
            LineSubject::Unknown => false,
            LineSubject::Address { ip, .. } => self.contains(ip),
            LineSubject::Hosts(hosts) | LineSubject::Service(_, hosts) => {
                hosts.iter().any(|host| {
                    self.contains(strip_port(host))
                        || (self.hosts.is_empty() && is_named_like_a_storage(host))
                })
            }
        }
    }

    /// Returns whether the line names only an IP address, with a port that a storage has and that is
    /// not that of every web server.
    pub(crate) fn has_port_of(&self, subject: &LineSubject) -> bool {
        let LineSubject::Address { port, .. } = subject else {
            return false;
        };
        port == MINIO_PORT || (self.ports.contains(port) && !["80", "443"].contains(&port.as_str()))
    }

    /// Returns whether `host` belongs to a storage. Either name may have extra labels, such as a
    /// bucket in front or the namespace of a Service at the end.
    fn contains(&self, host: &str) -> bool {
        let is_amazon = |host: &str| AWS_DOMAINS.iter().any(|end| host.ends_with(end));
        let extends = |long: &str, short: &str| {
            long.ends_with(&format!(".{short}")) || long.starts_with(&format!("{short}."))
        };

        self.hosts.iter().any(|endpoint| {
            endpoint == host
                || extends(host, endpoint)
                || extends(endpoint, host)
                || (is_amazon(endpoint) && is_amazon(host))
        })
    }
}

/// Returns a host without its port.
fn strip_port(endpoint: &str) -> &str {
    match endpoint.rsplit_once(':') {
        Some((host, port)) if port.chars().all(|c| c.is_ascii_digit()) => host,
        _ => endpoint,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Classifies a line for a cluster with three storages.
    fn relevance(line: &str) -> Relevance {
        let endpoints = [
            "minio.a.example:9000",
            "s3.eu-central-1.amazonaws.com:443",
            "minio:9000",
        ]
        .map(str::to_owned);
        StorageHosts::new(&endpoints, None).relevance(&LineSubject::from_line(line))
    }

    /// Returns the name of the known service that a line mentions.
    fn service_name(line: &str) -> Option<&'static str> {
        match LineSubject::from_line(line) {
            LineSubject::Service(service, _) => Some(service.name),
            _ => None,
        }
    }

    #[test]
    fn recognizes_all_name_forms_of_a_storage() {
        for line in [
            r#"Head "https://minio.a.example:9000/pxc/": dial tcp 10.0.0.1:9000: connection refused"#,
            r#"Put "https://pxc.MinIO.a.example:9000/x": dial tcp: lookup pxc.minio.a.example on 10.96.0.10:53: no such host"#,
            r#"Get "https://b.s3.amazonaws.com/": x509: certificate has expired"#,
            "dial tcp: lookup minio.storage.svc.cluster.local on 10.96.0.10:53: no such host",
            "HTTPConnectionPool(host='minio', port=9000): Max retries exceeded",
            "xbcloud: error: http request failed: Couldn't connect to server",
        ] {
            assert_eq!(relevance(line), Relevance::Storage, "{line}");
        }
    }

    #[test]
    fn host_is_unrelated_only_if_the_storages_are_known() {
        let line = "Could not connect to the endpoint URL: \"https://old.example:9000/b\"";
        assert_eq!(relevance(line), Relevance::Unrelated);
        assert_eq!(
            LineSubject::from_line(line).host().as_deref(),
            Some("old.example:9000")
        );
        assert_eq!(
            StorageHosts::default().relevance(&LineSubject::from_line(line)),
            Relevance::Storage
        );
        assert_eq!(
            relevance("curl: (6) Could not resolve host: repo.example.org"),
            Relevance::Unrelated
        );
        assert_eq!(
            relevance("Failed to connect to cache.corp port 6379: Connection refused"),
            Relevance::Unrelated
        );
    }

    #[test]
    fn ip_address_is_unrelated_if_no_storage_uses_its_port() {
        let relevance_of_address = |address: &str| {
            relevance(&format!(
                "new db connection: dial tcp {address}: connect: connection refused"
            ))
        };
        assert_eq!(
            ["10.0.0.1:9000", "10.0.0.1:443"].map(relevance_of_address),
            [Relevance::Storage; 2]
        );
        assert_eq!(
            ["10.0.0.1:5432", "[fd00::1]:8200"].map(relevance_of_address),
            [Relevance::Unrelated; 2]
        );
    }

    #[test]
    fn recognizes_services_by_phrase_or_host() {
        for (line, name) in [
            (
                r#"Head "https://minio.a.example:9000/": proxyconnect tcp: dial tcp: lookup p.corp: no such host"#,
                "the proxy of the pod",
            ),
            (
                "Plugin keyring_vault reported: Failed to connect to v.corp port 8200",
                "the keyring of the database",
            ),
            (
                r#"Get "http://169.254.169.254/latest/": connection refused"#,
                "the identity service of the node",
            ),
            (
                r#"Post "https://check.percona.com/versions/v1/x": i/o timeout"#,
                "the version service of the operator",
            ),
            (
                "Unable to connect to the server: dial tcp: lookup api.corp: no such host",
                "kubectl and its API server",
            ),
            (
                "failed to get host: lookup cluster1-pxc.pxc.svc on 10.96.0.10:53: no such host",
                "the database",
            ),
        ] {
            assert_eq!(service_name(line), Some(name), "{line}");
        }

        // Phrases inside URLs do not count, and a storage may be named like a database.
        assert_eq!(
            service_name(r#"Head "https://telemetry-pxc:9000/keyring_vault": connection refused"#),
            None
        );
        assert_eq!(
            service_name(
                r#"Head "https://minio-pxc:9000/": dial tcp: lookup minio-pxc: no such host"#
            ),
            None
        );
    }

    #[test]
    fn every_service_has_lower_case_patterns() {
        for service in SERVICES {
            assert!(
                !service.phrases.is_empty() && !service.name.is_empty(),
                "{service:?}"
            );

            let given = [service.phrases, service.hosts, service.host_label_suffixes]
                .into_iter()
                .filter(|texts| !texts.is_empty());
            let mut known = given.flat_map(|texts| texts.split('|'));
            assert!(
                known.all(|text| !text.is_empty() && text == text.to_lowercase()),
                "{service:?}"
            );
        }
    }
}
