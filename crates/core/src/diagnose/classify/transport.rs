//! Errors below HTTP on the way to a storage: proxies, DNS, TLS, TCP and time limits.

use crate::diagnose::classify::signature::LineMeaning::{ConnectionBroke, UnresolvedBucketHost};
use crate::diagnose::classify::signature::Specificity::General;
use crate::diagnose::classify::signature::source::{BUG_REPORTS, LIBRARIES, OPERATOR_DOCS};
use crate::diagnose::classify::signature::{Signature, cause, signature};
use crate::diagnose::parse::{Client, Step};
use crate::diagnose::remedy::advice::Check;
use crate::model::cause::Cause::{
    ClientTimeout, ClockSkew, ClusterWiring, DnsFailure, EndpointUnreachable, S3Dialect,
    ServerError, TlsExpired, TlsNameMismatch, TlsPlainHttp, TlsUnknownCa,
};
use crate::model::cause::Confidence::{Certain, Likely, Possible};
use crate::model::cause::Remedy::{Failover, FixWiring};
use crate::model::setting::Setting;

pub(super) const ADVICE_COLLECTOR_TIMEOUT: &str = "the binlog collector stopped at its own time limit, which does not show \
     that the storage is down. Raise `pitr.timeoutSeconds`, and check that uploads continue";
const ADVICE_CONNECTION_CLOSED: &str = "something accepted the connection and then closed it, so the address is reachable. \
     Once, that can be a transient network fault: try again. If it repeats, suspect a proxy, a firewall, `http` on an \
     `https` port or a failing server, and probe the storage before you move backups";

const CURL_DNS_ERROR: &str = "couldn't resolve host name|could not resolve hostname";
/// Phrases that identify an HTTP client. Without one, a network error may concern anything.
const HTTP_CLIENTS: &str = "dial tcp|://|read tcp|write tcp|errno |urllib3|httpconnection|curl|xbcloud|http request failed";

pub(super) static SIGNATURES: &[Signature] = &[
    // A broken proxy counts as `ClusterWiring`, not as an outage, because it would block another
    // storage too. If the proxy refuses a tunnel, Go prints only the HTTP reason phrase, such as
    // `Forbidden`. The parser has replaced the URL before it with `://url`.
    cause("proxy", ClusterWiring, Likely, LIBRARIES)
        .phrases(
            "failed to connect to proxy|resolve proxy name|resolve proxy:|tunnel connection failed|\
             proxy authentication required|proxyconnect tcp:|proxyerror(|://url\": forbidden|://url forbidden|://url\": service unavailable",
        )
        .advise(
            FixWiring,
            "the pod's HTTP proxy fails or refuses the request. Repair the proxy, allow the storage's host in it, or \
             add that host to `NO_PROXY`",
        ),
    // DNS.
    cause("dns-server", DnsFailure, Certain, BUG_REPORTS)
        .phrases(":53: i/o timeout|:53: connection refused|:53: connect: connection refused|:53: read: connection refused")
        .with("lookup ")
        .advise(
            FixWiring,
            "the pod cannot reach its DNS server, so no other storage would resolve either. Check CoreDNS, and that \
             network policies allow port 53",
        ),
    cause("no-such-host", DnsFailure, Certain, OPERATOR_DOCS).phrases("no such host|server misbehaving"),
    // xbcloud prints `Operation failed` during an upload, after it has chosen the form of the host.
    cause("resolver", DnsFailure, Likely, LIBRARIES).phrases(CURL_DNS_ERROR).with("operation failed"),
    signature("bucket-host", UnresolvedBucketHost, OPERATOR_DOCS)
        .phrases(CURL_DNS_ERROR),
    cause("resolver", DnsFailure, Certain, LIBRARIES).phrases(
        "name or service not known|temporary failure in name resolution|nodename nor servname provided|\
         nameresolutionerror|no address associated with hostname|could not resolve host|failed to resolve '|gaierror|\
         nxdomain|unknownhostexception|enotfound",
    ),
    // TLS.
    cause("not-yet-valid", ClockSkew, Likely, BUG_REPORTS)
        .phrases(" is before |certificate is not yet valid|certificate not valid yet|notvalidyet")
        .with("certificate"),
    cause("expired", TlsExpired, Certain, OPERATOR_DOCS)
        .phrases("certificate has expired|certificate expired|certificate_expired|invalid peer certificate: expired"),
    cause("other-name", TlsNameMismatch, Certain, OPERATOR_DOCS)
        .phrases(
            "x509: certificate is valid for|ip sans|hostname mismatch|ip address mismatch|certificate is not valid for|\
             doesn't match|no alternative certificate subject name|not valid for name|notvalidforname|\
             legacy common name field|does not match target host|not valid for any names",
        )
        .topics("certificate is valid for")
        .with("certificate|hostname|ssl"),
    cause("unknown-ca", TlsUnknownCa, Certain, OPERATOR_DOCS).phrases(
        "signed by unknown authority|unable to get local issuer certificate|unable to get issuer certificate|\
         problem: self signed|problem: self-signed|unable to verify the first certificate|\
         certificate is not trusted|unknownissuer|causedasendentity|unable to find valid certification path",
    )
    .topics("self signed certificate|self-signed certificate"),
    // A server aborts the handshake if it has no certificate for the name. R2 and proxies do so for
    // `bucket.host`.
    cause("unrecognised-name", TlsNameMismatch, Likely, BUG_REPORTS)
        .phrases("handshake_failure|handshake failure|unrecognized name|unrecognized_name"),
    cause("tls-version", S3Dialect, Possible, LIBRARIES)
        .phrases("protocol version not supported|alert_protocol_version|unsupported protocol")
        .with("tls|ssl")
        .advise(FixWiring, "client and server share no TLS version. Enable TLS 1.2 on the server or its proxy"),
    cause("plain-http", TlsPlainHttp, Certain, OPERATOR_DOCS).phrases(
        "server gave http response to https client|wrong_version_number|wrong version number|\
         does not look like a tls handshake|http request to an https server|plain http request was sent to https port|\
         unknown_protocol|record layer failure|received corrupt message|speaking plain http to an ssl-enabled server port|\
         packet length too long|malformed http response \"\\x15",
    ),
    cause("client-certificate", ClusterWiring, Likely, LIBRARIES)
        .phrases("tls: certificate required|certificate_required|no required ssl certificate was sent")
        .advise(
            FixWiring,
            "the server or its proxy requires a client certificate, which backups cannot send. Use an endpoint without \
             mutual TLS",
        ),
    signature("closed-early", ConnectionBroke, LIBRARIES)
        .phrases("eof occurred in violation of protocol")
        .advise_check(Check::WriteProbe, ADVICE_CONNECTION_CLOSED),
    cause("refused-certificate", TlsUnknownCa, Likely, OPERATOR_DOCS)
        .phrases(
            "certificate_verify_failed|certificate verify failed|ssl peer certificate or ssh remote key was not ok|\
             ssl validation failed|peer certificate cannot be authenticated|failed to verify certificate|\
             ssl certificate problem|x509: certificate",
        )
        .topics("x509: ")
        .specificity(General),
    // xbcloud prints `Operation failed` during an upload, after its connection check has succeeded.
    signature("ssl-broke", ConnectionBroke, BUG_REPORTS)
        .phrases("ssl connect error")
        .with("operation failed")
        .advise(
            FixWiring,
            "a TLS handshake failed during the upload, which points to an unreliable network or proxy. xbcloud retries \
             it from 8.0.26 (PXB-2580): use a newer `backup.image`, or add `--curl-retriable-errors=35`",
        ),
    cause("ssl-connect", TlsPlainHttp, Possible, BUG_REPORTS).phrases("ssl connect error"),
    // Connecting. The AWS CLI prints its first message for a DNS failure too.
    cause("aws-connect", EndpointUnreachable, Likely, OPERATOR_DOCS)
        .phrases("could not connect to the endpoint url"),
    cause("aws-timeout", EndpointUnreachable, Certain, OPERATOR_DOCS).phrases("connect timeout on endpoint url"),
    cause("curl-connect", EndpointUnreachable, Certain, OPERATOR_DOCS)
        .phrases("couldn't connect to server|could not connect to server"),
    cause("network-broken", EndpointUnreachable, Certain, OPERATOR_DOCS)
        .phrases(
            "connection refused|i/o timeout|no route to host|network is unreachable|host is unreachable|host is down|\
             connection timed out|tls handshake timeout|operation timed out",
        )
        .with(HTTP_CLIENTS),
    cause("curl-broken", EndpointUnreachable, Likely, OPERATOR_DOCS)
        .phrases("failed to connect to")
        .with("curl|xbcloud|http request failed"),
    // An established connection.
    cause("aws-read-timeout", EndpointUnreachable, Likely, OPERATOR_DOCS).phrases("read timeout on endpoint url"),
    cause("aws-read-timeout", EndpointUnreachable, Likely, OPERATOR_DOCS)
        .phrases("connection was closed before we received a valid response|connection aborted|remotedisconnected")
        .advise_check(Check::WriteProbe, ADVICE_CONNECTION_CLOSED),
    signature("curl-hung-up", ConnectionBroke, OPERATOR_DOCS).phrases("timeout was reached"),
    signature("curl-hung-up", ConnectionBroke, OPERATOR_DOCS)
        .phrases(
            "server returned nothing|empty reply from server|failure when receiving data|failed sending data to the peer|\
             recv failure|send failure|transferred a partial file|http2 framing layer|http/2 framing layer|\
             rewinding of the data stream failed",
        )
        .advise_check(Check::WriteProbe, ADVICE_CONNECTION_CLOSED),
    // Google Cloud Storage aborts the HTTP/2 requests of Go clients.
    cause("dialect", S3Dialect, Certain, BUG_REPORTS).phrases("protocol_error").advise(
        FixWiring,
        "the server aborts HTTP/2 requests of this client. Upgrade the operator, or turn HTTP/2 off with \
         `GODEBUG=http2client=0`; the storage is up",
    ),
    // A probe writes its test object, the marker, only after the server has answered a read.
    cause("probe-write-hangs", ServerError, Likely, LIBRARIES)
        .phrases("timeout awaiting response headers")
        .with("marker, written")
        .advise(
            Failover,
            "the server answers reads, but not an upload of 1 MiB. Check its free space and its disks, because a full Ceph \
             behaves like this, and then the network path to it",
        ),
    signature("closed-early", ConnectionBroke, LIBRARIES)
        .phrases("client.timeout exceeded|timeout awaiting response headers"),
    signature("closed-early", ConnectionBroke, LIBRARIES)
        .phrases(
            "connection reset by peer|\": eof|unexpected eof|broken pipe|connection closed by foreign host|\
             use of closed network connection|transport connection broken|server closed idle connection|sent goaway",
        )
        .with(HTTP_CLIENTS)
        .advise_check(Check::WriteProbe, ADVICE_CONNECTION_CLOSED),
    // The errors of leeward's own HTTP client. A load balancer without backends accepts connections
    // and then closes them.
    cause("probe-hung-up", EndpointUnreachable, Likely, LIBRARIES)
        .phrases("connection closed before message completed|end of file before message length reached")
        .with("://"),
    // Something else responded, so it is unknown whether this is the storage's address.
    cause("probe-no-http", EndpointUnreachable, Possible, LIBRARIES)
        .phrases("invalid http version parsed|invalid http header parsed|message head is too large")
        .with("://"),
    // A client's own time limit. The bucket check is the first request and is small, so a timeout
    // there points to the storage rather than to a limit that is too low.
    cause("storage-deadline", EndpointUnreachable, Likely, BUG_REPORTS)
        .phrases("context deadline exceeded")
        .step(Step::CheckBucket),
    cause("own-deadline", ClientTimeout, Likely, OPERATOR_DOCS)
        .phrases("context deadline exceeded")
        .client(Client::Collector)
        .advise_repair(Setting::CollectorTimeout, Some("3600"), ADVICE_COLLECTOR_TIMEOUT),
    cause("own-deadline", ClientTimeout, Possible, OPERATOR_DOCS)
        .phrases("context deadline exceeded|timeout reached|code = deadlineexceeded"),
];
